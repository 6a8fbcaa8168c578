#include "redlease/detail/base/tls_support.hpp"
#ifndef REDLEASE_NO_TLS
#include "redlease/detail/resp/tls_context.hpp"

#include <fcntl.h>
#include <openssl/err.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/base/process_wide.hpp"
#include "redlease/detail/base/stray_characters.hpp"
#include "redlease/detail/os/file.hpp"
#include "redlease/detail/resp/openssl_use.hpp"
#include "redlease/detail/resp/tls_text.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::size_t max_tls_contexts = 32;
// Each new connection reads the files again. A bundle of all public authorities has about 0.2 MiB.
constexpr off_t max_tls_file_mib = 16;

Error no_context() {
  return {Errc::tls_failed, fmt::format("OpenSSL could not be set up: {}", take_openssl_error().message())};
}

// If the file is in an encoding that OpenSSL would not name in its error, returns what is wrong with it.
std::optional<std::string_view> wrong_encoding_of(const std::string& path) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) return std::nullopt;
  const OwnedFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::array<char, 4> head{};
  // NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): only those who load the same files wait for the lock
  if (::read(file.get(), head.data(), head.size()) != std::ssize(head)) return std::nullopt;
  if (looks_like_utf16({head.data(), head.size()})) return "it is saved as UTF-16. Save it as UTF-8 or ASCII";
  // DER begins with the tag of a sequence. Then comes a length of several bytes, or of one byte and an integer's tag.
  const bool is_der = head[0] == 0x30 && (static_cast<unsigned char>(head[1]) > 0x80 || head[2] == 0x02);
  if (is_der) return "it is binary (DER or PKCS #12). Convert it to PEM, as with `openssl x509 -inform DER -in FILE`";
  return std::nullopt;
}

Error unusable_file(std::string_view what, const std::string& file) {
  const std::string reason = take_openssl_error().message();
  return {Errc::tls_failed,
          fmt::format("{} '{}' cannot be used: {}", what, file, wrong_encoding_of(file).value_or(reason))};
}

// All other errors about a TLS file quote its path, so this check must come before them.
std::optional<Error> text_in_place_of_path(const TlsOptions& options) {
  const auto error = [](std::string_view option) {
    return Error{Errc::tls_failed, fmt::format("{} {}", option, tls_path_expected)};
  };
  if (may_be_tls_text(options.key_file)) return error("TlsOptions::key_file");
  if (may_be_tls_text(options.cert_file)) return error("TlsOptions::cert_file");
  if (options.verify && may_be_tls_text(options.ca_file)) return error("TlsOptions::ca_file");
  return std::nullopt;
}

// A new context has the minimum from the system's openssl.cnf, which may be higher than ours. 0 means that it has none.
bool require_at_least_tls_1_2(SSL_CTX* context) {
  return ::SSL_CTX_get_min_proto_version(context) >= TLS1_2_VERSION ||
         ::SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1;
}

Result<std::shared_ptr<const TlsContext>> parse_context(const TlsOptions& options,
                                                        const std::vector<TlsSource>& sources) {
  const OpensslUse use;
  if (!use) return Error{Errc::tls_failed, std::string(OpensslUse::why_unusable())};
  ::ERR_clear_error();
  TlsContext context{std::unique_ptr<SSL_CTX, OpensslFree>(::SSL_CTX_new(::TLS_client_method())), sources};
  SSL_CTX* raw = context.openssl.get();
  if (raw == nullptr || !require_at_least_tls_1_2(raw)) return no_context();
  ::SSL_CTX_set_options(raw, SSL_OP_NO_RENEGOTIATION);
  ::SSL_CTX_set_verify(raw, options.verify ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  // Without this OpenSSL asks on the terminal for the password of an encrypted key.
  ::SSL_CTX_set_default_passwd_cb_userdata(raw, const_cast<char*>(""));
  if (!options.cert_file.empty() && ::SSL_CTX_use_certificate_chain_file(raw, options.cert_file.c_str()) != 1) {
    return unusable_file("the certificate file", options.cert_file);
  }
  if (!options.key_file.empty()) {
    // SSL_CTX_use_PrivateKey_file compares the key with the certificate only if both are of the same type, such as RSA.
    // SSL_CTX_check_private_key also catches a key of another type.
    if (::SSL_CTX_use_PrivateKey_file(raw, options.key_file.c_str(), SSL_FILETYPE_PEM) != 1 ||
        ::SSL_CTX_check_private_key(raw) != 1) {
      return unusable_file("the key file (which must be PEM, unencrypted, and belong to the certificate)",
                           options.key_file);
    }
  }
  // The CA certificates are loaded last, because they take longest. If the client's certificate or key is bad, every
  // new connection repeats this function, so it should fail early.
  if (options.verify) {
    if (options.ca_file.empty()) {
      if (::SSL_CTX_set_default_verify_paths(raw) != 1) return no_context();
    } else if (::SSL_CTX_load_verify_locations(raw, options.ca_file.c_str(), nullptr) != 1) {
      return unusable_file("the CA file", options.ca_file);
    }
  }
  return std::make_shared<const TlsContext>(std::move(context));
}

// Returns the files and folders that parse_context() reads. Options with the same list can share one context.
std::vector<std::string> paths_of(const TlsOptions& options) {
  if (!options.verify) return {options.cert_file, options.key_file};
  if (!options.ca_file.empty()) return {options.cert_file, options.key_file, options.ca_file};
  const auto setting = [](const char* variable, const char* otherwise) {
    const char* value = std::getenv(variable);
    return value != nullptr ? value : otherwise;
  };
  std::vector<std::string> paths{options.cert_file, options.key_file,
                                 setting(::X509_get_default_cert_file_env(), ::X509_get_default_cert_file())};
  std::string_view folders = setting(::X509_get_default_cert_dir_env(), ::X509_get_default_cert_dir());
  for (;;) {
    const std::size_t colon = folders.find(':');
    paths.emplace_back(folders.substr(0, colon));
    if (colon == folders.npos) return paths;
    folders.remove_prefix(colon + 1);
  }
}

TlsSource unreadable_source(const std::string& path) {
  const std::error_code error(errno, std::system_category());
  return {.path = path, .error = error};
}

// Computes the fingerprint of a file or folder. For a file it hashes the content, since two writes in quick succession
// may leave the same time stamp.
TlsSource examine_source(const std::string& path) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0) return unreadable_source(path);
  if (S_ISDIR(status.st_mode)) {
    const timespec modified = modification_time(status);
    return {path, static_cast<std::size_t>(modified.tv_sec ^ modified.tv_nsec)};
  }
  // A pipe can be read only once, so it counts as unchanged for as long as it is the same pipe.
  if (!S_ISREG(status.st_mode)) return {path, static_cast<std::size_t>(status.st_ino)};

  if (status.st_size > max_tls_file_mib << 20)
    return {.path = path, .error = make_error_code(std::errc::file_too_large)};

  const OwnedFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return unreadable_source(path);
  std::array<char, 16'384> chunk;
  std::size_t hash = 0;
  for (;;) {
    const ssize_t size = ::read(file.get(), chunk.data(), chunk.size());
    if (size <= 0) break;
    hash = hash * 31 + std::hash<std::string_view>{}({chunk.data(), static_cast<std::size_t>(size)});
  }
  ::OPENSSL_cleanse(chunk.data(), chunk.size());  // the buffer may hold a private key
  return {path, hash};
}

