// Tests when a WaitPlan sends its requests and when it gives up. Subscriptions are tested in
// wait_plan_subscription_test.cpp, and grant messages in wait_plan_grant_test.cpp.
#include "redlease/detail/plan/wait_plan.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <limits>
#include <set>
#include <vector>

#include "wait_helpers.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;
using Pause = LeaseClock::duration;

WaitPlan::Config no_queue(std::uint64_t seed, Deadline give_up = Deadline::max()) {
  WaitPlan::Config config = long_wait(seed);
  config.queue = false;
  config.give_up = give_up;
  return config;
}

// Returns the plan's first `count` pauses between requests, if `on_reply` gives every request the same result.
std::vector<Pause> pauses(WaitPlan plan, std::size_t count, auto on_reply) {
  std::vector<Pause> out;
  for (Deadline now = start; out.size() < count;) {
    on_reply(plan, now);
    if (plan.next(now).step != WaitPlan::Step::listen) break;
    out.push_back(listen_time(plan, now));
    now += out.back();
  }
  return out;
}
constexpr auto failure = [](WaitPlan& plan, Deadline now) { plan.on_failure(now, {}); };
constexpr auto busy_for_long = [](WaitPlan& plan, Deadline now) { plan.on_busy(now, 1h); };
constexpr auto busy_for_ever = [](WaitPlan& plan, Deadline now) { plan.on_busy(now, std::nullopt); };

constexpr auto timeout = [](WaitPlan& plan, Deadline now) { plan.on_failure(now, {.timed_out = true}); };

TEST(WaitPlan, QueuedWaiterAsksAfterATimeoutOnlyWithItsHeartbeat) {
  for (const Pause pause : pauses(queued_plan(long_wait()), 5, timeout)) {
    EXPECT_GE(pause, 1'800ms);
    EXPECT_LE(pause, 2s);
  }
  const Pause before_expiry = pauses(queued_plan(long_wait(), position_at({}, 500ms)), 1, timeout).at(0);
  EXPECT_GE(before_expiry, 500ms);
  EXPECT_LE(before_expiry, 750ms);
}

TEST(WaitPlan, OtherWaitersBackOffToAHeartbeatAfterTimeouts) {
  const std::vector<Pause> all = pauses(WaitPlan(long_wait()), 8, timeout);
  EXPECT_GE(all.at(0), 250ms);
  EXPECT_LE(all.at(0), 500ms);
  EXPECT_GE(all.at(7), 1s);
  EXPECT_LE(all.at(7), 2s);
}

TEST(WaitPlan, RequestThatWasNotSentLeavesNoQueueEntry) {
  WaitPlan::Config config = long_wait();
  config.subscribed = true;
  WaitPlan plan(config);
  plan.on_failure(start, {.maybe_executed = false});
  EXPECT_FALSE(plan.in_queue());
}

TEST(WaitPlan, WaiterSendsFirstRequestEvenPastDeadline) {
  for (const bool queue : {false, true}) {
    for (const Deadline give_up : {Deadline::max(), start, Deadline::min()}) {
      WaitPlan::Config config = no_queue(1, give_up);
      config.queue = queue;
      EXPECT_EQ(next_step_of(WaitPlan(config), start), "to ask once");
    }
  }
}

TEST(WaitPlan, OnlyAWaitOfZeroTakesNoPlaceInTheQueue) {
  WaitPlan::Config config = long_wait();
  config.give_up = start;
  config.subscribed = true;
  WaitPlan plan(config);
  EXPECT_EQ(next_step_of(plan, start), "to ask once");
  plan.on_busy(start, 5ms);
  EXPECT_EQ(next_step_of(plan, start), "to give up");
  EXPECT_FALSE(plan.in_queue());
  config.give_up = start + 1ms;
  EXPECT_EQ(next_step_of(WaitPlan(config), start), "to ask for a place");
}

TEST(WaitPlan, WaiterWithoutQueuePollsAndDoesNotSubscribe) {
  WaitPlan plan(no_queue(1));
  for (Deadline now = start; now < start + 1min; now += listen_time(plan, now)) {
    ASSERT_EQ(next_step_of(plan, now), "to ask once");
    plan.on_busy(now, 1h);
    ASSERT_EQ(next_step_of(plan, now), "to listen");
  }
  EXPECT_FALSE(plan.in_queue());
}

TEST(WaitPlan, BackoffGrowsBy60PercentWith25PercentJitter) {
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    double middle = 10e6;
    for (const Pause pause : pauses(WaitPlan(long_wait(seed)), 12, failure)) {
      EXPECT_GE(static_cast<double>(pause.count()), middle * 0.75 - 1);
      EXPECT_LE(static_cast<double>(pause.count()), middle * 1.25 + 1);
      middle = std::min(middle * 1.6, 200e6);
    }
  }
}

