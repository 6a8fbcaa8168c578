#pragma once
// Starts TLS on a connected socket, and explains the reason if that fails. connect() runs this code on the event loop.
// This header includes nothing of OpenSSL, so it also serves builds without TLS.
#include <memory>
#include <optional>
#include <string_view>
#include <system_error>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

// Whether the error comes from OpenSSL and not from the network.
bool is_tls_error(const std::error_code&) noexcept;

// The error for a TLS connection to this server that could not be made.
Error tls_error(Errc, const ServerConfig&, std::string_view why);

// Does the TLS handshake with ServerConfig::tls_context, and replaces the connected stream with an encrypted one.
// Errors: tls_failed, connection_closed, not_ready, timed_out, cancelled.
Task<std::optional<Error>> start_tls(Loop&, std::unique_ptr<Stream>&, const ServerConfig&, const Cancellation&);

}  // namespace redlease::inline v0::detail
