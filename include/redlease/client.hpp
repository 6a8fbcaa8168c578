#pragma once
// Client, the entry point of the library. It connects to the servers, acquires, inspects and breaks leases, and reads
// and writes data under them.
#include <concepts>
#include <cstddef>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "redlease/acquire_result.hpp"
#include "redlease/commands.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/guard.hpp"
#include "redlease/lease.hpp"
#include "redlease/lease_guard.hpp"
#include "redlease/lease_info.hpp"
#include "redlease/options.hpp"
#include "redlease/target.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

namespace detail {
struct Core;

// The function of Client::update, which may ask for the guard.
template <class Function, class Holder>
concept Decides = std::is_invocable_r_v<Commands, Function&, const Replies&> ||
                  std::is_invocable_r_v<Commands, Function&, const Replies&, const Holder&>;

template <class Function, class Holder>
Commands call_decide(Function& decide, const Replies& old, const Holder& guard) {
  if constexpr (std::is_invocable_v<Function&, const Replies&>) {
    return decide(old);
  } else {
    return decide(old, guard);
  }
}

// What the first half of an update has read.
struct ReadResult {
  Replies replies;
  std::vector<std::string_view> found_keys;  // the keys that existed, sorted. They are views of the reads' words
};
}  // namespace detail

/// Acquires leases at one server, a cluster or a quorum. One for each process is enough.
///
/// **Copies.** A Client is a cheap handle. Its copies, its leases and guards, and an AsyncClient or AsioClient made
/// from it share one set of connections and threads, and keep them alive. When the last of these objects is destroyed,
/// its destructor waits for queued releases and running callbacks. It also spends up to one op_timeout on pending
/// withdrawals, which remove owner tokens that failed requests may have left on the server. That destructor may run
/// inside a callback. An Observer or a credentials provider must not own a copy of the Client, since the two would keep
/// each other alive.
///
/// **Threads.** All members are thread-safe. The Client connects on first use, and pipelines the calls of all threads
/// on one connection. After fork() the child may use the Client, and gets connections of its own. End a wait with
/// a stop token, because pthread_cancel() of a thread that waits in a call aborts the process.
///
/// **Out of memory.** If an allocation fails, a call may throw std::bad_alloc, but it may also end the process.
class REDLEASE_EXPORT Client {
 public:
  /// Makes a Client for the servers that a URL names. It sends nothing.
  ///
  /// - `redis://[user[:password]@]host[:port][/db]`, or `rediss://…` with TLS. Without a user, write
  ///   `redis://:password@host`. `tcp://` and `valkey://` mean the same as `redis://`, and `valkeys://` as `rediss://`.
  /// - `unix://[user[:password]@]/path[?db=n]`: a Unix socket.
  /// - `redis+sentinel://host,host,host/name[/db]`: the primary `name` that these sentinels watch.
  /// - `redis+cluster://host,host`: a cluster, by some of its nodes.
  /// - `quorum:redis://a,redis://b,redis://c`: a majority of an odd number of independent servers, from 3 to 15.
  /// - `memory:`: leases in this process, for tests. `memory:name` is shared by all Clients with that name, which must
  ///   have the same ClientOptions::clock. A forked child starts with no leases there.
  ///
  /// IPv6 literals are in brackets, and `%xx` stands for a byte in user, password and path. Throws
  /// std::invalid_argument for any other URL, for options out of bounds, and for options that do not fit the URL, such
  /// as ClientOptions::tls with `redis://`. validate_url() makes the same checks without an exception.
  ///
  /// For a URL with TLS, the constructor starts OpenSSL and loads the certificates, so that this does not count against
  /// the timeout of a call. That has no time limit, and can take a second in a process with little CPU time. If the
  /// files cannot be loaded, it does not throw: the first call tries again, and fails with Errc::tls_failed.
  explicit Client(std::string_view url, const ClientOptions& = {});
  /// Makes a Client for the URL in a C string. Throws std::invalid_argument for null, which std::getenv() returns if
  /// the variable is not set.
  explicit Client(const char* url, const ClientOptions& options = {})
      : Client(std::string_view(url != nullptr ? url : ""), options) {}
  explicit Client(std::nullptr_t, const ClientOptions& = {}) = delete;

