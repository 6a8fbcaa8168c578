#include "redlease/detail/plan/wait_plan.hpp"

#include <algorithm>
#include <utility>

#include "redlease/detail/base/backoff.hpp"

namespace redlease::inline v0::detail {

namespace {

// A waiter sends its request this long after the holder's ttl should have ended. The server counts whole milliseconds,
// and expires a key only when the last one is over.
constexpr Millis key_expiry_margin{2};
// The largest random delay after the holder's ttl has ended, so that the waiters do not all send at once.
constexpr Millis expiry_jitter{10};
// When a lease expires, no release wakes the waiters, so they send their requests in queue order. A waiter adds
// head_stagger for each of the first queue_head_size waiters ahead of it, and tail_stagger for each further one. So the
// waiters ahead of it ask first, but if they are dead, they delay it only briefly.
constexpr Millis head_stagger{5};
constexpr Millis tail_stagger{20};
constexpr LeaseClock::rep queue_head_size{16};
// A waiter that has fallen back to polling tries to subscribe again after this many heartbeat intervals, of 1 to 5 s
// each. It never stops trying, because a broken connection can look like a server that refuses subscriptions.
constexpr int resubscribe_heartbeats{6};
// A polling waiter pauses this long for each waiter ahead of it, so that a long queue does not flood the server.
constexpr Millis poll_per_position{25};
// The time that a reply may take in addition to the network's, for delays in the client's threads and in the server.
constexpr Millis delay_allowance{20};
constexpr Millis longest_trip{60'000};

// Converts a number of nanoseconds to a duration. A number that is too large gives the longest duration.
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
      reply_slack_(delay_allowance),
      ask_at_(config.start),
      subscription_(config.subscribed ? SubscriptionState::up : SubscriptionState::none),
      had_subscription_(config.subscribed) {}

void WaitPlan::on_round_trip(LeaseClock::duration trip) noexcept {
  reply_slack_ = delay_allowance + 2 * std::clamp<LeaseClock::duration>(trip, {}, longest_trip);
}

// Chooses what the next request does if the lease is busy. A waiter joins the queue only once it has subscribed or has
// fallen back to polling, because the server normally takes a waiter without a subscription for dead, and skips it.
QueueMode WaitPlan::how() const noexcept {
  const bool has_time_to_wait = config_.give_up > config_.start;
  if (!config_.queue || !has_time_to_wait) return QueueMode::once;
  if (!contended_ && !in_queue_) return subscription_ == SubscriptionState::up ? QueueMode::queue : QueueMode::once;
  if (subscription_ == SubscriptionState::refused || claims_too_slowly()) return QueueMode::reserve;
  return had_subscription_ ? QueueMode::queue : QueueMode::once;
}

WaitPlan::Next WaitPlan::next(Deadline now) const noexcept {
  if (over_) return {Step::give_up, {}, {}};
  if (!asked_) return {Step::ask, how(), {}};
  if (now >= config_.give_up) return {Step::ask, QueueMode::last, {}};
  if (now >= subscribe_at_) return {Step::subscribe, {}, std::min(config_.give_up, deadline_after(now, heartbeat_))};
  if (now >= ask_at_) return {Step::ask, how(), {}};
  return {Step::listen, {}, std::min({ask_at_, subscribe_at_, config_.give_up})};
}

void WaitPlan::on_reply(Deadline now) noexcept {
  timeout_backoff_ = max_interval;
  holder_expires_ = Deadline::min();
  const bool ends_outage = std::exchange(outage_, false);
  const bool needs_subscription = config_.queue && contended_ && subscription_ != SubscriptionState::up;
  if (!ends_outage || !needs_subscription) return;
  // The server is back after an outage, which may be the only reason why subscribing failed. So the waiter tries to
  // subscribe again at once, instead of polling until its next scheduled attempt.
  unsubscribed_since_.reset();
  subscribe_at_ = now;
}

void WaitPlan::on_busy(Deadline now, std::optional<Millis> remaining) noexcept {
  on_reply(now);
  asked_ = true;
  in_queue_ = false;
  over_ = now >= config_.give_up;
  const bool first = !contended_;
  contended_ = true;
  LeaseClock::duration delay = next_backoff();
  if (remaining && *remaining < max_interval) {
    delay = std::min<LeaseClock::duration>(delay,
                                           std::max(*remaining, Millis{0}) + key_expiry_margin + jitter(expiry_jitter));
  }
  ask_at_ = deadline_after(now, delay);
  if (!first || !config_.queue) return;
  // Another holder has the lease, so a subscription and a queue entry are now worth their cost.
  if (subscription_ == SubscriptionState::none) {
    subscribe_at_ = now;
  } else {
    ask_at_ = now;
  }
}

// Handles a reply in which the server sees no subscriber on our channel, although we believe that we have subscribed.
// The subscription's connection may have broken unnoticed, so the waiter subscribes again. If the server does not see
// the new subscription either, that connection probably leads to another server, and the waiter falls back to polling.
void WaitPlan::on_subscriber_missing(Deadline now) noexcept {
  ++no_subscriber_count_;
  if (no_subscriber_count_ < 2) {
    subscription_ = SubscriptionState::none;
    subscribe_at_ = now;
  } else {
    subscription_ = SubscriptionState::refused;
    subscribe_at_ = deadline_after(now, heartbeat_ * resubscribe_heartbeats);
  }
  ask_at_ = now;
  reference_.reset();
}

void WaitPlan::on_queued(Deadline now, const QueuePosition& position) noexcept {
  asked_ = true;
  contended_ = true;
  in_queue_ = true;
  // A request that was sent before the end of the wait is followed by the last one, which leaves the queue.
  over_ = position.sent >= config_.give_up;
  on_reply(now);
  if (std::exchange(has_reservation_, false) && !claims_too_slowly()) ++missed_reservations_;
  if (subscription_ == SubscriptionState::up && !position.subscribed) {
    on_subscriber_missing(now);
    return;
  }
  no_subscriber_count_ = 0;
  reference_ = TimeReference{position.sent, position.server_time};
  // A queued waiter repeats its request once per heartbeat interval, to show that it is alive. The cases below can
  // bring that request forward.
  LeaseClock::duration delay = LeaseClock::duration(heartbeat_) * 9 / 10 + jitter(heartbeat_ / 10);
  const auto no_later = [&](LeaseClock::duration than) { delay = std::min(delay, than); };
  const auto ahead = static_cast<LeaseClock::rep>(std::min<std::size_t>(position.ahead, 10'000));
  if (position.remaining) {
    // If the holder has crashed, its key expires without a message, so the waiter checks when the ttl ends.
    const auto ahead_in_head = std::min(ahead, queue_head_size);
    const auto stagger = ahead_in_head * head_stagger + (ahead - ahead_in_head) * tail_stagger;
    const Millis until_expiry = std::clamp(*position.remaining, Millis{0}, heartbeat_);
    no_later(until_expiry + key_expiry_margin + stagger + jitter(expiry_jitter));
    // The lease is free, but dead waiters are still ahead of us, since the server removes only a limited number of them
    // per request. So we soon send another request.
    if (*position.remaining <= Millis{0}) no_later(key_expiry_margin + jitter(expiry_jitter));
  }
  // A holder that uses another library knows nothing of the queue and wakes nobody, so the waiter has to poll.
  if (position.foreign) no_later((ahead + 1) * (Millis(20) + jitter(Millis(80))));
  if (subscription_ == SubscriptionState::refused || claims_too_slowly() || position.must_poll) {
    no_later(std::max<LeaseClock::duration>(next_backoff(), ahead * poll_per_position));
  } else if (subscription_ != SubscriptionState::none) {
    // The backoff is reset only while the subscription is open. Without one, it must keep growing, because it also
    // spaces the attempts to subscribe.
    interval_ = first_interval;
    if (!position.foreign) holder_expires_ = deadline_after(now, position.remaining.value_or(forever));
  }
  ask_at_ = deadline_after(now, delay);
}

void WaitPlan::on_failure(Deadline now, Failure failure) noexcept {
  asked_ = true;
  outage_ = true;
  // An outage breaks subscriptions too, so a subscription that is missing afterwards is no reason to start polling.
  no_subscriber_count_ = 0;
  const bool asked_to_queue = how() == QueueMode::queue || how() == QueueMode::reserve;
  if (failure.maybe_executed && asked_to_queue) in_queue_ = true;
  over_ = now >= config_.give_up;
  reference_.reset();
  ask_at_ = deadline_after(now, failure.timed_out ? after_timeout(now) : next_backoff());
}

// Returns the pause after a request has timed out. Quick retries by all waiters would keep a slow server slow. So a
// waiter with a subscription waits for its next regular request (the heartbeat) or the end of the holder's ttl, as it
// would have anyway. Other waiters start with the longest normal pause, max_interval, and double it after each timeout
// until it reaches the interval between heartbeats.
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
  reference_.reset();  // The new subscription may lead to another server, with another clock.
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
  const bool keeps_failing = now >= deadline_after(*unsubscribed_since_, heartbeat_);
  if (keeps_failing) {
    subscription_ = SubscriptionState::refused;
    subscribe_at_ = deadline_after(now, heartbeat_ * resubscribe_heartbeats);
  } else {
    subscribe_at_ = deadline_after(now, next_backoff());
  }
  // The waiter may have missed a hand-over while it had no subscription. So it sends an acquire request now, which
  // returns the lease if it was handed over.
  if (!polling) ask_at_ = now;
}

void WaitPlan::on_subscription_refused(Deadline now) noexcept {
  reference_.reset();
  subscription_ = SubscriptionState::refused;
  subscribe_at_ = deadline_after(now, heartbeat_ * resubscribe_heartbeats);
  ask_at_ = now;
}

void WaitPlan::on_hint(Deadline at) noexcept {
  ask_at_ = at;
  holder_expires_ = Deadline::min();
}

void WaitPlan::on_reservation(Deadline now) noexcept {
  on_hint(now);
  has_reservation_ = true;
}

std::optional<Deadline> WaitPlan::on_grant(Deadline now, std::int64_t server_time) noexcept {
  on_hint(now);
  // A grant that is older than the most recent "queued" reply is stale: that reply showed that we did not have the
  // lease.
  if (!reference_ || server_time < reference_->server_time) return std::nullopt;
  // `since` is the server's time from the "queued" reply to the grant, in nanoseconds. It is a double because a message
  // may contain any number, with which integers could overflow.
  const double since = 1e3 * (static_cast<double>(server_time) - static_cast<double>(reference_->server_time));
  // If the grant appears to lie in the future, the server's clock was set forward, and the real time of the grant is
  // unknown. Counting from the apparent time would let the holder outlast its key.
  if (deadline_after(reference_->sent, nanos(since / (1 + config_.drift))) > now) return std::nullopt;
  // If the notification of the grant seems to have taken longer than a reply may take, it is not trusted either. Such a
  // delay could hide a jump of the server's clock from the check above.
  if (deadline_after(deadline_after(reference_->sent, nanos(since)), reply_slack_) < now) return std::nullopt;
  const Deadline from = deadline_after(reference_->sent, nanos(since * (1 - config_.drift)));
  // With less than two thirds of the ttl left, the first renewal would already be overdue. So the waiter sends an
  // acquire request instead, which restarts the ttl.
  const LeaseClock::duration whole = LeaseClock::duration(config_.ttl) - config_.margin;
  if (deadline_after(from, whole - LeaseClock::duration(config_.ttl) * 2 / 3) < now) return std::nullopt;
  return from;
}

LeaseClock::duration WaitPlan::jitter(LeaseClock::duration below) noexcept {
  // The random generator is SplitMix64, which gives unrelated sequences even for seeds that differ in only one bit.
  std::uint64_t z = random_ += 0x9e3779b97f4a7c15U;
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9U;
  z = (z ^ (z >> 27)) * 0x94d049bb133111ebU;
  z ^= z >> 31;
  return LeaseClock::duration(static_cast<LeaseClock::rep>(z % static_cast<std::uint64_t>(below.count())));
}

LeaseClock::duration WaitPlan::next_backoff() noexcept {
  const LeaseClock::duration delay = interval_ * 3 / 4 + jitter(interval_ / 2);
  // The interval stops growing at 4/5 of max_interval, so that it stays within max_interval with 25 % of jitter added.
  interval_ = std::min<LeaseClock::duration>(interval_ * 8 / 5, LeaseClock::duration(max_interval) * 4 / 5);
  return delay;
}

}  // namespace redlease::inline v0::detail
