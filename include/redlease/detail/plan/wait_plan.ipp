#include "redlease/detail/plan/wait_plan.hpp"

#include <algorithm>
#include <utility>

#include "redlease/detail/base/backoff.hpp"

namespace redlease::inline v0::detail {

namespace {

constexpr Millis settle{2};     // the server counts whole milliseconds and expires a key only after the last
constexpr Millis spread{10};    // jitter, so that waiters for the same expiry do not ask together
constexpr Millis in_turn{5};    // per waiter ahead: it asks before us, unless it is dead
constexpr Millis far_back{20};  // the same for each waiter beyond the first in_front
constexpr LeaseClock::rep in_front{16};
// Heartbeats between a polling waiter's attempts to subscribe. No refusal is final: broken connections can look like
// one.
constexpr int once_more{6};
constexpr Millis poll_per_position{25};  // where nobody is woken, so that a long queue does not flood the server
constexpr Millis delay_allowance{20};    // for delays in threads and the server, besides the round trip
constexpr Millis longest_trip{60'000};

LeaseClock::duration nanos(double count) noexcept {
  constexpr auto max_duration = LeaseClock::duration::max();
  return count < static_cast<double>(max_duration.count()) ? LeaseClock::duration(static_cast<LeaseClock::rep>(count))
                                                           : max_duration;
}

}  // namespace

WaitPlan::WaitPlan(const Config& config) noexcept
    : config_(config),
      heartbeat_(std::clamp<Millis>(config.ttl / 6, Millis(1'000), Millis(5'000))),
      random_(config.seed),
      room_(delay_allowance),
      ask_at_(config.start),
      subscription_(config.subscribed ? SubscriptionState::up : SubscriptionState::none),
      had_subscription_(config.subscribed) {}

Deadline WaitPlan::latest() const noexcept {
  return config_.give_up == Deadline::max() ? config_.give_up : deadline_after(config_.give_up, -room_);
}

void WaitPlan::on_round_trip(LeaseClock::duration trip) noexcept {
  room_ = delay_allowance + 2 * std::clamp<LeaseClock::duration>(trip, {}, longest_trip);
}

bool WaitPlan::near_end(Deadline now) const noexcept { return deadline_after(now, settle) >= latest(); }

QueueMode WaitPlan::how() const noexcept {
  const bool worth_it = latest() > config_.start;
  if (!config_.queue || !worth_it) return QueueMode::once;
  if (!contended_ && !in_queue_) return subscription_ == SubscriptionState::up ? QueueMode::queue : QueueMode::once;
  if (subscription_ == SubscriptionState::refused) return QueueMode::reserve;
  return had_subscription_ ? QueueMode::queue : QueueMode::once;
}

WaitPlan::Next WaitPlan::next(Deadline now) const noexcept {
  if (over_) return {Step::give_up, {}, {}};
  if (!asked_) return {Step::ask, how(), {}};
  if (now >= config_.give_up) return {Step::give_up, {}, {}};
  if (now >= latest()) return {Step::ask, QueueMode::last, {}};
  if (now >= subscribe_at_) return {Step::subscribe, {}, std::min(latest(), deadline_after(now, heartbeat_))};
  if (now >= ask_at_) return {Step::ask, how(), {}};
  return {Step::listen, {}, std::min({ask_at_, subscribe_at_, latest()})};
}

// Subscriptions that failed during an outage say nothing about the server that replies now.
void WaitPlan::on_reply(Deadline now) noexcept {
  timeout_backoff_ = max_interval;
  holder_expires_ = Deadline::min();
  if (!std::exchange(outage_, false) || !config_.queue || !contended_ || subscription_ == SubscriptionState::up) return;
  unsubscribed_since_.reset();
  subscribe_at_ = now;
}

void WaitPlan::on_busy(Deadline now, std::optional<Millis> remaining) noexcept {
  on_reply(now);
  asked_ = true;
  in_queue_ = false;
  over_ = near_end(now);
  const bool first = !contended_;
  contended_ = true;
  LeaseClock::duration delay = next_backoff();
  if (remaining && *remaining < max_interval) {
    delay = std::min<LeaseClock::duration>(delay, std::max(*remaining, Millis{0}) + settle + jitter(spread));
  }
  ask_at_ = deadline_after(now, delay);
  if (!first || !config_.queue) return;
  // Another holder has the lease, so a subscription and a queue entry are now worth their cost.
  if (subscription_ == SubscriptionState::none) subscribe_at_ = now;
  if (subscription_ != SubscriptionState::none) ask_at_ = now;
}

void WaitPlan::on_queued(Deadline now, const QueuePosition& position) noexcept {
  asked_ = contended_ = in_queue_ = true;
  on_reply(now);
  if (subscription_ == SubscriptionState::up && !position.subscribed) {
    // The server has no subscriber for our channel. Either its connection broke and we have not noticed yet, or it
    // leads to another server. In that case a new subscription would not help.
    subscription_ = ++no_subscriber_count_ < 2 ? SubscriptionState::none : SubscriptionState::refused;
    subscribe_at_ = subscription_ == SubscriptionState::none ? now : deadline_after(now, heartbeat_ * once_more);
    ask_at_ = now;
    reference_.reset();
    return;
  }
  no_subscriber_count_ = 0;
  reference_ = TimeReference{position.sent, position.server_time};
  LeaseClock::duration delay = LeaseClock::duration(heartbeat_) * 9 / 10 + jitter(heartbeat_ / 10);
  const auto no_later = [&](LeaseClock::duration than) { delay = std::min(delay, than); };
  const auto turns = static_cast<LeaseClock::rep>(std::min<std::size_t>(position.ahead, 10'000));
  if (position.remaining) {
    const auto near = std::min(turns, in_front);
    const auto turn = near * in_turn + (turns - near) * far_back;
    no_later(std::clamp(*position.remaining, Millis{0}, heartbeat_) + settle + turn + jitter(spread));
    if (*position.remaining <= Millis{0})
      no_later(settle + jitter(spread));  // free, but too many dead waiters were ahead
  }
  // Nobody wakes us: a foreign holder does not know the queue, and the server does not announce a turn it keeps for us.
  if (position.foreign) no_later((turns + 1) * (Millis(20) + jitter(Millis(80))));
  if (subscription_ == SubscriptionState::refused || position.must_poll) {
    no_later(std::max<LeaseClock::duration>(next_backoff(), turns * poll_per_position));
  } else if (subscription_ != SubscriptionState::none) {
    interval_ = first_interval;  // otherwise it paces the attempts to get a subscription
    if (!position.foreign) holder_expires_ = deadline_after(now, position.remaining.value_or(forever));
  }
  ask_at_ = deadline_after(now, delay);
}

void WaitPlan::on_failure(Deadline now, Failure failure) noexcept {
  asked_ = outage_ = true;
  no_subscriber_count_ = 0;  // the outage explains why the server lacks the next subscription too
  if (failure.maybe_executed && (how() == QueueMode::queue || how() == QueueMode::reserve)) in_queue_ = true;
  over_ = near_end(now);
  reference_.reset();
  ask_at_ = deadline_after(now, failure.timed_out ? after_timeout(now) : next_backoff());
}

// Waiters that ask sooner because the server is slow would keep it slow.
LeaseClock::duration WaitPlan::after_timeout(Deadline now) noexcept {
  const LeaseClock::duration heartbeat = heartbeat_;
  const LeaseClock::duration backoff = std::exchange(timeout_backoff_, std::min(2 * timeout_backoff_, heartbeat));
  const auto until_expiry = subscription_ == SubscriptionState::up ? time_left(holder_expires_, now) : Millis(0);
  if (until_expiry >= heartbeat) return heartbeat * 9 / 10 + jitter(heartbeat / 10);
  return std::min(std::max(until_expiry, backoff) + jitter(backoff), heartbeat - jitter(heartbeat / 2));
}

void WaitPlan::on_subscribed(Deadline now) noexcept {
  subscription_ = SubscriptionState::up;
  had_subscription_ = true;
  unsubscribed_since_.reset();
  reference_.reset();  // the earlier reply may come from another server
  subscribe_at_ = Deadline::max();
  ask_at_ = now;
}

void WaitPlan::on_unsubscribed(Deadline now) noexcept {
  reference_.reset();
  const bool polling = subscription_ == SubscriptionState::refused;
  if (polling && now < subscribe_at_) return;
  if (subscription_ == SubscriptionState::up) {
    subscription_ = SubscriptionState::none;
    subscribe_at_ = now;
    return;
  }
  if (!unsubscribed_since_) unsubscribed_since_ = now;
  const bool for_long = now >= deadline_after(*unsubscribed_since_, heartbeat_);
  if (for_long) subscription_ = SubscriptionState::refused;
  subscribe_at_ = deadline_after(now, for_long ? heartbeat_ * once_more : next_backoff());
  if (!polling) ask_at_ = now;  // a grant published meanwhile was not received
}

void WaitPlan::on_subscription_refused(Deadline now) noexcept {
  reference_.reset();
  subscription_ = SubscriptionState::refused;
  subscribe_at_ = deadline_after(now, heartbeat_ * once_more);
  ask_at_ = now;
}

void WaitPlan::on_hint(Deadline at) noexcept {
  ask_at_ = at;
  holder_expires_ = Deadline::min();
}

std::optional<Deadline> WaitPlan::on_grant(Deadline now, std::int64_t server_time) noexcept {
  on_hint(now);
  if (!reference_ || server_time < reference_->server_time) return std::nullopt;
  // Floating point, since a message may hold any number and integers could overflow.
  const double since = 1e3 * (static_cast<double>(server_time) - static_cast<double>(reference_->server_time));
  // The grant would lie in the future, so the server's clock was set forward at an unknown time. A lease must never
  // count from later than now.
  if (deadline_after(reference_->sent, nanos(since / (1 + config_.drift))) > now) return std::nullopt;
  // The delay of a late message may hide such a jump, so a late message is not believed either.
  if (deadline_after(deadline_after(reference_->sent, nanos(since)), room_) < now) return std::nullopt;
  const Deadline from = deadline_after(reference_->sent, nanos(since * (1 - config_.drift)));
  const LeaseClock::duration whole = LeaseClock::duration(config_.ttl) - config_.margin;
  if (deadline_after(from, whole - LeaseClock::duration(config_.ttl) * 2 / 3) < now) return std::nullopt;
  return from;
}

LeaseClock::duration WaitPlan::jitter(LeaseClock::duration below) noexcept {
  // SplitMix64: two plans whose seeds differ by one bit have nothing in common.
  std::uint64_t z = random_ += 0x9e3779b97f4a7c15U;
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9U;
  z = (z ^ (z >> 27)) * 0x94d049bb133111ebU;
  z ^= z >> 31;
  return LeaseClock::duration(static_cast<LeaseClock::rep>(z % static_cast<std::uint64_t>(below.count())));
}

LeaseClock::duration WaitPlan::next_backoff() noexcept {
  const LeaseClock::duration delay = interval_ * 3 / 4 + jitter(interval_ / 2);
  // The average stays below max_interval, so that the jitter still fits.
  interval_ = std::min<LeaseClock::duration>(interval_ * 8 / 5, LeaseClock::duration(max_interval) * 4 / 5);
  return delay;
}

}  // namespace redlease::inline v0::detail
