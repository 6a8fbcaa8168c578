#include "redlease/detail/backend/quorum/quorum_dialer.hpp"

#include <fmt/format.h>

#include <stop_token>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

// Reads a reply to CONFIG GET. Returns whether the server syncs each change to its disk before it replies, so that a
// restart loses nothing.
bool always_syncs(const Reply& reply) noexcept {
  return reply.field("appendfsync") == "always" && reply.field("no-appendfsync-on-rewrite") != "yes";
}

}  // namespace

Task<Opened> QuorumDialer::open(const Cancellation& cancellation) {
  Opened opened = co_await dial(endpoint(), cancellation);
  if (opened.has_value()) {
    Connection& connection = *opened.value();
    const Result<NodeIdentity> identity = co_await identify(connection, cancellation);
    if (identity.has_value()) {
      const Result<std::stop_token> admitted = nodes_.admit(node_, identity.value(), loop().now());
      if (!admitted.has_value()) co_return admitted.error();
      connection.close_on(admitted.value());
      // Each script is sent with its full text the first time. A call ends once a majority has replied, so after a
      // NOSCRIPT from the slowest server, nobody would be left to send the request again.
      connection.state().missing_scripts = ~0U;
      co_return std::move(opened);
    }
    opened = identity.error();
  }
  nodes_.on_unreachable(node_);
  co_return std::move(opened);
}

// Asks the server for its identity and persistence settings. We detect restarts by the run_id in INFO, so a missing
// run_id is an error. The exception is ClientOptions::quarantine = 0, which turns off the protection against restarts.
Task<Result<NodeIdentity>> QuorumDialer::identify(Connection& connection, const Cancellation& cancellation) {
  const auto encode_info = [](Encoder& out) { out.command({"INFO"}); };
  const auto info = co_await connection.call(encode_info, cancellation);
  if (!info.has_value()) co_return info.error();
  const Reply& reply = info.value().front();
  NodeIdentity who;
  if (reply.kind == Reply::Kind::text) who = NodeIdentity::read(reply.text);
  // While a server loads its append-only file, INFO says that it uses no such file. If we accepted the connection now,
  // we would assume that the restart had lost the server's leases, and needlessly keep it from granting for a while.
  if (who.loading)
    co_return Error{Errc::not_ready, fmt::format("{} is loading its data; nothing was executed. Try again", server())};
  if (who.run_id.empty() && nodes_.quarantine() != Millis(0)) {
    const std::string_view text = reply.is_error() ? quotable(reply.text) : "no run_id";
    co_return Error{
        reply.is_error() ? classify(text).code : Errc::unsupported,
        fmt::format("{} does not answer INFO ({}), so a quorum cannot see whether it has restarted and "
                    "forgotten its leases. Allow +info, or set ClientOptions::quarantine to 0 on all clients",
                    server(), text)};
  }
  if (who.append_only && !who.run_id.empty()) {
    // If CONFIG fails, we must assume that the server loses its leases in a restart. But the error reply might really
    // belong to another request, and we would then distrust a durable server. To detect that, a script is sent right
    // after CONFIG. The script's reply repeats a request ID, by which the connection notices if replies and requests no
    // longer match.
    const auto encode_config = [](Encoder& out) {
      out.command({"CONFIG", "GET", "*appendfsync*"});
      out.must_run = true;
      out.script(Scripts::time, /*keys=*/0, {});
    };
    const auto config = co_await connection.call(encode_config, cancellation);
    if (!config.has_value()) co_return config.error();
    const Reply& settings = config.value().front();
    if (settings.kind != Reply::Kind::array && !settings.is_error())
      co_return Error{Errc::bad_reply, fmt::format("{} did not answer CONFIG GET with settings", server())};
    who.forgets = !always_syncs(settings);
  }
  co_return std::move(who);
}

}  // namespace redlease::inline v0::detail
