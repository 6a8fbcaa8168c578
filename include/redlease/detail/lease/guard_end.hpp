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
    if (first.lease.calls.existing() != nullptr) let_calls_go_on(first);
    if (first.entry.loss_callback && !first.in_forked_child()) wait_for_callbacks(first);
  }

  // Returns whether a callback has destroyed the guard or moved its leases away, since this object was made. The caller
  // must then leave the guard's state alone.
  bool is_state_gone() const noexcept { return shared_ && shared_->guard_end.moves != moves_before_; }

  // If the guard is lost, calls on_lost on this thread, unless it has been called before. Call it after the release,
  // because for short work often only its reply shows a loss. And after a pause of the process, the work often notices
  // a loss and ends the guard before any background thread has run.
  void call_missed_on_lost() const noexcept {
    if (owing_on_lost_ != nullptr && !is_state_gone()) call_on_lost_if_lost(*owing_on_lost_);
  }

 private:
  static void let_calls_go_on(const GuardState& first) noexcept;
  void wait_for_callbacks(GuardState& first) noexcept;
  void wait_for_on_lost(GuardState& first) const noexcept;
  static void call_on_lost_if_lost(const GuardState& first) noexcept;

  std::shared_ptr<LossCallback> shared_;  // that of the guard's first name, or null if the guard has no callbacks
  unsigned moves_before_{0};
  // The guard's first name, if it has an on_lost and this is its first end. A later end must not call on_lost.
  const GuardState* owing_on_lost_{nullptr};
  std::unique_lock<std::recursive_mutex> lock_;  // declared after `shared_`, which keeps the mutex alive
};

}  // namespace redlease::inline v0::detail
