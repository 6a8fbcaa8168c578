// The part of the Renewer that acts on its timers. It finds the leases that have to be renewed, those whose work must
// be asked to stop, and those whose deadline has passed.
#include <algorithm>
#include <cstddef>
#include <optional>

#include "redlease/detail/background/renewer.hpp"
#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/loss.hpp"

namespace redlease::inline v0::detail {
namespace {

// One step() handles at most this many pieces of work: stop requests, losses, early renewals, and others that have
// their result immediately. step() holds the loop's lock, so without a limit, guards on other threads would be blocked
// for long when very many leases are due together.
constexpr std::size_t max_work_per_step = 256;

}  // namespace

bool Renewer::has_done_enough() const noexcept { return work_done_ >= max_work_per_step; }

// Does the work that is due now, and returns the time at which it should be called again.
Deadline Renewer::step() noexcept {
  const Deadline now = real_clock_ ? loop_.cached_now() : config_.clock.now();
  stepping_ = true;
  work_done_ = 0;
  expire_in_flight(now);
  fire_timers(now);
  // Send the renewals that were waiting for capacity. None is sent if fire_timers() has reached the work limit, because
  // due_ may then still contain leases whose deadline has passed, and those must not be renewed.
  while (!has_done_enough() && !due_.empty() && window_has_capacity()) {
    RenewalEntry* const entry = entry_of(due_.top(), WaitsFor::capacity);
    due_.pop();
    if (entry != nullptr) send(*entry, now);
  }
  const Deadline early_at = send_early_renewals(now);
  stepping_ = false;

  if (has_done_enough()) return Deadline::min();
  const Deadline capacity_at = due_.empty() ? Deadline::max() : window_ends();
  return std::min({timers_.next(), due_.next(), capacity_at, in_flight_alarm_, early_at});
}

// Handles the timers that are due, and sends renewals that are almost due along with those that are.
void Renewer::fire_timers(Deadline now) {
  // A lease must be stopped or declared lost on time even while its renewal is waiting to be sent.
  while (due_.next() <= now && !has_done_enough()) {
    RenewalEntry* entry = entry_of(due_.top(), WaitsFor::capacity);
    due_.pop();
    if (entry != nullptr) signal_holder(*entry, now);
  }
  while (!has_done_enough()) {
    const Deadline until = window_has_capacity() ? deadline_after(now, batch_ahead_) : now;
    if (timers_.next() > until) break;
    const RenewalTimer timer = timers_.top();
    timers_.pop();
    RenewalEntry* const entry = entry_of(timer, WaitsFor::timer);
    if (entry == nullptr) continue;
    slots_[entry->slot].alarm = Deadline::max();

    if (entry->plan.signal().at <= now) {
      signal_holder(*entry, now);
      continue;
    }
    const RenewalPlan::Next next = entry->plan.next();
    if (next.step == RenewalPlan::Step::renew && next.at - std::min(batch_ahead_, entry->plan.lead()) <= now) {
      batch_ahead_ = entry->plan.lead();
      send(*entry, now);
      continue;
    }
    if (next.step == RenewalPlan::Step::give_up && next.at <= now) {
      const Deadline sent_at = next.at - entry->plan.op_timeout();
      entry->plan.gave_up(now);
      on_failure(*entry, unanswered().error, sent_at, now);
    }
    schedule(*entry);
    // This timer was not due yet, and its lease could not be renewed ahead of its time with the others, so the batch
    // ends here. schedule() may have put the timer back at the top of the queue, and this loop would otherwise take it
    // again forever.
    if (timer.at > now) break;
  }
  // The batch of renewals is complete, unless it was cut short because too many are in flight. In that case it
  // continues when replies have arrived.
  if (window_has_capacity()) batch_ahead_ = {};
}

// Handles a lease that has not been renewed in time. Depending on its plan, this either asks the holder's work to stop
// or declares the lease lost.
void Renewer::signal_holder(RenewalEntry& entry, Deadline now) {
  ++work_done_;
  if (entry.plan.signal().step == RenewalPlan::Step::lose) {
    // A renewal that is still queued for the connection must not be sent, since it would extend the key of a lost
    // lease.
    entry.renewals.cancel();
    entry.plan.end();
    lose(entry, entry.cause_at_deadline());
    return;
  }
  ask_to_stop(entry);
  entry.plan.asked();
  if (config_.is_observed) report_stop_request(entry, now);
  schedule(entry);
}

// Work that obeys its stop token releases the lease in time, so no loss would show that it has been cut short.
void Renewer::report_stop_request(const RenewalEntry& entry, Deadline now) {
  if (now >= entry.plan.deadline()) return;  // The loss follows at once, and says the same.
  const LossCause cause = entry.progress.has_expired(now) ? LossCause::no_progress : entry.cause_at_deadline();
  // Healthy work takes turns by max_hold, or by a lease that is not renewed.
  if (cause == LossCause::max_hold || !entry.plan.renews()) return;
  const Error error = asked_to_stop(name_under(config_.prefix, entry.key), backend_.server(), cause,
                                    entry.failure ? *entry.failure : "");
  report(entry,
         {.kind = Event::Kind::stop_requested, .held = now - entry.acquired, .error = &error, .stop_cause = cause});
}

void Renewer::ask_to_stop(RenewalEntry& entry) {
  if (!entry.stopped && entry.loss_callback && entry.loss_callback->has_stop()) outbox_.stops.push(entry.loss_callback);
  entry.stopped = true;
}

void Renewer::lose(RenewalEntry& entry, LossCause cause) {
  REDLEASE_ASSERT(!entry.loss.load());
  REDLEASE_ASSERT(entry.plan.next().step == RenewalPlan::Step::nothing);
  if (needs_loss_callback(entry)) --pending_loss_callbacks_;
  early_.schedule(entry.slot);
  ask_to_stop(entry);
  if (entry.loss_callback && entry.loss_callback->has_on_lost()) {
    entry.loss_callback->set_loss(cause);
    outbox_.losses.push(entry.loss_callback);
  }
  entry.loss.store(cause);
  if (config_.is_observed && entry.is_announced) report_loss(entry, cause);
  // Unless the server has said that the key is gone or taken, the key may still hold our owner token.
  if (cause != LossCause::gone && cause != LossCause::taken) entry.renewals.spawn(withdraw_lost(entry));
}

void Renewer::report_loss(const RenewalEntry& entry, LossCause cause) {
  const std::string reason =
      loss_reason(cause, entry.plan.ttl(), entry.failure ? *entry.failure : "", entry.plan.renews());
  const Error error = no_longer_held(name_under(config_.prefix, entry.key), backend_.server(), reason);
  const auto held = std::min(config_.clock.now(), entry.plan.deadline()) - entry.acquired;
  report(entry, {.kind = Event::Kind::lost, .held = held, .error = &error, .loss = cause});
}

// Sets a timer for the next step of the lease's plan. If the lease already has an earlier timer, that one is kept, and
// fire_timers() schedules the lease again when it fires.
void Renewer::schedule(const RenewalEntry& entry) {
  loop_.assert_locked();
  const Deadline at = entry.plan.next().at;
  if (entry.slot == RenewalEntry::no_slot) return;
  Slot& slot = slots_[entry.slot];
  if (at >= slot.alarm && slot.waits_for == WaitsFor::timer) return;
  slot.alarm = at;
  slot.waits_for = WaitsFor::timer;
  if (at < Deadline::max()) timers_.push({at, entry.slot, slot.generation});
}

RenewalEntry* Renewer::entry_of(const RenewalTimer& timer, WaitsFor waits_for) {
  const Slot& slot = slots_[timer.slot];
  const bool is_current = slot.generation == timer.generation && slot.alarm == timer.at && slot.waits_for == waits_for;
  return is_current ? slot.entry : nullptr;
}

}  // namespace redlease::inline v0::detail
