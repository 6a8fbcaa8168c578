// Tests which of a Client's leases gets an early renewal next.
#include "redlease/detail/plan/early_renewals.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "renewal_helpers.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;
using Slots = std::vector<std::uint32_t>;

struct EarlyRenewalOrder : ::testing::Test {
  void add(std::uint32_t slot, std::optional<Millis> interval = std::nullopt) {
    RenewalConfig options = config(2min);
    options.interval = interval;
    if (slot >= plan_in.size()) plan_in.resize(std::size_t{slot} + 1);
    plan_in[slot] = &plans.emplace_back(new_plan(options));
    early.add(slot, *plan_in[slot]);
  }

  // Lets the renewals that are due succeed or fail at once, and returns their slots.
  Slots renew(Deadline now, std::size_t capacity = 1'000) {
    Slots sent;
    const auto has_capacity = [&] { return sent.size() < capacity; };
    const auto send = [&](std::uint32_t slot) {
      sent.push_back(slot);
      RenewalPlan& plan = *plan_in[slot];
      const std::uint64_t number = plan.sent_early();
      plan.early_ended();
      if (std::ranges::contains(failing, slot)) {
        plan.on_early_failure(now, now);
        early.on_failure(slot);
      } else {
        EXPECT_TRUE(plan.on_renewed_early(number, now, now, /*on_regular_connection=*/true));
      }
      early.schedule(slot);
    };
    early.send_due(now, has_capacity, send);
    return sent;
  }

  std::deque<RenewalPlan> plans;
  std::vector<RenewalPlan*> plan_in;  // by slot
  Slots failing;
  EarlyRenewals early;
};

TEST_F(EarlyRenewalOrder, LongestUnrenewedLeaseGoesFirst) {
  for (const std::uint32_t slot : {2U, 0U, 1U}) add(slot);
  EXPECT_EQ(early.alarm(), start + 500ms);
  EXPECT_EQ(renew(start + 499ms), Slots());

  EXPECT_EQ(renew(start + 500ms, 1), Slots({2}));
  EXPECT_TRUE(early.has_due(start + 500ms));
  EXPECT_EQ(renew(start + 1s), Slots({0, 1, 2}));
  EXPECT_FALSE(early.has_due(start + 1s));
  EXPECT_EQ(early.alarm(), start + 1500ms);
}

TEST_F(EarlyRenewalOrder, OneFailingLeaseDoesNotWaitBehindTheOthers) {
  for (std::uint32_t slot = 0; slot < 100; ++slot) add(slot);
  Deadline now = start + 500ms;
  const auto renewals_in_a_second = [&](std::uint32_t slot) {
    std::ptrdiff_t count = 0;
    for (int i = 0; i < 4; ++i) count += std::ranges::count(renew(now += 250ms), slot);
    return count;
  };
  failing = {0, 1};
  renew(now);
  EXPECT_EQ(renewals_in_a_second(0), 4);
  EXPECT_EQ(renewals_in_a_second(1), 0);

  failing.clear();
  EXPECT_EQ(renewals_in_a_second(0), 1);
}

TEST_F(EarlyRenewalOrder, FailingLeaseThatIsGoneMakesRoomForAnother) {
  for (std::uint32_t slot = 0; slot < 100; ++slot) add(slot);
  failing = {0, 1, 2};
  EXPECT_EQ(renew(start + 500ms, 1), Slots({0}));
  early.remove(0);
  EXPECT_EQ(renew(start + 500ms, 1), Slots({1}));
  plan_in[1]->end();
  early.schedule(1);
  renew(start + 500ms);
  EXPECT_TRUE(std::ranges::contains(renew(start + 750ms), 2U));
}

TEST_F(EarlyRenewalOrder, RemovedOrEndedLeaseLeavesAnyPlaceInTheRotation) {
  for (std::uint32_t slot = 0; slot < 6; ++slot) add(slot);
  for (const std::uint32_t slot : {0U, 2U, 5U, 5U, 9U}) early.remove(slot);
  plan_in[3]->end();
  early.schedule(3);
  add(0);
  EXPECT_EQ(renew(start + 500ms), Slots({1, 4, 0}));
}

TEST_F(EarlyRenewalOrder, OnlyLeasesWithoutAnIntervalShareTheBudget) {
  for (std::uint32_t slot = 0; slot < 30; ++slot) add(slot);
  for (std::uint32_t slot = 30; slot < 60; ++slot) add(slot, 400ms);
  EXPECT_EQ(renew(start + 500ms).size(), 10U + 30U);
  EXPECT_FALSE(early.has_due(start + 500ms));
}

TEST_F(EarlyRenewalOrder, LossBringsTwoLeasesForwardForEachServer) {
  for (std::uint32_t slot = 0; slot < 30; ++slot) add(slot);
  for (const std::size_t server : {0U, 1U, 0U}) early.note_server(&plans[server]);
  ASSERT_EQ(renew(start + 500ms).size(), 10U);
  early.on_loss();
  EXPECT_EQ(renew(start + 500ms), Slots({10, 11, 12, 13}));
}

TEST_F(EarlyRenewalOrder, NextLeaseInASlotIsNotRenewedByTheTimerOfTheLast) {
  add(0, 100ms);
  early.remove(0);
  add(0, 5s);
  EXPECT_EQ(renew(start + 1s), Slots());

  // These two are due at the very same time.
  early.remove(0);
  add(0, 5s);
  EXPECT_EQ(renew(start + 6s), Slots({0}));
}

}  // namespace
}  // namespace redlease
