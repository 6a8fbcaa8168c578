// Tests how a RenewalPlan handles replies that are on time, late, out of order or missing, and how it takes over a
// lease that was acquired with a different ttl.
#include <gtest/gtest.h>

#include "renewal_helpers.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

TEST(RenewalPlan, AFailureOfARenewalThatIsNotInFlightChangesNothing) {
  RenewalPlan plan = new_plan(config());
  const auto first = plan.sent(start + 3s);
  plan.gave_up(start + 4s);
  const auto due = plan.next().at;
  plan.on_failed(first, start + 4s + 1ms);  // This renewal has already timed out.
  EXPECT_EQ(plan.next().at, due);
  plan.sent(due);
  plan.on_failed(first, due + 1ms);
  EXPECT_EQ(plan.next().step, Step::give_up);
  EXPECT_EQ(plan.next().at, due + 1s);
}

TEST(RenewalPlan, RetriesCrowdBeforeTheStopRequestAndAgainBeforeTheDeadline) {
  RenewalConfig t = config();
  t.stop_before = 3s;
  RenewalPlan plan = new_plan(t);
  for (const Step signal : {Step::ask_to_stop, Step::lose}) {
    Deadline last_retry = start;
    while (plan.next().step == Step::renew) {
      last_retry = plan.next().at;
      plan.on_failed(plan.sent(last_retry), last_retry);
    }
    ASSERT_EQ(plan.next().step, signal);
    EXPECT_LT(plan.next().at - last_retry, 1ms);
    if (signal == Step::ask_to_stop) plan.asked();
  }
}

TEST(RenewalPlan, RenewalCountsFromRequestTimeMinusMargin) {
  const RenewalConfig t = config();
  RenewalPlan plan = new_plan(t);
  ASSERT_TRUE(plan.on_renewed(plan.sent(start + 3s), start + 3s + 1ms, start + 3s + 900ms));
  EXPECT_EQ(plan.deadline(), start + 13s + 1ms - t.margin);
  EXPECT_EQ(plan.margin(), t.margin);
  EXPECT_EQ(plan.next().step, Step::renew);
  EXPECT_GE(plan.next().at, start + 6s);
}

TEST(RenewalPlan, ReplyAtOrAfterDeadlineIsIgnored) {
  for (const Span late : {Span(0), Span(1ns), Span(1h)}) {
    RenewalPlan plan = new_plan(config());
    const Deadline end = plan.deadline();
    const auto number = plan.sent(end - 1ms);
    EXPECT_FALSE(plan.on_renewed(number, end - 1ms, end + late));
    EXPECT_FALSE(plan.on_not_ours(number, end + late)) << "the deadline was first";
    EXPECT_EQ(plan.deadline(), end);
    EXPECT_EQ(plan.next().step, Step::lose);
  }
  RenewalPlan plan = new_plan(config());
  EXPECT_TRUE(plan.on_renewed(plan.sent(start + 9s), start + 9s, plan.deadline() - 1ns));
}

TEST(RenewalPlan, ReplyToTimedOutRenewalStillCounts) {
  RenewalPlan plan = new_plan(config());
  const auto number = plan.sent(start + 3s);
  plan.gave_up(start + 4s);
  EXPECT_TRUE(plan.on_renewed(number, start + 3s, start + 4s + 1ms));
  EXPECT_EQ(plan.deadline(), full_deadline(config(), start + 3s));
  EXPECT_GE(plan.next().at, start + 6s) << "no hurry any more";
}

TEST(RenewalPlan, ReplyIsIgnoredAfterReplyToLaterRenewal) {
  RenewalPlan plan = new_plan(config());
  const auto first = plan.sent(start + 3s);
  plan.gave_up(start + 4s);
  const auto second = plan.sent(start + 5s);
  ASSERT_TRUE(plan.on_renewed(second, start + 5s, start + 5s + 1ms));
  const auto next = plan.next().at;
  EXPECT_FALSE(plan.on_renewed(first, start + 3s, start + 6s));
  EXPECT_FALSE(plan.on_renewed(second, start + 5s, start + 6s)) << "nor the same twice";
  EXPECT_FALSE(plan.on_not_ours(first, start + 6s));
  EXPECT_EQ(plan.deadline(), full_deadline(config(), start + 5s));
  EXPECT_EQ(plan.next().at, next);
}

TEST(RenewalPlan, ReplyToEarlierRenewalLeavesLaterOnePending) {
  RenewalPlan plan = new_plan(config());
  const auto first = plan.sent(start + 3s);
  plan.gave_up(start + 4s);
  const auto second = plan.sent(start + 5s);
  ASSERT_TRUE(plan.on_renewed(first, start + 3s, start + 5s + 1ms));
  EXPECT_EQ(plan.deadline(), full_deadline(config(), start + 3s));
  EXPECT_EQ(plan.next().step, Step::give_up);
  EXPECT_EQ(plan.next().at, start + 6s);
  ASSERT_TRUE(plan.on_renewed(second, start + 5s, start + 5s + 2ms));
  EXPECT_EQ(plan.deadline(), full_deadline(config(), start + 5s));
}

