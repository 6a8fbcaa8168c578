#pragma once
// Lets a running Client pick up rotated certificates. The Dialer asks the Client's TlsLoader for a context before each
// TLS connection. It does so on an event loop, which must not block, so a helper thread reads the files.
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/io/loop.hpp"
#include "redlease/export.hpp"

namespace redlease::inline v0::detail {

// Copies these TLS options into the configuration of each server and of its sentinels. If any of them uses TLS, they
// all get one TlsLoader, and this function blocks while the loader reads the files. Starting OpenSSL and parsing the
// system's certificates takes over a second under a tight CPU limit, so it must be done before the timeout of a call
// begins. If it fails, the first connection tries again and reports the error.
REDLEASE_EXPORT void set_up_tls(std::span<ServerConfig> servers, const TlsOptions&);

// The context with which one connection is made.
struct TlsChoice {
  std::shared_ptr<const TlsContext> context;
  // If the client's TLS files may be in the middle of a rotation, this sentence says so, and is added to the error of a
  // failed handshake. It is empty if there is no sign of a rotation.
  std::string rotation{};
};

// Keeps the TLS context of one Client up to date. Each new connection makes it look for changes in the files. If they
// cannot be loaded, it keeps the context that it has: a daemon may have given up the right to read its key, or a
// rotation may have replaced the certificate but not yet the key. Thread-safe, and a forked child may go on using it.
class TlsLoader : public std::enable_shared_from_this<TlsLoader> {
 public:
  explicit TlsLoader(TlsOptions options) : options_(std::move(options)) {}

  // Loads the files if they have changed, on the calling thread.
  void load();

  // Has a helper thread call load(), and returns the context for a connection to this server. If a context was loaded
  // earlier, this function waits for load() for at most a quarter of the time that is left, and then returns that
  // earlier context. Errors: tls_failed, timed_out, cancelled.
  Task<Result<TlsChoice>> choose(Loop&, const ServerConfig&, const Cancellation&);
  // Records that a server has accepted a connection with this context, so that later changes to the files are
  // recognized as a rotation.
  void on_connected(const TlsChoice&);

  // Returns a warning if reloading the files has failed. It warns once, and again only after a successful load in
  // between.
  std::optional<Error> take_warning();

 private:
  struct Reload;
  std::shared_ptr<Reload> join_or_start_reload(Deadline now);
  std::shared_ptr<const TlsContext> context();
  Result<TlsChoice> current_choice(const ServerConfig&, const Cancellation&, bool is_reloaded);

  const TlsOptions options_;
  // Lock this mutex only while holding an OpensslUse. A fork waits until no thread holds an OpensslUse, so the child
  // finds the mutex unlocked.
  Mutex mutex_;
  // The context from the latest load that succeeded.
  std::shared_ptr<const TlsContext> context_ REDLEASE_GUARDED_BY(mutex_);
  // The context with which the latest successful connection was made.
  std::shared_ptr<const TlsContext> accepted_ REDLEASE_GUARDED_BY(mutex_);
  std::string failure_ REDLEASE_GUARDED_BY(mutex_);  // why the latest load failed, if it did
  bool has_warned_ REDLEASE_GUARDED_BY(mutex_){false};
  std::shared_ptr<Reload> reload_ REDLEASE_GUARDED_BY(mutex_);  // the reload that is running, or null
};

}  // namespace redlease::inline v0::detail
