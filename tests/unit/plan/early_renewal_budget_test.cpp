// Tests how many early renewals a Client may send.
#include "redlease/detail/plan/early_renewal_budget.hpp"

#include <gtest/gtest.h>

#include "start_time.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;
using testing_support::start;

// Sends as many renewals as the budget allows now, but no more than 1,000, and returns their number.
int use_up(EarlyRenewalBudget& budget, Deadline now) {
  int count = 0;
  for (; count < 1'000 && budget.allows(now); ++count) budget.on_sent(now);
  return count;
}

TEST(EarlyRenewalBudget, AllowsTenAtOnceHoweverLongItWasUnused) {
  EarlyRenewalBudget budget;
  EXPECT_EQ(use_up(budget, start), 10);
  EXPECT_EQ(budget.refilled_at(), start + 500ms);
  EXPECT_EQ(use_up(budget, start + 1h), 10);
}

TEST(EarlyRenewalBudget, AllowsTwentyASecond) {
  EarlyRenewalBudget budget;
  use_up(budget, start);
  int count = 0;
  for (Deadline now = start; now <= start + 10s; now += 1ms) count += use_up(budget, now);
  EXPECT_EQ(count, 200);
}

TEST(EarlyRenewalBudget, LossAllowsTwoMoreForEachServer) {
  EarlyRenewalBudget budget;
  use_up(budget, start);
  budget.on_loss(1);
  budget.on_loss(1);
  EXPECT_EQ(use_up(budget, start), 4);
  budget.on_loss(12);
  EXPECT_EQ(use_up(budget, start), 24);
  EXPECT_EQ(use_up(budget, start + 500ms), 10);
}

TEST(EarlyRenewalBudget, SearchForLossesEndsWhenNothingIsDue) {
  EarlyRenewalBudget budget;
  budget.on_loss(100);
  budget.on_nothing_due();
  EXPECT_EQ(use_up(budget, start), 10);
}

}  // namespace
}  // namespace redlease
