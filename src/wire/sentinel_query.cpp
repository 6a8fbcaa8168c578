#include "sentinel_query.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include "../base/number.hpp"
#include "decimal.hpp"
#include "resolve.hpp"
#include "server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

// Reads the reply to SENTINEL MASTER: names and values in turn, or an error if the user may not ask.
void read_primary_state(const Reply& reply, SentinelReport& report) {
  const auto value = [&](std::string_view name) -> std::string_view {
    for (std::size_t i = 0; reply.kind == Reply::Kind::array && i + 1 < reply.elements; i += 2) {
      if (reply.items[i].text == name) return reply.items[i + 1].text;
    }
    return {};
  };
  report.epoch = to_number(value("config-epoch"));
  report.group_size = std::size_t{1} + number_in<std::uint16_t>(value("num-other-sentinels")).value_or(0);
  // Towards the end of a failover its leader names the new primary, but still describes the former one.
  if (value("ip") != report.host || number_in<std::uint16_t>(value("port")) != report.port) return;
  const auto flagged = [&](std::string_view flag) { return value("flags").find(flag) != std::string_view::npos; };
  report.run_id = value("runid");
  report.reachable = !flagged("_down") && !flagged("disconnected");
  report.failing_over = flagged("failover_in_progress");
}

}  // namespace

Result<std::vector<Endpoint>> resolve_sentinels(const Endpoint& name, const Limits& limits) {
  if (name.kind == Endpoint::Kind::unix_socket) return std::vector<Endpoint>{name};
  const auto addresses = resolve(name.host, name.port, limits);
  if (!addresses.has_value()) return addresses.error();
  std::vector<Endpoint> sentinels;
  for (const SocketAddress& address : addresses.value()) {
    Endpoint one = name;
    one.host = numeric_host(address);
    if (one.tls.server_name.empty()) one.tls.server_name = name.host;
    if (addresses.value().size() > 1) one.display = fmt::format("{} ({})", name.display, one.host);
    if (std::ranges::count(sentinels, one.host, &Endpoint::host) == 0) sentinels.push_back(std::move(one));
  }
  return sentinels;
}

// Sends everything at once: a failover between the reply and the subscription would be missed.
Result<SentinelReport> query_sentinel(Connection& connection, std::string_view primary, const Limits& limits) {
  std::string& frame = connection.frame();
  append_command(frame, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", primary});
  append_command(frame, {"SENTINEL", "MASTER", primary});
  append_command(frame, {"SENTINEL", "MYID"});
  append_command(frame, {"SUBSCRIBE", "+switch-master"});
  if (!connection.send(frame, limits, 4)) return connection.error();
  const Reply* reply = connection.next_owed(limits);
  if (reply == nullptr) return connection.why_silent(limits.stop.stop_requested());
  if (reply->is_error()) {
    const std::string text(quotable(reply->text));
    const Errc code = classify(text).code;
    return Error{code, fmt::format("{} answered {}{}", connection.server(), text,
                                   code == Errc::denied ? "" : ". Is it a sentinel?")};
  }
  if (reply->kind == Reply::Kind::nil) {
    return Error{Errc::resolve_failed, fmt::format("{} watches no primary of that name", connection.server())};
  }
  if (reply->kind != Reply::Kind::array || reply->elements != 2) {
    return Error{Errc::bad_reply, fmt::format("{} gave no address. Is it a sentinel?", connection.server())};
  }
  const std::string &host = reply->items[0].text, &port_text = reply->items[1].text;
  const auto port = number_in<std::uint16_t>(port_text);
  if (host.empty() || port.value_or(0) == 0) {
    return Error{
        Errc::bad_reply,
        fmt::format("{} says that the primary is at '{}', port '{}'. See replica-announce-ip and replica-announce-port",
                    connection.server(), host, port_text)};
  }
  SentinelReport report{.host = host, .port = *port, .requested_at = connection.called_at()};
  reply = connection.next_owed(limits);
  if (reply == nullptr) return connection.why_silent(limits.stop.stop_requested());
  read_primary_state(*reply, report);
  reply = connection.next_owed(limits);
  if (reply == nullptr) return connection.why_silent(limits.stop.stop_requested());
  if (reply->kind == Reply::Kind::text) report.sentinel_id = reply->text;
  if (connection.next_owed(limits) == nullptr) return connection.why_silent(limits.stop.stop_requested());
  return report;
}

bool is_failover_of(const Reply& message, std::string_view primary) noexcept {
  if (message.kind != Reply::Kind::array || message.elements != 3) return false;
  const std::string_view text = message.items[2].text;  // the name, the former address, the new one
  return text.starts_with(primary) && text.substr(primary.size()).starts_with(' ');
}

Result<std::string> query_primary(Connection& connection, const Limits& limits) {
  std::string& frame = connection.frame();
  append_command(frame, {"ROLE"});
  append_command(frame, {"INFO", "server"});
  if (!connection.send(frame, limits, 2)) return connection.error();
  const Reply* const role = connection.next_owed(limits);
  if (role == nullptr) return connection.why_silent(limits.stop.stop_requested());
  if (role->kind == Reply::Kind::array && role->elements > 0 && role->items[0].text != "master") {
    return Error{Errc::not_ready,
                 fmt::format("{} is a replica, though the sentinels name it as the primary", connection.server())};
  }
  const Reply* const info = connection.next_owed(limits);
  if (info == nullptr) return connection.why_silent(limits.stop.stop_requested());
  constexpr std::string_view label = "\nrun_id:";
  const std::size_t at = info->text.find(label);
  if (info->kind != Reply::Kind::text || at == std::string::npos) return std::string();
  return info->text.substr(at + label.size(), info->text.find('\r', at) - at - label.size());
}

}  // namespace redlease::inline v0::detail
