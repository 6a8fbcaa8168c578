// Tests how the tool formats counts, durations and sizes.
#include "cli/base/quantity.hpp"

#include <gtest/gtest.h>

namespace redlease::cli {
namespace {

using namespace std::chrono_literals;

TEST(Quantity, OneIsSingularAndAllElseIsPlural) {
  EXPECT_EQ(counted(0, "replica"), "0 replicas");
  EXPECT_EQ(counted(1, "replica"), "1 replica");
  EXPECT_EQ(counted(2, "refused command"), "2 refused commands");
}

TEST(Quantity, DurationIsShownInNaturalUnit) {
  EXPECT_EQ(show(0ms), "0 ms");
  EXPECT_EQ(show(999ms), "999 ms");
  EXPECT_EQ(show(1'250ms), "1.2 s");
  EXPECT_EQ(show(59'999ms), "59 s");
  EXPECT_EQ(show(60'000ms), "1 min");
  EXPECT_EQ(show(90'000ms), "1 min 30 s");
  EXPECT_EQ(show(5'400'000ms), "1 h 30 min");
  EXPECT_EQ(show(86'400'000ms), "1 d");
  EXPECT_EQ(show(93'600'000ms), "1 d 2 h");
}

TEST(Quantity, SecondPrecisionIsNotShownInMilliseconds) {
  EXPECT_EQ(show(0s), "less than 1 s");
  EXPECT_EQ(show(1s), "1 s");
  EXPECT_EQ(show(9s), "9 s");
  EXPECT_EQ(show(90s), "1 min 30 s");
}

TEST(Quantity, MeasurementHasThreeDigits) {
  EXPECT_EQ(show(Micros(4.21)), "4.2 µs");
  EXPECT_EQ(show(Micros(87)), "87 µs");
  EXPECT_EQ(show(Micros(1'254)), "1.25 ms");
  EXPECT_EQ(show(Micros(2'100'000)), "2.1 s");
}

TEST(Quantity, BytesAreShownInMebibytes) { EXPECT_EQ(show_bytes(3 << 20), "3.0 MiB"); }

}  // namespace
}  // namespace redlease::cli