  /// Makes a copy that shares the connections and threads. A move copies too, so no Client is ever empty.
  Client(const Client&) = default;
  /// Shares the other Client's connections and threads from now on. Leases that were acquired before are not affected.
  Client& operator=(const Client&) = default;

  /// Acquires the exclusive lease of a name, and returns its guard. Throws AcquireError if the lease was not acquired:
  ///
  ///     auto lease = client.acquire("lock:invoices", {.wait = 5s});
  ///     send_invoices(lease);
  ///
  /// The guard renews the lease in the background, and releases it in its destructor. To renew by hand instead, call
  /// `acquire<Lease>`. The call waits as try_acquire() does, and throws the same other exceptions.
  template <detail::CanHold<LeaseGuard> Holder = LeaseGuard>
  Holder acquire(const LeaseKey& key, const LeaseOptions& options = {}, const std::stop_token& stop = {}) const {
    return *try_acquire<Holder>(key, options, stop);
  }
  /// Acquires any Target, and returns the guard of its kind, unless you choose another `Holder` as in
  /// `acquire<Lease>(target)`. Throws AcquireError if the target was not acquired:
  ///
  ///     auto gpu = client.acquire(semaphore("lock:gpu", {.limit = 4}), {.wait = 1min});  // a SemaphoreGuard
  template <class Holder = void, detail::CanBeHeldBy<Holder> Kind>
  detail::HolderFor<Holder, Kind> acquire(const Target<Kind>& target, const LeaseOptions& options = {},
                                          const std::stop_token& stop = {}) const {
    return *try_acquire<Holder>(target, options, stop);
  }

  /// Acquires the exclusive lease of a name, and returns a result that says whether that worked. The result owns the
  /// guard, or with `try_acquire<Lease>` a lease that is renewed only by hand:
  ///
  ///     const auto result = client.try_acquire("lock:invoices");
  ///     if (!result.busy()) send_invoices(*result);  // *result throws if the acquire has failed for another reason
  ///
  /// By default it tries once, which takes at most one op_timeout. With a LeaseOptions::wait, it keeps trying for that
  /// long, as long as that may help: while the lease is busy, the server is not ready, connections fail or replies are
  /// missing. It returns at once if Error::is_final(). Except at a quorum, waiters are served in the order in which
  /// they joined the server's queue. That need not be the order of their calls; see "Order" in docs/waiting.md.
  ///
  /// A lease that is freed within the wait is acquired, so the last request is sent when the wait ends, and the call
  /// normally returns a round trip later. That request times out after 50 ms and two round trips. On a slow network, an
  /// earlier request that is still in flight, and the withdrawal of the last one, can each add as much again. The first
  /// attempt always gets a whole op_timeout, so a short wait can take that long if a server hangs, or if one of a
  /// quorum's servers is down.
  ///
  /// At the end of the wait, the outcome is `unknown` if the last request may have been executed, `busy` if the last
  /// reply was busy, and `unavailable` otherwise. A stop request ends the wait within 50 ms, or 60 ms if the server
  /// does not reply. The outcome is then `unavailable` with Errc::cancelled if nothing is left on the server, and
  /// otherwise `unknown`.
  ///
  /// Throws std::invalid_argument, before anything is sent, if the options are invalid, if a Lease is requested with an
  /// option that only guards support, or if prefix and name together are no valid LeaseKey. For a guard, it throws
  /// std::system_error if no thread can be started for the renewals; the lease is then released.
  template <detail::CanHold<LeaseGuard> Holder = LeaseGuard>
  BasicAcquireResult<Holder> try_acquire(const LeaseKey& key, const LeaseOptions& options = {},
                                         const std::stop_token& stop = {}) const {
    return acquire_as<Holder>({&key}, options, stop);
  }
  /// Acquires any Target, and returns a result that says whether that worked. It waits and throws as the overload for a
  /// name does. The result owns the guard of the target's kind, unless you choose another `Holder` as in
  /// `try_acquire<Lease>(target)`. MultiLeaseGuard says how long several names may take.
  template <class Holder = void, detail::CanBeHeldBy<Holder> Kind>
  BasicAcquireResult<detail::HolderFor<Holder, Kind>> try_acquire(const Target<Kind>& target,
                                                                  const LeaseOptions& options = {},
                                                                  const std::stop_token& stop = {}) const {
    return acquire_as<detail::HolderFor<Holder, Kind>>(detail::view_of(target), options, stop);
  }

