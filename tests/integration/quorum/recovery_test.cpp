// Tests that a quorum recovers from servers that are slow, restart, lose their data or have wrong clocks, and from a
// lack of descriptors.
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <chrono>
#include <deque>
#include <string>
#include <thread>
#include <vector>

#include "framework/contains.hpp"
#include "framework/failure_text.hpp"
#include "framework/outcome.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/wall_clock.hpp"
#include "framework/test_kit.hpp"
#include "redlease/client.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease::quorum_deployment {
namespace {

using namespace std::chrono_literals;

const LeaseOptions long_timeout{.ttl = 60s, .op_timeout = 10s};

void send_to_all(QuorumServers& servers, const std::vector<std::string>& command) {
  for (std::size_t i = 0; i < servers.size(); ++i) RawClient(servers[i].unix_url()).command(command);
}

FencingToken next_fence(Client& client, const std::string& key = "job") {
  return testing_support::fencing_token_of(client.acquire<Lease>(key, long_timeout)).value();
}

QuorumServers servers_with_own_clocks() {
  const ServersWithOwnClocks own;
  return QuorumServers(3);
}

// The pause puts the slow Client's estimate of the servers' clocks ahead. A ping would correct that again.
TEST(QuorumFence, FenceGrowsAfterDataLossDespiteSlowConnect) {
  QuorumServers servers(3);
  for (const char* pause : {"5", "30", "80", "80", "300"}) {
    Client slow(servers.url(), without_quarantine()), fast(servers.url(), without_quarantine());
    send_to_all(servers, {"CLIENT", "PAUSE", pause});
    EXPECT_TRUE(eventually([&] { return slow.inspect("job").has_value(); }));
    const FencingToken first = next_fence(slow);
    send_to_all(servers, {"FLUSHALL"});
    EXPECT_GT(next_fence(fast), first) << "after a pause of " << pause << " ms";
  }
}

TEST(QuorumFence, FenceGrowsAfterDataLossDespiteLaggingClockEstimate) {
  QuorumServers servers = servers_with_own_clocks();
  Client stale(servers.url(), without_quarantine()), fresh(servers.url(), without_quarantine());
  (void)next_fence(stale, "other");
  for (std::size_t i = 0; i < servers.size(); ++i) WallClock(servers[i].dir()).set_ahead(1h);
  const FencingToken first = next_fence(fresh);
  send_to_all(servers, {"FLUSHALL"});
  EXPECT_GT(next_fence(stale), first);
}

TEST(QuorumRestart, LoadingServerGrantsOnceItHasLoaded) {
  QuorumServers servers(3, {"appendonly yes", "appendfsync always", "key-load-delay 500"});
  RawClient(servers[0].unix_url()).command({"EVAL", "for i = 1, 3000 do redis.call('SET', i, i) end", "0"});
  servers[2].kill();
  servers[0].kill();
  servers[0].restart_with_data(RedisServer::Await::answer);
  if (RawClient(servers[0].unix_url()).info("loading") != "1") GTEST_SKIP() << "the server has loaded already";
  Client client(servers.url(), without_quarantine());
  EXPECT_EQ(failure_of(client.try_acquire<Lease>("job", {.wait = 30s, .op_timeout = 3s})), "");
}

TEST(QuorumRelease, ReleaseReachesEveryServerAfterIdleDisconnects) {
  QuorumServers servers(3);
  FaultProxy farther(servers[2].url());
  farther.on_new({.down = {.delay = 15ms}});
  Client client(quorum_url({servers[0].url(), servers[1].url(), farther.url()}), without_quarantine());
  Lease lease = client.try_acquire<Lease>("job", long_timeout).lease().value();
  const auto held_by = [&](std::size_t count) {
    return eventually([&] { return servers.holding("job", lease.token().str()) == count; }, 500ms);
  };
  ASSERT_TRUE(held_by(3));
  send_to_all(servers, {"CLIENT", "KILL", "TYPE", "normal"});
  std::this_thread::sleep_for(50ms);  // the proxy delays the close too
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_TRUE(held_by(0));
}

class QuorumRepair : public ::testing::Test {
 protected:
  bool reaches_all(const OwnerToken& token) {
    return eventually([&] { return servers.holding("job", token.str()) == servers.size(); }, 10s);
  }

