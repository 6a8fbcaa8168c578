#pragma once
// Caches the logins that come from the program's credentials provider, the function in ClientOptions::credentials. The
// Dialers of a Client ask the cache before each new connection. The provider may block, so it is called on helper
// threads and never on an event loop.
#include <functional>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/os/fork.hpp"
#include "redlease/detail/resp/login_ticket.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"

namespace redlease::inline v0::detail {

// Keeps the credentials of each server, and refreshes them before they expire. Thread-safe. A forked child starts with
// an empty cache.
class REDLEASE_EXPORT CredentialCache {
 public:
  using Provider = std::function<Credentials(const Endpoint&)>;
  struct Login {
    Credentials credentials;
    LoginTicket ticket;
  };

  explicit CredentialCache(Provider);
  // Waits for each running call of the provider, at most until one second after that call began. A slower call is left
  // running.
  ~CredentialCache();

  // Returns the login to try. If the cached one has expired or was refused, this waits for the program's credentials
  // provider. If the provider fails or is slow, the cached login is returned anyway, unless `retry` says that the
  // server has just refused it. Fails with `not_ready` if the provider threw, or with `timed_out` or `cancelled`.
  Task<Result<Login>> get(Loop&, const ServerConfig& server, const Cancellation&, bool retry);

  void on_accepted(const ServerConfig& server, const LoginTicket&);
  // Records that the server has refused a login. Returns true if a password rotation may be in progress, which is
  // assumed if the provider's logins have worked before and this server has refused them for less than a minute.
  bool on_refused(const ServerConfig& server, const LoginTicket&);

 private:
  struct State;
  struct Scheduler;
  PerProcess<Scheduler> scheduler_;
};

}  // namespace redlease::inline v0::detail
