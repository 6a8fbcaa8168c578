// Tests that a lease never has two holders while the contending processes are paused and killed. This is checked both
// by comparing the holders' deadlines on their common clock, and in the server's append-only file.
#include <gtest/gtest.h>

#include <string>

#include "framework/safety/aof_history.hpp"
#include "framework/safety/contest.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {
namespace {

constexpr int contenders = 8;

std::string joined(const std::vector<std::string>& violations) {
  std::string text;
  for (std::size_t i = 0; i < violations.size() && i < 10; ++i) text += violations[i] + '\n';
  return text;
}

class SafetyAmongProcesses : public ::testing::Test {
 protected:
  // Starts the contenders. The first `ours` of them use this library, and the others lock with a plain SET NX PX.
  Contest start(int ours) {
    return Contest(contenders, [this, ours](int id) {
      if (id < ours) {
        contend(server.unix_url(), config, state, id);
      } else {
        contend_in_plain_redis(server.unix_url(), config, state, id);
      }
    });
  }

  bool all_did(int wanted) { return state.min_done(contenders) >= wanted; }

  void expect_exclusion(Contest& contest) {
    EXPECT_EQ(contest.finish(state), "");
    EXPECT_EQ(state.count(ContestState::overlaps), 0) << "two holders at once";
    EXPECT_EQ(state.count(ContestState::lost_early), 0) << "a lease was gone before its deadline";
    EXPECT_EQ(state.count(ContestState::refused_in_time), 0) << "a fence was refused though its holder was in time";
    EXPECT_GT(state.count(ContestState::busy), contenders) << "there was no contention";

    RawClient raw(server.unix_url());
    EXPECT_TRUE(eventually([&] { return !raw.exists(config.key); }, Millis(10'000))) << "left behind";
    server.shut_down();
    history = check_history(read_history(server.dir()), config.key, config.resource);
    EXPECT_TRUE(history.violations.empty()) << history.violations.size() << " violations:\n"
                                            << joined(history.violations);
    EXPECT_GE(history.grants, total_done());
    EXPECT_GE(history.removals + history.handed_over + 1, history.grants);
  }

  std::size_t total_done() {
    std::size_t total = 0;
    for (int id = 0; id < contenders; ++id) total += static_cast<std::size_t>(state.done(id));
    return total;
  }

  // Pauses and kills holders until every process has completed `wanted` critical sections, and enough faults have hit a
  // holder. That takes 5 pauses longer than the ttl and 10 kills. If the holders write to a resource, at least one
  // stale write must also have been refused.
  void inject_faults(Contest& contest, int wanted) {
    const Deadline limit = deadline_in(contest_timeout);
    while (!all_did(wanted) || stale_pauses < 5 || kills < 10 ||
           (!config.resource.empty() && state.count(ContestState::refused_late) == 0)) {
      ASSERT_LT(LeaseClock::now(), limit)
          << "done: " << state.min_done(contenders) << ", paused beyond the ttl: " << stale_pauses
          << ", killed: " << kills << ", stale writes refused: " << state.count(ContestState::refused_late);
      if (contest.pause_inside(state, 2 * config.ttl) > config.ttl) ++stale_pauses;
      kills += contest.kill_inside(state) ? 1 : 0;
      const auto goal = state.min_done(contenders) + wanted / 50;
      eventually([&] { return all_did(wanted) || state.min_done(contenders) >= goal; }, Millis(200));
    }
  }

  RedisServer server{aof_config()};
  ContestState state;
  ContestConfig config;
  History history;
  int stale_pauses{0};
  int kills{0};
};

TEST_F(SafetyAmongProcesses, PausedOrKilledHoldersCostOnlyTimeAndAreFencedOff) {
  config.resource = "ledger";
  Contest contest = start(contenders);
  inject_faults(contest, required_sections);
  expect_exclusion(contest);
  EXPECT_GT(state.count(ContestState::refused_late), 0);
  EXPECT_GT(history.renewals, 0U);
  EXPECT_GT(history.writes, 0U);
  EXPECT_EQ(history.ours, history.grants);
}

TEST_F(SafetyAmongProcesses, PlainLocksAndLeasesExcludeEachOtherDespitePausesAndKills) {
  Contest contest = start(contenders / 2);
  inject_faults(contest, required_sections / 2);
  expect_exclusion(contest);
  EXPECT_GT(history.ours, 0U);
  EXPECT_GT(history.grants, history.ours);
}

}  // namespace
}  // namespace redlease::inline v0
