#pragma once
#include <cstddef>
#include <memory>
#include <stop_token>
#include <string_view>
#include <utility>

#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/lease.hpp"
#include "redlease/lease_info.hpp"
#include "redlease/options.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

class LeaseStore;

/// Acquires leases at one server, a cluster or a quorum. One for each process is enough.
///
/// Thread-safe. Connects on first use, and pipelines the calls of all threads on a connection. Neither copied nor
/// moved. After fork() the child may use it and gets connections of its own. Leases may outlive the Client and can
/// still be released.
class REDLEASE_EXPORT Client {
 public:
  explicit Client(std::nullptr_t, ClientOptions = {}) = delete;

  /// For the server, the cluster or the quorum that a URL names.
  ///
  /// - `redis://[user[:password]@]host[:port][/db]`, or `rediss://…` with TLS; with only a password,
  /// `redis://:password@host`
  /// - `unix://[user[:password]@]/path[?db=n]`: a unix socket
  /// - `redis+sentinel://host,host,host/name[/db]`: the primary `name` that these sentinels watch
  /// - `redis+cluster://host,host`: a cluster, by some of its nodes (see ClusterStore)
  /// - `quorum:redis://a,redis://b,redis://c`: a majority of independent servers (see QuorumStore)
  /// - `memory:`: in this process, for this Client alone; `memory:name`: shared by name within the process
  ///
  /// IPv6 literals are in brackets, and `%xx` stands for a byte in user, password and path. Throws
  /// std::invalid_argument for any other URL and for options out of bounds.
  explicit Client(std::string_view url, ClientOptions = {});
  /// The same. Throws std::invalid_argument for null, which std::getenv() returns if the variable is not set.
  explicit Client(const char* url, ClientOptions options = {})
      : Client(std::string_view(url != nullptr ? url : ""), std::move(options)) {}

  /// For a store of your own, or a MemoryStore in tests. The store makes the connections, so max_connections,
  /// name, quarantine and tls change nothing here. Give observer, clock and on_disk to both, and acks only
  /// to the store. Throws std::invalid_argument if the store is null or acks is not 0.
  explicit Client(std::shared_ptr<LeaseStore>, ClientOptions = {});
  /// Stops renewing the leases of its guards, which are then lost at their deadlines. Spends up to one op_timeout (the
  /// longest that was used) on withdrawals that are still to be made. Waits for every on_lost and stop callback that is
  /// running, except for those that wait for the calling thread. So a Client may be destroyed inside a callback, and by
  /// the destructor of something that a callback captured.
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  /// Tries once; LeaseOptions::wait is ignored. Takes at most one op_timeout. Throws std::invalid_argument, before
  /// anything is sent, if the options are invalid, or if prefix and name together are no valid LeaseKey.
  AcquireResult try_acquire(const LeaseKey&, const LeaseOptions& = {});

  /// Keeps trying until LeaseOptions::wait has passed, as long as trying again may help: while the lease is busy, the
  /// server is not ready, connections fail or replies are missing. Returns at once if it cannot help (denied,
  /// not_a_lease, unsupported, server_error, tls_failed). The first attempt always gets a whole op_timeout. Waiters are
  /// served in the order they came, except at a quorum or a custom store.
  ///
  /// At the end it returns unknown if the last request may have been executed, busy if the last reply was busy, and
  /// unavailable otherwise. A stop ends it within 50 ms, or 60 ms if the server does not reply: with unavailable
  /// (cancelled) if nothing is left on the server, else with unknown. Throws as try_acquire does.
  AcquireResult acquire(const LeaseKey&, const LeaseOptions& = {}, std::stop_token = {});

  /// Takes over a lease from another process, which called abandon() and passed on the token. Sends nothing. The lease
  /// is not held, has no loss and no fence until renew() succeeds; if it is dropped before that, nothing is released.
  /// The fence may be higher than the one that the other process had: at a quorum, or if the server has forgotten it.
  /// Use only the new one from then on. A resource that has seen the new fence refuses the old one. Give min_hold here
  /// again; it counts from the grant. Throws as try_acquire does.
  Lease adopt(const LeaseKey&, const OwnerToken&, const LeaseOptions& = {});

  /// Reports who holds the lease, for how long, who waits for it, and what the last fence was. Takes at most
  /// ClientOptions::call_timeout. Throws std::invalid_argument if prefix and name together are no valid LeaseKey.
  Result<LeaseInfo> inspect(const LeaseKey&);

  /// Takes the lease from its holder, who learns of it at the next renewal. Returns whether there was one. A key that
  /// holds something else is left alone (not_a_lease). Takes at most ClientOptions::call_timeout. Throws as inspect
  /// does.
  Result<bool> break_lease(const LeaseKey&);
  /// The same for the one holder with this LeaseHolder::fence. Other holders of shares keep theirs. A quorum fails with
  /// Errc::unsupported.
  Result<bool> break_lease(const LeaseKey&, FencingToken);

  /// Whether the server replies. Takes at most ClientOptions::call_timeout.
  Result<Unit> ping();

 private:
  friend struct LeaseMaker;
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace redlease::inline v0