TEST(WaitPlan, BackoffStaysBetween7And250Ms) {
  for (const Pause pause : pauses(WaitPlan(no_queue(7)), 10'000, busy_for_ever)) {
    EXPECT_LE(pause, Pause(WaitPlan::max_interval));
    EXPECT_GE(pause, 7ms);
  }
}

TEST(WaitPlan, JitterFillsItsRange) {
  auto steady = pauses(WaitPlan(no_queue(7)), 5'000, busy_for_long);
  steady.erase(steady.begin(), steady.begin() + 10);
  const auto [low, high] = std::ranges::minmax(steady);
  EXPECT_LT(low, 152ms);
  EXPECT_GT(high, 248ms);
  const auto below = std::ranges::count_if(steady, [](Pause p) { return p < 200ms; });
  EXPECT_NEAR(static_cast<double>(below) / static_cast<double>(steady.size()), 0.5, 0.05);
}

TEST(WaitPlan, WaiterWithoutQueuePollsJustAfterHolderExpires) {
  std::set<Pause> seen;
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    WaitPlan plan(no_queue(seed));
    for (int i = 0; i < 20; ++i) plan.on_failure(start, {});
    plan.on_busy(start, 30ms);
    seen.insert(listen_time(plan, start));
  }
  EXPECT_GE(*seen.begin(), 32ms);
  EXPECT_LT(*seen.begin(), 33ms);
  EXPECT_GT(*seen.rbegin(), 41ms);
  EXPECT_LT(*seen.rbegin(), 42ms);
}

TEST(WaitPlan, LongHolderTtlDoesNotLengthenBackoff) {
  WaitPlan plan(no_queue(3));
  plan.on_busy(start, 1h);
  EXPECT_LE(listen_time(plan, start), 13ms);
}

TEST(WaitPlan, WaiterPollsAfter2To12MsIfHolderTtlIsZero) {
  for (const Millis remaining : {0ms, -5ms, Millis::min()}) {
    WaitPlan polls(no_queue(3));
    for (int i = 0; i < 100; ++i) {
      polls.on_busy(start, remaining);
      EXPECT_GE(listen_time(polls, start), 2ms);
      EXPECT_LT(listen_time(polls, start), 12ms);
      const WaitPlan waits = queued_plan(long_wait(static_cast<std::uint64_t>(i)), position_at({}, remaining));
      EXPECT_GE(listen_time(waits, start), 2ms);
      EXPECT_LT(listen_time(waits, start), 12ms);
    }
  }
}

TEST(WaitPlan, QueueEntryLastsThreeHeartbeatsOfASixthOfTtl) {
  const auto lifetime = [](Millis ttl) {
    WaitPlan::Config config = long_wait();
    config.ttl = ttl;
    return WaitPlan(config).lifetime();
  };
  EXPECT_EQ(lifetime(10ms), 3 * 1s);
  EXPECT_EQ(lifetime(6s), 3 * 1s);
  EXPECT_EQ(lifetime(12s), 3 * 2s);
  EXPECT_EQ(lifetime(30s), 3 * 5s);
  EXPECT_EQ(lifetime(24h), 3 * 5s);
}

TEST(WaitPlan, QueuedWaiterPollsAfter90To100PercentOfHeartbeat) {
  std::set<Pause> seen;
  for (std::uint64_t seed = 0; seed < 500; ++seed) seen.insert(listen_time(queued_plan(long_wait(seed)), start));
  EXPECT_GE(*seen.begin(), 1'800ms);
  EXPECT_LT(*seen.begin(), 1'802ms);
  EXPECT_GT(*seen.rbegin(), 1'998ms);
  EXPECT_LT(*seen.rbegin(), 2s);
  const WaitPlan plan = queued_plan(long_wait());
  EXPECT_EQ(next_step_of(plan, start + 2s), "to ask for a place");
}

TEST(WaitPlan, TheHeartbeatDoesNotDependOnTheNumberOfWaitersAhead) {
  for (const std::size_t ahead : {std::size_t{1}, std::size_t{500}, std::numeric_limits<std::size_t>::max()}) {
    const Pause pause = listen_time(queued_plan(long_wait(), position_at({}, std::nullopt, ahead)), start);
    EXPECT_GE(pause, 1'800ms);
    EXPECT_LT(pause, 2s);
  }
}

TEST(WaitPlan, WaitersStaggerRequestsWhenHolderExpires) {
  for (const std::size_t ahead : {std::size_t{0}, std::size_t{1}, std::size_t{16}, std::size_t{20}}) {
    std::set<Pause> seen;
    for (std::uint64_t seed = 0; seed < 500; ++seed) {
      seen.insert(listen_time(queued_plan(long_wait(seed), position_at({}, 300ms, ahead)), start));
    }
    const Pause first = 302ms + std::min<std::size_t>(ahead, 16) * 5ms + (ahead > 16 ? ahead - 16 : 0) * 20ms;
    EXPECT_GE(*seen.begin(), first);
    EXPECT_LT(*seen.begin(), first + 1ms);
    EXPECT_GT(*seen.rbegin(), first + 9ms);
    EXPECT_LT(*seen.rbegin(), first + 10ms);
    if (ahead <= 16) {
      EXPECT_LT(*seen.rbegin(), 300ms + 100ms) << "the holder, and all who are ahead, may have died together";
    }
  }
}

TEST(WaitPlan, WaiterRetriesImmediatelyAtAnyPositionIfLeaseIsFree) {
  for (const std::size_t ahead : {std::size_t{0}, std::size_t{500}, std::size_t{100'000}}) {
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
      QueuePosition position = position_at({}, 0ms, ahead);
      // A free lease has no holder, so in particular it has no holder that uses redlease.
      position.foreign = true;
      EXPECT_LE(listen_time(queued_plan(long_wait(seed), position), start), 12ms);
    }
  }
}

TEST(WaitPlan, WaitersPollForeignHolderFasterAndTheFirstFastest) {
  for (const std::size_t ahead : {std::size_t{0}, std::size_t{3}}) {
    std::set<Pause> seen;
    for (std::uint64_t seed = 0; seed < 500; ++seed) {
      QueuePosition position = position_at({}, std::nullopt, ahead);
      position.foreign = true;
      seen.insert(listen_time(queued_plan(long_wait(seed), position), start));
    }
    const auto times = static_cast<Pause::rep>(ahead + 1);
    EXPECT_GE(*seen.begin(), times * 20ms);
    EXPECT_LT(*seen.begin(), times * 21ms);
    EXPECT_GT(*seen.rbegin(), times * 99ms);
    EXPECT_LT(*seen.rbegin(), times * 100ms);
  }
  QueuePosition far = position_at({}, 1h, 100'000);
  far.foreign = true;
  EXPECT_GE(listen_time(queued_plan(long_wait(), far), start), 1'800ms)
      << "those far behind show no more than that they live";
}

TEST(WaitPlan, BackoffGrowsAfterFailuresUntilServerReplies) {
  WaitPlan plan = queued_plan(long_wait());
  for (int i = 0; i < 20; ++i) plan.on_failure(start, {});
  EXPECT_GE(listen_time(plan, start), 150ms);
  EXPECT_LE(listen_time(plan, start), 250ms);
  EXPECT_TRUE(plan.in_queue());
  plan.on_queued(start, position_at({}));
  plan.on_failure(start, {});
  EXPECT_LE(listen_time(plan, start), 13ms);
}

TEST(WaitPlan, TheLastRequestIsSentAtTheEndAndLeavesTheQueue) {
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    WaitPlan::Config config = long_wait(seed);
    config.give_up = start + 1'500ms;
    WaitPlan plan = queued_plan(config);
    EXPECT_EQ(listen_time(plan, start), 1'500ms);
    EXPECT_EQ(next_step_of(plan, start + 1'500ms), "to ask for the last time");
    EXPECT_TRUE(plan.in_queue()) << "until that is answered";
    plan.on_busy(start + 1'501ms, 1h);
    EXPECT_FALSE(plan.in_queue());
    EXPECT_EQ(next_step_of(plan, start + 1'501ms), "to give up");
  }
}

TEST(WaitPlan, DistanceDoesNotShortenTheWait) {
  WaitPlan::Config config = long_wait();
  config.give_up = start + 1'500ms;
  WaitPlan plan = queued_plan(config);
  for (const Pause trip : {Pause(0), Pause(60ms), Pause::max()}) {
    plan.on_round_trip(trip);
    EXPECT_EQ(listen_time(plan, start), 1'500ms);
  }
}

TEST(WaitPlan, WaiterStopsSubscribingWhenLastRequestIsDue) {
  WaitPlan::Config config = long_wait();
  config.give_up = start + 1'500ms;
  WaitPlan plan(config);
  plan.on_round_trip(60ms);
  plan.on_busy(start, 1h);
  ASSERT_EQ(next_step_of(plan, start), "a subscription");
  EXPECT_EQ(plan.next(start).until, start + 1'500ms);
}

TEST(WaitPlan, AWaiterGivesUpIfItsLastRequestFailsAndMayStillBeInTheQueue) {
  WaitPlan::Config config = long_wait();
  config.give_up = start + 1'500ms;
  WaitPlan plan = queued_plan(config);
  plan.on_failure(start + 1'502ms, {});
  EXPECT_EQ(next_step_of(plan, start + 1'502ms), "to give up");
  EXPECT_TRUE(plan.in_queue());
}

TEST(WaitPlan, OnlyOneRequestIsSentAfterTheEnd) {
  WaitPlan::Config config = long_wait();
  config.give_up = start + 1'500ms;
  WaitPlan plan = queued_plan(config);
  plan.on_queued(start + 1'510ms, position_at(1'490ms));
  EXPECT_EQ(next_step_of(plan, start + 1'510ms), "to ask for the last time");
  plan.on_queued(start + 1'530ms, position_at(1'510ms));
  EXPECT_EQ(next_step_of(plan, start + 1'530ms), "to give up");
  EXPECT_TRUE(plan.in_queue());
}

TEST(WaitPlan, TheLastRequestOfAPollingWaiterIsSentAtTheEnd) {
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    const Deadline end = start + 700ms;
    WaitPlan plan(no_queue(seed, end));
    Deadline now = start, last = start;
    for (; plan.next(now).step != WaitPlan::Step::give_up; now += listen_time(plan, now)) {
      last = now;
      ASSERT_LE(last, end);
      plan.on_busy(last, std::nullopt);
    }
    EXPECT_EQ(last, end) << "a lease that frees itself before the deadline must not be missed";
  }
}

TEST(WaitPlan, OnlyAFailureBeforeTheEndIsRetried) {
  for (const Pause left : {Pause(22ms), Pause(21ms), Pause(5ms), Pause(0), Pause(-1h)}) {
    WaitPlan plan(no_queue(9, start + 1h));
    plan.on_failure(start + 1h - left, {});
    EXPECT_EQ(next_step_of(plan, start + 2h), left > 0ms ? "to ask for the last time" : "to give up") << left.count();
  }
}

TEST(WaitPlan, TheSameSeedGivesTheSamePlanAndAnotherSeedAnotherPlan) {
  const auto plan = [](std::uint64_t seed) { return pauses(WaitPlan(long_wait(seed)), 50, failure); };
  EXPECT_EQ(plan(1), plan(1));
  std::set<std::vector<Pause>> seen;
  for (std::uint64_t seed = 0; seed < 64; ++seed) EXPECT_TRUE(seen.insert(plan(seed)).second) << seed;
}

}  // namespace
}  // namespace redlease
