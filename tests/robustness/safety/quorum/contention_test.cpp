// Tests that a lease on a quorum of five servers never has two holders, while processes contend for it and the servers
// hang or restart.
#include <gtest/gtest.h>

#include <functional>
#include <iostream>
#include <random>
#include <regex>
#include <string>

#include "framework/safety/aof_history.hpp"
#include "framework/safety/contest.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/test_kit.hpp"

namespace redlease::inline v0 {
namespace {

constexpr int contenders = 8;
constexpr Millis interval{300};
constexpr Millis duration{20'000};

// Returns whether a finding of check_history() is harmless on a server of a quorum, although it would be a violation on
// a single server. There are two such cases. A release marks a token as released even if the token's acquire request
// has not arrived yet. And a renewal restores a missing lease with its original fence, which that server may already
// have issued to a failed attempt.
bool is_usual_in_a_quorum(const std::string& violation) {
  static const std::regex same_fence("fence (\\d+) does not grow: \\1 was before it");
  return violation.ends_with("which did not hold it") || std::regex_search(violation, same_fence);
}

class QuorumContention : public ::testing::Test {
 protected:
  Contest start() {
    config.ttl = Millis(900);
    config.op_timeout = Millis(300);
    config.resource = "ledger";
    config.resource_url = resource_server.unix_url();
    return Contest(contenders, [this](int id) { contend(servers.url(), config, state, id); });
  }

  void expect_exclusion(Contest& contest) {
    EXPECT_TRUE(eventually([&] { return state.min_done(contenders) >= 5; }, Millis(60'000)));
    EXPECT_FALSE(contest.anyone_ended());
    EXPECT_EQ(contest.finish(state), "");
    std::int64_t total = 0;
    for (int id = 0; id < contenders; ++id) total += state.done(id);
    std::cout << "sections: " << total << ", the least of a process: " << state.min_done(contenders)
              << ", busy: " << state.count(ContestState::busy) << ", unknown: " << state.count(ContestState::unknown)
              << ", unavailable: " << state.count(ContestState::unavailable)
              << ", longest excess: " << state.count(ContestState::longest_excess) << " ms\n";
    EXPECT_EQ(state.page().violations(), 0U) << "two holders at once";
    EXPECT_EQ(state.count(ContestState::overlaps), 0) << "two holders at once";
    EXPECT_EQ(state.count(ContestState::lost_early), 0) << "a lease was gone before its deadline";
    EXPECT_EQ(state.count(ContestState::refused_in_time), 0) << "a fence was refused though its holder was in time";
    EXPECT_LE(Millis(state.count(ContestState::longest_excess)), Millis(5'000)) << "an acquire did not end";
    EXPECT_TRUE(eventually([&] { return servers.holding(config.key, "") == servers.size(); }, Millis(10'000)))
        << "left behind";
    resource_server.shut_down();
    const History written = check_history(read_history(resource_server.dir()), config.key, config.resource);
    for (const std::string& violation : written.violations) ADD_FAILURE() << violation;
    EXPECT_GE(written.writes, static_cast<std::size_t>(total) / 2);
  }

  // Repeatedly applies `harm` to one or two random servers, and shortly afterwards `fix`, until `duration` has passed.
  void inject_faults(const Contest& contest, const std::function<void(RedisServer&)>& harm,
                     const std::function<void(RedisServer&)>& fix) {
    std::minstd_rand random(11);
    const Deadline end = deadline_in(duration);
    while (LeaseClock::now() < end && !contest.anyone_ended()) {
      const std::size_t one = random() % servers.size();
      const std::size_t other = random() % servers.size();
      harm(servers[one]);
      if (other != one) harm(servers[other]);
      std::this_thread::sleep_for(interval);
      fix(servers[one]);
      if (other != one) fix(servers[other]);
      std::this_thread::sleep_for(interval / 3);
    }
  }

  QuorumServers servers{5, aof_config()};
  RedisServer resource_server{aof_config()};
  ContestState state;
  ContestConfig config;
};

TEST_F(QuorumContention, EachServerSeesOneHolderAtATimeWithoutFaults) {
  Contest contest = start();
  eventually([&] { return state.min_done(contenders) >= 50 || contest.anyone_ended(); }, Millis(15'000));
  expect_exclusion(contest);
  for (std::size_t i = 0; i < servers.size(); ++i) {
    servers[i].shut_down();
    const History history = check_history(read_history(servers[i].dir()), config.key);
    for (const std::string& violation : history.violations) {
      if (!is_usual_in_a_quorum(violation)) ADD_FAILURE() << "server " << i << ": " << violation;
    }
    EXPECT_GT(history.grants, 0U);
  }
}

TEST_F(QuorumContention, MutualExclusionSurvivesRollingHangs) {
  Contest contest = start();
  inject_faults(contest, [](RedisServer& s) { s.pause(); }, [](RedisServer& s) { s.resume(); });
  expect_exclusion(contest);
}

TEST_F(QuorumContention, MutualExclusionSurvivesRollingRestarts) {
  Contest contest = start();
  inject_faults(contest, [](RedisServer& s) { s.shut_down(); }, [](RedisServer& s) { s.restart_with_data(); });
  expect_exclusion(contest);
}

// A server that restarts without its data grants nothing during its quarantine, so the leases that it has forgotten are
// safe. The restarts are spaced out, because no lease can be granted while a majority is in quarantine.
TEST_F(QuorumContention, MutualExclusionSurvivesRollingEmptyRestarts) {
  config.quarantine = Millis(1'000);
  std::this_thread::sleep_for(config.quarantine);
  Contest contest = start();
  const Deadline end = deadline_in(duration / 2);
  for (std::size_t i = 0; LeaseClock::now() < end && !contest.anyone_ended(); ++i) {
    servers[(2 * i) % servers.size()].restart();
    std::this_thread::sleep_for(config.quarantine * 2 / 3);
  }
  expect_exclusion(contest);
}

}  // namespace
}  // namespace redlease::inline v0
