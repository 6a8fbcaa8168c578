// Tests when a WaitPlan subscribes for hand-over messages, and how it paces its requests with and without a
// subscription.
#include <gtest/gtest.h>

#include "wait_helpers.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

// Returns the plan of a queued waiter that has fallen back to polling, because the server has reported twice in a row
// that the waiter's channel has no subscriber.
WaitPlan polling_plan(const WaitPlan::Config& config) {
  WaitPlan plan = queued_plan(config);
  QueuePosition unsubscribed = position_at({});
  unsubscribed.subscribed = false;
  plan.on_queued(start, unsubscribed);
  plan.on_subscribed(start);
  plan.on_queued(start, unsubscribed);
  return plan;
}

TEST(WaitPlan, WaiterSubscribesOnlyIfLeaseIsBusyAndBackendHasQueue) {
  for (const bool queue : {true, false}) {
    WaitPlan::Config config = long_wait();
    config.queue = queue;
    WaitPlan plan(config);
    plan.on_failure(start, {});
    EXPECT_EQ(next_step_of(plan, start), "to listen") << "nobody knows yet whether it is held";
    EXPECT_FALSE(plan.in_queue());
    plan.on_busy(start, 1h);
    EXPECT_EQ(next_step_of(plan, start), queue ? "a subscription" : "to listen");
    EXPECT_FALSE(plan.in_queue());
  }
}

TEST(WaitPlan, WaiterEnqueuesImmediatelyAfterSubscribing) {
  WaitPlan plan(long_wait());
  plan.on_busy(start, 1h);
  plan.on_subscribed(start + 1ms);
  EXPECT_EQ(next_step_of(plan, start + 1ms), "to ask for a place");
  plan.on_queued(start + 2ms, position_at(1ms));
  EXPECT_EQ(next_step_of(plan, start + 2ms), "to listen");
  EXPECT_TRUE(plan.in_queue());
}

TEST(WaitPlan, FirstRequestEnqueuesIfAlreadySubscribed) {
  WaitPlan::Config config = long_wait();
  config.subscribed = true;
  WaitPlan plan(config);
  EXPECT_EQ(next_step_of(plan, start), "to ask for a place");
  plan.on_failure(start, {});
  EXPECT_TRUE(plan.in_queue()) << "it may have got one";
}

TEST(WaitPlan, WaiterKeepsRequestingItsPositionAfterSubscriptionLoss) {
  WaitPlan::Config config = long_wait();
  config.subscribed = true;
  WaitPlan plan(config);
  plan.on_failure(start, {});
  plan.on_unsubscribed(start);
  EXPECT_EQ(next_step_of(plan, start), "a subscription");
  plan.on_unsubscribed(start);
  EXPECT_EQ(next_step_of(plan, start), "to ask for a place");
}

TEST(WaitPlan, WaiterTriesToSubscribeForAtMostAHeartbeatThenPolls) {
  WaitPlan plan = queued_plan(long_wait());
  plan.on_unsubscribed(start);
  ASSERT_EQ(next_step_of(plan, start), "a subscription");
  EXPECT_EQ(plan.next(start).until, start + 2s);
  plan.on_unsubscribed(start + 2s);
  EXPECT_EQ(next_step_of(plan, start + 2s), "to ask for a place");
}

TEST(WaitPlan, WaiterResubscribesBeforeNextRequest) {
  WaitPlan plan = queued_plan(long_wait());
  const Deadline due = start + 2s;
  plan.on_unsubscribed(due);
  EXPECT_EQ(next_step_of(plan, due), "a subscription");
  plan.on_subscribed(due + 1ms);
  EXPECT_EQ(next_step_of(plan, due + 1ms), "to ask for a place");
  EXPECT_TRUE(plan.in_queue());
}

