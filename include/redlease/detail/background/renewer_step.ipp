// The Renewer's timers and signals.
#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <span>

#include "redlease/detail/background/renewer.hpp"
#include "redlease/detail/base/loss.hpp"

namespace redlease::inline v0::detail {
namespace {

// Signals and finished renewals in one step. Other threads must not wait for the lock while very many are due.
constexpr std::size_t max_work_per_step = 256;

// Prefetches a lease. Always inlined: g++ would otherwise drop the call, as one without effect.
[[gnu::always_inline]] inline void fetch(const RenewalEntry* entry) noexcept {
  if (entry == nullptr) return;
  __builtin_prefetch(entry);
  __builtin_prefetch(&entry->plan);
  __builtin_prefetch(&entry->acquired);  // the cache line where the plan ends
}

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
  std::array<TimerHeap::Node, 32> room;
  for (bool more = true; more && work_done_ < max_work_per_step;) {
    const Deadline until = has_room() ? deadline_after(now, early_) : now;
    if (timers_.next() > until) break;
    for (const TimerHeap::Node& node : take_turn(room, until)) {
      RenewalEntry* entry = awake(node, Where::timers);
      if (entry == nullptr) continue;
      slots_[entry->slot].alarm = Deadline::max();
      const RenewalPlan::Next next = entry->plan.next();
      if (entry->plan.signal().at <= now) {
        signal(*entry);
      } else if (next.step == RenewalPlan::Step::renew && next.at - std::min(early_, entry->plan.early()) <= now) {
        early_ = entry->plan.early();
        send(*entry, now);
      } else {
        if (next.step == RenewalPlan::Step::give_up && next.at <= now) {
          const Deadline sent_at = next.at - entry->plan.op_timeout();
          entry->plan.gave_up(now);
          on_failure(*entry, unanswered().error, sent_at, now);
        }
        schedule(*entry);  // its time was moved
        more = more && node.at <= now;
      }
    }
  }
  if (has_room()) early_ = {};  // otherwise the batch goes on when replies have made room
}

// Takes the nodes that are due by `until`, as many as fit into `room`, and prefetches their leases.
std::span<const TimerHeap::Node> Renewer::take_turn(std::span<TimerHeap::Node> room, Deadline until) {
  std::size_t count = 0;
  for (; count < room.size() && timers_.next() <= until; timers_.pop()) {
    room[count] = timers_.top();
    __builtin_prefetch(&slots_[room[count++].slot]);
  }
  const auto turn = room.first(count);
  for (const TimerHeap::Node& node : turn) fetch(slots_[node.slot].entry);
  for (const TimerHeap::Node& node : turn) {
    if (const RenewalEntry* entry = slots_[node.slot].entry; entry != nullptr) {
      __builtin_prefetch(entry->key().data());
      __builtin_prefetch(entry->token().data());
    }
  }
  return turn;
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

// Adds a node for the next step. If there is an earlier node, that one stays, and the lease is scheduled again at its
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

RenewalEntry* Renewer::awake(const TimerHeap::Node& node, Where where) {
  const Slot& slot = slots_[node.slot];
  const bool counts = slot.generation == node.generation && slot.alarm == node.at && slot.where == where;
  return counts ? slot.entry : nullptr;
}

}  // namespace redlease::inline v0::detail
