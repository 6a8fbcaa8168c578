#include "redlease/detail/backend/quorum/quorum_dialer.hpp"

#include <fmt/format.h>

#include <stop_token>
#include <string_view>
#include <utility>

#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {

Task<Opened> QuorumDialer::open(const Cancellation& cancellation) {
  Opened opened = co_await dial(endpoint(), cancellation);
  if (opened.has_value()) {
    Connection& connection = *opened.value();
    const HandshakeStep step = handshake_step(connection, cancellation);
    const Result<NodeIdentity> identity = co_await identify(connection, step.limit);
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

// Asks the server for its identity and uptime. We detect restarts by the run_id in INFO, so a missing run_id is an
// error. The exception is ClientOptions::quarantine = 0, which turns off the protection against restarts.
Task<Result<NodeIdentity>> QuorumDialer::identify(Connection& connection, const Cancellation& cancellation) {
  const auto encode_info = [](Encoder& out) { out.command({"INFO"}); };
  const auto info = co_await connection.call(encode_info, cancellation);
  if (!info.has_value()) co_return info.error();
  const Reply& reply = info.value().front();
  NodeIdentity who;
  if (reply.kind == Reply::Kind::text) who = NodeIdentity::read(reply.text);
  if (who.run_id.empty() && nodes_.quarantine() != Millis(0)) {
    const std::string_view text = reply.is_error() ? quotable(reply.text) : "no run_id";
    co_return Error{
        reply.is_error() ? classify(text).code : Errc::unsupported,
        fmt::format("{} does not answer INFO ({}), so a quorum cannot see whether it has restarted and "
                    "forgotten its leases. Allow +info. Only durable servers that always restart with their data "
                    "can do without it, with a ClientOptions::quarantine of 0 on all clients",
                    server(), text)};
  }
  co_return std::move(who);
}

}  // namespace redlease::inline v0::detail
