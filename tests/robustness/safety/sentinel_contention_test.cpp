// Tests that a lease never has two holders while processes contend for it and sentinels replace the primary.
#include <cstdlib>
#include <iostream>
#include <string_view>

#include "framework/fixtures/leases.hpp"
#include "framework/safety/contest.hpp"
#include "framework/servers/sentinel_group.hpp"

namespace redlease {
namespace {

using namespace testing_support;

constexpr int contenders = 8;

int failovers() {
  const char* const named = std::getenv("REDLEASE_FAILOVERS");
  return named != nullptr ? std::atoi(named) : 3;
}

// The only replica must acknowledge each lease (`acks = 1`), so it knows the holder when it is promoted.
TEST(SentinelContention, MutualExclusionSurvivesFailoversIfAllReplicasAcknowledge) {
  SentinelGroup group(1, {.data = {"min-replicas-to-write 1", "min-replicas-max-lag 2"}});
  const ContestConfig config{.acks = 1, .ttl = Millis(1'500), .op_timeout = Millis(400)};
  ContestState state;
  Contest contest(contenders, [&](int id) { contend(group.url(), config, state, id); });
  const auto total = [&] {
    std::int64_t sum = 0;
    for (int id = 0; id < contenders; ++id) sum += state.done(id);
    return sum;
  };
  for (int i = 0; i < failovers(); ++i) {
    std::this_thread::sleep_for(500ms);
    group.fail_over();
    const Stopwatch watch;
    const std::int64_t before = total();
    EXPECT_TRUE(eventually([&] { return total() > before + 3; }, 20s)) << "nobody is served any more";
    std::cout << "service was back " << watch.elapsed_ms().count() << " ms after the failover\n";
    group.settle();
  }
  EXPECT_TRUE(eventually([&] { return state.min_done(contenders) > 0; }, 60s)) << "somebody is never served";
  EXPECT_FALSE(contest.anyone_ended());
  EXPECT_EQ(contest.finish(state), "");
  std::cout << "sections: " << total() << ", the least of a process: " << state.min_done(contenders)
            << ", busy: " << state.count(ContestState::busy) << ", unknown: " << state.count(ContestState::unknown)
            << ", unavailable: " << state.count(ContestState::unavailable)
            << ", longest excess: " << state.count(ContestState::longest_excess) << " ms\n";
  EXPECT_EQ(state.page().violations(), 0U) << "two holders at once";
  EXPECT_EQ(state.count(ContestState::overlaps), 0) << "two holders at once";
  EXPECT_EQ(state.count(ContestState::lost_early), 0) << "a lease was gone before its deadline";
  EXPECT_LE(Millis(state.count(ContestState::longest_excess)), 10s) << "an acquire did not end";
}

}  // namespace
}  // namespace redlease
