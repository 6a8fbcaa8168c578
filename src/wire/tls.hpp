#pragma once
#include <memory>
#include <system_error>

#include "../os/fork.hpp"
#include "transport.hpp"

namespace redlease::inline v0::detail {

// Whether the error comes from OpenSSL and not from the network.
bool is_tls_error(const std::error_code&) noexcept;

// Does the TLS handshake over a connected socket in blocking mode. Errors: tls_failed, connection_closed, timed_out,
// cancelled.
Result<std::unique_ptr<Transport>> connect_tls(OwnedFd, const Endpoint&, const Limits&);

}  // namespace redlease::inline v0::detail
