// The functions in this file copy the pointer to a LossCallback before they call it or wait for it, because the
// program's callback may destroy the guard meanwhile.
#include "redlease/detail/lease/guard_end.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace redlease::inline v0::detail {

void stop_work(const GuardState& first) noexcept {
  if (first.in_forked_child() || !first.entry.has_stop_source) return;
  const std::shared_ptr<LossCallback> loss_callback = first.entry.loss_callback;
  loss_callback->stop();
}

// Pending calls would otherwise take the end of the renewals for a loss.
void GuardEnd::let_calls_go_on(const GuardState& first) noexcept {
  Deadline deadline = Deadline::max();
  for (const GuardState* name = &first; name != nullptr; name = name->next.get()) {
    if (!name->held()) return;
    deadline = std::min(deadline, name->entry.deadline.load());
  }
  first.lease.calls.existing()->held_after_end_until = deadline;
}

// The order of the steps matters. on_lost is cancelled only after the stop callbacks, because one of them may wait for
// work that hangs until on_lost ends it. And the mutex is locked only after on_lost has returned, because on_lost needs
// it to release the guard.
void GuardEnd::wait_for_callbacks(GuardState& first) noexcept {
  shared_ = first.entry.loss_callback;
  moves_before_ = shared_->guard_end.moves;
  stop_work(first);
  if (is_state_gone()) return;
  wait_for_on_lost(first);
  if (is_state_gone()) return;

  // The mutex is nearly always free. If lock() took it then, ThreadSanitizer would warn the program about the order
  // between its own locks and this one.
  lock_ = std::unique_lock(shared_->guard_end.mutex, std::try_to_lock);
  if (!lock_) lock_.lock();
  if (is_state_gone()) return;
  const bool had_begun = std::exchange(shared_->guard_end.has_begun, true);
  if (!had_begun && shared_->has_on_lost()) owing_on_lost_ = &first;
}

// The renewals end first, so that an on_lost that hangs cannot keep the guard's other names busy for ever.
void GuardEnd::wait_for_on_lost(GuardState& first) const noexcept {
  for (GuardState* name = &first; name != nullptr; name = name->next.get()) name->renewer().unregister(name->entry);
  first.is_ending = true;
  for (const GuardState* name = &first; name != nullptr; name = name->next.get()) {
    const std::shared_ptr<LossCallback> loss_callback = name->entry.loss_callback;
    loss_callback->cancel();
    if (is_state_gone()) return;
  }
}

void GuardEnd::call_on_lost_if_lost(const GuardState& first) noexcept {
  for (const GuardState* name = &first; name != nullptr; name = name->next.get()) {
    const std::optional<LossCause> cause = name->loss();
    if (!cause) continue;
    const std::shared_ptr<LossCallback> loss_callback = name->entry.loss_callback;
    loss_callback->lose_at_release(*cause);
    return;
  }
}

}  // namespace redlease::inline v0::detail
