#include "redlease/detail/resp/round_trip.hpp"

#include <gtest/gtest.h>

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;

TEST(RoundTrip, RoundTripIsUnknownUntilFirstSample) {
  RoundTrip trip;
  EXPECT_EQ(trip.known(), 0ns);
  trip.record(60ms);
  EXPECT_EQ(trip.known(), 60ms);
}

TEST(RoundTrip, RoundTripIsRecentMinimumDespiteJitter) {
  RoundTrip trip;
  for (const auto took : {900ms, 61ms, 60ms}) trip.record(took);
  EXPECT_EQ(trip.known(), 60ms);
  trip.record(900ms);
  EXPECT_EQ(trip.known(), 165ms);
  trip.record(62ms);
  EXPECT_EQ(trip.known(), 62ms);
}

TEST(RoundTrip, RoundTripAdaptsToSlowerLink) {
  RoundTrip trip;
  trip.record(1ms);
  for (int i = 0; i < 16; ++i) trip.record(60ms);
  EXPECT_GT(trip.known(), 50ms);
  EXPECT_LE(trip.known(), 60ms);
}

}  // namespace
}  // namespace redlease
