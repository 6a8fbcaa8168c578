#include "redlease/detail/plan/quorum_round.hpp"

#include <algorithm>

#include "redlease/detail/base/assertion.hpp"

namespace redlease::inline v0::detail {

namespace {

// Once a majority has replied, the other servers get this multiple of the time that the majority took. The minimum
// allows for scheduling delays on a fast network.
constexpr int times_slower = 4;
constexpr Millis min_straggler_timeout{10};
// The release of a failed attempt may take this much longer than the attempt did.
constexpr Millis release_slack{10};
// A caller can count on its later calls while its wait lasts for this many round trips to the most distant server. Two
// were too few: some races were then left without a winner.
constexpr int round_trips_for_another_chance = 4;

}  // namespace

Deadline straggler_deadline(Deadline begun, Deadline now) noexcept {
  return now + std::max<LeaseClock::duration>((now - begun) * times_slower, min_straggler_timeout);
}

std::size_t Ballot::count(Vote vote) const noexcept {
  return static_cast<std::size_t>(std::count(votes_.begin(), votes_.begin() + nodes_, vote));
}

bool Ballot::decided() const noexcept {
  const std::size_t may_reply = count(Vote::yes) + count(Vote::no) + count(Vote::open);
  return has_majority() || refused() || may_reply < majority() || count(Vote::open) == 0;
}

void AcquireRound::record(std::size_t node, Vote vote, Deadline now) noexcept {
  ballot_.record(node, vote);
  const bool majority_has_voted = ballot_.nodes() - ballot_.count(Vote::open) >= ballot_.majority();
  if (straggler_deadline_ == Deadline::max() && majority_has_voted) {
    straggler_deadline_ = straggler_deadline(begun_, now);
  }
  choose_fence();
}

void AcquireRound::on_granted(std::size_t node, FencingToken fence, Deadline now, std::int64_t fence_time) noexcept {
  const auto number = static_cast<std::uint64_t>(fence);
  nodes_[node] = {.granted = number, .stored = number, .clock = fence_of_time(fence_time)};
  record(node, Vote::yes, now);
}

void AcquireRound::on_busy(std::size_t node, std::uint64_t holder, Deadline now) noexcept {
  nodes_[node].holder = holder;
  record(node, Vote::no, now);
}

void AcquireRound::on_failure(std::size_t node, bool executed, Deadline now) noexcept {
  record(node, executed ? Vote::unknown : Vote::unavailable, now);
}

void AcquireRound::on_raised(std::size_t node, FencingToken stored) noexcept {
  REDLEASE_ASSERT(ballot_.vote(node) == Vote::yes && nodes_[node].wanted != 0);
  nodes_[node].stored = static_cast<std::uint64_t>(stored);
  choose_fence();
}

// Returns the lowest fence that the lease may get. Fences are derived from the time, and the lease's fence must be at
// least the one that is derived from the slowest clock among the granting servers. It must also be at least as high as
// any fence that a server has been asked to store, since that request cannot be undone. Otherwise a majority could
// store a higher fence than the holder has, and `inspect` would show the wrong one.
std::uint64_t AcquireRound::min_fence() const noexcept {
  std::uint64_t slowest_clock = ~std::uint64_t{0};
  std::uint64_t highest_raise = 0;
  for (std::size_t i = 0; i < ballot_.nodes(); ++i) {
    if (ballot_.vote(i) == Vote::yes) slowest_clock = std::min(slowest_clock, nodes_[i].clock);
    highest_raise = std::max(highest_raise, nodes_[i].wanted);
  }
  return std::max(slowest_clock, highest_raise);
}

// Sets fence_ as soon as a majority of the servers agrees on a fence. A server agrees if both of these conditions hold:
//
// - Its own grant was no higher than the fence. So the fence exceeds those of all earlier holders at that server.
// - It now stores at least that fence. So it will give every later holder a higher one.
void AcquireRound::choose_fence() noexcept {
  if (fence_) return;
  for (std::size_t i = 0; i < ballot_.nodes(); ++i) {
    if (ballot_.vote(i) != Vote::yes || nodes_[i].stored < min_fence()) continue;
    const std::uint64_t fence = nodes_[i].stored;
    std::size_t agree = 0;
    for (std::size_t j = 0; j < ballot_.nodes(); ++j) {
      const bool holds = ballot_.vote(j) == Vote::yes;
      if (holds && nodes_[j].granted <= fence && fence <= nodes_[j].stored) ++agree;
    }
    if (agree >= ballot_.majority()) fence_ = std::max(fence_.value_or(FencingToken{0}), FencingToken{fence});
  }
  REDLEASE_ASSERT(!fence_ || 2 * ballot_.count(Vote::yes) > ballot_.nodes());
}

// Returns the fence that all granting servers should store. Until the lease's fence is chosen, that is the highest one
// so far, because a server's fence can only be raised.
std::uint64_t AcquireRound::target_fence() const noexcept {
  if (fence_) return static_cast<std::uint64_t>(*fence_);
  std::uint64_t target = min_fence();
  for (std::size_t i = 0; i < ballot_.nodes(); ++i) {
    if (ballot_.vote(i) == Vote::yes) target = std::max(target, nodes_[i].stored);
  }
  return target;
}

std::optional<FencingToken> AcquireRound::raise(std::size_t node) noexcept {
  if (ballot_.vote(node) != Vote::yes || !ballot_.has_majority()) return std::nullopt;
  const std::uint64_t target = target_fence();
  Node& own = nodes_[node];
  if (own.stored >= target || own.wanted >= target) return std::nullopt;
  own.wanted = target;
  return FencingToken{target};
}

bool AcquireRound::decided(Deadline now) const noexcept {
  if (fence_) return true;
  const bool may_be_acquired = ballot_.count(Vote::yes) + ballot_.count(Vote::open) >= ballot_.majority();
  if (!may_be_acquired && !may_become_busy()) return true;
  return now >= until();
}

// Whether the outstanding replies could show that one client holds the lease at a majority. They are worth waiting for
// even if we cannot get the lease any more: without them, a lease that is held looks contested, and is tried again.
bool AcquireRound::may_become_busy() const noexcept {
  const std::size_t held = leading_holder().nodes;
  return held < ballot_.majority() && held + ballot_.count(Vote::open) >= ballot_.majority();
}

Deadline AcquireRound::until() const noexcept { return std::max(impatient_until(), patient_until_); }

Deadline AcquireRound::impatient_until() const noexcept {
  return ballot_.count(Vote::no) > 0 ? straggler_deadline_ : Deadline::max();
}

AcquireRound::HolderVotes AcquireRound::leading_holder() const noexcept {
  HolderVotes largest;
  for (std::size_t i = 0; i < ballot_.nodes(); ++i) {
    if (ballot_.vote(i) != Vote::no) continue;
    HolderVotes one{nodes_[i].holder, 0};
    for (std::size_t j = 0; j < ballot_.nodes(); ++j) {
      if (ballot_.vote(j) == Vote::no && nodes_[j].holder == one.holder) ++one.nodes;
    }
    if (one.nodes > largest.nodes) largest = one;
  }
  return largest;
}

AcquireRound::Outcome AcquireRound::outcome() const noexcept {
  if (fence_) return Outcome::acquired;
  if (ballot_.may_be_done()) return Outcome::unknown;
  const std::size_t unavailable = ballot_.count(Vote::unavailable);
  if (ballot_.nodes() - unavailable < ballot_.majority()) return Outcome::unavailable;
  return leading_holder().nodes >= ballot_.majority() ? Outcome::busy : Outcome::contested;
}

// Returns the time before which no server counts as a straggler, for requests that are sent after the votes were split.
//
// A server that replies as fast as it usually does is no straggler for a caller that has no other chance. If rivals
// beside two near servers all gave up on a distant third, none of them would win. So such a caller allows twice the
// longest round trip. There are two exceptions:
//
// - A caller with enough of its wait left soon asks again, and the near servers usually decide that sooner.
// - If that much time does not fit before the deadline, waiting could turn the outcome `busy` into `unknown`.
Deadline SplitVoteBackoff::patient_until(Deadline sent, LeaseClock::duration longest_round_trip) const noexcept {
  const Deadline replies_due = sent + 2 * longest_round_trip;
  const bool has_another_chance = wait_ends_ >= sent + round_trips_for_another_chance * longest_round_trip;
  if (has_another_chance || replies_due >= deadline_) return sent;
  return replies_due;
}

// The first attempt is never patient, because a retry can follow it. While it waited, it would keep the near servers
// from all its rivals, and do so in vain if the distant server has just begun to hang.
Deadline SplitVoteBackoff::attempt_patient_until(Deadline now, LeaseClock::duration longest_round_trip) const noexcept {
  return is_retry_ ? patient_until(now, longest_round_trip) : now;
}

Deadline SplitVoteBackoff::release_deadline(Deadline now, LeaseClock::duration attempt_took,
                                            LeaseClock::duration longest_round_trip) const noexcept {
  const Deadline like_the_attempt = now + attempt_took + release_slack;
  return std::min(std::max(like_the_attempt, patient_until(now, longest_round_trip)), deadline_);
}

// A lease that is freed within the wait must be acquired. If the wait has ended while we were waiting for a distant
// server, the near servers have voted too early to show that, and the caller must ask once more.
bool SplitVoteBackoff::is_outdated(const AcquireRound& attempt, Deadline now) const noexcept {
  return attempt.impatient_until() < wait_ends_ && wait_ends_ <= now;
}

void SplitVoteBackoff::on_pause(LeaseClock::duration pause) noexcept {
  paused_ += pause;
  is_retry_ = true;
}

// Returns the time that a long pause must leave for the next attempt, because an attempt that runs into the call's
// deadline turns the outcome `busy` into `unknown`. The attempt may need a second round trip to agree on the fence, and
// a third of the call's time covers delays in a busy process.
LeaseClock::duration SplitVoteBackoff::reserve(LeaseClock::duration round_trip) const noexcept {
  return std::max(2 * round_trip, time_left(deadline_, begun_) / 3);
}

// A client wins if its requests reach the servers before its rivals try again. So their pauses must differ by more than
// the time on the network, and the limit has to grow with the distance.
LeaseClock::duration SplitVoteBackoff::next_limit(Deadline now, LeaseClock::duration round_trip) noexcept {
  const LeaseClock::duration spare_time = time_left(deadline_ - reserve(round_trip), now);
  const LeaseClock::duration for_distance = std::min(4 * round_trip, spare_time);
  return std::max(backoff_.next(), for_distance);
}

// The longer a call has paused, the sooner it stops retrying. After long pauses, it starts no attempt with less than
// reserve() left, so that our own pauses do not cause a timeout. A call that has hardly paused is late for another
// reason, such as a slow connect. Its rivals may be just as late, and if all of them gave up, nobody would win. So that
// call retries as long as one round trip is left.
Deadline SplitVoteBackoff::retry_deadline(LeaseClock::duration round_trip) const noexcept {
  return deadline_ - std::clamp(paused_, round_trip, reserve(round_trip));
}

}  // namespace redlease::inline v0::detail
