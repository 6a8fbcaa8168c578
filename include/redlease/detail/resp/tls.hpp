#pragma once
#include <memory>
#include <optional>
#include <system_error>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

// Whether the error comes from OpenSSL and not from the network.
bool is_tls_error(const std::error_code&) noexcept;

// Does the TLS handshake, and replaces the connected stream with an encrypted one. Errors: tls_failed,
// connection_closed, timed_out, cancelled.
Task<std::optional<Error>> start_tls(Loop&, std::unique_ptr<Stream>&, const ServerConfig&, const Limits&);

}  // namespace redlease::inline v0::detail
