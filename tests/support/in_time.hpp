#pragma once
#include <gtest/gtest.h>

#include <chrono>
#include <string_view>

namespace redlease::inline v0 {

inline constexpr std::string_view time_limit_missed = "time limit missed: ";

inline ::testing::AssertionResult within_limit(const char* expression, const char* /*limit*/,
                                               std::chrono::duration<double, std::milli> elapsed,
                                               std::chrono::duration<double, std::milli> limit) {
  if (elapsed <= limit) return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << time_limit_missed << expression << " is " << elapsed.count()
                                       << " ms, the limit is " << limit.count() << " ms";
}

}  // namespace redlease::inline v0

/// An upper bound on wall time. It tells two behaviours apart, such as "woken" from "timed out", and does not measure
/// speed: put the limit far from both. A stalled machine can miss any limit, so this is the only failure after which
/// scripts/test runs a test again. The suites of a source that uses it get the label `timing`.
#define EXPECT_IN_TIME(elapsed, limit) EXPECT_PRED_FORMAT2(::redlease::within_limit, elapsed, limit)
