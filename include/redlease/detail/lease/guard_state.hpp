#pragma once
// The state behind a Guard: a linked list with one GuardState for each of its names. GuardBuilder makes the list, and
// the members of Guard use it on the program's threads. The Renewer's thread updates only `entry`.
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "redlease/detail/lease/lease_state.hpp"
#include "redlease/guard.hpp"

namespace redlease::inline v0::detail {

struct GuardState;

// Lets a guard with very many names answer without walking its list, since a program may ask once for each name. Any
// thread may use it.
class NameIndex {
 public:
  // The list must be complete, and so sorted by name.
  explicit NameIndex(const GuardState& first);

  // Returns null if the guard has no such name.
  const GuardState* find(const LeaseKey&) const noexcept;
  bool are_all_held() const noexcept;

 private:
  std::vector<const GuardState*> names_;
  // What a walk over all names has found. Deadlines only grow, so the earliest one remains a lower bound. If threads
  // race, these two may come from different walks, and each is still true.
  mutable std::atomic<Deadline> held_until_{Deadline::min()};
  mutable std::atomic<std::uint64_t> losses_checked_{0};  // the AtomicLoss::count() before that walk
  mutable std::atomic<bool> has_ended_{false};            // a walk has found a name that is not held
};

// One lease of a Guard. Its current deadline and loss are in `entry`, where any thread may read them. Those in `lease`
// are out of date until the release, and a callback may be making that release while the work asks for them.
struct GuardState {
  // `loss_callback` may be null if the guard has no on_lost. Call start_renewals() next.
  GuardState(LeaseState&&, const LeaseOptions&, std::shared_ptr<LossCallback> loss_callback) noexcept;
  GuardState(const GuardState&) = delete;
  GuardState& operator=(const GuardState&) = delete;
  // Releases the lease, and waits for the server.
  ~GuardState() { (void)release(ReleasedBy::destructor); }

  static Guard make_guard(std::unique_ptr<GuardState> first) noexcept { return Guard(std::move(first)); }
  // Returns the state of the guard's first name, or null if the guard has no leases.
  static GuardState* of(const Guard& guard) noexcept { return guard.first_; }
  // Leaves the guard without leases, and returns their state.
  static std::unique_ptr<GuardState> take(Guard& guard) noexcept {
    std::unique_ptr<GuardState> first(guard.first_.exchange(nullptr));
    if (first && first->entry.loss_callback) ++first->entry.loss_callback->guard_end.moves;
    return first;
  }

  Renewer& renewer() const { return lease.core().services.get().renewer; }
  bool in_forked_child() const noexcept { return lease.context.in_forked_child(); }
  bool is_owned() const noexcept { return !is_ending && !released; }
  bool held() const noexcept;
  std::optional<LossCause> loss() const noexcept;
  // Returns an error that tells the user why the lease is no longer held.
  Error not_held_error() const;

  // Starts the progress timer, and hands the lease to the Renewer. Throws std::system_error if no thread can be
  // started; the destructor still releases the lease then.
  void start_renewals() {
    if (entry.progress.has_timeout()) entry.progress.start(lease.now());
    renewer().keep(entry);
  }
  // Ends the renewals, and begins the release. Returns nothing if there is nothing to release.
  std::optional<LeaseState::Releasing> begin_release(ReleasedBy) noexcept;
  ReleaseOutcome release(ReleasedBy) noexcept;
  // If a step of the release has found the lease lost, lets loss() tell that.
  void publish_loss() noexcept {
    if (lease.cause) entry.loss.store(*lease.cause);
  }

  LeaseState lease;
  RenewalEntry entry;
  std::unique_ptr<const NameIndex> index;  // only in the first of several names, once all are acquired
  std::unique_ptr<GuardState> next;        // the guard's next name
  std::atomic<bool> is_ending{false};      // a GuardEnd has ended the renewals, and the release is to follow
  std::atomic<bool> released{false};
  std::atomic<bool> waives_min_hold{false};  // see waive_min_hold()
  bool queues_release{false};                // the guard's destructor does not wait for the server: see queue_release()

 private:
  // Ends the renewals, and copies the current deadline and loss from `entry` into `lease`.
  void unregister() noexcept;
  bool in_time() const noexcept { return lease.now() < entry.deadline.load() && !entry.loss.load(); }
};

// Explains why a guard is not held. `first` is its first name, or null if it was moved from.
Error why_not_held(const GuardState* first);

// These functions pause LeaseOptions::progress_timeout, and let it run anew from now.
void pause_progress_timer(const Guard&) noexcept;
void start_progress_timer(const Guard&) noexcept;

// Runs a task in which the library waits on behalf of a guard, whose work cannot report progress meanwhile. The pause
// ends with the task, and so before Loop::run calls the observers. They are the program's code, and may hang like the
// work itself.
template <class Value>
Task<Value> with_progress_paused(const Guard& guard, Task<Value> task) {
  pause_progress_timer(guard);
  Value value = co_await task.in_place();
  start_progress_timer(guard);
  co_return std::move(value);
}

// Makes the guard's release free its names at once, whatever LeaseOptions::min_hold says. Use it if the work has not
// begun, so that another process can do it.
void waive_min_hold(const Guard&) noexcept;

// Releases `first` and the names behind it concurrently, so that one op_timeout covers them all. It has the three steps
// of LeaseState::release(), of which the constructor is the first.
class GuardRelease {
 public:
  struct Pending {
    GuardState* name;
    LeaseState::Releasing releasing;
  };

  GuardRelease(GuardState& first, ReleasedBy);
  // Sends each release that has certainly not been executed so far.
  Task<Unit> send();
  // Returns the worst outcome.
  ReleaseOutcome end() noexcept;

  std::vector<Pending> pending;

 private:
  GuardState& first_;
  const ReleasedBy by_;
  const Deadline timeout_ends_;
  ReleaseOutcome outcome_{ReleaseOutcome::released};
};

// Carries out a GuardRelease on this thread.
ReleaseOutcome release_all(GuardState& first, ReleasedBy) noexcept;

// Combines the outcomes of two releases. `not_held` outranks all others since it means a loss, and any failure outranks
// `released`.
constexpr ReleaseOutcome worse(ReleaseOutcome a, ReleaseOutcome b) noexcept {
  return a == ReleaseOutcome::released || b == ReleaseOutcome::not_held ? b : a;
}

class ReleaseGroup;

// Ends the renewals of one name, and has the Dispatcher's thread send its release. The outcome is added to `group`. A
// destructor passes null, since nobody waits for its outcome.
void queue_release(std::unique_ptr<GuardState>, const std::shared_ptr<ReleaseGroup>& group) noexcept;

}  // namespace redlease::inline v0::detail