  /// Changes data under an exclusive lease, in two round trips. It acquires the lease and runs `reads` in the first.
  /// Then it calls `decide` with their replies, and in the second it runs the commands that `decide` has returned and
  /// releases the lease:
  ///
  ///     client.update("lock:{account:42}", {{"GET", "{account:42}"}},
  ///                   [](const Replies& old) -> Commands { return {{"SET", "{account:42}", old[0].integer() - 5}}; },
  ///                   {.wait = 1s}).value();
  ///
  /// `decide` runs at most once, on this thread, while the lease is renewed. It may take the `const LeaseGuard&` as a
  /// second parameter. If it returns no commands, or throws, the lease is released without a write. The exception is
  /// passed on. The renewals end when it returns, so a write that has to be repeated has the rest of the ttl.
  ///
  /// The result is that of write(), or no replies if there was nothing to write. If the acquire or the read has failed,
  /// `decide` was not called, and the error is one of those that mean "certainly not done", such as Errc::busy.
  ///
  /// If a key that existed at the read is gone at the write, and the write uses it, nothing is written, and the error
  /// is Errc::key_expired. Call update() again then. A key that the write first replaces or deletes whole, as SET
  /// without a condition or KEEPTTL does, need not exist.
  ///
  /// It waits for the lease as try_acquire() does. It throws as that and write() do, and checks `reads` before it sends
  /// anything.
  template <detail::Decides<LeaseGuard> Function>
  Result<Replies> update(const LeaseKey& key, const Commands& reads, Function&& decide,
                         const LeaseOptions& options = {}, const std::stop_token& stop = {}) const {
    return update_as<LeaseGuard>({&key}, reads, decide, options, stop);
  }
  /// Changes data under the leases of a multi_lease(), like the overload for one name. `decide` may take the
  /// `const MultiLeaseGuard&`. The first name takes a round trip of its own, so this needs three in all.
  template <detail::Decides<MultiLeaseGuard> Function>
  Result<Replies> update(const Target<MultiLeaseGuard>& names, const Commands& reads, Function&& decide,
                         const LeaseOptions& options = {}, const std::stop_token& stop = {}) const {
    return update_as<MultiLeaseGuard>(detail::view_of(names), reads, decide, options, stop);
  }

  /// Runs commands that only read, in one atomic step at the primary, without a lease. Use it to show data or to look
  /// into a cache, but not to decide what to write. Your keys do not get ClientOptions::key_prefix. In a cluster, they
  /// need a common hash tag.
  ///
  /// It stores nothing, and takes one round trip and at most ClientOptions::call_timeout. Commands or replies of 64 KiB
  /// or more take as long as their bytes need, and such replies a second round trip. It fails with Errc::server_error
  /// if a command fails, and throws as the overload for a guard does.
  Result<Replies> read(const Commands&, const std::stop_token& = {}) const;
  /// Runs commands that only read, in one atomic step at the leases' server, and only if all leases of the guard are
  /// still held there. Fails with Errc::lost otherwise, and with Errc::server_error if a command fails.
  ///
  /// It repeats its request as write() does, but stores nothing, so every error means only that there are no replies.
  /// It throws as write() does, and also for a command that writes.
  Result<Replies> read(const Guard&, const Commands&, const std::stop_token& = {}) const;
  /// Reads under a Lease, like the overload for a guard.
  Result<Replies> read(const Lease&, const Commands&, const std::stop_token& = {}) const;

