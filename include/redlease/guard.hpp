#pragma once
// Guard, the base class of all guards. It has the members for checking that the leases are held, and for releasing
// them.
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "redlease/acquire_result.hpp"
#include "redlease/export.hpp"
#include "redlease/options.hpp"
#include "redlease/target.hpp"

namespace redlease::inline v0 {

class Client;
namespace detail {
struct GuardState;
}

/// Leases that are tied to a scope: the constructor acquires them, the Client renews them, and the destructor releases
/// them. LeaseGuard, SemaphoreGuard, SharedLeaseGuard and MultiLeaseGuard add the fence of their kind to this class.
/// Work that needs no fence can take a `const Guard&`, of any kind and from a blocking or an asynchronous call.
///
/// **Renewal.** One thread renews all guards of a Client. It renews each lease at the latest a third of its ttl after
/// the last renewal, and keeps trying until the lease's deadline. Early renewals in between show soon if the server has
/// lost the lease: see LeaseOptions::renew_interval. A guard keeps its Client alive. It is renewed even if its work
/// hangs, unless it has a LeaseOptions::max_hold or a LeaseOptions::progress_timeout.
///
/// **Loss.** When a lease is lost, held() turns false, stop_token() stops and LeaseOptions::on_lost is called. The
/// deadline is a local timer, so a loss is signalled in time even if the server does not reply.
///
/// **Callbacks.** At a loss, on_lost and stop callbacks run on threads that renew nothing, with no lock held. They may
/// take long, acquire leases, and release or destroy guards and Clients. While they block, the Client starts further
/// threads for the callbacks of other leases. If a callback calls fork(), the child must end in exec or _exit.
///
/// To shut the program down at a loss, let on_lost call `std::raise(SIGTERM)`. The library's threads block that signal,
/// and pass it on to the process when the callback has returned. They do the same for SIGINT, SIGHUP, SIGQUIT, SIGUSR1
/// and SIGUSR2. If the program is PID 1 of a container, it must handle SIGTERM, because Linux otherwise discards it.
///
/// A guard ends with release(), cancel(), an asynchronous release, an assignment to it, or its destructor. If it was
/// lost, on_lost has run when such a call returns, and it never runs later. The call waits for an on_lost that is
/// running on another thread, even one that has released the guard, and otherwise calls on_lost itself. So on_lost must
/// not wait for the thread that ends the guard, or lock a mutex that this thread holds. This includes a loss that only
/// the server's reply to the release shows, unless the guard does not wait for that reply. After an asynchronous
/// release, or a destructor without LeaseOptions::await_release, only the observers are told of such a loss.
///
/// **Threads.** All const members may be called from several threads at once. The guard's own on_lost and stop
/// callbacks may call them too, and release() or cancel(), while the work uses the guard or its owner ends it. These
/// rules remain:
///
/// - The owner must not move or end the guard while another thread uses it, except in those callbacks.
/// - A callback must not move, assign or destroy the guard while another thread uses it, or while its owner assigns or
///   destroys it.
/// - The callbacks of two guards must not release each other's guard. They can deadlock, and one can meet a guard that
///   its owner has destroyed. If leases must end together, hold them in one guard, with multi_lease().
/// - In a callback, releasing a guard again may return before that guard's on_lost has finished.
/// - on_lost can begin before the call that acquires the guard has returned. So give it the guard only afterwards, as
///   through a `std::atomic<Guard*>`.
/// - last_error() must not be used while another thread may be releasing the guard.
/// - A std::stop_callback that uses the guard must be destroyed before the guard is moved, assigned or destroyed.
///
/// In a forked child nothing is held.
class [[nodiscard]] REDLEASE_EXPORT Guard {
 public:
  /// Acquires the target, and waits for up to LeaseOptions::wait or until `stop`.
  ///
  /// Throws AcquireError if the target was not acquired. Throws std::invalid_argument as Client::try_acquire does, and
  /// std::system_error if no thread can be started for the renewals; the lease is then released.
  [[nodiscard]] Guard(const Client& client, const Target<Guard>& target, const LeaseOptions& options = {},
                      const std::stop_token& stop = {})
      : Guard(client, detail::view_of(target), options, stop) {}

  Guard(Guard&&) noexcept;  ///< leaves the other guard without leases; renewals go on
  /// Releases what was held before. `guard = LeaseGuard(client, key)` acquires the new lease before it releases the old
  /// one, so call release() first if both have the same name.
  Guard& operator=(Guard&&) noexcept;
  /// Releases the leases. That takes at most one op_timeout for them all. It does not wait for the server if
  /// LeaseOptions::await_release is false, or if the guard is from an asynchronous call.
  ~Guard();

  /// Whether the guard has been neither released nor moved from. To learn whether the work may go on, call held().
  [[nodiscard]] bool owns() const& noexcept;
  /// Whether each lease is owned, not lost and before its deadline. It does not ask the server.
  [[nodiscard]] bool held() const& noexcept;

