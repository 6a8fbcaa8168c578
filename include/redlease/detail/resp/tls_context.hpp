#pragma once
#include <openssl/ssl.h>

#include <memory>

#include "redlease/error.hpp"
#include "redlease/options.hpp"

namespace redlease::inline v0::detail {

using TlsContext = std::shared_ptr<SSL_CTX>;

// The context for these options. The process shares it, because parsing a CA bundle costs far more than a handshake.
// It is loaded again when one of its files has changed. Thread-safe. Errors: tls_failed, with only the reason as text.
Result<TlsContext> tls_context(const TlsOptions&);

}  // namespace redlease::inline v0::detail
