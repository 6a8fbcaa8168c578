#include "redlease/detail/route/sentinel/sentinel_query.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/number.hpp"
#include "redlease/detail/base/printable.hpp"
#include "redlease/detail/resp/decimal.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

// Adds the reply to SENTINEL MASTER to the report. The reply is a list of names and values, or an error if the user may
// not run that command.
void read_primary_state(const Reply& reply, SentinelReport& report) {
  report.epoch = to_number(reply.field("config-epoch"));
  report.group_size = std::size_t{1} + number_in<std::uint16_t>(reply.field("num-other-sentinels")).value_or(0);
  // Towards the end of a failover, the sentinel that leads it already gives the new primary's address for
  // GET-MASTER-ADDR-BY-NAME, while its reply to SENTINEL MASTER still describes the former primary. If the two
  // addresses differ, the rest of this reply is ignored.
  if (reply.field("ip") != report.host || number_in<std::uint16_t>(reply.field("port")) != report.port) return;
  const auto flagged = [&](std::string_view flag) { return reply.field("flags").contains(flag); };
  report.run_id = reply.field("runid");
  report.reachable = !flagged("_down") && !flagged("disconnected");
  report.failing_over = flagged("failover_in_progress");
  const std::string_view step = reply.field("failover-state");
  report.has_selected_replica = step == "send_slaveof_noone" || step == "wait_promotion";
}

}  // namespace

Task<Result<std::vector<ServerConfig>>> resolve_sentinels(Loop& loop, const ServerConfig& name,
                                                          const Cancellation& cancellation) {
  if (name.kind == ServerConfig::Kind::unix_socket) co_return std::vector(1, name);
  const auto resolved = co_await loop.system().resolve(loop, name.host, name.port, cancellation);
  if (!resolved.has_value()) co_return resolved.error();
  std::vector<ServerConfig> sentinels;
  for (const SocketAddress& address : resolved.value().addresses) {
    ServerConfig one = name;
    one.host = numeric_host(address);
    if (one.tls.server_name.empty()) one.tls.server_name = name.host;
    if (resolved.value().addresses.size() > 1) one.display = fmt::format("{} ({})", name.display, one.host);
    if (std::ranges::count(sentinels, one.host, &ServerConfig::host) == 0) sentinels.push_back(std::move(one));
  }
  co_return sentinels;
}

// The queries and SUBSCRIBE go in one pipeline. If we subscribed only after the reply, we could miss a failover in
// between. A connection that is subscribed accepts no queries, so a repeat first ends its subscriptions. Each channel
// has a command of its own, because the user may be allowed only one of them.
Task<Result<SentinelReport>> query_sentinel(Connection& connection, std::string_view primary,
                                            const Cancellation& cancellation, bool is_repeat) {
  const auto encode = [&](Encoder& out) {
    if (is_repeat) {
      out.command({"UNSUBSCRIBE", switch_channel});
      out.command({"UNSUBSCRIBE", selection_channel});
    }
    out.command({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", primary});
    out.command({"SENTINEL", "MASTER", primary});
    out.command({"SENTINEL", "MYID"});
    out.command({"SUBSCRIBE", switch_channel});
    out.command({"SUBSCRIBE", selection_channel});
  };
  const Deadline requested_at = connection.loop().now();
  const auto replies = co_await connection.call(encode, cancellation);
  if (!replies.has_value()) co_return replies.error();

  const std::size_t first = is_repeat ? 2 : 0;
  const Reply& address = replies.value()[first];
  const Reply& state = replies.value()[first + 1];
  const Reply& id = replies.value()[first + 2];
  if (address.is_error()) {
    const std::string text(quotable(address.text));
    const Errc code = classify(text).code;
    std::string detail = fmt::format("{} answered {}", connection.server(), text);
    if (code != Errc::denied) detail = with_sentence(detail, "Is it a sentinel?");
    co_return Error{code, std::move(detail)};
  }
  if (address.kind == Reply::Kind::nil) {
    co_return Error{Errc::resolve_failed, fmt::format("{} watches no primary of that name", connection.server())};
  }
  if (address.kind != Reply::Kind::array || address.elements != 2) {
    co_return Error{Errc::bad_reply, fmt::format("{} gave no address. Is it a sentinel?", connection.server())};
  }
  // The address appears in errors, so it is escaped, which changes no valid one.
  const std::string host = printable(address.items[0].text);
  const std::string port_text = printable(address.items[1].text);
  const auto port = number_in<std::uint16_t>(port_text);
  if (host.empty() || port.value_or(0) == 0) {
    co_return Error{
        Errc::bad_reply,
        fmt::format("{} says that the primary is at '{}', port '{}'. See replica-announce-ip and replica-announce-port",
                    connection.server(), host, port_text)};
  }
  SentinelReport report{.host = host, .port = *port, .requested_at = requested_at};
  read_primary_state(state, report);
  // If the user may not hear of selections, its calls should not be suspended in some failovers and not in others.
  if (replies.value().back().is_error()) report.has_selected_replica = false;
  if (id.kind == Reply::Kind::text) report.sentinel_id = id.text;
  co_return report;
}

Task<Result<std::string>> query_primary(Connection& connection, const Cancellation& cancellation) {
  const auto encode = [](Encoder& out) {
    out.command({"ROLE"});
    out.command({"INFO", "server"});
  };
  const auto replies = co_await connection.call(encode, cancellation);
  if (!replies.has_value()) co_return replies.error();

  const Reply& role = replies.value()[0];
  const Reply& info = replies.value()[1];
  if (role.kind == Reply::Kind::array && role.elements > 0 && role.items[0].text != "master") {
    co_return Error{Errc::not_ready,
                    fmt::format("{} is a replica, though the sentinels name it as the primary", connection.server())};
  }
  if (info.kind != Reply::Kind::text) co_return std::string();
  co_return std::string(info_field(info.text, "run_id"));
}

}  // namespace redlease::inline v0::detail
