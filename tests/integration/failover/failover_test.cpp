// Tests what happens to leases, calls and waiters when a replica replaces its primary, with Sentinel and with Cluster.
#include <vector>

#include "framework/outcome.hpp"
#include "framework/servers/simulated_servers.hpp"
#include "framework/sim/kernel/network.hpp"

namespace redlease::testing_support {
namespace {

// Promotes a replica, and tells the sentinels and the other nodes about it. The former primary is not told, so it goes
// on accepting writes whenever it is running.
void promote_replica(SimulatedServers& servers) {
  const sim::Node& former = servers.primary();
  servers.promote(*servers.replicas().front());
  for (sim::Node& sentinel : servers.sentinels()) servers.inform(sentinel);
  for (sim::Node& node : servers.nodes()) {
    if (&node != &former) servers.inform(node);
  }
}

class Failover : public ::testing::TestWithParam<sim::Topology> {
 protected:
  Failover() { std::this_thread::sleep_for(10ms); }  // gives the guard's lease time to reach the replica

  void expect_service_within(Millis limit) {
    const Stopwatch watch;
    EXPECT_TRUE(eventually([&] { return servers.grants(client, 300ms); }));
    EXPECT_LE(watch.elapsed_ms(), limit);
  }

  SimulatedServers servers{GetParam()};
  const std::string key{servers.key_at(0)};
  Client client{servers.url()};
  LeaseGuard guard{client, key, {.ttl = 15s}};
};

INSTANTIATE_TEST_SUITE_P(Topology, Failover, ::testing::Values(sim::Topology::sentinel, sim::Topology::cluster),
                         topology_name);

TEST_P(Failover, GracefulFailoverIsFollowedImmediatelyAndKeepsLease) {
  for (int i = 0; i < 2; ++i) {
    sim::Node& former = servers.primary();
    promote_replica(servers);
    // In a cluster, the former primary learns of the failover at once. Sentinels take ten seconds to tell it.
    if (GetParam() == sim::Topology::cluster) servers.inform(former);
    expect_service_within(300ms);
    EXPECT_TRUE(renewed_again(guard));
    EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key)), AcquireOutcome::busy);
    EXPECT_TRUE(eventually([&] { return client.inspect(key).has_value() && former.redis().connections() == 0; }));
    servers.inform(former);
    std::this_thread::sleep_for(1s);
  }
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_GT(fence_of(acquire_lease(client, key)), to_integer(guard.fencing_token()));
}

TEST_P(Failover, ServiceResumesWithinASecondAfterPrimaryCrash) {
  servers.primary().kill();
  std::this_thread::sleep_for(7s);  // renewals fail meanwhile
  promote_replica(servers);
  expect_service_within(1s);
  EXPECT_TRUE(renewed_again(guard));
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
}

TEST_P(Failover, HungPrimaryIsAbandonedAndNeverUsedAgain) {
  sim::Host& former = servers.primary().host();
  former.pause();
  sim::after(2s, [&] { promote_replica(servers); });
  // Sentinels announce a failover, so a request that is pending at the hung primary need not wait for its timeout.
  if (GetParam() == sim::Topology::sentinel) {
    const Stopwatch watch;
    EXPECT_EQ(outcome_of(client.try_acquire<Lease>("other", {.wait = 20s, .op_timeout = 10s})),
              AcquireOutcome::acquired);
    EXPECT_LE(watch.elapsed_ms(), 3s);
  }
  std::this_thread::sleep_for(2s);
  expect_service_within(1'500ms);
  former.resume();
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(servers.grants(client, 1s));
  EXPECT_TRUE(renewed_again(guard));
}

TEST_P(Failover, WaiterIsServedAtNewPrimary) {
  Client other(servers.url());
  const auto wait = [&] {
    EXPECT_EQ(outcome_of(other.try_acquire<Lease>(key, {.ttl = 6s, .wait = 40s})), AcquireOutcome::acquired);
  };
  std::vector<std::jthread> waiters(3);
  for (std::jthread& waiter : waiters) waiter = std::jthread(wait);
  std::this_thread::sleep_for(300ms);
  servers.primary().kill();
  promote_replica(servers);
  EXPECT_TRUE(renewed_again(guard));
  const Stopwatch watch;
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  waiters.clear();
  EXPECT_LE(watch.elapsed_ms(), 100ms);
}

// The sentinel's host name is looked up for each connection, and an earlier call with a long timeout allows connecting
// to take just as long. A lookup that hangs must still not delay the failover for that long.
TEST(SentinelFailover, NameServerThatHangsDelaysAFailoverOnlyBriefly) {
  constexpr Millis hang = 20s;
  // An early failover is reported on the open connection. After 30 s, the Client needs a new connection.
  for (const auto failover_after : {0s, 31s}) {
    SCOPED_TRACE(failover_after.count());
    SimulatedServers servers(sim::Topology::sentinel, 1);
    const sim::Node& sentinel = servers.sentinels().front();
    sim::DnsRecord& record = sim::dns("sentinel.test") = {.ip = sentinel.host().ip};
    Client client(fmt::format("redis+sentinel://sentinel.test:{}/mymaster", sentinel.port()));
    ASSERT_TRUE(servers.grants(client, 1min));

    record.delay = hang;
    std::this_thread::sleep_for(failover_after);
    promote_replica(servers);
    EXPECT_TRUE(eventually([&] { return servers.grants(client, 300ms); }, 3s));
    record.delay = {};
    std::this_thread::sleep_for(hang);  // The lookups end, so that they cannot hinder later tests.
  }
}

// With this latency, connecting and asking for the slot map take longer than the 300 ms that the Client allows a node
// at first.
TEST(ClusterFailover, DistantClientFindsReplacementOfDeadNode) {
  SimulatedServers cluster(sim::Topology::cluster);
  for (const sim::Node& node : cluster.nodes()) node.host().latency = 90ms;
  Client client(cluster.url());
  ASSERT_TRUE(cluster.grants(client, 5s));
  cluster.primary().kill();
  promote_replica(cluster);
  EXPECT_TRUE(eventually([&] { return cluster.grants(client, 3s); }));
}

TEST(ClusterFailover, HungOrDeadNodeDelaysNoCallOrRenewalAtOtherNodes) {
  SimulatedServers cluster(sim::Topology::cluster);
  Client client(cluster.url());
  const LeaseGuard healthy(client, cluster.key_at(0), {.ttl = 300ms}), hung(client, cluster.key_at(1), {.ttl = 9s});
  cluster.primary(1).host().pause();
  sim::after(6s, [&] { cluster.primary(1).kill(); });
  std::vector<std::jthread> callers(1'000);
  const auto call = [&, key = cluster.key_at(1)] { (void)client.try_acquire<Lease>(key, with_op_timeout(5s)); };
  for (std::jthread& caller : callers) caller = std::jthread(call);
  for (; hung.held(); std::this_thread::sleep_for(50ms)) EXPECT_TRUE(cluster.grants(client, 100ms));
  EXPECT_TRUE(healthy.held());
}

}  // namespace
}  // namespace redlease::testing_support
