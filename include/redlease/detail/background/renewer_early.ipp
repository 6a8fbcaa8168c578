// The part of the Renewer that sends early renewals. They lie between a lease's regular ones, and let its holder learn
// soon if the server has lost the lease. "Early renewals" in docs/internals/design.md gives the reasons for their
// rules.
#include <algorithm>
#include <cstdint>

#include "redlease/detail/background/renewer.hpp"

namespace redlease::inline v0::detail {

// Lets the lease wait for the time that its plan has set for the next early renewal.
void Renewer::schedule_early(const RenewalEntry& entry) {
  loop_.assert_locked();
  const Deadline at = entry.plan.early_renewal_at();
  if (entry.plan.has_interval()) {
    if (at < Deadline::max()) interval_timers_.push({at, entry.slot, slots_[entry.slot].generation});
    return;
  }
  leave_rotation(entry.slot);
  if (at == Deadline::max()) return;
  join_rotation(entry.slot);
  rotation_alarm_ = std::min(rotation_alarm_, at);
}

void Renewer::join_rotation(std::uint32_t index) noexcept {
  Slot& slot = slots_[index];
  slot.is_in_rotation = true;
  slot.previous = last_in_rotation_;
  slot.next = RenewalEntry::no_slot;
  if (last_in_rotation_ == RenewalEntry::no_slot) {
    first_in_rotation_ = index;
  } else {
    slots_[last_in_rotation_].next = index;
  }
  last_in_rotation_ = index;
}

void Renewer::leave_rotation(std::uint32_t index) noexcept {
  Slot& slot = slots_[index];
  if (!slot.is_in_rotation) return;
  slot.is_in_rotation = false;
  std::uint32_t& link_from_previous = index == first_in_rotation_ ? first_in_rotation_ : slots_[slot.previous].next;
  std::uint32_t& link_from_next = index == last_in_rotation_ ? last_in_rotation_ : slots_[slot.next].previous;
  link_from_previous = slot.next;
  link_from_next = slot.previous;
}

RenewalEntry* Renewer::entry_of_interval(const RenewalTimer& timer) const noexcept {
  const Slot& slot = slots_[timer.slot];
  const bool is_current = slot.generation == timer.generation && slot.entry->plan.early_renewal_at() == timer.at;
  return is_current ? slot.entry : nullptr;
}

// Returns when the first lease of the rotation needs an early renewal, or max() if the rotation is empty.
Deadline Renewer::next_in_rotation_at() const noexcept {
  if (first_in_rotation_ == RenewalEntry::no_slot) return Deadline::max();
  return slots_[first_in_rotation_].entry->plan.early_renewal_at();
}

bool Renewer::has_early_renewal_due(Deadline now) const noexcept {
  return interval_timers_.next() <= now || (next_in_rotation_at() <= now && early_budget_.allows(now));
}

// Sends the early renewals that are due, and returns the time at which it should be called again. They get only the
// capacity that regular renewals leave.
Deadline Renewer::send_early_renewals(Deadline now) {
  const auto has_capacity = [this] { return !has_done_enough() && due_.empty() && window_has_capacity(); };

  while (next_in_rotation_at() <= now && early_budget_.allows(now) && has_capacity()) {
    RenewalEntry& entry = *slots_[first_in_rotation_].entry;
    early_budget_.on_sent(now);
    servers_.insert(backend_.server_of(entry.key));
    send_early(entry, now);
  }
  if (next_in_rotation_at() > now) early_budget_.on_nothing_due();
  if (rotation_alarm_ <= now) rotation_alarm_ = Deadline::max();
  rotation_alarm_ = std::min(rotation_alarm_, std::max(next_in_rotation_at(), early_budget_.refilled_at()));

  // Once one lease with an interval is due, those that are almost due go with it, and share a pipeline.
  Deadline until = now;
  while (interval_timers_.next() <= until && has_capacity()) {
    const RenewalTimer timer = interval_timers_.top();
    RenewalEntry* const entry = entry_of_interval(timer);
    if (entry != nullptr && timer.at - entry->plan.lead() > now) break;
    interval_timers_.pop();
    if (entry == nullptr) continue;
    until = now + entry->plan.lead();
    send_early(*entry, now);
  }

  if (has_early_renewal_due(now)) return window_ends();
  return std::min(rotation_alarm_, interval_timers_.next());
}

void Renewer::send_early(RenewalEntry& entry, Deadline now) {
  ++work_done_;
  leave_rotation(entry.slot);
  if (entry.progress.has_expired(now)) {
    entry.plan.schedule_early(now);
    schedule_early(entry);
    return;
  }
  entry.renewals.spawn(renew(entry, RenewalKind::early, now));
}

// A new connection is costly for a server, and all its Clients want one at the same time. So an early renewal takes any
// connection that is open, and has one opened only if the Client has none to that server.
Task<Renewal> Renewer::renew_on_open_connection(const RenewRequest& request, const Cancellation& cancellation) {
  Renewal renewal = co_await backend_.renew(request, cancellation);
  if (!renewal.lacks_connection) co_return std::move(renewal);
  renewal = co_await renew_on_call_loop(request, cancellation);
  renewal.used_regular_connection = false;
  if (renewal.lacks_connection && !renewal.is_connecting) backend_.connect_early(request);
  co_return std::move(renewal);
}

}  // namespace redlease::inline v0::detail
