#include "redlease/detail/plan/early_renewals.hpp"

#include <algorithm>
#include <utility>

namespace redlease::inline v0::detail {

void EarlyRenewals::add(std::uint32_t slot, const RenewalPlan& plan) {
  if (slot >= members_.size()) members_.resize(std::size_t{slot} + 1);
  members_[slot].plan = &plan;
  ++count_;
  schedule(slot);
  // A program that takes many leases briefly would otherwise pile up their timers.
  if (timers_.size() > 2 * count_ + 64)
    timers_.remove_if([this](const RenewalTimer& timer) { return plan_of(timer) == nullptr; });
}

void EarlyRenewals::remove(std::uint32_t slot) noexcept {
  if (slot >= members_.size() || members_[slot].plan == nullptr) return;
  leave_rotation(slot);
  if (slot == probe_) probe_ = none;
  members_[slot].plan = nullptr;
  --count_;
}

void EarlyRenewals::schedule(std::uint32_t slot) {
  const RenewalPlan& plan = *members_[slot].plan;
  const Deadline at = plan.early_renewal_at();
  leave_rotation(slot);
  if (at == Deadline::max()) {
    if (slot == probe_) probe_ = none;
    return;
  }
  if (has_timer(slot)) {
    timers_.push({.at = at, .slot = slot});
    return;
  }
  join_rotation(slot);
  rotation_alarm_ = std::min(rotation_alarm_, at);
}

void EarlyRenewals::send_due(Deadline now, FunctionRef<bool()> has_capacity, FunctionRef<void(std::uint32_t)> send) {
  while (next_in_rotation_at() <= now && budget_.allows(now) && has_capacity()) {
    const std::uint32_t slot = first_;
    leave_rotation(slot);
    budget_.on_sent(now);
    send(slot);
  }
  if (next_in_rotation_at() > now) budget_.on_nothing_due();
  if (rotation_alarm_ <= now) rotation_alarm_ = Deadline::max();
  rotation_alarm_ = std::min(rotation_alarm_, std::max(next_in_rotation_at(), budget_.refilled_at()));

  // Once one lease with an interval is due, those that are almost due go with it, and share a pipeline.
  Deadline until = now;
  while (timers_.next() <= until && has_capacity()) {
    const RenewalTimer timer = timers_.top();
    const RenewalPlan* const plan = plan_of(timer);
    // The probe gets no lead. Its pause after a failure can be shorter than that, and this loop would then repeat it.
    const LeaseClock::duration lead = plan != nullptr && plan->has_interval() ? plan->lead() : LeaseClock::duration();
    if (plan != nullptr && timer.at - lead > now) break;
    timers_.pop();
    if (plan == nullptr) continue;
    until = now + lead;
    if (timer.slot == probe_) probe_ = none;
    send(timer.slot);
  }
}

void EarlyRenewals::on_failure(std::uint32_t slot) noexcept {
  const bool is_planned = members_[slot].plan->early_renewal_at() != Deadline::max();
  if (probe_ == none && is_planned && !has_timer(slot)) probe_ = slot;
}

bool EarlyRenewals::has_due(Deadline now) const noexcept {
  return timers_.next() <= now || (next_in_rotation_at() <= now && budget_.allows(now));
}

void EarlyRenewals::join_rotation(std::uint32_t slot) noexcept {
  members_[slot].previous = last_;
  (last_ == none ? first_ : members_[last_].next) = slot;
  last_ = slot;
}

void EarlyRenewals::leave_rotation(std::uint32_t slot) noexcept {
  if (members_[slot].previous == none && slot != first_) return;
  const std::uint32_t previous = std::exchange(members_[slot].previous, none);
  const std::uint32_t next = std::exchange(members_[slot].next, none);
  (previous == none ? first_ : members_[previous].next) = next;
  (next == none ? last_ : members_[next].previous) = previous;
}

Deadline EarlyRenewals::next_in_rotation_at() const noexcept {
  return first_ == none ? Deadline::max() : members_[first_].plan->early_renewal_at();
}

// The slot may have another lease by now. If that is due at the very same time, either of the timers will do, and the
// second is stale once the first has fired.
const RenewalPlan* EarlyRenewals::plan_of(const RenewalTimer& timer) const noexcept {
  const RenewalPlan* const plan = members_[timer.slot].plan;
  return plan != nullptr && has_timer(timer.slot) && plan->early_renewal_at() == timer.at ? plan : nullptr;
}

}  // namespace redlease::inline v0::detail
