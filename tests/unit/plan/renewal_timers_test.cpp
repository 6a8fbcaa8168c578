// Tests the operations that RenewalTimers adds to std::priority_queue.
#include "redlease/detail/plan/renewal_timers.hpp"

#include <gtest/gtest.h>

#include <cstdint>

namespace redlease::inline v0::detail {
namespace {

TEST(RenewalTimers, EmptyQueueHasNoNextTimer) { EXPECT_EQ(RenewalTimers().next(), Deadline::max()); }

TEST(RenewalTimers, EarliestTimerComesFirstAfterOthersWereRemoved) {
  RenewalTimers timers;
  for (std::uint32_t i = 0; i < 100; ++i) {
    const std::uint32_t slot = i * 37 % 100;  // visits each number below 100 once, out of order
    timers.push({Deadline(Millis(slot)), slot, 0});
  }

  timers.remove_if([](const RenewalTimer& timer) { return timer.slot % 2 == 0; });

  for (std::uint32_t slot = 1; slot < 100; slot += 2) {
    ASSERT_EQ(timers.next(), Deadline(Millis(slot)));
    EXPECT_EQ(timers.top().slot, slot);
    timers.pop();
  }
  EXPECT_TRUE(timers.empty());
}

}  // namespace
}  // namespace redlease::inline v0::detail
