#pragma once
#include <openssl/ssl.h>

#include <cstddef>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "redlease/detail/resp/tls_stream.hpp"
#include "redlease/error.hpp"
#include "redlease/options.hpp"

namespace redlease::inline v0::detail {

// A file or folder that a context is made from, as it was at one time.
struct TlsSource {
  std::string path;
  std::size_t fingerprint{0};  // changes when the content does
  std::error_code error{};     // why it could not be read
  bool operator==(const TlsSource&) const = default;
};

// The certificates and the key of some TlsOptions, parsed and ready for handshakes.
struct TlsContext {
  std::unique_ptr<SSL_CTX, OpensslFree> openssl;
  std::vector<TlsSource> sources;
};

// Returns a context for the files as they are now. That is `previous`, which may be null, if none of them has changed.
// The process shares its contexts, because parsing a CA bundle costs far more than a handshake. This function blocks
// while it reads the files, and is thread-safe. Errors: tls_failed, with only the reason as text.
Result<std::shared_ptr<const TlsContext>> load_tls_context(const TlsOptions&,
                                                           const std::shared_ptr<const TlsContext>& previous);

}  // namespace redlease::inline v0::detail