TEST(RenewalPlan, NotHeldReplyLosesLeaseImmediately) {
  RenewalPlan plan = new_plan(config());
  const auto first = plan.sent(start + 3s);
  EXPECT_TRUE(plan.on_not_ours(first, start + 3s + 1ms));
  EXPECT_EQ(plan.next().step, Step::nothing);
  EXPECT_FALSE(plan.on_not_ours(first, start + 3s + 1ms)) << "no news";
}

TEST(RenewalPlan, ALeaseIsLostAtItsDeadlineEvenIfARenewalIsInFlight) {
  RenewalPlan plan = new_plan(config());
  plan.sent(start + 9s + 500ms);
  EXPECT_EQ(plan.next().step, Step::lose) << "though a renewal is on its way";
  EXPECT_EQ(plan.next().at, full_deadline(config()));
}

TEST(RenewalPlan, NothingChangesALostOrReleasedLease) {
  for (const bool lost : {true, false}) {
    RenewalPlan plan = new_plan(config());
    const auto number = plan.sent(start + 3s);
    if (lost) {
      ASSERT_TRUE(plan.on_not_ours(number, start + 3s));
    } else {
      plan.end();
    }
    const Deadline end = plan.deadline();
    EXPECT_FALSE(plan.on_renewed(number, start + 3s, start + 3s + 1ms));
    EXPECT_FALSE(plan.on_not_ours(number, start + 3s + 1ms));
    plan.on_failed(number, start + 4s);
    plan.gave_up(start + 4s);
    plan.asked();
    EXPECT_EQ(plan.next().step, Step::nothing);
    EXPECT_EQ(plan.next().at, Deadline::max());
    EXPECT_EQ(plan.signal().step, Step::nothing);
    EXPECT_EQ(plan.deadline(), end);
  }
}

TEST(RenewalPlan, ALongLeaseThatIsTakenOverIsRenewedWithinTheNewTtlAndKeepsItsDeadline) {
  const RenewalConfig t = config();
  const Deadline long_after = start + 10min;
  RenewalPlan plan(t, long_after, 1);
  plan.take_over(start);
  EXPECT_EQ(plan.next().at, start);
  for (Deadline now = start; now < start + 11min; now = plan.next().at) {
    ASSERT_EQ(plan.next().step, Step::renew);
    ASSERT_TRUE(plan.on_renewed(plan.sent(now), now, now));
    ASSERT_EQ(plan.deadline(), std::max(long_after, full_deadline(t, now)));
    ASSERT_LT(plan.next().at, now + t.ttl / 2);
  }
}

TEST(RenewalPlan, ALongLeaseThatOutlastsMaxHoldIsRenewedUntilItsLastTtl) {
  RenewalConfig t = config();
  t.cap = start + 5min;
  RenewalPlan plan(t, start + 10min, 1);
  plan.take_over(start);
  Deadline last = start;
  while (plan.next().step == Step::renew) {
    last = plan.next().at;
    ASSERT_TRUE(plan.on_renewed(plan.sent(last), last, last));
    ASSERT_EQ(plan.deadline(), t.cap);
  }
  EXPECT_GT(last, t.cap - t.ttl);
  EXPECT_LT(last, t.cap - t.ttl / 2);
}

TEST(RenewalPlan, AWithheldRenewalIsSoonDueAgainAndMovesNoDeadline) {
  const RenewalConfig t = config();
  RenewalPlan plan(t, full_deadline(t, start), 1);
  while (plan.next().step == Step::renew) {
    const Deadline now = plan.next().at;
    plan.withheld(now);
    ASSERT_GT(plan.next().at, now);
    ASSERT_LE(plan.next().at, now + t.ttl / 20);
  }
  EXPECT_EQ(plan.next().step, Step::lose);
  EXPECT_EQ(plan.next().at, full_deadline(t, start));
}

TEST(RenewalPlan, ALeaseWithItsOwnTtlNeedsNoRenewalWhenItIsTakenOver) {
  const RenewalConfig t = config();
  RenewalPlan plan(t, full_deadline(t, start), 1);
  plan.take_over(start);
  EXPECT_GT(plan.next().at, start + t.ttl / 4);
}

TEST(RenewalPlan, AShorterLeaseThatIsTakenOverIsRenewedAtOnce) {
  RenewalPlan plan(config(), start + 1s, 1);
  EXPECT_EQ(plan.deadline(), start + 1s);
  EXPECT_EQ(plan.next().step, Step::renew);
  EXPECT_LT(plan.next().at, start);
}

}  // namespace
}  // namespace redlease
