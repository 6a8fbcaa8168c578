// Tests the rules of a RenewalPlan for early renewals, with and without LeaseOptions::renew_interval.
#include <gtest/gtest.h>

#include "renewal_helpers.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

RenewalConfig with_interval(Millis interval = 500ms) {
  RenewalConfig t = config(2min);
  t.interval = interval;
  return t;
}

// Sends an early renewal, whose result the caller reports next. Returns its sequence number.
std::uint64_t send_early(RenewalPlan& plan) {
  const std::uint64_t number = plan.sent_early();
  plan.early_ended();
  return number;
}

// Lets the next early renewal succeed on the connection of the regular ones, and returns its time.
Deadline renew_early(RenewalPlan& plan) {
  const Deadline now = plan.early_renewal_at();
  EXPECT_TRUE(plan.on_renewed_early(send_early(plan), now, now, /*on_regular_connection=*/true));
  return now;
}

// Does the same on another connection.
Deadline renew_elsewhere(RenewalPlan& plan) {
  const Deadline now = plan.early_renewal_at();
  EXPECT_TRUE(plan.on_renewed_early(send_early(plan), now, now, /*on_regular_connection=*/false));
  return now;
}

TEST(RenewalPlan, EarlyRenewalIsDueAfterHalfASecond) {
  for (const Millis ttl : {2'000ms, 30'000ms, 86'400'000ms}) {
    RenewalPlan plan = new_plan(config(ttl));
    for (int i = 1; i < 10; ++i) EXPECT_EQ(renew_early(plan), start + i * 500ms);
    EXPECT_EQ(plan.deadline(), full_deadline(config(ttl), start + 4'500ms));
  }
}

TEST(RenewalPlan, IntervalSetsThePauseBetweenRenewals) {
  for (const Span interval : {Span(10ms), Span(500ms), Span(30s)}) {
    RenewalPlan plan = new_plan(with_interval(std::chrono::floor<Millis>(interval)));
    Deadline from = start;
    for (int i = 0; i < 1'000; ++i) {
      const Deadline now = renew_early(plan);
      ASSERT_GE(now - from, interval * 9 / 10);
      ASSERT_LE(now - from, interval * 11 / 10);
      from = now;
    }
    EXPECT_NEAR(static_cast<double>((from - start) / interval), 1'000, 10);
  }
}

TEST(RenewalPlan, NoEarlyRenewalIsSentIfTheRegularOnesAreAsFrequent) {
  EXPECT_EQ(new_plan(config(1'500ms)).early_renewal_at(), Deadline::max());
  for (const Millis ttl : {1'000ms, 10'000ms, 120'000ms}) {
    RenewalConfig t = config(ttl);
    t.interval = ttl / 3;
    EXPECT_EQ(new_plan(t).early_renewal_at(), Deadline::max()) << ttl.count();
  }
}

TEST(RenewalPlan, NoEarlyRenewalIsSentWithoutRenewalsOrAfterTheEnd) {
  RenewalConfig t = config();
  RenewalPlan ended = new_plan(t);
  ended.end();
  EXPECT_EQ(ended.early_renewal_at(), Deadline::max());
  t.renew = false;
  EXPECT_EQ(new_plan(t).early_renewal_at(), Deadline::max());
}

TEST(RenewalPlan, NoEarlyRenewalIsDueWhileOneIsInFlight) {
  RenewalPlan plan = new_plan(config());
  const Deadline now = plan.next().at;
  plan.sent_early();
  EXPECT_TRUE(plan.on_renewed(plan.sent(now), now, now));
  EXPECT_EQ(plan.early_renewal_at(), Deadline::max());
  plan.early_ended();
  EXPECT_EQ(plan.early_renewal_at(), now + 500ms);
}

// A long stop_before shortens the usual pause to less than a third of the ttl, and so to less than the interval.
TEST(RenewalPlan, IntervalNeverMakesARenewalLater) {
  for (const Millis interval : {10ms, 5'000ms, 40'000ms}) {
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
      RenewalConfig t = with_interval(interval);
      t.margin = seed % 2 == 0 ? 2s : 40s;
      t.stop_before = 1min;
      const RenewalPlan frequent = new_plan(t, seed);
      t.interval.reset();
      ASSERT_EQ(frequent.next().at, new_plan(t, seed).next().at);
    }
  }
}

// If a renewal could be sent a whole interval ahead of its time, the next one would be due as soon as its reply has
// come.
TEST(RenewalPlan, RenewalIsSentAheadByOnlyAPartOfTheInterval) {
  EXPECT_EQ(new_plan(with_interval(10ms)).lead(), 500us);
  EXPECT_EQ(new_plan(with_interval(500ms)).lead(), 25ms);
  EXPECT_EQ(new_plan(with_interval(40s)).lead(), 2s);
  EXPECT_EQ(new_plan(config(2min)).lead(), 2s);
}

TEST(RenewalPlan, FailedEarlyRenewalLeavesTheRegularOnesAlone) {
  for (const Millis interval : {100ms, 500ms, 5'000ms}) {
    RenewalPlan plan = new_plan(with_interval(interval));
    const Deadline regular = plan.next().at;
    for (int i = 0; i < 20; ++i) {
      const Deadline now = plan.early_renewal_at();
      send_early(plan);
      plan.on_early_failure(now, now + 1ms);
      ASSERT_EQ(plan.early_renewal_at(), now + std::min(interval, 250ms));
    }
    EXPECT_EQ(plan.next().at, regular);
    EXPECT_EQ(plan.deadline(), full_deadline(with_interval()));
  }
}

TEST(RenewalPlan, PauseIsNotAddedToTheTimeoutOfAnEarlyRenewal) {
  RenewalPlan plan = new_plan(with_interval());
  const Deadline sent = plan.early_renewal_at();
  send_early(plan);
  plan.on_early_failure(sent, sent + 1s);
  EXPECT_EQ(plan.early_renewal_at(), sent + 1s);
}

TEST(RenewalPlan, EarlyRenewalsGoOnWhileARegularOneIsInFlight) {
  RenewalPlan plan = new_plan(config());
  const Deadline now = plan.next().at;
  const std::uint64_t regular = plan.sent(now);
  send_early(plan);
  plan.schedule_early(now);
  EXPECT_EQ(plan.early_renewal_at(), now + 500ms);
  EXPECT_EQ(plan.deadline(), full_deadline(config()));
  EXPECT_TRUE(plan.on_failed(regular, now));
}

TEST(RenewalPlan, ReplyEndsARegularRenewalThatAnEarlyOneHasFollowed) {
  for (const bool to_early_one : {false, true}) {
    RenewalPlan plan = new_plan(config());
    const Deadline now = plan.next().at;
    const std::uint64_t regular = plan.sent(now);
    const std::uint64_t early = send_early(plan);
    EXPECT_TRUE(plan.on_renewed(to_early_one ? early : regular, now, now));
    EXPECT_EQ(plan.next().step, Step::renew);
  }
}

TEST(RenewalPlan, EarlyRenewalPostponesOnlyARegularOneThatIsAboutDue) {
  RenewalPlan plan = new_plan(config());
  const Deadline regular = plan.next().at;
  while (plan.early_renewal_at() + 500ms < regular) {
    renew_early(plan);
    ASSERT_EQ(plan.next().at, regular);
  }
  const Deadline now = renew_early(plan);
  EXPECT_GE(plan.next().at, now + 3s);
}

TEST(RenewalPlan, RenewalOnAnotherConnectionDoesNotPostponeTheRegularOne) {
  RenewalPlan plan = new_plan(config(30s));
  const Deadline regular = plan.next().at;
  Deadline last = start;
  while (plan.early_renewal_at() < regular) last = renew_elsewhere(plan);
  EXPECT_EQ(plan.deadline(), full_deadline(config(30s), last));
  EXPECT_EQ(plan.next().at, regular);
}

TEST(RenewalPlan, RenewalOnAnotherConnectionDoesNotCountAfterTheDeadline) {
  RenewalPlan plan = new_plan(config());
  EXPECT_FALSE(plan.on_renewed_early(send_early(plan), start + 9s, plan.deadline(), /*on_regular_connection=*/false));
  EXPECT_EQ(plan.deadline(), full_deadline(config()));
}

TEST(RenewalPlan, RenewalOnAnotherConnectionRevivesTheRegularOnes) {
  RenewalPlan plan = new_plan(config());
  const Deadline now = plan.deadline() - 1us;
  plan.on_failed(plan.sent(now), now);
  ASSERT_EQ(plan.next().step, Step::lose);
  EXPECT_TRUE(plan.on_renewed_early(send_early(plan), now, now, /*on_regular_connection=*/false));
  EXPECT_EQ(plan.next().step, Step::renew);
}

TEST(RenewalPlan, WithAnIntervalARegularRenewalFollowsOneOnAnotherConnection) {
  RenewalPlan plan = new_plan(with_interval());
  renew_early(plan);
  EXPECT_GT(plan.next().at, start + 30s);
  const Deadline now = renew_elsewhere(plan);
  const Deadline regular = plan.next().at;
  EXPECT_LE(regular, now + 550ms);

  plan.on_failed(plan.sent(regular), regular);
  EXPECT_GE(plan.early_renewal_at(), regular + 450ms) << "a regular renewal takes the place of an early one";
  const Deadline retry = plan.next().at;
  renew_elsewhere(plan);
  EXPECT_EQ(plan.next().at, retry) << "failing renewals keep their backoff";
}

TEST(RenewalPlan, EarlyRenewalsGoOnUntilTheEndOfMaxHold) {
  for (RenewalConfig t : {config(2min), with_interval(), config(1s)}) {
    t.cap = start + (t.ttl == 1s ? 900ms : 3min);
    RenewalPlan plan = new_plan(t);
    Deadline last = start;
    while (plan.early_renewal_at() < t.cap) {
      const Deadline now = plan.early_renewal_at();
      ASSERT_GT(plan.slack(now), t.ttl * 9 / 10) << "no renewal looks late";
      ASSERT_GE(now + plan.ttl_to_request(now), std::min(now + t.ttl, t.cap + t.margin));
      ASSERT_LE(now + plan.ttl_to_request(now), t.cap + t.margin + 550ms) << "the key ends with the lease";
      last = renew_early(plan);
    }
    EXPECT_GE(last, t.cap - 550ms);
    EXPECT_EQ(plan.next().step, Step::lose);
    EXPECT_EQ(plan.next().at, t.cap);
  }
}

TEST(RenewalPlan, SlackIsTheTimeUntilTheDeadline) {
  const RenewalPlan plan = new_plan(config(2min));
  EXPECT_EQ(plan.slack(plan.deadline() - 1ms), 1ms);
}

TEST(RenewalPlan, EarlyRenewalCountsFromATakeOver) {
  for (const Span left : {Span(8s), Span(1h)}) {
    RenewalPlan plan(config(), start + left, 1);
    plan.take_over(start);
    EXPECT_EQ(plan.early_renewal_at(), start + 500ms);
  }
}

}  // namespace
}  // namespace redlease