// Returns an error if a certificate or key file, or a folder of them, has become unreadable. Parsing alone would not
// always notice: when the system's certificates are out of reach, as after a chroot, OpenSSL makes a context that
// trusts nobody.
std::optional<Error> lost_source(const std::vector<TlsSource>& before, const std::vector<TlsSource>& now) {
  for (const TlsSource& source : now) {
    const auto earlier = std::ranges::find(before, source.path, &TlsSource::path);
    if (!source.error || earlier == before.end() || earlier->error) continue;
    return Error{Errc::tls_failed, fmt::format("'{}' cannot be read: {}", source.path, source.error.message())};
  }
  return std::nullopt;
}

struct CachedContext {
  explicit CachedContext(std::vector<std::string> of) : paths(std::move(of)) {}
  const std::vector<std::string> paths;
  Mutex mutex;  // held while parsing, so that Clients which start at the same time parse the files only once
  std::shared_ptr<const TlsContext> context REDLEASE_GUARDED_BY(mutex);
};

class ContextCache {
 public:
  std::shared_ptr<CachedContext> entry(const std::vector<std::string>& paths) {
    const MutexLock lock(mutex_);
    const auto found = std::ranges::find_if(entries_, [&](const auto& each) { return each->paths == paths; });
    if (found != entries_.end()) {
      std::rotate(found, found + 1, entries_.end());
    } else {
      if (entries_.size() == max_tls_contexts) entries_.erase(entries_.begin());
      entries_.push_back(std::make_shared<CachedContext>(paths));
    }
    return entries_.back();
  }

 private:
  Mutex mutex_;
  // The most recently used entry is last.
  std::vector<std::shared_ptr<CachedContext>> entries_ REDLEASE_GUARDED_BY(mutex_);
};

}  // namespace

Result<std::shared_ptr<const TlsContext>> load_tls_context(const TlsOptions& options,
                                                           const std::shared_ptr<const TlsContext>& previous) {
  if (std::optional<Error> error = text_in_place_of_path(options)) return *std::move(error);
  const std::vector<std::string> paths = paths_of(options);
  // The files are examined before they are parsed. If one changes in between, the next connection loads it again.
  std::vector<TlsSource> sources;
  sources.reserve(paths.size());
  for (const std::string& path : paths) sources.push_back(examine_source(path));
  for (const TlsSource& source : sources) {
    if (source.error != std::errc::file_too_large) continue;
    return Error{Errc::tls_failed,
                 fmt::format("'{}' cannot be used: it is larger than {} MiB, the limit for a TLS file", source.path,
                             max_tls_file_mib)};
  }
  if (previous) {
    if (previous->sources == sources) return previous;
    if (std::optional<Error> error = lost_source(previous->sources, sources)) return *std::move(error);
  }

  const auto cached = process_wide<ContextCache>().entry(paths);
  const MutexLock lock(cached->mutex);
  if (cached->context == nullptr || cached->context->sources != sources) {
    auto parsed = parse_context(options, sources);
    if (!parsed.has_value()) return parsed;
    cached->context = std::move(parsed).value();
  }
  return cached->context;
}

}  // namespace redlease::inline v0::detail
#endif
