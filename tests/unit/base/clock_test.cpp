// Tests LeaseClock, and the arithmetic on deadlines, which must saturate instead of overflowing.
#include "redlease/clock.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <ctime>
#include <type_traits>

namespace redlease {
namespace {

using namespace std::chrono_literals;
using detail::deadline_after;

#ifndef _LIBCPP_VERSION  // libc++ 20 lacks this trait
static_assert(std::chrono::is_clock_v<LeaseClock>);
#endif
static_assert(noexcept(LeaseClock::now()));

constexpr Deadline early = Deadline{} + 1h;

// deadline_after compares the duration with the remaining range of the clock. If that range were converted to the
// duration's 32-bit type, it would have the wrong sign for half of all uptimes, so several uptimes are checked.
constexpr bool adds_a_second_of_32_bits(std::chrono::days uptime) {
  const Deadline now = Deadline{} + uptime;
  return deadline_after(now, std::chrono::duration<std::int32_t, std::milli>(1000)) == now + 1s &&
         deadline_after(now, std::chrono::duration<std::int32_t, std::milli>(-1000)) == now - 1s;
}
static_assert(adds_a_second_of_32_bits(std::chrono::days(0)));
static_assert(adds_a_second_of_32_bits(std::chrono::days(30)));
static_assert(adds_a_second_of_32_bits(std::chrono::days(60)));
static_assert(adds_a_second_of_32_bits(std::chrono::days(90)));

LeaseClock::time_point boot_time() {
  timespec t{};
  ::clock_gettime(CLOCK_BOOTTIME, &t);
  return LeaseClock::time_point(std::chrono::seconds(t.tv_sec) + std::chrono::nanoseconds(t.tv_nsec));
}

TEST(LeaseClock, LeaseClockRunsThroughSuspend) {
  const auto before = boot_time();
  const auto now = LeaseClock::now();
  const auto after = boot_time();
  EXPECT_LE(before, now);
  EXPECT_LE(now, after);
}

TEST(LeaseClock, RealClockIsLeaseClock) {
  const auto before = LeaseClock::now();
  const auto now = Clock::real().now();
  EXPECT_LE(before, now);
  EXPECT_LE(now, LeaseClock::now());
  EXPECT_EQ(&Clock::real(), &Clock::real());
}

TEST(DeadlineAfter, DeadlineAddsDurationsOfAnyUnit) {
  EXPECT_EQ(deadline_after(early, 5ms), early + 5ms);
  EXPECT_EQ(deadline_after(early, -5ms), early - 5ms);
  EXPECT_EQ(deadline_after(early, 2h), early + 2h);
  EXPECT_EQ(deadline_after(early, 0ns), early);
}

TEST(DeadlineAfter, ForeverIsTheLastDeadline) {
  EXPECT_EQ(deadline_after(early, forever), Deadline::max());
  EXPECT_EQ(deadline_after(Deadline{}, forever), Deadline::max());
  EXPECT_EQ(deadline_after(Deadline::min(), forever), Deadline::max());
  EXPECT_EQ(deadline_after(early, std::chrono::hours::max()), Deadline::max());
  EXPECT_EQ(deadline_after(early, std::chrono::nanoseconds::max()), Deadline::max());
  EXPECT_EQ(deadline_after(Deadline::max(), 1ns), Deadline::max());
  EXPECT_EQ(deadline_after(Deadline::max(), forever), Deadline::max());
  EXPECT_EQ(deadline_in(forever), Deadline::max());
}

TEST(DeadlineAfter, TheFarPastIsTheFirstDeadline) {
  EXPECT_EQ(deadline_after(early, Millis::min()), Deadline::min());
  EXPECT_EQ(deadline_after(Deadline::min(), -1ns), Deadline::min());
  EXPECT_EQ(deadline_after(Deadline::min(), Millis::min()), Deadline::min());
  EXPECT_EQ(deadline_after(Deadline::max(), -1h), Deadline::max() - 1h);
  EXPECT_EQ(deadline_after(Deadline::min(), 1h), Deadline::min() + 1h);
}

TEST(DeadlineIn, DeadlineCountsFromNow) {
  const auto before = LeaseClock::now();
  const auto deadline = deadline_in(1min);
  EXPECT_GE(deadline, before + 1min);
  EXPECT_LE(deadline, LeaseClock::now() + 1min);
}

}  // namespace
}  // namespace redlease
