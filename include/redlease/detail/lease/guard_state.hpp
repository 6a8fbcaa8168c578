#pragma once
#include <memory>
#include <optional>
#include <utility>

#include "redlease/detail/lease/lease_state.hpp"
#include "redlease/guard.hpp"

namespace redlease::inline v0::detail {

// One name of a Guard: a lease that the Renewer keeps. While it does, the deadline and the loss are those of `entry`.
struct GuardState {
  // `notice` is null if there is nothing to notify yet. Call start_renewals() next.
  GuardState(LeaseState&&, const LeaseOptions&, std::shared_ptr<LossCallback> loss_callback) noexcept;
  GuardState(const GuardState&) = delete;
  GuardState& operator=(const GuardState&) = delete;
  // Releases the lease, and waits for the server.
  ~GuardState() { (void)release(ReleasedBy::destructor); }

  static Guard make_guard(std::unique_ptr<GuardState> first) noexcept { return Guard(std::move(first)); }
  // The first of the guard's list; null if it has none.
  static GuardState* of(const Guard& guard) noexcept { return guard.first_.get(); }
  static std::unique_ptr<GuardState> take(Guard& guard) noexcept { return std::move(guard.first_); }

  Renewer& renewer() const { return lease.core().services.get().renewer; }
  bool in_forked_child() const noexcept { return lease.context.in_forked_child(); }
  bool held() const noexcept;
  std::optional<LossCause> loss() const noexcept;
  // Why the lease is not held.
  Error not_held_error() const;

  // Hands the lease to the Renewer. Throws std::system_error if no thread can be started; the destructor still releases
  // the lease then.
  void start_renewals() { renewer().keep(entry); }
  // Takes the lease back from the Renewer, with the deadline and the loss that the Renewer knew.
  void unregister() noexcept;
  ReleaseOutcome release(ReleasedBy) noexcept;

  LeaseState lease;
  RenewalEntry entry;
  std::unique_ptr<GuardState> next;  // the guard's next name
  bool released{false};
  bool queues_release{false};  // the guard's destructor does not wait for the server: see queue_release()

 private:
  bool in_time() const noexcept { return lease.now() < entry.deadline.load() && !entry.loss.load(); }
  LossCause cause_at_deadline() const noexcept;
};

// Stops the tokens that the guard has handed out. Call it before the release, so that the work is told before anybody
// else can have the lease. Returns false if a stop callback has released the guard, and may have destroyed it.
bool stop_work(const Guard&) noexcept;

// For work that has not begun: the release will free the guard's names at once.
void waive_min_hold(const Guard&) noexcept;

// Releases `first` and the names behind it concurrently, so that one op_timeout covers them all. Returns the worst
// outcome.
ReleaseOutcome release_all(GuardState& first, ReleasedBy) noexcept;

// The outcome of two releases together. A loss matters most.
constexpr ReleaseOutcome worse(ReleaseOutcome a, ReleaseOutcome b) noexcept {
  return a == ReleaseOutcome::released || b == ReleaseOutcome::not_held ? b : a;
}

class ReleaseGroup;

// Ends the renewals of one name, and leaves its release to the Dispatcher. `group` learns the outcome, unless it is
// null.
void queue_release(std::unique_ptr<GuardState>, const std::shared_ptr<ReleaseGroup>& group) noexcept;

}  // namespace redlease::inline v0::detail