  /// Runs commands at most once, in one atomic step at the leases' server, and only if all leases of the guard are
  /// still held there. Your keys do not get ClientOptions::key_prefix. In a cluster, they need the leases' hash tag.
  ///
  /// | result                 | the write is                                                                   |
  /// |------------------------|--------------------------------------------------------------------------------|
  /// | the replies            | done                                                                           |
  /// | Errc::command_failed   | done up to Error::failed_command, which has failed. Nothing is rolled back     |
  /// | Errc::unconfirmed      | done, but not confirmed by ClientOptions::acks. Its replies are not returned   |
  /// | Errc::unknown_outcome  | unknown. The guard is now lost, so look under a new lease whether it was done  |
  /// | any other error        | certainly not done. With Errc::lost, the guard counts as lost from now on      |
  ///
  /// It repeats its request until it has an answer, its deadline passes, or a stop is requested. The deadline is one
  /// ttl from now, but at least 30 s and at most 10 minutes, unless ClientOptions::retry_timeout is shorter. If no
  /// request can have run, it also gives up when the lease is lost or the error is final. A stop while a request is
  /// unanswered makes the outcome unknown.
  ///
  /// Throws std::invalid_argument, before anything is sent:
  /// - for a command that lacks words, blocks, cannot run in a script, or uses a key of the lease;
  /// - for commands of more than 15 MiB, or with keys in different slots of a cluster;
  /// - for a guard of readers, of a semaphore, of a quorum or of another Client;
  /// - with `memory:`, if there is no ClientOptions::store.
  ///
  /// Throws std::system_error if the kernel gives no randomness. It may be called whenever the guard's const members
  /// may.
  Result<Replies> write(const Guard&, const Commands&, const std::stop_token& = {}) const;
  /// Writes under a Lease, like the overload for a guard.
  Result<Replies> write(const Lease&, const Commands&, const std::stop_token& = {}) const;

  /// Takes over a lease from another process, which has called Lease::abandon() and passed on the token. It sends
  /// nothing. The lease is not held, and has no fence, until renew() succeeds. If it is dropped before that, nothing is
  /// released. If the lease was acquired with a min_hold, pass that option here again. It still counts from the
  /// original grant. Throws std::invalid_argument as try_acquire() does, and for a LeaseOptions::fence_floor.
  ///
  /// Adopting takes the lease away from nobody. All who have the token hold the lease together: each can renew it and
  /// write under it, and a release by one ends it for all. So pass the token to only one process.
  ///
  /// At a quorum, or if the server has forgotten the grant, the fence may be higher than the one that the other process
  /// had. Use only the new one from then on, since a resource that has seen it refuses the old one.
  ///
  /// Never adopt a token after an attempt to release it, even a failed one, or one by a destructor. That release may
  /// still arrive, and free the lease while you hold it.
  Lease adopt(const LeaseKey&, const OwnerToken&, const LeaseOptions& = {}) const;

  /// Reports who holds the lease, for how long, who waits for it, and what the last fence was. Takes at most
  /// ClientOptions::call_timeout. Throws std::invalid_argument if prefix and name together are no valid LeaseKey.
  ///
  /// The server checks up to 512 waiters for each call. To ask often who holds a lease, use current_leader() instead.
  Result<LeaseInfo> inspect(const LeaseKey&) const;