TEST(WaitPlan, WaiterPollsAfterFailedSubscribeAndRetriesLater) {
  WaitPlan plan = queued_plan(long_wait());
  plan.on_unsubscribed(start);
  plan.on_unsubscribed(start);
  EXPECT_EQ(next_step_of(plan, start), "to ask for a place") << "what was announced meanwhile was not received";
  plan.on_queued(start, position_at({}));
  EXPECT_EQ(next_step_of(plan, start), "to listen");
  const LeaseClock::duration pause = listen_time(plan, start);
  EXPECT_GE(pause, 7ms);
  EXPECT_LE(pause, 13ms);
  EXPECT_EQ(next_step_of(plan, start + pause), "a subscription");
}

TEST(WaitPlan, SubscribeBackoffGrowsThoughServerReplies) {
  WaitPlan plan = queued_plan(long_wait());
  plan.on_unsubscribed(start);
  int asked = 0;
  for (Deadline now = start; now < start + 2s; now += listen_time(plan, now)) {
    if (next_step_of(plan, now) == "a subscription") plan.on_unsubscribed(now);
    if (plan.next(now).step != WaitPlan::Step::ask) continue;
    ++asked;
    plan.on_queued(now, position_at(now - start));
  }
  EXPECT_GE(asked, 10);
  EXPECT_LE(asked, 20);
}

