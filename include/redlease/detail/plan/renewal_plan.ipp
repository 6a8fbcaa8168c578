#include "redlease/detail/plan/renewal_plan.hpp"

#include <algorithm>
#include <chrono>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/backoff.hpp"

namespace redlease::inline v0::detail {

namespace {

// The shortest pause before a failed renewal is retried. If the deadline is too near even for this pause, there is no
// retry, since its reply would come too late.
constexpr LeaseClock::duration min_retry_backoff = std::chrono::microseconds(300);

// If some servers of a quorum lack a new lease, a renewal creates the key there after this delay. The delay
// gives competing clients, which lost the vote, time to release those servers. It also saves the renewal altogether if
// the lease is held only briefly.
constexpr Millis first_repair_backoff{10};
// repair() brings at most this many of a lease's first renewals forward. Its delay doubles each time, and would
// otherwise overflow.
constexpr std::uint32_t max_repairs = 12;

// The pause before an early renewal if no interval is configured. A guard that is released sooner sends none.
constexpr Millis default_early_pause{500};
// An early renewal that has failed may have started an attempt to connect. The next one follows soon, to use it.
constexpr Millis max_early_backoff{250};

}  // namespace

RenewalPlan::RenewalPlan(const RenewalConfig& config, Deadline deadline, std::uint64_t seed) noexcept
    : deadline_(std::min(deadline, config.cap)),
      cap_(config.cap),
      term_(config.ttl - config.margin),
      ttl_(static_cast<std::int32_t>(config.ttl.count())),
      op_timeout_(static_cast<std::int32_t>(config.op_timeout.count())),
      stop_before_(static_cast<std::int32_t>(config.stop_before.count())),
      interval_(static_cast<std::int32_t>(config.interval.value_or(no_interval).count())),
      random_(static_cast<std::uint32_t>(seed ^ (seed >> 32)) | 1),
      renew_(config.renew) {
  schedule(deadline_after(deadline, -term_));
}

RenewalPlan::Next RenewalPlan::signal() const noexcept {
  if (ended_) return {Step::nothing, Deadline::max()};
  if (asked_ || stop_before_ == 0) return {Step::lose, deadline_};
  return {Step::ask_to_stop, deadline_after(deadline_, -Millis(stop_before_))};
}

RenewalPlan::Next RenewalPlan::next() const noexcept {
  const Next signal = this->signal();
  const Deadline renewal = in_flight() ? give_up_at_ : due_;
  if (ended_ || renewal >= signal.at) return signal;
  return {in_flight() ? Step::give_up : Step::renew, renewal};
}

// This must stay far below the interval, or each reply would make the next renewal due at once.
LeaseClock::duration RenewalPlan::lead() const noexcept {
  if (repairing_) return {};
  return std::min<LeaseClock::duration>(ttl() / 60, LeaseClock::duration(Millis(interval_)) / 20);
}

// With the whole ttl, the key of a holder that freezes at the end of max_hold would stay for another ttl.
Millis RenewalPlan::ttl_to_request(Deadline now) const noexcept {
  if (deadline_ < cap_) return ttl();
  return std::min(ttl(), std::chrono::ceil<Millis>(cap_ - now + margin()));
}

// Renewals that go on at the cap come ever closer to the deadline. But the lease does not depend on them, so they must
// not look late to the observers, which would raise an alert.
LeaseClock::duration RenewalPlan::slack(Deadline now) const noexcept {
  if (deadline_ == cap_) return term_;
  return deadline_ - now;
}

std::uint64_t RenewalPlan::sent(Deadline now) noexcept {
  REDLEASE_ASSERT(!ended_ && !in_flight());
  REDLEASE_ASSERT(now < deadline_);
  give_up_at_ = std::min(deadline_after(now, op_timeout()), deadline_);
  schedule_early(now);
  regular_number_ = ++number_;
  return number_;
}

std::uint64_t RenewalPlan::sent_early() noexcept {
  REDLEASE_ASSERT(!ended_ && !early_in_flight_);
  early_in_flight_ = true;
  early_due_ = Deadline::max();
  return ++number_;
}

// A report of progress wakes nobody, so the renewal is soon due again, in case one has come by then.
void RenewalPlan::withheld(Deadline now) noexcept {
  REDLEASE_ASSERT(!ended_ && !in_flight());
  renew_at(now + LeaseClock::duration(ttl()) / 20);
}

bool RenewalPlan::on_renewed(std::uint64_t number, Deadline counted_from, Deadline now) noexcept {
  REDLEASE_ASSERT(was_sent(number));
  if (ended_ || number <= answered_ || now >= deadline_) return false;
  answered_ = number;
  extend(counted_from);
  failures_ = 0;
  if (number >= regular_number_) give_up_at_ = Deadline::max();
  schedule(counted_from);
  return true;
}

bool RenewalPlan::on_renewed_early(std::uint64_t number, Deadline counted_from, Deadline now,
                                   bool on_regular_connection) noexcept {
  const bool is_regular_about_due = due_ <= deadline_after(counted_from, early_pause());
  if (on_regular_connection && is_regular_about_due) return on_renewed(number, counted_from, now);
  if (ended_ || now >= deadline_) return false;
  extend(counted_from);
  // A failure shortly before the former deadline may have left no time for a retry.
  renew_at(std::min(due_, deadline_after(counted_from, regular_pause())));
  schedule_early(counted_from);
  // Whoever configures an interval must not stay with a former primary for a third of the ttl. So the next renewal is a
  // regular one, unless those are failing.
  if (!on_regular_connection && has_interval() && failures_ == 0) renew_at(std::min(due_, early_due_));
  return true;
}

bool RenewalPlan::on_failed(std::uint64_t number, Deadline now) noexcept {
  REDLEASE_ASSERT(was_sent(number));
  if (ended_ || number != regular_number_ || !in_flight()) return false;
  give_up_at_ = Deadline::max();
  // A retry should succeed before the work is asked to stop. If it is too late for that, it can still save the lease.
  const Deadline signal_at = signal().at;
  const Deadline needed_by = signal_at - now >= 2 * min_retry_backoff ? signal_at : deadline_;
  // The backoff takes at most half of the time until then. The other half is left for the retry's reply.
  const LeaseClock::duration max_backoff = (needed_by - now) / 2;
  const LeaseClock::duration backoff = jittered(LeaseClock::duration(ttl()) / 40 * (1 << failures_));
  failures_ = std::min<std::uint8_t>(failures_ + 1, 3);
  if (max_backoff < min_retry_backoff) {
    renew_at(Deadline::max());
  } else {
    renew_at(now + std::clamp(backoff, min_retry_backoff, max_backoff));
  }
  return true;
}

void RenewalPlan::on_early_failure(Deadline sent_at, Deadline now) noexcept {
  const LeaseClock::duration pause = std::min<LeaseClock::duration>(early_pause(), max_early_backoff);
  early_due_ = std::min(early_due_, std::max(sent_at + pause, now));
}

bool RenewalPlan::on_not_ours(std::uint64_t number, Deadline now) noexcept {
  REDLEASE_ASSERT(was_sent(number));
  if (ended_ || number <= answered_ || now >= deadline_) return false;
  ended_ = true;
  return true;
}

void RenewalPlan::repair(Deadline from) noexcept {
  if (number_ >= max_repairs) return;
  const Deadline at = deadline_after(from, first_repair_backoff * (1 << number_));
  if (at >= due_) return;
  renew_at(at);
  repairing_ = true;
}

void RenewalPlan::take_over(Deadline now) noexcept {
  if (deadline_ > deadline_after(now, term_)) {
    reaches_cap_ = false;
    renew_at(now);
  }
  schedule_early(now);
}

// The renewal is normally due after a third of the ttl. With a large margin or stop_before, the work would have been
// asked to stop by then, so the renewal is due at the latest after 3/4 of the time until that stop request. But the
// pause is at least a twelfth of the ttl, so that renewals never follow each other without one.
LeaseClock::duration RenewalPlan::regular_pause() const noexcept {
  const LeaseClock::duration whole = ttl();
  const LeaseClock::duration work_time = term_ - (asked_ ? Millis(0) : Millis(stop_before_));
  return std::clamp(work_time * 9 / 4, whole / 4, whole) / 3;
}

LeaseClock::duration RenewalPlan::early_pause() const noexcept {
  return has_interval() ? Millis(interval_) : default_early_pause;
}

void RenewalPlan::extend(Deadline counted_from) noexcept {
  deadline_ = std::max(deadline_, std::min(deadline_after(counted_from, term_), cap_));
}

void RenewalPlan::schedule(Deadline counted_from) noexcept {
  repairing_ = false;
  reaches_cap_ = reaches_cap_ || deadline_after(counted_from, term_) >= cap_;
  renew_at(deadline_after(counted_from, jittered(regular_pause())));
  schedule_early(counted_from);
}

void RenewalPlan::schedule_early(Deadline from) noexcept {
  early_due_ = Deadline::max();
  // The pauses are compared in whole milliseconds, so that an interval of ttl / 3 adds no renewal for any ttl.
  const bool regular_ones_suffice = !reaches_cap_ && early_pause() >= std::chrono::floor<Millis>(regular_pause());
  if (!renew_ || regular_ones_suffice) return;
  // The default pause has no jitter, because the Renewer takes such leases in turn, and relies on their order.
  early_due_ = deadline_after(from, has_interval() ? jittered(early_pause()) : early_pause());
}

// Sets the time of the next renewal, unless renewing is switched off or max_hold ends the lease first.
void RenewalPlan::renew_at(Deadline at) noexcept { due_ = renew_ && !reaches_cap_ ? at : Deadline::max(); }

// Returns `d`, made up to 10 % shorter or longer at random. The random generator is xorshift32.
LeaseClock::duration RenewalPlan::jittered(LeaseClock::duration d) noexcept {
  random_ ^= random_ << 13;
  random_ ^= random_ >> 17;
  random_ ^= random_ << 5;
  return d - d / 10 + d / 5 * static_cast<int>(random_ % 1'024) / 1'024;
}

}  // namespace redlease::inline v0::detail