  QuorumServers servers{3};
  Client client{servers.url(), without_quarantine()};
};

TEST_F(QuorumRepair, BareMajorityIsRepairedLongBeforeTheFirstRenewalIsDue) {
  // A rival holds the key at the last server, with a higher fence, and releases it only after our guard has acquired
  // the lease from the other two.
  Client rival(servers[2].unix_url());
  Lease minority =
      rival.try_acquire<Lease>("job", {.ttl = 60s, .fence_floor = FencingToken{3ULL << 50}}).lease().value();
  LeaseGuard guard(client, "job", {.ttl = 10min, .wait = 10s});
  std::this_thread::sleep_for(100ms);
  EXPECT_EQ(minority.release(), ReleaseOutcome::released);
  ASSERT_TRUE(reaches_all(guard.token()));
  servers[0].kill();
  Lease same = client.adopt("job", guard.token());
  EXPECT_TRUE(eventually([&] { return same.renew() == RenewOutcome::renewed; }));
}

TEST_F(QuorumRepair, GuardWithMinHoldSurvivesRollingRestart) {
  LeaseGuard guard(client, "job", {.ttl = 3s, .wait = 10s, .min_hold = 2s});
  const Deadline min_hold_over = deadline_in(2'100ms);
  for (std::size_t i = 0; i < servers.size() || LeaseClock::now() < min_hold_over; ++i) {
    ASSERT_TRUE(reaches_all(guard.token()));
    servers[i % servers.size()].restart();
  }
  ASSERT_TRUE(reaches_all(guard.token()));
  EXPECT_TRUE(guard.held());
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_LE(servers.holding("job", guard.token().str()), 1U) << "min_hold counts from the grant";
}

TEST_F(QuorumRepair, RunningMinHoldSurvivesRollingRestartAndLateRenewal) {
  Lease lease = client.try_acquire<Lease>("job", {.ttl = 20s, .op_timeout = 5s, .min_hold = 10min}).lease().value();
  const auto renewed_at_all = [&] {
    return lease.renew() == RenewOutcome::renewed && servers.holding("job", lease.token().str()) == servers.size();
  };
  ASSERT_TRUE(eventually(renewed_at_all));
  for (std::size_t i = 0; i < servers.size(); ++i) {
    servers[i].restart();
    ASSERT_TRUE(eventually(renewed_at_all));
    EXPECT_GT(RawClient(servers[i].unix_url()).pttl("job"), 500'000);
  }
  Client other(servers.url(), without_quarantine());
  EXPECT_EQ(other.adopt("job", lease.token(), {.op_timeout = 10s, .min_hold = 10min}).release(),
            ReleaseOutcome::released);
  EXPECT_TRUE(eventually([&] { return lease.renew() == RenewOutcome::lost; }));
  EXPECT_EQ(failure_of(client.try_acquire<Lease>("job", long_timeout)), "busy");
}

TEST(QuorumTimeout, ConnectingMayTakeAsLongAsOpTimeout) {
  QuorumServers servers(3);
  std::deque<FaultProxy> links;
  std::vector<std::string> urls;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    urls.push_back(links.emplace_back(servers[i].unix_url()).url());
    links.back().delay(300ms);  // connecting takes two round trips
  }
  Client client(quorum_url(urls), without_quarantine());
  EXPECT_NE(failure_of(client.try_acquire<Lease>("job", {.op_timeout = 20ms})), "") << "its attempts to connect go on";
  EXPECT_EQ(failure_of(client.try_acquire<Lease>("job", long_timeout)), "");
}

TEST(QuorumDescriptors, DescriptorExhaustionIsTransientError) {
  if (sanitized) GTEST_SKIP() << "UndefinedBehaviorSanitizer needs descriptors itself";
  QuorumServers servers(3);
  Client client(servers.url(), without_quarantine());
  rlimit usual{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none{0, usual.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  std::string failure;
  EXPECT_NO_THROW(failure = failure_of(client.try_acquire<Lease>("job")));
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &usual), 0);
  EXPECT_TRUE(failure.starts_with("unavailable") && contains(failure, "open files")) << failure;
  EXPECT_EQ(failure_of(client.try_acquire<Lease>("job", long_timeout)), "");
}

}  // namespace
}  // namespace redlease::quorum_deployment
