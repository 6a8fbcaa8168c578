#pragma once
#include <functional>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/os/fork.hpp"
#include "redlease/detail/resp/login_ticket.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"

namespace redlease::inline v0::detail {

/// Keeps the credentials of each server, and calls the program's provider on helper threads. Thread-safe. A forked
/// child starts with an empty cache.
class REDLEASE_EXPORT CredentialCache {
 public:
  using Provider = std::function<Credentials(const Endpoint&)>;
  struct Login {
    Credentials credentials;
    LoginTicket ticket;
  };

  explicit CredentialCache(Provider);
  /// Waits for calls of the provider until they are one second old, and leaves them running after that.
  ~CredentialCache();

  /// The login to try. If the cached one has expired or was refused, waits for the provider. If that fails or is slow,
  /// returns the cached one anyway, unless this is a `retry` after its refusal. Errors: not_ready if the provider
  /// threw; timed_out; cancelled.
  Task<Result<Login>> get(Loop&, const ServerConfig& server, const Cancellation&, bool retry);

  void on_accepted(const ServerConfig& server, const LoginTicket&);
  /// Returns true if the refusal may be part of a rotation: the provider's logins have worked before, and this server
  /// has refused them for less than a minute.
  bool on_refused(const ServerConfig& server, const LoginTicket&);

 private:
  struct State;
  struct Scheduler;
  PerProcess<Scheduler> scheduler_;
};

}  // namespace redlease::inline v0::detail