  /// Throws LeaseLost unless held(). The message names the lease and the server, and says how the lease was lost.
  /// Call it between the steps of the work.
  void ensure_held() const&;

  /// Tells the guard that its work is not hanging: see LeaseOptions::progress_timeout. Without that option it does
  /// nothing. Call it from the work itself, also while that is idle, and never from a timer, which would go on beside
  /// work that hangs. It takes no lock, sends nothing, and revives no lost lease.
  void report_progress() const noexcept;

  /// Returns a stop token that tells the work to stop. The token is stopped whenever the guard does not hold its
  /// leases: after a loss, after the release, and in a forked child. With LeaseOptions::stop_before, it stops that long
  /// before the deadline.
  ///
  /// Tokens that were taken earlier stop too, except in a forked child. When the guard is released or destroyed, they
  /// stop before the release is sent. Their stop callbacks then run on the releasing thread, as those of a std::jthread
  /// do, so that thread must not hold a lock that they take. Use on_lost or loss() to tell a loss from a release.
  std::stop_token stop_token() const& noexcept;

  /// Until when all leases are held if no more renewal succeeds, by ClientOptions::clock. Deadline::min() if this guard
  /// was moved from.
  Deadline deadline() const& noexcept;
  /// How a lease was lost, if one was.
  [[nodiscard]] std::optional<LossCause> loss() const& noexcept;

  /// The lease's name. With several names it is the first in sorted order. It is empty after a move.
  const LeaseKey& key() const noexcept;
  /// The Redis key of key(), which begins with ClientOptions::key_prefix. While an exclusive lease is held, that key
  /// contains token(), which a script of your own can check. If such a script gets no reply, end the guard and acquire
  /// again. The key is empty after a move.
  const std::string& full_key() const noexcept;
  /// The owner token of key(), or an empty one if this guard was moved from. Do not hand it on, since this guard
  /// releases the lease at its end. To hand a lease on, use a Lease and abandon() it.
  const OwnerToken& token() const& noexcept;

  /// The state of one name at one moment.
  struct Grant {
    LeaseKey key;      ///< the name
    OwnerToken token;  ///< the owner token, by which the server knows this holder
    /// The number of the FencingToken, or of the SharedFence if the lease is not exclusive. It is 0 for a lease without
    /// a fence.
    std::uint64_t fence{};
    std::optional<std::uint32_t> slot;  ///< the slot number, if the lease is a single permit of a semaphore
    Deadline deadline;                  ///< until when the lease is held if no more renewal succeeds
    std::optional<LossCause> loss;      ///< how the lease was lost, if it was
    std::string full_key{};             ///< the Redis key: ClientOptions::key_prefix and the name
  };
  /// The state of each name, sorted by name. The list is empty if this guard was moved from.
  std::vector<Grant> grants() const&;

  /// Releases the leases now, and waits for the server's replies but not for a renewal in flight. Before the first
  /// byte leaves, stop_token() has stopped, and held() and owns() are false. on_lost is not called after the return. If
  /// the server does not confirm a release, that release is repeated in the background while the Client exists.
  ///
  /// Returns `released` if all leases were released. Returns `not_held` if any of them was not held, as after a loss or
  /// a second release.
  ReleaseOutcome release() noexcept;
  /// Releases the leases like release(), but ignores LeaseOptions::min_hold. Call it if the work has not begun, so that
  /// another process can do it at once.
  ReleaseOutcome cancel() noexcept;
  /// Why the last release() did not succeed. The error has no code if it did.
  [[nodiscard]] const Error& last_error() const& noexcept;

  // A temporary guard releases its lease before the work begins. Give the guard a name.
  bool owns() const&& = delete;
  bool held() const&& = delete;
  void ensure_held() const&& = delete;
  std::stop_token stop_token() const&& = delete;
  Deadline deadline() const&& = delete;
  std::optional<LossCause> loss() const&& = delete;
  const OwnerToken& token() const&& = delete;
  std::vector<Grant> grants() const&& = delete;
  const Error& last_error() const&& = delete;

 protected:
  Guard(detail::OfKind, Guard&& other) noexcept : Guard(static_cast<Guard&&>(other)) {}
  Guard(const Client&, detail::TargetView, const LeaseOptions&, const std::stop_token&);
  // The fence of this name, or of key() for null. Throws LeaseLost if this guard was moved from,
  // std::invalid_argument for a name that it does not have, and std::logic_error if it is not fenced.
  std::uint64_t fence_of(const LeaseKey*) const;

 private:
  friend struct detail::Access;
  friend struct detail::GuardState;
  explicit Guard(std::unique_ptr<detail::GuardState>) noexcept;

  // The guard owns this list, which has one state for each name. The pointer is atomic because on_lost may use the
  // guard while the owner moves it into an asynchronous release.
  std::atomic<detail::GuardState*> first_{nullptr};
};

}  // namespace redlease::inline v0
