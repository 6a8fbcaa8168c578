#pragma once
// Opens the socket of a new Connection, with TLS if needed, but sends no command yet. The Dialer runs this as a task on
// its event loop, and logs in afterwards.
#include <memory>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/connection.hpp"
#include "redlease/detail/resp/slow_handshake.hpp"

namespace redlease::inline v0::detail {

// Resolves the host, connects to the first address that accepts, and starts TLS if the endpoint uses it. The order of
// the addresses comes from address_order.hpp, and each of them is tried within the first second. If `progress` is
// given, the function keeps it up to date. The TLS handshake may outlast the deadline: see slow_handshake.hpp.
//
// Fails with `resolve_failed`, `connect_failed`, `timed_out`, `cancelled`, or an error of start_tls().
Task<Result<std::unique_ptr<Connection>>> connect(Loop&, const ServerConfig&, const Cancellation&,
                                                  ConnectProgress* progress = nullptr);

}  // namespace redlease::inline v0::detail
