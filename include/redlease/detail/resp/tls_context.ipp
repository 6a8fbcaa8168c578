#include "redlease/detail/base/tls_support.hpp"
#ifndef REDLEASE_NO_TLS
#include "redlease/detail/resp/tls_context.hpp"

#include <fcntl.h>
#include <openssl/err.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/base/process_wide.hpp"
#include "redlease/detail/os/file.hpp"
#include "redlease/detail/resp/tls_stream.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::size_t max_tls_contexts = 32;

Error no_context() {
  return {Errc::tls_failed, fmt::format("OpenSSL could not be set up: {}", take_openssl_error().message())};
}

Result<TlsContext> load_context(const TlsOptions& options) {
  const auto unusable = [](std::string_view what, const std::string& file) {
    return Error{Errc::tls_failed, fmt::format("{} '{}' cannot be used: {}; nothing was sent", what, file,
                                               take_openssl_error().message())};
  };
  ::ERR_clear_error();
  TlsContext context(::SSL_CTX_new(::TLS_client_method()), OpensslFree());
  SSL_CTX* raw = context.get();
  if (raw == nullptr || ::SSL_CTX_set_min_proto_version(raw, TLS1_2_VERSION) != 1) return no_context();
  ::SSL_CTX_set_options(raw, SSL_OP_NO_RENEGOTIATION);
  ::SSL_CTX_set_verify(raw, options.verify ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  // Without this OpenSSL asks on the terminal for the password of an encrypted key.
  ::SSL_CTX_set_default_passwd_cb_userdata(raw, const_cast<char*>(""));
  if (options.verify) {
    if (options.ca_file.empty()) {
      if (::SSL_CTX_set_default_verify_paths(raw) != 1) return no_context();
    } else if (::SSL_CTX_load_verify_locations(raw, options.ca_file.c_str(), nullptr) != 1) {
      return unusable("the CA file", options.ca_file);
    }
  }
  if (!options.cert_file.empty() && ::SSL_CTX_use_certificate_chain_file(raw, options.cert_file.c_str()) != 1) {
    return unusable("the certificate file", options.cert_file);
  }
  if (!options.key_file.empty() &&
      ::SSL_CTX_use_PrivateKey_file(raw, options.key_file.c_str(), SSL_FILETYPE_PEM) != 1) {
    return unusable("the key file (which must be PEM, unencrypted, and belong to the certificate)", options.key_file);
  }
  return context;
}

// The files and folders that load_context() reads. Equal lists give equal contexts.
std::vector<std::string> sources_of(const TlsOptions& options) {
  if (!options.verify) return {options.cert_file, options.key_file};
  if (!options.ca_file.empty()) return {options.cert_file, options.key_file, options.ca_file};
  const auto setting = [](const char* variable, const char* otherwise) {
    const char* value = std::getenv(variable);
    return value != nullptr ? value : otherwise;
  };
  std::vector<std::string> paths{options.cert_file, options.key_file,
                                 setting(::X509_get_default_cert_file_env(), ::X509_get_default_cert_file())};
  for (std::string_view folders = setting(::X509_get_default_cert_dir_env(), ::X509_get_default_cert_dir());;) {
    const std::size_t colon = folders.find(':');
    paths.emplace_back(folders.substr(0, colon));
    if (colon == folders.npos) return paths;
    folders.remove_prefix(colon + 1);
  }
}

// Changes when the file or folder does. A file is read, since two writes in a row may have the same time stamp.
std::size_t fingerprint_of(const std::string& path) noexcept {
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) return 0;
  if (!S_ISREG(status.st_mode)) {
    const timespec modified = modification_time(status);
    return static_cast<std::size_t>(modified.tv_sec ^ modified.tv_nsec);
  }
  const OwnedFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::array<char, 16'384> chunk;
  std::size_t hash = 0;
  for (ssize_t size = 0; (size = ::read(file.get(), chunk.data(), chunk.size())) > 0;) {
    hash = hash * 31 + std::hash<std::string_view>{}({chunk.data(), static_cast<std::size_t>(size)});
  }
  ::OPENSSL_cleanse(chunk.data(), chunk.size());  // it may hold a private key
  return hash;
}

struct CachedContext {
  explicit CachedContext(std::vector<std::string> paths) : sources(std::move(paths)) {}
  const std::vector<std::string> sources;
  Mutex mutex;  // held while loading, so that connections which begin together load once
  std::size_t fingerprint REDLEASE_GUARDED_BY(mutex){0};
  TlsContext context REDLEASE_GUARDED_BY(mutex);
};

class ContextCache {
 public:
  std::shared_ptr<CachedContext> entry(std::vector<std::string> sources) {
    const MutexLock lock(mutex_);
    const auto found = std::ranges::find_if(entries_, [&](const auto& each) { return each->sources == sources; });
    if (found != entries_.end()) {
      std::rotate(found, found + 1, entries_.end());
    } else {
      if (entries_.size() == max_tls_contexts) entries_.erase(entries_.begin());
      entries_.push_back(std::make_shared<CachedContext>(std::move(sources)));
    }
    return entries_.back();
  }

 private:
  Mutex mutex_;
  std::vector<std::shared_ptr<CachedContext>> entries_ REDLEASE_GUARDED_BY(mutex_);  // the most recently used last
};

}  // namespace

Result<TlsContext> tls_context(const TlsOptions& options) {
  const auto cached = process_wide<ContextCache>().entry(sources_of(options));
  // Taken before loading: if a file changes meanwhile, the next connection loads it again.
  std::size_t fingerprint = 0;
  for (const std::string& path : cached->sources) fingerprint = fingerprint * 31 + fingerprint_of(path);
  const MutexLock lock(cached->mutex);
  if (cached->context == nullptr || cached->fingerprint != fingerprint) {
    auto loaded = load_context(options);
    if (!loaded.has_value()) return loaded;
    cached->context = std::move(loaded).value();
    cached->fingerprint = fingerprint;
  }
  return cached->context;
}

}  // namespace redlease::inline v0::detail
#endif