TEST(WaitPlan, WaiterContinuesUnsubscribedAfterAHeartbeat) {
  WaitPlan plan = queued_plan(long_wait());
  plan.on_unsubscribed(start);
  plan.on_unsubscribed(start + 1s);
  plan.on_unsubscribed(start + 2'999ms);
  EXPECT_EQ(next_step_of(plan, start + 3s), "to ask for a place");
  plan.on_unsubscribed(start + 3s);
  EXPECT_EQ(next_step_of(plan, start + 3s), "to ask for its turn to be kept");
}

TEST(WaitPlan, UnsubscribedTimeCountsFromLastSubscription) {
  WaitPlan plan = queued_plan(long_wait());
  for (int i = 0; i < 10; ++i) {
    const Deadline now = start + i * 1s;
    plan.on_unsubscribed(now);
    plan.on_unsubscribed(now);
    EXPECT_EQ(next_step_of(plan, now), "to ask for a place");
    plan.on_subscribed(now);
    plan.on_queued(now, position_at(now - start));
  }
}

TEST(WaitPlan, UnsubscribedWaiterRetriesAfterSixHeartbeats) {
  WaitPlan plan = queued_plan(long_wait());
  for (const auto after : {0s, 0s, 2s}) plan.on_unsubscribed(start + after);
  for (const auto after : {14s, 26s}) {
    plan.on_queued(start + after - 1ms, position_at({}));
    EXPECT_EQ(listen_time(plan, start + after - 1ms), 1ms);
    EXPECT_EQ(next_step_of(plan, start + after), "a subscription");
    plan.on_unsubscribed(start + after);
  }
  plan.on_subscribed(start + 38s);
  EXPECT_EQ(next_step_of(plan, start + 38s), "to ask for a place");
}

TEST(WaitPlan, WaiterDeniedSubscriptionRequestsReservation) {
  WaitPlan plan(long_wait());
  plan.on_busy(start, 1h);
  plan.on_subscription_refused(start);
  EXPECT_EQ(next_step_of(plan, start), "to ask for its turn to be kept");
  plan.on_queued(start, position_at({}, 1h, 5));
  for (Deadline now = start; now < start + 12s; now += listen_time(plan, now)) {
    ASSERT_NE(next_step_of(plan, now), "a subscription");
    plan.on_queued(now, position_at(now - start, 1h, 5));
  }
}

TEST(WaitPlan, PollingWaiterSubscribesAgainAfterSixHeartbeats) {
  WaitPlan refused = queued_plan(long_wait());
  refused.on_subscription_refused(start);
  for (const WaitPlan& plan : {refused, polling_plan(long_wait())}) {
    EXPECT_EQ(next_step_of(plan, start + 11s), "to ask for its turn to be kept");
    EXPECT_EQ(next_step_of(plan, start + 12s), "a subscription");
  }
}

TEST(WaitPlan, UnreachableSubscriptionIsReplacedOnlyOnce) {
  WaitPlan plan = queued_plan(long_wait());
  QueuePosition unsubscribed = position_at({});
  unsubscribed.subscribed = false;
  plan.on_queued(start, unsubscribed);
  EXPECT_EQ(next_step_of(plan, start), "a subscription");
  EXPECT_TRUE(plan.in_queue());
  plan.on_subscribed(start);
  EXPECT_EQ(next_step_of(plan, start), "to ask for a place");
  plan.on_queued(start, unsubscribed);
  EXPECT_EQ(next_step_of(plan, start), "to ask for its turn to be kept");
  plan.on_queued(start, unsubscribed);
  EXPECT_EQ(next_step_of(plan, start), "to listen") << "it was to be without";
}

TEST(WaitPlan, SubscriptionIsReplacedAgainIfReachableInBetween) {
  WaitPlan plan = queued_plan(long_wait());
  QueuePosition unsubscribed = position_at({});
  unsubscribed.subscribed = false;
  for (int i = 0; i < 5; ++i) {
    plan.on_queued(start, unsubscribed);
    EXPECT_EQ(next_step_of(plan, start), "a subscription");
    plan.on_subscribed(start);
    plan.on_queued(start, position_at({}));
    EXPECT_EQ(next_step_of(plan, start), "to listen");
  }
}

TEST(WaitPlan, PollingWaiterIgnoresSubscriptionLoss) {
  WaitPlan plan = polling_plan(long_wait());
  plan.on_unsubscribed(start);
  EXPECT_EQ(next_step_of(plan, start), "to ask for its turn to be kept");
  plan.on_queued(start, position_at({}, 1h, 1));
  EXPECT_EQ(next_step_of(plan, start), "to listen");
}

TEST(WaitPlan, UnsubscribedFirstWaiterPollsWithBackoff) {
  WaitPlan plan = polling_plan(long_wait());
  LeaseClock::duration shortest = 1h, longest{}, last{};
  Deadline now = start;
  for (int i = 0; i < 50; ++i, now += last) {
    ASSERT_EQ(next_step_of(plan, now), "to ask for its turn to be kept");
    plan.on_queued(now, position_at(now - start));
    last = listen_time(plan, now);
    shortest = std::min(shortest, last);
    longest = std::max(longest, last);
  }
  EXPECT_LE(shortest, 13ms);
  EXPECT_GT(longest, 230ms);
  EXPECT_LE(longest, 250ms);
  EXPECT_GE(last, 150ms);
}

TEST(WaitPlan, WaiterThatCannotBeWokenPollsMoreOftenNearTheFront) {
  for (const bool subscribed : {false, true}) {
    WaitPlan plan = subscribed ? queued_plan(long_wait()) : polling_plan(long_wait());
    const auto pause_behind = [&](std::size_t ahead) {
      QueuePosition position = position_at({}, 1h, ahead);
      position.must_poll = subscribed;
      plan.on_queued(start, position);
      return listen_time(plan, start);
    };
    EXPECT_GE(pause_behind(1'000), 1'800ms);
    EXPECT_EQ(pause_behind(40), 1s);
    for (int i = 0; i < 20; ++i) EXPECT_LE(pause_behind(10), 250ms);
  }
}

TEST(WaitPlan, WaiterSubscribesAtTheFirstReplyAfterAnOutage) {
  WaitPlan plan = queued_plan(long_wait());
  for (const auto after : {0s, 0s, 2s}) plan.on_unsubscribed(start + after);
  plan.on_failure(start + 2s, {});
  plan.on_queued(start + 3s, position_at(3s));
  EXPECT_EQ(next_step_of(plan, start + 3s), "a subscription");
  plan.on_unsubscribed(start + 3s);
  EXPECT_EQ(next_step_of(plan, start + 3'250ms), "a subscription") << "one failure is retried with backoff";
}

TEST(WaitPlan, HintTriggersImmediateRequest) {
  WaitPlan plan = queued_plan(long_wait());
  EXPECT_EQ(next_step_of(plan, start + 1ms), "to listen");
  plan.on_hint(start + 1ms);
  EXPECT_EQ(next_step_of(plan, start + 1ms), "to ask for a place");
}

}  // namespace
}  // namespace redlease