  /// Takes the lease from its holder, who learns of it at the next renewal. The next holder can start at once, so first
  /// make sure that this one's work has ended. Returns whether there was a holder. Takes at most
  /// ClientOptions::call_timeout. Throws std::invalid_argument if prefix and name together are no valid LeaseKey.
  ///
  /// A name is a Redis key, so it may hold the application's data. If the key's value is not an owner token of
  /// redlease, the call leaves the key alone and fails with Errc::not_a_lease. To remove another library's lock whose
  /// users have all stopped, pass BreakMode::force. Even that never deletes an empty string, a string of more than 256
  /// bytes, or a foreign key of another type, such as a hash or a list.
  ///
  /// If a newer version of redlease has used the name, the call fails with Errc::not_a_lease too. BreakMode::force then
  /// deletes that version's record of the last grant, with its fence.
  ///
  /// A server refuses the break once ClientOptions::call_timeout has passed. After Errc::unknown_outcome, which is
  /// final, the break may have run and the lease may have its next holder, so inspect it before you break it again.
  Result<bool> break_lease(const LeaseKey&, BreakMode = BreakMode::leases_only) const;
  /// Takes the lease only from the holder with this LeaseInfo::Holder::fence, and returns whether there was such a
  /// holder. Other readers, or other holders of a semaphore, keep their leases. A quorum fails with Errc::unsupported.
  Result<bool> break_lease(const LeaseKey&, FencingToken) const;

  /// Checks that the server replies: in a cluster all nodes that have slots, and at a quorum a majority. Takes at most
  /// ClientOptions::call_timeout.
  Result<Unit> ping() const;

  /// The URL for messages, without users and passwords: "redis://host:6379/0".
  const std::string& server() const noexcept;

 private:
  friend struct detail::Core;
  explicit Client(std::shared_ptr<detail::Core>) noexcept;

  BasicAcquireResult<Lease> acquire_lease(detail::TargetView, const LeaseOptions&, const std::stop_token&) const;
  BasicAcquireResult<Guard> acquire_guard(detail::TargetView, const LeaseOptions&, const std::stop_token&) const;
  template <class Holder>
  BasicAcquireResult<Holder> acquire_as(detail::TargetView target, const LeaseOptions& options,
                                        const std::stop_token& stop) const {
    if constexpr (std::same_as<Holder, Lease>) {
      return acquire_lease(target, options, stop);
    } else {
      return detail::Access::of_kind<Holder>(acquire_guard(target, options, stop));
    }
  }

  // The two halves of update(). If the first returns a guard, it leaves what it has read in `old`.
  BasicAcquireResult<Guard> acquire_and_read(detail::TargetView, const Commands& reads, const LeaseOptions&,
                                             const std::stop_token&, detail::ReadResult& old) const;
  static Result<Replies> write_and_release(const Guard&, const Commands&, const detail::ReadResult& old,
                                           const std::stop_token&);
  template <class Holder, class Function>
  Result<Replies> update_as(detail::TargetView target, const Commands& reads, Function& decide,
                            const LeaseOptions& options, const std::stop_token& stop) const {
    detail::ReadResult old;
    const auto guard = detail::Access::of_kind<Holder>(acquire_and_read(target, reads, options, stop, old));
    if (!guard) return guard.error();
    return write_and_release(*guard, detail::call_decide(decide, old.replies, *guard), old, stop);
  }

  std::shared_ptr<detail::Core> core_;
};

/// Checks a URL together with the options of its Client. Returns the message of the std::invalid_argument that the
/// Client's constructor would throw, or nothing if both are valid. The message contains no password. It sends nothing
/// and reads no file. Thread-safe.
[[nodiscard]] REDLEASE_EXPORT std::optional<std::string> validate_url(std::string_view url, const ClientOptions& = {});
/// Checks the URL in a C string. Null, which std::getenv() returns if the variable is not set, is invalid.
[[nodiscard]] inline std::optional<std::string> validate_url(const char* url, const ClientOptions& options = {}) {
  return validate_url(std::string_view(url != nullptr ? url : ""), options);
}

/// Checks the name of a lease or of a fenced value, together with the Client's key_prefix. Returns the message of the
/// std::invalid_argument that a call with this name would throw, or nothing if the name is valid. It sends nothing.
/// Thread-safe.
[[nodiscard]] REDLEASE_EXPORT std::optional<std::string> validate_name(const Client&, std::string_view name);
/// Checks the name in a C string. Null is invalid.
[[nodiscard]] inline std::optional<std::string> validate_name(const Client& client, const char* name) {
  return validate_name(client, std::string_view(name != nullptr ? name : ""));
}

}  // namespace redlease::inline v0
