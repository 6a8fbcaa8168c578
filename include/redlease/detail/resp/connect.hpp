#pragma once
#include <memory>
#include <string_view>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/connection.hpp"

namespace redlease::inline v0::detail {

// Resolves the host, connects to the first address that accepts, and starts TLS if the endpoint uses it. Addresses that
// are known to be replicas are tried last, and each address gets an equal share of the time that is left. Errors:
// resolve_failed, connect_failed, timed_out, cancelled, and those of start_tls(). If `step` is given, it is kept up to
// date as Dialer::step() is.
Task<Result<std::unique_ptr<Connection>>> connect(Loop&, const ServerConfig&, const Cancellation&,
                                                  std::string_view* step = nullptr);

}  // namespace redlease::inline v0::detail
