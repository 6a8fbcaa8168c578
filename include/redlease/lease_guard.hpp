#pragma once
#include <concepts>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>

#include "redlease/client.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/lease.hpp"
#include "redlease/options.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

/// A lease tied to a scope: the constructor acquires it, the Client renews it, and the destructor releases it.
///
/// One thread renews the leases of all guards of a Client: each a third of its ttl after the last renewal, and if
/// that fails, again and again before the deadline. When the lease is lost, stop_token() stops and on_lost is called.
/// Both happen on a thread that renews nothing, with no lock held. The deadline is a local timer: a loss is signalled
/// in time even if the server does not reply.
///
/// on_lost and stop callbacks may release and destroy this guard, other guards and the Client, and may acquire leases.
/// They may take long, and so may the destructors of what on_lost captured and of thread_local objects. No other lease
/// is delayed as long as fewer than 64 stop callbacks and 64 on_lost calls run in one Client.
///
/// Destroying a guard waits until its on_lost has returned, so what on_lost refers to must live as long as the guard.
/// There is one exception: if the on_lost of two guards destroy each other's guard, the second destructor does not
/// wait. What they refer to must then outlive both. An on_lost must not wait for the guard's thread in other ways, for
/// example by joining it: both would wait for ever.
///
/// on_lost and stop callbacks run with all signals blocked, and processes that they start inherit that. A fork() inside
/// one must end in exec or _exit.
///
/// If the Client is destroyed first, its guards are no longer renewed and are lost at their deadlines. Releasing them
/// still works. The loss is then signalled by held(), ensure_held() or stop_token(), on the thread that calls it, which
/// must not hold a lock that on_lost takes.
///
/// Move-only. All const members may be called from several threads at once, such as held(), ensure_held(),
/// fencing_token() and stop_token(). Moving, releasing and destroying may not overlap with any other call. In a forked
/// child nothing is held.
class [[nodiscard]] REDLEASE_EXPORT LeaseGuard {
 public:
  /// Waits for up to LeaseOptions::wait. Throws AcquireError if the lease was not acquired, std::invalid_argument for
  /// invalid options, and std::system_error if no thread can be started to renew it (it is then released). The
  /// constructors below throw the same.
  [[nodiscard]] LeaseGuard(Client&, const LeaseKey&, const LeaseOptions& = {}, std::stop_token = {});

  /// Tries once. If the lease is busy, owns() is false and nothing is thrown. A template, so that {} stays unambiguous.
  template <std::same_as<std::try_to_lock_t> Tag>
  [[nodiscard]] LeaseGuard(Client& client, const LeaseKey& key, Tag, const LeaseOptions& options = {})
      : LeaseGuard(TryOnce{}, client, key, options) {}

  /// Takes over a Lease. The new ttl applies from the next renewal on, the other options at once. max_hold counts from
  /// the grant (after Client::adopt, from the first renewal). If it is over already, the guard is lost from the start.
  /// An adopted lease, and one that another Client acquired, is renewed at once: this proves that the Client reaches
  /// the same server and database. If that fails, throws LeaseLost and releases a held lease. The lease keeps its key,
  /// whatever this Client's key_prefix is.
  [[nodiscard]] LeaseGuard(Client&, Lease, const LeaseOptions& = {});

  LeaseGuard(LeaseGuard&&) noexcept;  ///< the other owns nothing; renewals go on
  /// Releases what was held before. `guard = LeaseGuard(client, key)` acquires the new lease before it
  /// releases the old one. If both have the same key, call release() first.
  LeaseGuard& operator=(LeaseGuard&&) noexcept;

  /// Releases. Takes at most one op_timeout, and as long as a running on_lost (see above). Never throws.
  ~LeaseGuard();

  /// Whether the lease was acquired and not released. Stays true when it is lost; held() tells that.
  bool owns() const noexcept;
  /// The same as owns(), for `if (lease)`.
  explicit operator bool() const noexcept { return owns(); }

  /// Whether the lease is owned, not lost and before its deadline.
  bool held() const noexcept;

  /// Throws LeaseLost, with the reason, unless held(). Call it between the steps of the work.
  void ensure_held() const;

  /// Stops when the lease is lost, or LeaseOptions::stop_before ahead of its deadline. Never stops if the guard never
  /// owned a lease or released it in time. In a forked child this returns a token that has stopped; a token that was
  /// taken before the fork never stops there.
  std::stop_token stop_token() const noexcept;

  /// The number to pass to the resource with every write. Throws LeaseLost if this guard never owned a lease.
  FencingToken fencing_token() const;

  /// Until when the lease is held if no more renewal succeeds, by ClientOptions::clock. Deadline::min() if this guard
  /// never owned a lease.
  Deadline deadline() const noexcept;
  const LeaseKey& key() const noexcept;  ///< requires owns()
  /// Requires owns(). Do not hand it on: this guard releases the lease at its end. To hand a lease on, use a Lease and
  /// abandon() it.
  const OwnerToken& token() const noexcept;

  /// How it was lost, if it was.
  std::optional<LossCause> loss() const noexcept;

  /// Releases now, without waiting for a renewal in flight. held() and owns() are false before the first byte leaves,
  /// and on_lost is not called after release() has returned. If the lease was lost before, stop_token() may still stop
  /// after that. Waits for a running on_lost, except from inside it (see above). A second release returns not_held. If
  /// the server does not confirm the release, the Client repeats it in the background.
  ReleaseOutcome release() noexcept;

  /// Why the release did not succeed, also if the lease was lost; empty if it did. For renewals see Observer.
  const Error& last_error() const noexcept;

 private:
  friend struct LeaseMaker;
  struct TryOnce {};
  LeaseGuard(TryOnce, Client&, const LeaseKey&, const LeaseOptions&);
  struct State;
  explicit LeaseGuard(std::unique_ptr<State>) noexcept;
  static std::unique_ptr<State> start_renewing(Lease, const LeaseOptions&);
  std::unique_ptr<State> state_;
};

}  // namespace redlease::inline v0
