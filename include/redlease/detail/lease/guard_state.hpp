#pragma once
// The state behind a Guard: a linked list with one GuardState for each of its names. GuardBuilder makes the list, and
// the members of Guard use it on the program's threads. The Renewer's thread updates only `entry`.
#include <memory>
#include <optional>
#include <utility>

#include "redlease/detail/lease/lease_state.hpp"
#include "redlease/guard.hpp"

namespace redlease::inline v0::detail {

// One lease of a Guard. While the Renewer renews it, the current deadline and loss are in `entry`, and those in `lease`
// are out of date.
struct GuardState {
  // `loss_callback` may be null if the guard has no on_lost. Call start_renewals() next.
  GuardState(LeaseState&&, const LeaseOptions&, std::shared_ptr<LossCallback> loss_callback) noexcept;
  GuardState(const GuardState&) = delete;
  GuardState& operator=(const GuardState&) = delete;
  // Releases the lease, and waits for the server.
  ~GuardState() { (void)release(ReleasedBy::destructor); }

  static Guard make_guard(std::unique_ptr<GuardState> first) noexcept { return Guard(std::move(first)); }
  // Returns the state of the guard's first name, or null if the guard has no leases.
  static GuardState* of(const Guard& guard) noexcept { return guard.first_.get(); }
  static std::unique_ptr<GuardState> take(Guard& guard) noexcept { return std::move(guard.first_); }

  Renewer& renewer() const { return lease.core().services.get().renewer; }
  bool in_forked_child() const noexcept { return lease.context.in_forked_child(); }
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

  LeaseState lease;
  RenewalEntry entry;
  std::unique_ptr<GuardState> next;  // the guard's next name
  bool released{false};
  bool queues_release{false};  // the guard's destructor does not wait for the server: see queue_release()

 private:
  // Ends the renewals, and copies the current deadline and loss from `entry` into `lease`.
  void unregister() noexcept;
  bool in_time() const noexcept { return lease.now() < entry.deadline.load() && !entry.loss.load(); }
};

// Requests a stop on the stop tokens that the guard has handed out. Call it before the release, so that the work is
// told to stop before anybody else can have the lease. Returns false if a stop callback has released the guard, and may
// have destroyed it.
bool stop_work(const Guard&) noexcept;

// The call of on_lost that a release owes to a guard which was lost before the release began. After a pause of the
// process, the work often notices a loss and releases the guard before any background thread has run.
//
// A loss that only the release's reply shows gets no such call. The work is over by then, and its owner may be holding
// a lock that on_lost takes, or may already have destroyed what on_lost uses.
class MissedOnLost {
 public:
  // Finds out whether the guard is lost. Construct this object before the release.
  explicit MissedOnLost(const Guard&) noexcept;
  // If the guard was lost, calls on_lost on this thread, unless it has been called before. It may destroy the guard.
  void call() const noexcept {
    if (loss_callback_) loss_callback_->lose_at_release(cause_);
  }

 private:
  std::shared_ptr<LossCallback> loss_callback_;
  LossCause cause_{};
};

// These functions pause LeaseOptions::progress_timeout, and let it run anew from now.
void pause_progress_timer(const Guard&) noexcept;
void start_progress_timer(const Guard&) noexcept;

// Runs a task in which the library waits on behalf of a guard, whose work cannot report progress meanwhile. The pause
// ends with the task, and so before Loop::run calls the observers. They are the program's code, and may hang like the
// work itself.
//
// The function is static because clang 14 could not otherwise compile it with -fsanitize=undefined (LLVM issue 49689).
template <class Value>
static Task<Value> with_progress_paused(const Guard& guard, Task<Value> task) {
  pause_progress_timer(guard);
  Value value = co_await task.in_place();
  start_progress_timer(guard);
  co_return std::move(value);
}

// Makes the guard's release free its names at once, whatever LeaseOptions::min_hold says. Use it if the work has not
// begun, so that another process can do it.
void waive_min_hold(const Guard&) noexcept;

// Releases `first` and the names behind it concurrently, so that one op_timeout covers them all. Returns the worst
// outcome.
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
