#pragma once
// Reads the certificate and key files of TlsOptions into an OpenSSL context. Reading blocks, so the TlsLoader does it
// in the Client's constructor, and later on helper threads.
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

// The state of one file or folder from which a TLS context is loaded. Comparing two states shows whether it has
// changed.
struct TlsSource {
  std::string path;
  std::size_t fingerprint{0};  // a number that changes when the content does
  std::error_code error{};     // why the file could not be read, if it could not
  bool operator==(const TlsSource&) const = default;
};

// The certificates and the key of some TlsOptions, parsed and ready for handshakes.
struct TlsContext {
  std::unique_ptr<SSL_CTX, OpensslFree> openssl;
  std::vector<TlsSource> sources;
};

// Returns a context for the files as they are now. If none of them has changed since `previous` was loaded, `previous`
// is returned. Pass null as `previous` for the first load. All Clients of the process that use the same files share one
// context, because parsing a CA bundle costs far more than a handshake. This function blocks while it reads the files,
// and is thread-safe. Errors: tls_failed, with only the reason as text.
Result<std::shared_ptr<const TlsContext>> load_tls_context(const TlsOptions&,
                                                           const std::shared_ptr<const TlsContext>& previous);

}  // namespace redlease::inline v0::detail
