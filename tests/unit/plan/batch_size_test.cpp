// Tests how the batches of a reader of many names grow and shrink.
#include "redlease/detail/plan/batch_size.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <vector>

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;
using Sizes = std::vector<std::size_t>;

// Returns the sizes of the next full batches, if each request adds `cost` to the round trip.
Sizes sizes_of(BatchSize& batch, int rounds, LeaseClock::duration round_trip, LeaseClock::duration cost) {
  Sizes sizes;
  for (int i = 0; i < rounds; ++i) {
    sizes.push_back(batch.get());
    batch.on_round(batch.get(), round_trip + cost * static_cast<LeaseClock::rep>(batch.get()));
  }
  return sizes;
}

TEST(BatchSize, GrowsFastWhileTheRoundsAreQuick) {
  for (const Millis round_trip : {0ms, 10ms}) {
    BatchSize batch;
    EXPECT_EQ(sizes_of(batch, 5, round_trip, 0ms), Sizes({8, 32, 128, 512, 512}));
  }
}

TEST(BatchSize, StillGrowsAtADistantServer) {
  BatchSize far, further;
  EXPECT_EQ(sizes_of(far, 7, 200ms, 0ms), Sizes({8, 16, 32, 64, 128, 256, 512}));
  EXPECT_EQ(sizes_of(further, 7, 300ms, 0ms), Sizes({8, 1, 2, 4, 8, 16, 32}));
}

TEST(BatchSize, KeepsGrowingIfTheRoundTripsVary) {
  for (const std::vector<Millis>& round_trips :
       {std::vector{80ms, 80ms, 20ms}, std::vector{240ms, 240ms, 20ms}, std::vector{20ms, 80ms, 80ms, 80ms, 80ms}}) {
    BatchSize batch;
    std::size_t rounds = 0;
    for (std::size_t sent = 0; sent < 1'000; ++rounds) {
      sent += batch.get();
      batch.on_round(batch.get(), round_trips[rounds % round_trips.size()]);
    }
    EXPECT_LE(rounds, 10U) << round_trips.front();
  }
}

TEST(BatchSize, SlowFirstRoundIsNotDoubled) {
  BatchSize batch;
  EXPECT_EQ(sizes_of(batch, 4, 0ms, 75ms), Sizes({8, 1, 2, 2}));
}

TEST(BatchSize, StaysSmallIfTheRequestsAreCostly) {
  for (const Millis cost : {4ms, 20ms}) {
    BatchSize batch;
    const std::size_t largest = std::ranges::max(sizes_of(batch, 20, 0ms, cost));
    EXPECT_LE(cost * static_cast<Millis::rep>(largest), std::max(100ms, 16 * cost));
  }
}

TEST(BatchSize, ShrinksAtOnceAfterASlowRound) {
  BatchSize batch;
  ASSERT_EQ(sizes_of(batch, 4, 1ms, 0ms).back(), 512U);
  EXPECT_EQ(sizes_of(batch, 3, 0ms, 5ms), Sizes({512, 20, 20}));
  EXPECT_EQ(sizes_of(batch, 3, 0ms, 1s), Sizes({20, 1, 1}));
}

TEST(BatchSize, RestOfAListCountsOnlyIfItIsSlow) {
  BatchSize batch;
  batch.on_round(8, 10ms);
  batch.on_round(1, 10ms);
  EXPECT_EQ(batch.get(), 32U);
  batch.on_round(4, 200ms);
  EXPECT_EQ(batch.get(), 32U);
  batch.on_round(8, 400ms);
  EXPECT_EQ(batch.get(), 2U);
  batch.on_overload();
  EXPECT_EQ(batch.get(), 1U);
}

}  // namespace
}  // namespace redlease
