// A release returns once a majority has confirmed it. These tests check how soon the other servers lose the key.
#include <gtest/gtest.h>

#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/test_kit.hpp"
#include "redlease/client.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// The first of five servers is behind a proxy.
class QuorumReleaseRetry : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(client.ping().has_value()); }

  // Returns a lease that the first server has granted without the Client knowing. By then the Client regards that
  // server as stalled, so a release skips it.
  Lease acquire_while_first_server_stalls() {
    std::this_thread::sleep_for(10ms);
    proxy.withhold_replies();
    proxy.on_new({.down = {.withhold = true}});
    (void)client.try_acquire<Lease>("overdue", {.op_timeout = 100ms});
    Lease lease = lease_of(client.try_acquire<Lease>("job", patient));
    std::this_thread::sleep_for(200ms);
    return lease;
  }

  // Returns whether the first server loses the key within 500 ms. That is far below the op_timeout, after which the
  // Client would repeat the release in any case.
  bool first_server_is_soon_free() {
    return eventually([&] { return !first_server.exists("job"); }, 500ms);
  }

  const LeaseOptions patient{.ttl = 60s, .op_timeout = 10s};
  QuorumServers servers{5};
  RawClient first_server{servers[0].unix_url()};
  FaultProxy proxy{servers[0].url()};
  Client client{quorum_url({proxy.url(), servers[1].url(), servers[2].url(), servers[3].url(), servers[4].url()}),
                without_quarantine()};
};

TEST_F(QuorumReleaseRetry, SkippedServerGetsTheReleaseAsSoonAsItReplies) {
  Lease lease = acquire_while_first_server_stalls();
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  std::this_thread::sleep_for(20ms);
  ASSERT_TRUE(first_server.exists("job"));

  proxy.heal();
  EXPECT_TRUE(first_server_is_soon_free());
}

TEST_F(QuorumReleaseRetry, HungServerDoesNotDelayTheRetryAtAnother) {
  Lease lease = acquire_while_first_server_stalls();
  servers[4].pause();
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  std::this_thread::sleep_for(20ms);
  ASSERT_TRUE(first_server.exists("job"));

  proxy.heal();
  EXPECT_TRUE(first_server_is_soon_free());
  servers[4].resume();
}

TEST_F(QuorumReleaseRetry, ReleaseThatTimesOutAtOneServerIsRepeatedThere) {
  Lease lease = lease_of(client.try_acquire<Lease>("job", {.ttl = 60s, .op_timeout = 1s}));
  ASSERT_TRUE(servers.renew_until_all_hold(lease));
  proxy.withhold_requests();  // New connections still work.
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  ASSERT_TRUE(first_server.exists("job"));
  EXPECT_TRUE(eventually([&] { return !first_server.exists("job"); }, 5s));
}

TEST_F(QuorumReleaseRetry, KeyThatARenewalRestoresJustAfterTheReleaseIsRemovedAtOnce) {
  // A rival has the first server, so the guard keeps sending renewals to repair its lease. We hold one of them back.
  first_server.set("job", "rival");
  LeaseGuard guard = client.acquire("job", patient);
  std::this_thread::sleep_for(100ms);
  ASSERT_EQ(proxy.connections(), 2U);
  proxy.on_newest({.up = {.withhold = true}});
  ASSERT_TRUE(eventually([&] { return proxy.newest().up_received > proxy.newest().up; }));

  // The release finds the rival's key. Then the rival leaves, and the renewal arrives.
  proxy.withhold_replies();
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  std::this_thread::sleep_for(10ms);
  first_server.del("job");
  proxy.on_newest({});
  ASSERT_TRUE(eventually([&] { return first_server.exists("job"); }));

  proxy.heal();
  EXPECT_TRUE(first_server_is_soon_free());
}

}  // namespace
}  // namespace redlease
