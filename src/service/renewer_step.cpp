// The Renewer's timers and signals.
#include <algorithm>
#include <array>
#include <cstddef>
#include <new>
#include <optional>
#include <span>
#include <string>

#include "renewer.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis short_of_memory{2};  // until the next step
// Signals and finished renewals in one step. Other threads must not wait for the lock while very many are due.
constexpr std::size_t max_work_per_step = 256;

// Prefetches a lease. Always inlined: g++ would otherwise drop the call, as one without effect.
[[gnu::always_inline]] inline void fetch(const Kept* kept) noexcept {
  if (kept == nullptr) return;
  __builtin_prefetch(kept);
  __builtin_prefetch(&kept->plan);
  __builtin_prefetch(&kept->acquired);  // the cache line where the plan ends
}

}  // namespace

// Returns when the next step is due.
Deadline Renewer::step() noexcept {
  const Deadline now = real_clock_ ? loop_.cached_now() : clock_.now();
  stepping_ = true;
  work_done_ = 0;
  if (out_of_step_) schedule_all();
  expire_in_flight(now);
  fire(now);
  // The remaining signals come first: a lease past its deadline must not be renewed.
  while (work_done_ < max_work_per_step && !due_.empty() && has_room()) {
    Kept* const kept = awake(due_.top(), Where::due);
    due_.pop();
    if (kept != nullptr) send(*kept, now);
  }
  try {
    send_withdrawals();
  } catch (const std::bad_alloc&) {
    out_of_step_ = true;
  }
  stepping_ = false;

  if (work_done_ >= max_work_per_step) return Deadline::min();
  if (out_of_step_) return deadline_after(now, short_of_memory);
  const Deadline room = due_.empty() ? Deadline::max() : window_ends();
  return std::min({timers_.next(), due_.next(), room, in_flight_alarm_, orphans_.next(), orphans_.next_over()});
}

void Renewer::fire(Deadline now) {
  while (due_.next() <= now && work_done_ < max_work_per_step) {
    Kept* kept = awake(due_.top(), Where::due);
    due_.pop();
    if (kept != nullptr) signal(*kept, outbox_);
  }
  std::array<TimerHeap::Node, 32> room;
  for (bool more = true; more && work_done_ < max_work_per_step;) {
    const Deadline until = has_room() ? deadline_after(now, early_) : now;
    if (timers_.next() > until) break;
    for (const TimerHeap::Node& node : take_turn(room, until)) {
      Kept* kept = awake(node, Where::timers);
      if (kept == nullptr) continue;
      slots_[kept->slot].alarm = Deadline::max();
      const RenewalPlan::Next next = kept->plan.next();
      if (kept->plan.signal().at <= now) {
        signal(*kept, outbox_);
      } else if (next.step == RenewalPlan::Step::renew && next.at - std::min(early_, kept->plan.early()) <= now) {
        early_ = kept->plan.early();
        send(*kept, now);
      } else {
        if (next.step == RenewalPlan::Step::give_up && next.at <= now) kept->plan.gave_up(now);
        schedule(*kept);  // its time was moved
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
  for (const TimerHeap::Node& node : turn) fetch(slots_[node.slot].kept);
  for (const TimerHeap::Node& node : turn) {
    if (const Kept* kept = slots_[node.slot].kept; kept != nullptr) {
      __builtin_prefetch(kept->key().data());
      __builtin_prefetch(kept->token().data());
    }
  }
  return turn;
}

void Renewer::signal(Kept& kept, Outbox& out) {
  ++work_done_;
  if (kept.plan.signal().step == RenewalPlan::Step::lose) {
    kept.renewals.cancel();  // one that is still queued must not be sent
    kept.plan.lost();
    lose(kept, kept.plan.loss().value_or(LossCause::deadline), out);
    return;
  }
  ask_to_stop(kept, out);
  kept.plan.asked();
  schedule(kept);
}

void Renewer::ask_to_stop(Kept& kept, Outbox& out) {
  if (!kept.stopped && kept.notice && kept.notice->has_stop()) out.stops.push(kept.notice);
  kept.stopped = true;
}

void Renewer::lose(Kept& kept, LossCause cause, Outbox& out) {
  const Deadline now = clock_.now();
  if (has_to_tell(kept)) --to_tell_;
  ask_to_stop(kept, out);
  if (kept.notice && kept.notice->has_on_lost()) {
    kept.notice->set_loss(cause);
    out.losses.push(kept.notice);
  }
  kept.loss.store(cause);
  tell(out, &Observer::lost, kept.key(), {.held = std::min(now, kept.plan.deadline()) - kept.acquired, .loss = cause});
  if (closed_ || cause == LossCause::gone || cause == LossCause::taken) return;
  // Released one margin after the deadline. The server drops the key by then, unless a renewal was on its way.
  const Deadline begun = loop_.cached_now();
  try {
    adopt({.key = std::string(kept.key()),
           .token = std::string(kept.token()),
           .op_timeout = kept.plan.op_timeout(),
           .over = deadline_after(begun, std::max<Millis>(kept.plan.ttl(), kept.min_hold)),
           .min_hold = kept.has_min_hold ? std::optional<Millis>(kept.min_hold) : std::nullopt},
          deadline_after(begun, kept.plan.margin()), out);
  } catch (const std::bad_alloc&) {
    // The key ends with its ttl.
  }
}

// Adds a node for the next step. If there is an earlier node, that one stays, and the lease is scheduled again at its
// time.
void Renewer::schedule(const Kept& kept) {
  const Deadline at = kept.plan.next().at;
  if (kept.slot == Kept::no_slot) return;
  Slot& slot = slots_[kept.slot];
  if (at >= slot.alarm && slot.where == Where::timers) return;
  slot.alarm = at;
  slot.where = Where::timers;
  if (at < Deadline::max()) push(timers_, {at, kept.slot, slot.generation});
}

// If memory is short, the next round schedules all leases again.
void Renewer::push(TimerHeap& heap, const TimerHeap::Node& node) noexcept {
  try {
    heap.push(node);
  } catch (const std::bad_alloc&) {
    out_of_step_ = true;
  }
}

void Renewer::schedule_all() {
  out_of_step_ = false;
  timers_.clear();
  due_.clear();
  for (Slot& slot : slots_) {
    slot.alarm = Deadline::max();
    slot.where = Where::timers;
    if (slot.kept != nullptr) schedule(*slot.kept);
  }
}

Kept* Renewer::awake(const TimerHeap::Node& node, Where where) {
  const Slot& slot = slots_[node.slot];
  const bool counts = slot.generation == node.generation && slot.alarm == node.at && slot.where == where;
  return counts ? slot.kept : nullptr;
}

}  // namespace redlease::inline v0::detail
