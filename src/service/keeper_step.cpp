// One round of the Keeper's thread.
#include <algorithm>
#include <array>
#include <new>
#include <span>
#include <utility>

#include "../base/out_of_memory.hpp"
#include "keeper.hpp"

namespace redlease::inline v0::detail {

namespace {

// A ticket holds a slot and its generation. This bit marks the ticket of an orphan.
constexpr std::uint64_t of_orphan = std::uint64_t{1} << 63;

constexpr Millis near_the_end{50};

// Signals per round. There is a limit so that other threads need not wait for the mutex while very many losses are
// signalled.
constexpr std::size_t most_signals = 256;

std::uint64_t ticket_of(std::uint32_t slot, std::uint32_t generation) noexcept {
  return std::uint64_t{generation} << 32 | slot;
}

// Prefetches a lease. Always inlined: g++ would otherwise drop the call, as one without effect.
[[gnu::always_inline]] inline void fetch(const Kept* kept) noexcept {
  if (kept == nullptr) return;
  __builtin_prefetch(kept);
  __builtin_prefetch(&kept->plan);
  __builtin_prefetch(&kept->acquired);  // the cache line where the plan ends
}

}  // namespace

Deadline Keeper::step(const BatchExecutor::News& news, Outbox& out) noexcept {
  const Deadline now = clock_.now();
  const auto slot_of = [&](std::size_t i) REDLEASE_REQUIRES(mutex_) -> const Slot* {
    if (i >= news.answers.size() || (news.answers[i].ticket & of_orphan) != 0) return nullptr;
    return &slots_[static_cast<std::uint32_t>(news.answers[i].ticket)];
  };
  for (std::size_t i = 0; i < news.answers.size(); ++i) {
    const BatchExecutor::Answer& answer = news.answers[i];
    if (const Slot* soon = slot_of(i + 16)) __builtin_prefetch(soon);
    if (const Slot* next = slot_of(i + 8)) fetch(next->kept);
    if ((answer.ticket & of_orphan) != 0) {
      saw_of_orphan(answer, out);
    } else {
      saw(answer, now, out);
    }
  }
  for (const std::uint64_t ticket : news.partial) {
    const Slot& slot = slots_[static_cast<std::uint32_t>(ticket)];
    if (slot.kept == nullptr || slot.generation != ticket >> 32) continue;
    slot.kept->plan.repair(now);
    schedule(*slot.kept);
  }
  if (std::exchange(starved_, false) || out_of_step_) schedule_all();
  if (news.connect_time || news.no_connection) saw_connect(news, now, out);
  fire(now, out);
  // The remaining signals come first: a lease past its deadline must not be renewed.
  if (out.signals >= most_signals) return Deadline::min();
  const Deadline real_now = LeaseClock::now();
  try {
    for (const Orphan& orphan : orphans_.over(real_now)) {
      give_up(orphan, Errc::timed_out, "the server did not answer until then", out);
    }
  } catch (const std::bad_alloc&) {
    out_of_step_ = true;
  }
  send_due(now, real_now);
  if (starved_ || out_of_step_) return deadline_after(now, short_of_memory);
  // An orphan that could not be sent waits for room or a connection, not for a time.
  const Deadline orphan = orphans_.next() > real_now ? orphans_.next() : Deadline::max();
  return std::min({timers_.next(), due_.next(), away_alarm_, orphan, orphans_.next_over()});
}

void Keeper::saw(const BatchExecutor::Answer& answer, Deadline now, Outbox& out) {
  const Slot& slot = slots_[static_cast<std::uint32_t>(answer.ticket)];
  if (slot.kept == nullptr || slot.generation != answer.ticket >> 32) return;  // let go meanwhile
  Kept& kept = *slot.kept;
  switch (answer.said) {
    case BatchExecutor::Said::done: {
      const Deadline before = kept.plan.deadline();
      // Close to the deadline the clock is read again: the holder may have seen the deadline pass since the round
      // began.
      if (before - now < near_the_end) now = clock_.now();
      if (!kept.plan.saw_renewed(answer.number, answer.sent, now)) break;
      kept.deadline = kept.plan.deadline();
      tell_renewal(out, &Observer::renewed, kept, {.elapsed = now - answer.sent, .slack = before - now});
      break;
    }
    case BatchExecutor::Said::not_ours:
      if (kept.plan.saw_not_ours(answer.number, answer.cause, now)) lose(kept, answer.cause, out);
      break;
    case BatchExecutor::Said::again: kept.plan.saw_unsent(answer.number, now); break;
    default:
      if (!kept.plan.saw_failed(answer.number, now)) break;
      tell_renewal(out, &Observer::renew_failed, kept, {.elapsed = kept.plan.op_timeout()}, answer.error);
  }
  schedule(kept);
}

void Keeper::saw_of_orphan(const BatchExecutor::Answer& answer, Outbox& out) {
  const std::uint64_t ticket = answer.ticket & ~of_orphan;
  const Deadline now = LeaseClock::now();
  switch (answer.said) {
    case BatchExecutor::Said::done:
    case BatchExecutor::Said::not_ours:
      if (const auto gone = orphans_.saw_gone(ticket, answer.number, answer.said == BatchExecutor::Said::done, now)) {
        tell(out, &Observer::orphan_withdrawn, gone->key, {});
      }
      break;
    case BatchExecutor::Said::again: orphans_.saw_unsent(ticket, now); break;
    default: orphans_.saw_failed(ticket, now);
  }
}

// If connecting failed, all due renewals have failed. Each lease tries again at its own time.
void Keeper::saw_connect(const BatchExecutor::News& news, Deadline now, Outbox& out) {
  const std::optional<Error>& why = news.no_connection ? news.no_connection : news.one_down;
  const auto shared = why ? shared_error([&] { return *why; }) : nullptr;
  if (news.connect_time) {
    tell(out, &Observer::connected, {}, {.server = news.server, .elapsed = *news.connect_time}, shared);
  }
  if (!news.no_connection) return;
  while (!due_.empty()) {
    Kept* kept = awake(due_.top(), Where::due);
    due_.pop();
    if (kept == nullptr) continue;
    (void)kept->plan.saw_failed(kept->plan.sent(now), now);
    tell_renewal(out, &Observer::renew_failed, *kept, {}, shared);
    schedule(*kept);
  }
}

void Keeper::fire(Deadline now, Outbox& out) {
  look_after_away(now);
  while (due_.next() <= now && out.signals < most_signals) {
    Kept* kept = awake(due_.top(), Where::due);
    due_.pop();
    if (kept != nullptr) signal(*kept, out);
  }
  LeaseClock::duration early{0};  // once one lease is renewed, those that are due soon go with it
  std::array<TimerHeap::Node, 32> room;
  for (bool more = true; more && timers_.next() <= deadline_after(now, early) && out.signals < most_signals;) {
    for (const TimerHeap::Node& node : take_turn(room, deadline_after(now, early))) {
      Kept* kept = awake(node, Where::timers);
      if (kept == nullptr) continue;
      slots_[kept->slot].alarm = Deadline::max();
      const RenewalPlan::Next next = kept->plan.next();
      if (kept->plan.signal().at <= now) {
        signal(*kept, out);
      } else if (next.step == RenewalPlan::Step::renew && next.at - std::min(early, kept->plan.early()) <= now) {
        early = send(*kept, now) ? kept->plan.early() : LeaseClock::duration{0};
      } else {
        if (next.step == RenewalPlan::Step::give_up && next.at <= now)
          kept->plan.gave_up(now);  // the BatchExecutor did not report it as late
        schedule(*kept);            // its time was moved
        more = more && node.at <= now;
      }
    }
  }
}

// Takes the nodes that are due by `until`, as many as fit into `room`, and prefetches their leases.
std::span<const TimerHeap::Node> Keeper::take_turn(std::span<TimerHeap::Node> room, Deadline until) {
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

// False: there is no room or no connection now. The lease waits in due_.
bool Keeper::send(Kept& kept, Deadline now) {
  Slot& slot = slots_[kept.slot];
  slot.alarm = kept.plan.signal().at;  // the BatchExecutor reports a missing answer
  if (ready(kept.plan.op_timeout())) {
    const auto limit = std::min<LeaseClock::duration>(kept.plan.op_timeout(), kept.plan.deadline() - now);
    const std::uint32_t number = kept.plan.sent(now);
    // With a min_hold the key outlives its release, and this renewal may arrive after the release: see
    // Lease::State::extend.
    if (add({.verb = kept.has_min_hold ? BatchExecutor::Verb::adopt : BatchExecutor::Verb::renew,
             .key = kept.key(),
             .token = kept.token(),
             .ttl = kept.plan.ttl(),
             .op_timeout = limit,
             .ticket = ticket_of(kept.slot, slot.generation),
             .number = number})) {
      slot.where = Where::away;
      away_alarm_ = std::min(away_alarm_, slot.alarm);
      return true;
    }
    kept.plan.saw_unsent(number, now);
  }
  slot.where = Where::due;
  push(due_, {slot.alarm, kept.slot, slot.generation});
  return false;
}

// ready() and add() of the BatchExecutor. Both are false also if memory is short.
bool Keeper::ready(LeaseClock::duration limit) noexcept {
  return attempt([&] { return executor_->ready(limit); });
}

bool Keeper::add(const BatchExecutor::Task& task) noexcept {
  return attempt([&] { return executor_->add(task), true; });
}

void Keeper::send_due(Deadline now, Deadline real_now) {
  while (!due_.empty()) {
    Kept* kept = awake(due_.top(), Where::due);
    if (kept != nullptr && !ready(kept->plan.op_timeout())) break;
    due_.pop();
    if (kept != nullptr && !send(*kept, now)) break;
  }
  orphans_.send_due(real_now, [&](std::uint64_t ticket, const Orphan& orphan, std::uint32_t number) {
    return ready(orphan.op_timeout) && add({.verb = BatchExecutor::Verb::release,
                                            .key = orphan.key,
                                            .token = orphan.token,
                                            .queue_entry = orphan.queue_entry,
                                            .min_hold = orphan.min_hold,
                                            .ttl = {},
                                            .op_timeout = orphan.op_timeout,
                                            .ticket = ticket | of_orphan,
                                            .number = number});
  });
}

void Keeper::signal(Kept& kept, Outbox& out) {
  ++out.signals;
  if (kept.plan.signal().step == RenewalPlan::Step::lose) {
    kept.plan.lost();
    lose(kept, kept.plan.loss().value_or(LossCause::deadline), out);
    return;
  }
  ask_to_stop(kept, out);
  kept.plan.asked();
  schedule(kept);
}

void Keeper::ask_to_stop(Kept& kept, Outbox& out) {
  if (!kept.stopped && kept.notice && kept.notice->has_stop()) out.stops.push(kept.notice);
  kept.stopped = true;
}

void Keeper::lose(Kept& kept, LossCause cause, Outbox& out) {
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
  const Deadline begun = LeaseClock::now();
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

void Keeper::schedule(const Kept& kept) { schedule(kept, kept.plan.next().at); }

// Adds a node for that time. If there is an earlier node, that one stays, and the lease is scheduled again at its time.
void Keeper::schedule(const Kept& kept, Deadline at) {
  if (kept.slot == Kept::no_slot) return;
  Slot& slot = slots_[kept.slot];
  if (at >= slot.alarm && slot.where == Where::timers) return;
  slot.alarm = at;
  slot.where = Where::timers;
  if (at < Deadline::max()) push(timers_, {at, kept.slot, slot.generation});
}

// If memory is short, the next round schedules all leases again.
void Keeper::push(TimerHeap& heap, const TimerHeap::Node& node) noexcept {
  try {
    heap.push(node);
  } catch (const std::bad_alloc&) {
    out_of_step_ = true;
  }
}

// Leases that wait for an answer have no node, since nearly all are answered before their next signal. The few that are
// not get a node here.
void Keeper::look_after_away(Deadline now) {
  if (now < away_alarm_) return;
  away_alarm_ = Deadline::max();
  for (const Slot& slot : slots_) {
    if (slot.kept == nullptr || slot.where != Where::away) continue;
    if (slot.alarm <= now) {
      schedule(*slot.kept);
    } else {
      away_alarm_ = std::min(away_alarm_, slot.alarm);
    }
  }
}

void Keeper::schedule_all() {
  out_of_step_ = false;
  timers_.clear();
  due_.clear();
  for (Slot& slot : slots_) {
    slot.alarm = Deadline::max();
    slot.where = Where::timers;
    if (slot.kept != nullptr) schedule(*slot.kept);
  }
}

Kept* Keeper::awake(const TimerHeap::Node& node, Where where) {
  const Slot& slot = slots_[node.slot];
  const bool counts = slot.generation == node.generation && slot.alarm == node.at && slot.where == where;
  return counts ? slot.kept : nullptr;
}

}  // namespace redlease::inline v0::detail
