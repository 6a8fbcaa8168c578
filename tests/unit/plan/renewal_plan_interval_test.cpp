// Tests the rules that a RenewalPlan follows if it has an interval, from LeaseOptions::renew_interval.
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

// Lets the next renewal fail at once, and returns the pause before the one after it.
Span pause_after_failure(RenewalPlan& plan) {
  const Deadline now = plan.next().at;
  plan.on_failed(plan.sent(now), now);
  return plan.next().at - now;
}

TEST(RenewalPlan, IntervalSetsThePauseBetweenRenewals) {
  for (const Span interval : {Span(10ms), Span(500ms), Span(40s)}) {
    RenewalPlan plan = new_plan(with_interval(std::chrono::floor<Millis>(interval)));
    Deadline from = start;
    for (int i = 0; i < 1'000; ++i) {
      const Deadline now = plan.next().at;
      ASSERT_GE(now - from, interval * 9 / 10);
      ASSERT_LE(now - from, interval * 11 / 10);
      ASSERT_TRUE(plan.on_renewed(plan.sent(now), now, now + 1ms));
      from = now;
    }
    EXPECT_NEAR(static_cast<double>((from - start) / interval), 1'000, 10);
  }
}

// A long stop_before shortens the usual pause to less than a third of the ttl, and so to less than the interval.
TEST(RenewalPlan, IntervalNeverMakesARenewalLater) {
  for (const Millis interval : {10ms, 5'000ms, 40'000ms}) {
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
      RenewalConfig t = with_interval(interval);
      t.margin = seed % 2 == 0 ? 2s : 40s;
      t.stop_before = 1min;
      RenewalPlan frequent = new_plan(t, seed);
      t.interval.reset();
      RenewalPlan usual = new_plan(t, seed);
      for (int failures = 0; usual.next().step == Step::renew; ++failures) {
        ASSERT_LE(frequent.next().at, usual.next().at) << interval.count() << " ms, " << failures << " failures";
        const Deadline now = usual.next().at;
        for (RenewalPlan* const plan : {&frequent, &usual}) plan->on_failed(plan->sent(now), now);
      }
    }
  }
}

// If a renewal could be sent a whole interval early, the next one would be due as soon as its reply has come.
TEST(RenewalPlan, RenewalIsSentEarlyByOnlyAPartOfTheInterval) {
  EXPECT_EQ(new_plan(with_interval(10ms)).early(), 500us);
  EXPECT_EQ(new_plan(with_interval(500ms)).early(), 25ms);
  EXPECT_EQ(new_plan(with_interval(40s)).early(), 2s);
  EXPECT_EQ(new_plan(config(2min)).early(), 2s);
}

TEST(RenewalPlan, FailedRenewalIsRepeatedAtTheInterval) {
  RenewalPlan plan = new_plan(with_interval());
  while (plan.next().at < plan.deadline() - 2s) {
    const Span pause = pause_after_failure(plan);
    ASSERT_GE(pause, 450ms);
    ASSERT_LE(pause, 550ms);
  }
}

TEST(RenewalPlan, IntervalIsNotAddedToTheTimeoutOfARenewal) {
  RenewalPlan plan = new_plan(with_interval());
  for (int i = 0; i < 100; ++i) {
    const Deadline sent = plan.next().at;
    plan.sent(sent);
    plan.gave_up(sent + 1s);
    ASSERT_GT(plan.next().at, sent + 1s);
    ASSERT_LT(plan.next().at, sent + 1s + 1ms);
  }
}

TEST(RenewalPlan, WithheldRenewalIsDueAgainAfterTheInterval) {
  RenewalPlan plan = new_plan(with_interval());
  plan.withheld(start + 1s);
  EXPECT_EQ(plan.next().at, start + 1s + 500ms);
}

TEST(RenewalPlan, IntervalKeepsRenewalsGoingUntilTheEndOfMaxHold) {
  for (const Span max_hold : {Span(10s), Span(3min)}) {
    RenewalConfig t = with_interval();
    t.cap = start + max_hold;
    RenewalPlan plan = new_plan(t);
    Deadline last = start;
    while (plan.next().step == Step::renew) {
      last = plan.next().at;
      ASSERT_GT(plan.slack(last), t.ttl - 2s) << "no renewal looks late";
      ASSERT_TRUE(plan.on_renewed(plan.sent(last), last, last));
    }
    EXPECT_GE(last, t.cap - 550ms);
    EXPECT_EQ(plan.next().step, Step::lose);
    EXPECT_EQ(plan.next().at, t.cap);
  }
}

TEST(RenewalPlan, SlackIsTheTimeUntilTheDeadline) {
  RenewalConfig capped = config(2min);
  capped.cap = start + 1min;
  for (const RenewalPlan& plan : {new_plan(with_interval()), new_plan(capped)})
    EXPECT_EQ(plan.slack(plan.deadline() - 1ms), 1ms);
}

}  // namespace
}  // namespace redlease
