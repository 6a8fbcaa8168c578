// Tests that a lease never has two holders while a proxy cuts the contenders' connections at random bytes.
#include <gtest/gtest.h>

#include <cstdlib>
#include <random>
#include <string>

#include "framework/safety/aof_history.hpp"
#include "framework/safety/contest.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {
namespace {

constexpr int clients = 6;

unsigned seed() {
  const char* wanted = std::getenv("REDLEASE_TEST_SEED");
  return wanted != nullptr ? static_cast<unsigned>(std::stoul(wanted)) : std::random_device{}();
}

// Returns random faults for a new connection. Three times out of four, the connection is cut after a random number of
// bytes, which may be in the handshake, in a request or in a reply.
Faults random_faults(std::minstd_rand& random) {
  Faults faults;
  switch (random() % 4) {
    case 0: break;
    case 1: faults.up.cut_after = 1 + random() % 3'000; break;
    case 2: faults.down.cut_after = 1 + random() % 600; break;
    default:
      faults.up.cut_after = 1 + random() % 3'000;
      faults.down.delay = Millis(random() % 12);
      break;
  }
  return faults;
}

TEST(SafetyOnABadNetwork, CutAtAnyByteKeepsMutualExclusionAndLeaksNothing) {
  const unsigned start = seed();
  SCOPED_TRACE("REDLEASE_TEST_SEED=" + std::to_string(start));
  std::minstd_rand random(start);
  RedisServer server(aof_config());
  ContestState state;
  ContestConfig config;
  config.ttl = Millis(120);
  config.op_timeout = Millis(30);
  config.resource = "ledger";
  FaultProxy proxy(server.url());
  proxy.on_new(random_faults(random));
  Contest contest(clients, [&](int id) { contend(proxy.url(), config, state, id); });

  const int wanted = required_sections / 5;
  int cuts = 0;
  const bool done = eventually(
      [&] {
        proxy.on_new(random_faults(random));
        if (random() % 8 == 0) {
          proxy.cut_all();
          ++cuts;
        }
        const bool enough = state.min_done(clients) >= wanted && state.count(ContestState::unknown) >= 20 && cuts >= 20;
        return enough || contest.anyone_ended();
      },
      contest_timeout);
  EXPECT_EQ(contest.finish(state), "");
  EXPECT_TRUE(done && state.min_done(clients) >= wanted)
      << "done: " << state.min_done(clients) << ", unknown: " << state.count(ContestState::unknown);

  EXPECT_EQ(state.count(ContestState::overlaps), 0) << "two holders at once";
  EXPECT_EQ(state.count(ContestState::lost_early), 0) << "a lease was gone before its deadline";
  EXPECT_EQ(state.count(ContestState::refused_in_time), 0) << "a fence was refused though its holder was in time";
  EXPECT_GT(state.count(ContestState::busy), 0) << "there was no contention";
  EXPECT_GT(proxy.connections(), static_cast<std::size_t>(2 * clients));
  EXPECT_TRUE(proxy.settled());

  // A contender may have exited just after a cut interrupted its withdrawal. Its entry then stays in the queue, as if
  // the process had crashed. So every remaining key must have an expiry, and the next caller must be able to get the
  // lease and remove such entries.
  RawClient raw(server.unix_url());
  for (const std::string& key : raw.keys("contest*")) EXPECT_NE(raw.pttl(key), -1) << key << " never expires";
  Client next_caller(server.url());
  EXPECT_EQ(next_caller.acquire<Lease>(config.key, {.wait = Millis(20'000)}).release(), ReleaseOutcome::released);
  EXPECT_EQ(raw.keys(), (std::vector<std::string>{"contest:{contest}lease:meta", "ledger"}));
  EXPECT_GT(raw.pttl("contest:{contest}lease:meta"), 0);
  server.shut_down();
  const History history = check_history(read_history(server.dir()), config.key, config.resource);
  EXPECT_TRUE(history.violations.empty())
      << history.violations.size() << " violations, the first: " << history.violations[0];
  EXPECT_EQ(history.ours, history.grants);
  EXPECT_GE(history.grants, static_cast<std::size_t>(wanted * clients));
}

}  // namespace
}  // namespace redlease::inline v0
