// Tests when a RenewalPlan renews a lease, when it asks the work to stop, and when it declares the lease lost.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <vector>

#include "renewal_helpers.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

// The times at which a plan sent renewals, asked the work to stop, and lost the lease.
struct StepTimes {
  std::vector<Deadline> renewals;
  Deadline asked{}, lost{};
};
// Carries out each step of the plan when it is due, but lets every renewal time out, until the lease is lost.
StepTimes run_until_lost(RenewalPlan plan) {
  StepTimes times;
  Deadline now = start;
  int steps = 0;
  for (auto next = plan.next(); next.step != Step::nothing; next = plan.next()) {
    now = std::max(now, next.at);
    switch (next.step) {
      case Step::renew:
        times.renewals.push_back(now);
        plan.sent(now);
        break;
      case Step::give_up: plan.gave_up(now); break;
      case Step::ask_to_stop:
        times.asked = now;
        plan.asked();
        break;
      default: times.lost = now; plan.end();
    }
    if (++steps > 1'000) {
      ADD_FAILURE() << "it does not end";
      break;
    }
  }
  return times;
}

TEST(RenewalPlan, FirstRenewalIsDueAtThirdOfTtlWithTenPercentJitter) {
  for (const Millis ttl : {10ms, 50ms, 10'000ms, 86'400'000ms}) {
    double sum = 0;
    Span low = Span::max(), high{};
    for (std::uint64_t seed = 0; seed < 10'000; ++seed) {
      const auto next = new_plan(config(ttl), seed * 0x9E37'79B9'7F4A'7C15).next();
      ASSERT_EQ(next.step, Step::renew);
      const Span after = next.at - start;
      low = std::min(low, after);
      high = std::max(high, after);
      sum += static_cast<double>(after.count()) / static_cast<double>(Span(ttl).count());
    }
    EXPECT_GE(low, Span(ttl) * 30 / 100);
    EXPECT_LE(high, Span(ttl) * 367 / 1'000);
    EXPECT_LT(low, Span(ttl) * 302 / 1'000) << "the jitter fills its range";
    EXPECT_GT(high, Span(ttl) * 364 / 1'000);
    EXPECT_NEAR(sum / 10'000, 1.0 / 3, 0.001);
  }
}

TEST(RenewalPlan, EachRenewalHasItsOwnJitter) {
  RenewalPlan plan = new_plan(config(1s));
  Deadline from = start;
  std::set<Span> seen;
  for (int i = 0; i < 1'000; ++i) {
    const auto next = plan.next();
    ASSERT_EQ(next.step, Step::renew);
    ASSERT_GE(next.at - from, 300ms);
    ASSERT_LE(next.at - from, 367ms);
    seen.insert(next.at - from);
    from = next.at;
    ASSERT_TRUE(plan.on_renewed(plan.sent(from), from, from + 1ms));
    ASSERT_EQ(plan.deadline(), full_deadline(config(1s), from));
  }
  EXPECT_GT(seen.size(), 500U);
}

TEST(RenewalPlan, TheSameSeedGivesTheSameTimes) {
  EXPECT_EQ(run_until_lost(new_plan(config(), 7)).renewals, run_until_lost(new_plan(config(), 7)).renewals);
  EXPECT_NE(run_until_lost(new_plan(config(), 7)).renewals, run_until_lost(new_plan(config(), 8)).renewals);
}

TEST(RenewalPlan, TheFirstRenewalIsDueBeforeTheWorkIsAskedToStop) {
  for (const Millis ttl : {10ms, 16ms, 40ms, 10'000ms}) {
    for (const int percent : {0, 1, 20, 30}) {
      for (std::uint64_t seed = 0; seed < 200; ++seed) {
        RenewalConfig t = config(ttl);
        t.margin = Span(ttl) * percent / 100 + 2ms;
        const Span left = ttl - t.margin - Span(ttl) / 9;
        if (left < Span(1ms)) continue;
        t.stop_before = std::min(ttl / 2, std::chrono::floor<Millis>(left));
        EXPECT_EQ(new_plan(t, seed).next().step, Step::renew) << ttl.count() << " ms, " << percent << " %";
        t.stop_before = 0ms;
        EXPECT_EQ(new_plan(t, seed).next().step, Step::renew) << ttl.count() << " ms, " << percent << " %";
      }
    }
  }
}

TEST(RenewalPlan, WorkStopsAtOnceWithoutTimeLeftAndRenewalsStaySpaced) {
  // These are the margins for a drift of 0.49 and of 0.29, with a ttl of 10 ms.
  for (const Span margin : {6'900us, 4'900us}) {
    RenewalConfig t = config(10ms);
    t.margin = margin;
    t.stop_before = 5ms;
    RenewalPlan plan = new_plan(t);
    EXPECT_EQ(plan.next().step, Step::ask_to_stop);
    EXPECT_LT(plan.next().at, start + 1ms);
    plan.asked();
    Deadline from = start;
    for (int i = 0; i < 100; ++i) {
      ASSERT_EQ(plan.next().step, Step::renew);
      const Deadline now = std::max(plan.next().at, from);
      ASSERT_TRUE(plan.on_renewed(plan.sent(now), now, now));
      from = now;
    }
    EXPECT_GT(from - start, 150ms);
  }
}

TEST(RenewalPlan, FailedRenewalIsRetriedWithBackoffBeforeDeadline) {
  for (const Millis ttl : {10ms, 30ms, 1'000ms, 86'400'000ms}) {
    RenewalConfig t = config(ttl);
    RenewalPlan plan = new_plan(t);
    std::vector<Span> pauses;
    Deadline now = plan.next().at;
    while (plan.next().step == Step::renew) {
      now = plan.next().at;
      ASSERT_LT(now, full_deadline(t));
      plan.on_failed(plan.sent(now), now);  // The renewal fails immediately.
      if (plan.next().step == Step::renew) pauses.push_back(plan.next().at - now);
    }
    ASSERT_GE(pauses.size(), 3U) << ttl.count();
    EXPECT_GE(pauses[0], std::max<Span>(Span(ttl) * 22 / 1'000, 300us));
    EXPECT_LE(pauses[0], std::max<Span>(Span(ttl) * 28 / 1'000, 300us));
    if (ttl < 1'000ms) continue;
    EXPECT_GT(pauses[1], pauses[0]);
    EXPECT_GT(pauses[2], pauses[1]);
    EXPECT_LE(*std::ranges::max_element(pauses), Span(ttl) * 22 / 100);
    EXPECT_GT(now, plan.deadline() - 2ms) << "the last try is made as late as it is of use";
    EXPECT_LT(pauses.size(), 40U);
  }
}

TEST(RenewalPlan, RenewalWithoutReplyIsRetriedAfterOpTimeout) {
  for (const Millis ttl : {10ms, 20ms, 30'000ms, 86'400'000ms}) {
    for (std::uint64_t seed = 0; seed < 500; ++seed) {
      RenewalPlan plan = new_plan(config(ttl), seed);
      const Deadline sent = plan.next().at;
      plan.sent(sent);
      ASSERT_EQ(plan.next().step, Step::give_up);
      ASSERT_EQ(plan.next().at, sent + plan.op_timeout());
      plan.gave_up(sent + plan.op_timeout());
      ASSERT_EQ(plan.next().step, Step::renew) << ttl.count();
      ASSERT_GT(plan.next().at, sent + plan.op_timeout());
      ASSERT_LT(plan.next().at, plan.deadline());
      const StepTimes times = run_until_lost(new_plan(config(ttl), seed));
      ASSERT_GE(times.renewals.size(), 2U);
      ASSERT_LT(times.renewals.back(), plan.deadline());
      ASSERT_EQ(times.lost, plan.deadline());
    }
  }
}

TEST(RenewalPlan, AFailedRenewalDoesNotMoveTheDeadline) {
  RenewalPlan plan = new_plan(config());
  for (int i = 0; i < 10; ++i) {
    plan.on_failed(plan.sent(start + 3s), start + 4s);
    EXPECT_EQ(plan.deadline(), full_deadline(config()));
    plan.sent(start + 4s);
    plan.gave_up(start + 5s);
    EXPECT_EQ(plan.deadline(), full_deadline(config()));
  }
}

TEST(RenewalPlan, ARenewalThatFailsShortlyBeforeTheDeadlineIsNotTriedAgain) {
  for (const Span left : {Span(599us), Span(1ns), Span(0), Span(-1s)}) {
    RenewalPlan plan = new_plan(config());
    plan.on_failed(plan.sent(start + 9s), plan.deadline() - left);
    EXPECT_EQ(plan.next().step, Step::lose);
    EXPECT_EQ(plan.next().at, full_deadline(config()));
  }
  RenewalPlan plan = new_plan(config());
  plan.on_failed(plan.sent(start + 9s), plan.deadline() - 10ms);
  EXPECT_EQ(plan.next().step, Step::renew);
  EXPECT_EQ(plan.next().at, plan.deadline() - 5ms);
}

TEST(RenewalPlan, SuccessfulRenewalResetsBackoff) {
  RenewalPlan plan = new_plan(config());
  for (int i = 0; i < 3; ++i) plan.on_failed(plan.sent(start + 4s), start + 4s);
  ASSERT_TRUE(plan.on_renewed(plan.sent(start + 5s), start + 5s, start + 5s));
  plan.on_failed(plan.sent(start + 8s), start + 8s);
  EXPECT_LE(plan.next().at, start + 8s + 275ms);
}

TEST(RenewalPlan, NoRenewalMovesTheDeadlinePastTheEndOfMaxHold) {
  RenewalConfig t = config();
  t.cap = start + 15s;
  RenewalPlan plan = new_plan(t);
  EXPECT_EQ(plan.deadline(), full_deadline(t));
  ASSERT_TRUE(plan.on_renewed(plan.sent(start + 4s), start + 4s, start + 4s));
  EXPECT_EQ(plan.deadline(), full_deadline(t, start + 4s));
  ASSERT_TRUE(plan.on_renewed(plan.sent(start + 8s), start + 8s, start + 8s));
  EXPECT_EQ(plan.deadline(), t.cap);
  EXPECT_EQ(plan.next().step, Step::lose) << "nothing is renewed any more";
  EXPECT_EQ(plan.next().at, t.cap);
}

TEST(RenewalPlan, AMaxHoldShorterThanTheTtlEndsTheLeaseWithoutARenewal) {
  for (const Span cap : {Span(5s), Span(1ns), Span(0), Span(-1s)}) {
    RenewalConfig t = config();
    t.cap = start + cap;
    for (RenewalPlan plan : {new_plan(t), RenewalPlan(t, Deadline::max(), 1)}) {
      EXPECT_EQ(plan.next().step, Step::lose);
      EXPECT_EQ(plan.next().at, t.cap);
    }
  }
}

TEST(RenewalPlan, NoRenewalIsTriedAgainOnceTheDeadlineIsTheEndOfMaxHold) {
  RenewalConfig t = config();
  t.cap = start + 12s;
  RenewalPlan plan = new_plan(t);
  const auto first = plan.sent(start + 4s);
  plan.gave_up(start + 5s);
  const auto second = plan.sent(start + 5s);
  ASSERT_TRUE(plan.on_renewed(first, start + 4s, start + 5s + 1ms));
  ASSERT_EQ(plan.deadline(), t.cap);
  plan.on_failed(second, start + 5s + 2ms);
  EXPECT_EQ(plan.next().step, Step::lose);
}

TEST(RenewalPlan, StopIsRequestedBeforeDeadlineAndRenewalsContinue) {
  RenewalConfig t = config();
  t.stop_before = 5s;  // the maximum, which is half of the ttl
  const StepTimes times = run_until_lost(new_plan(t));
  EXPECT_EQ(times.asked, full_deadline(t) - 5s);
  EXPECT_EQ(times.lost, full_deadline(t));
  EXPECT_GT(times.renewals.back(), times.asked) << "it is still tried";

  RenewalPlan plan = new_plan(t);
  EXPECT_EQ(plan.signal().step, Step::ask_to_stop);
  plan.asked();
  ASSERT_TRUE(plan.on_renewed(plan.sent(start + 5s), start + 5s, start + 5s));
  EXPECT_EQ(plan.next().step, Step::renew);
  EXPECT_EQ(plan.signal().step, Step::lose) << "asked once";
  EXPECT_EQ(plan.signal().at, full_deadline(t, start + 5s));
}

TEST(RenewalPlan, RenewalPostponesStopRequest) {
  RenewalConfig t = config();
  t.stop_before = 2s;
  RenewalPlan plan = new_plan(t);
  ASSERT_TRUE(plan.on_renewed(plan.sent(start + 3s), start + 3s, start + 4s));
  EXPECT_EQ(plan.signal().step, Step::ask_to_stop);
  EXPECT_EQ(plan.signal().at, full_deadline(t, start + 3s) - 2s);
}

TEST(RenewalPlan, ALeaseThatIsNotToBeRenewedIsLostAtItsDeadline) {
  RenewalConfig t = config();
  t.renew = false;
  t.stop_before = 1s;
  const StepTimes times = run_until_lost(new_plan(t));
  EXPECT_TRUE(times.renewals.empty());
  EXPECT_EQ(times.asked, full_deadline(t) - 1s);
  EXPECT_EQ(times.lost, full_deadline(t));
}

TEST(RenewalPlan, RepairsBackOffUntilTheUsualRenewalComesFirst) {
  RenewalPlan plan = new_plan(config());
  Deadline now = start;
  for (int i = 0; i < 40; ++i) {
    const Deadline usual = plan.next().at;
    plan.repair(now);
    EXPECT_EQ(plan.next().at, i < 9 ? now + 10ms * (1 << i) : usual);
    EXPECT_EQ(plan.lead() == 0ms, i < 9);
    now = plan.next().at;
    ASSERT_TRUE(plan.on_renewed(plan.sent(now), now, now));
  }
}

}  // namespace
}  // namespace redlease
