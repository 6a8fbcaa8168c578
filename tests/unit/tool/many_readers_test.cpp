// Tests that the work of `watch` and `trace` grows only in proportion to the number of holders. It compares the CPU
// time for two sizes, so neither the machine's speed nor its load matters.
#include <gtest/gtest.h>

#include <algorithm>
#include <ctime>
#include <limits>

#include "cli/leases/changes.hpp"
#include "cli/view/timeline.hpp"
#include "cli/view/timeline_svg.hpp"

namespace redlease::cli {
namespace {

// Half of the readers are in one process, and each of the others has its own.
LeaseInfo with_readers(std::uint64_t count) {
  LeaseInfo info{.held = true, .fence = FencingToken{count}};
  for (std::uint64_t i = 1; i <= count; ++i) {
    info.holders.push_back({.holder = "host:" + std::to_string(i % 2 * i),
                            .share = {.kind = Share::Kind::reader},
                            .fence = FencingToken{i},
                            .held_for = Millis(5)});
  }
  return info;
}

// Sixteen times the readers take 16 times as long if the work is linear, and 256 times if it is quadratic.
template <class Work>
void expect_linear(Work work) {
  const auto cpu_time_for = [&](std::uint64_t count) {
    const LeaseInfo info = with_readers(count);
    std::clock_t shortest = std::numeric_limits<std::clock_t>::max();
    for (int i = 0; i < 2; ++i) {
      const std::clock_t begun = std::clock();
      work(info);
      shortest = std::min(shortest, std::clock() - begun);
    }
    return shortest;
  };
  EXPECT_LT(cpu_time_for(16'000), 80 * cpu_time_for(1'000));
}

TEST(ManyReaders, ChangesTakeLinearTime) {
  expect_linear([](const LeaseInfo& info) { EXPECT_TRUE(changes(&info, info, Millis(1)).empty()); });
}

TEST(ManyReaders, TimelineTakesLinearTime) {
  expect_linear([](const LeaseInfo& info) {
    TimelineBuilder builder;
    builder.see("doc", Millis(10), info);
    const Timeline timeline = builder.finish(Millis(20));
    EXPECT_EQ(timeline.keys.at(0).tracks.size(), info.holders.size());
    EXPECT_FALSE(svg_of(timeline, {}).empty());
  });
}

}  // namespace
}  // namespace redlease::cli
