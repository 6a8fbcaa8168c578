// Tests RoundTrip and LatencyModel, which estimate how long a server takes to reply.
#include "redlease/detail/resp/round_trip.hpp"

#include <gtest/gtest.h>

#include "redlease/detail/resp/admission.hpp"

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

TEST(LatencyModel, FastReplyDoesNotUndoWhatSlowOnesHaveShown) {
  detail::LatencyModel model;
  model.on_reply(100ms, 1, {});
  model.on_reply(300ms, 100, {});
  model.on_reply(100ms, 1, {});
  EXPECT_GT(model.latency(100, 0ms), 250ms);
}

TEST(LatencyModel, DistanceIsTrustedStepByStep) {
  detail::LatencyModel model;
  const Deadline now{};
  const auto admits = [&](std::size_t in_flight) { return model.admits({now, now + 1s}, now, in_flight, 0ms); };
  model.on_reply(100ms, 1, now);
  EXPECT_TRUE(admits(100));
  EXPECT_FALSE(admits(300));
  model.on_reply(100ms, 100, now);
  EXPECT_TRUE(admits(300));
}

TEST(LatencyModel, DistanceAgesOnlyOnceTheLoadIsOver) {
  detail::LatencyModel model;
  Deadline now{};
  model.on_reply(Millis(1), 1, now);
  for (int i = 0; i < 100; ++i) {
    now += Millis(300);
    model.on_reply(Millis(200), i % 2 == 0 ? 1 : 100, now);
  }
  EXPECT_EQ(model.distance(), Millis(1));
  model.on_reply(Millis(200), 1, now + Millis(2'000));
  EXPECT_EQ(model.distance(), Millis(200));
}

}  // namespace
}  // namespace redlease
