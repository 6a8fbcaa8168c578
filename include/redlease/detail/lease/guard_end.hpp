#pragma once
// A guard's callbacks run on other threads, and may release the guard while its owner ends it too. GuardEnd is the one
// place that puts these threads in order. Every release, destructor and assignment of a guard begins by making one.
#include <memory>
#include <mutex>

#include "redlease/detail/lease/guard_state.hpp"

namespace redlease::inline v0::detail {

// Requests a stop on the stop tokens that the guard has handed out, which runs their callbacks on this thread.
void stop_work(const GuardState& first) noexcept;

// While a GuardEnd exists, no other thread runs the guard's on_lost or releases the guard. The same thread may make
// further ones, as it does if a callback that it calls releases the guard.
class GuardEnd {
 public:
  // Tells the work to stop, so that it knows before anybody else can have the lease. Then waits for an on_lost and for
  // a release that are running on other threads. From then on, the Notifier does not call on_lost.
  explicit GuardEnd(GuardState& first) noexcept {
    if (first.entry.loss_callback && !first.in_forked_child()) wait_for_callbacks(first);
  }

  // Returns whether a callback has destroyed the guard or moved its leases away, since this object was made. The caller
  // must then leave the guard's state alone.
  bool is_state_gone() const noexcept { return shared_ && shared_->guard_end.moves != moves_before_; }

  // If the guard was lost before its end began, calls on_lost on this thread, unless it has been called before. After a
  // pause of the process, the work often notices a loss and ends the guard before any background thread has run.
  //
  // A loss that only the release's reply shows gets no such call. The work is over by then, and its owner may be
  // holding a lock that on_lost takes, or may already have destroyed what on_lost uses.
  void call_missed_on_lost() const noexcept {
    if (missed_) missed_->lose_at_release(cause_);
  }

 private:
  void wait_for_callbacks(GuardState& first) noexcept;
  void wait_for_on_lost(GuardState& first) const noexcept;
  void find_missed_loss(const GuardState& first) noexcept;

  std::shared_ptr<LossCallback> shared_;  // that of the guard's first name, or null if the guard has no callbacks
  unsigned moves_before_{0};
  std::shared_ptr<LossCallback> missed_;  // that of the first name that was lost
  LossCause cause_{};
  std::unique_lock<std::recursive_mutex> lock_;  // declared after `shared_`, which keeps the mutex alive
};

}  // namespace redlease::inline v0::detail
