// The Renewer's timers and signals.
#include <algorithm>
#include <cstddef>
#include <optional>

#include "redlease/detail/background/renewer.hpp"
#include "redlease/detail/base/loss.hpp"

namespace redlease::inline v0::detail {
namespace {

// Signals and finished renewals in one step. Other threads must not wait for the lock while very many are due.
constexpr std::size_t max_work_per_step = 256;

}  // namespace

// Returns when the next step is due.
Deadline Renewer::step() noexcept {
  const Deadline now = real_clock_ ? loop_.cached_now() : config_.clock.now();
  stepping_ = true;
  work_done_ = 0;
  expire_in_flight(now);
  fire(now);
  // The remaining signals come first: a lease past its deadline must not be renewed.
  while (work_done_ < max_work_per_step && !due_.empty() && has_room()) {
    RenewalEntry* const entry = awake(due_.top(), Where::due);
    due_.pop();
    if (entry != nullptr) send(*entry, now);
  }
  stepping_ = false;

  if (work_done_ >= max_work_per_step) return Deadline::min();
  const Deadline room = due_.empty() ? Deadline::max() : window_ends();
  return std::min({timers_.next(), due_.next(), room, in_flight_alarm_});
}

void Renewer::fire(Deadline now) {
  while (due_.next() <= now && work_done_ < max_work_per_step) {
    RenewalEntry* entry = awake(due_.top(), Where::due);
    due_.pop();
    if (entry != nullptr) signal(*entry);
  }
  while (work_done_ < max_work_per_step) {
    const Deadline until = has_room() ? deadline_after(now, early_) : now;
    if (timers_.next() > until) break;
    const RenewalTimer timer = timers_.top();
    timers_.pop();
    RenewalEntry* const entry = awake(timer, Where::timers);
    if (entry == nullptr) continue;
    slots_[entry->slot].alarm = Deadline::max();

    if (entry->plan.signal().at <= now) {
      signal(*entry);
      continue;
    }
    const RenewalPlan::Next next = entry->plan.next();
    if (next.step == RenewalPlan::Step::renew && next.at - std::min(early_, entry->plan.early()) <= now) {
      early_ = entry->plan.early();
      send(*entry, now);
      continue;
    }
    if (next.step == RenewalPlan::Step::give_up && next.at <= now) {
      const Deadline sent_at = next.at - entry->plan.op_timeout();
      entry->plan.gave_up(now);
      on_failure(*entry, unanswered().error, sent_at, now);
    }
    schedule(*entry);
    // If the timer was taken ahead of its time and the lease could not join the batch, the batch ends here. The timer
    // may be back at the top of the queue, and this loop would otherwise take it again forever.
    if (timer.at > now) break;
  }
  if (has_room()) early_ = {};  // otherwise the batch goes on when replies have made room
}

void Renewer::signal(RenewalEntry& entry) {
  ++work_done_;
  if (entry.plan.signal().step == RenewalPlan::Step::lose) {
    entry.renewals.cancel();  // one that is still queued must not be sent
    entry.plan.lost();
    lose(entry, entry.plan.loss().value_or(LossCause::deadline));
    return;
  }
  ask_to_stop(entry);
  entry.plan.asked();
  schedule(entry);
}

void Renewer::ask_to_stop(RenewalEntry& entry) {
  if (!entry.stopped && entry.loss_callback && entry.loss_callback->has_stop()) outbox_.stops.push(entry.loss_callback);
  entry.stopped = true;
}

void Renewer::lose(RenewalEntry& entry, LossCause cause) {
  if (needs_loss_callback(entry)) --pending_loss_callbacks_;
  ask_to_stop(entry);
  if (entry.loss_callback && entry.loss_callback->has_on_lost()) {
    entry.loss_callback->set_loss(cause);
    outbox_.losses.push(entry.loss_callback);
  }
  entry.loss.store(cause);
  if (config_.is_observed && entry.is_announced) report_loss(entry, cause);
  if (cause != LossCause::gone && cause != LossCause::taken) entry.renewals.spawn(withdraw_lost(entry));
}

void Renewer::report_loss(const RenewalEntry& entry, LossCause cause) {
  const Error error = no_longer_held(name_under(config_.prefix, entry.key()), backend_.server(),
                                     loss_reason(cause, entry.plan.ttl(), entry.failure ? *entry.failure : ""));
  const auto held = std::min(config_.clock.now(), entry.plan.deadline()) - entry.acquired;
  report(entry, {.kind = Event::Kind::lost, .held = held, .error = &error, .loss = cause});
}

// Adds a timer for the next step. If there is an earlier timer, that one stays, and the lease is scheduled again at its
// time.
void Renewer::schedule(const RenewalEntry& entry) {
  const Deadline at = entry.plan.next().at;
  if (entry.slot == RenewalEntry::no_slot) return;
  Slot& slot = slots_[entry.slot];
  if (at >= slot.alarm && slot.where == Where::timers) return;
  slot.alarm = at;
  slot.where = Where::timers;
  if (at < Deadline::max()) timers_.push({at, entry.slot, slot.generation});
}

RenewalEntry* Renewer::awake(const RenewalTimer& timer, Where where) {
  const Slot& slot = slots_[timer.slot];
  const bool counts = slot.generation == timer.generation && slot.alarm == timer.at && slot.where == where;
  return counts ? slot.entry : nullptr;
}

}  // namespace redlease::inline v0::detail
