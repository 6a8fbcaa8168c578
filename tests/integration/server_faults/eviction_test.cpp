// Tests that leases protect themselves from eviction where the server has BLESS, and that nothing changes elsewhere.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <thread>
#include <vector>

#include "framework/contains.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::eviction_test {
namespace {

using namespace std::chrono_literals;

// No renewal makes a lease look recently used.
const LeaseOptions idle{.ttl = 1h, .wait = 30s, .op_timeout = 20s, .renew = false};

bool is_blessed(RawClient& raw, const std::string& key) {
  return raw.command({"BLESS", "GET", key}).elements.size() == 1;
}

struct Eviction : ::testing::Test {
  bool has_bless() { return contains(raw.command({"INFO", "stats"}).text, "blessed_keys"); }

  // Writes many times more than the server can keep.
  void flood() {
    for (int i = 0; i < 2'000; ++i)
      raw.command({"SET", "cache:" + std::to_string(i), std::string(50'000, 'x'), "EX", "7200"});
  }
  // Waits for "job" behind its holder, which then releases it.
  Guard hand_over(Guard holder, const Target<Guard>& next) {
    const std::jthread releasing([&] {
      RawClient own(server.unix_url());
      EXPECT_TRUE(eventually([&] { return own.exists("job:{job}lease:queue"); }, 30s));
      (void)holder.release();
    });
    return client.acquire(next, idle);
  }

  RedisServer server{{"maxmemory 8mb", "maxmemory-policy volatile-ttl"}};
  RawClient raw{server.unix_url()};
  const Client client{server.unix_url()};
};

TEST_F(Eviction, LeasesOfEachKindSurviveAFlood) {
  if (!has_bless()) GTEST_SKIP() << "this server lacks BLESS, which Redis has from 8.12 on";
  std::vector<Guard> guards;
  for (int i = 0; i < 20; ++i) {
    guards.push_back(client.acquire("lease:" + std::to_string(i), idle));
    guards.push_back(client.acquire(semaphore("permit:" + std::to_string(i), {.limit = 2}), idle));
    guards.push_back(client.acquire(shared_lease("reader:" + std::to_string(i)), idle));
  }
  raw.command({"SET", "unprotected", "1", "EX", "3600"});
  flood();
  ASSERT_FALSE(raw.exists("unprotected"));
  for (Guard& guard : guards) EXPECT_EQ(guard.release(), ReleaseOutcome::released);
}

TEST_F(Eviction, LeaseThatIsHandedOverIsProtected) {
  if (!has_bless()) GTEST_SKIP() << "this server lacks BLESS, which Redis has from 8.12 on";
  const Target<Guard> exclusive{LeaseKey("job")};
  Guard holder = client.acquire(exclusive, idle);
  for (const Target<Guard>& next : {exclusive, Target<Guard>(shared_lease("job")), exclusive}) {
    raw.command({"BLESS", "CLEAR", "job", "NO-EVICT"});  // as if an older version had granted it
    holder = hand_over(std::move(holder), next);
    EXPECT_TRUE(is_blessed(raw, "job"));
  }
}

TEST_F(Eviction, ClaimProtectsALeaseFromAUserThatMayNotBless) {
  if (!has_bless()) GTEST_SKIP() << "this server lacks BLESS, which Redis has from 8.12 on";
  raw.command({"ACL", "SETUSER", "app", "on", ">word", "allkeys", "allchannels", "+@all", "-bless"});
  const Client limited("unix://app:word@" + server.socket_path());
  for (const Target<Guard>& next : {Target<Guard>(LeaseKey("job")), Target<Guard>(shared_lease("job"))}) {
    const Guard holder = hand_over(limited.acquire("job", idle), next);
    EXPECT_TRUE(is_blessed(raw, "job"));
  }
}

TEST_F(Eviction, QuorumProtectsItsGrantsAndRepairs) {
  if (!has_bless()) GTEST_SKIP() << "this server lacks BLESS, which Redis has from 8.12 on";
  QuorumServers servers(3);
  const LeaseGuard guard = Client(servers.url(), {.quarantine = 0ms}).acquire("job", {.wait = 30s});
  RawClient first(servers[0].unix_url());
  ASSERT_TRUE(eventually([&] { return servers.holding("job", std::string(guard.token().str())) == 3; }, 30s));
  EXPECT_TRUE(is_blessed(first, "job"));
  first.del("job");
  EXPECT_TRUE(eventually([&] { return is_blessed(first, "job"); }, 30s));
}

TEST_F(Eviction, ServerRefusesNothingIfItOrTheUserLacksBless) {
  raw.command({"ACL", "SETUSER", "app", "on", ">word", "allkeys", "+@all", "-@dangerous"});
  const Client limited("unix://app:word@" + server.socket_path());
  for (const Target<Guard>& target : {Target<Guard>(LeaseKey("job")), Target<Guard>(shared_lease("job"))})
    EXPECT_EQ(limited.acquire(target, idle).release(), ReleaseOutcome::released);
  EXPECT_TRUE(raw.command({"ACL", "LOG"}).elements.empty());
  EXPECT_FALSE(contains(raw.command({"INFO", "errorstats"}).text, "errorstat_ERR"));
}

}  // namespace
}  // namespace redlease::eviction_test
