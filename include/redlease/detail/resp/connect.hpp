#pragma once
// Opens the socket of a new Connection, with TLS if needed, but sends no command yet. The Dialer runs this as a task on
// its event loop, and logs in afterwards.
#include <memory>
#include <string_view>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/connection.hpp"

namespace redlease::inline v0::detail {

// Resolves the host, connects to the first address that accepts, and starts TLS if the endpoint uses it. The order of
// the addresses comes from address_order.hpp, and each of them is tried within the first second. If `step` is
// given, it always holds a text that says what the function is waiting for, to be used in error messages.
//
// Fails with `resolve_failed`, `connect_failed`, `timed_out`, `cancelled`, or an error of start_tls().
Task<Result<std::unique_ptr<Connection>>> connect(Loop&, const ServerConfig&, const Cancellation&,
                                                  std::string_view* step = nullptr);

}  // namespace redlease::inline v0::detail
