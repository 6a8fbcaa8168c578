// Tests a Client while the nodes of its simulated cluster are replaced, as a provider does in maintenance. Each new
// node takes over the host name of a former one, and the former node keeps its connections.
#include <fmt/format.h>

#include <atomic>
#include <thread>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/simulated_servers.hpp"
#include "framework/sim/kernel/network.hpp"

namespace redlease::testing_support::replaced_nodes {
namespace {

// Imitates CLUSTER RESET. The node knows no slots any more, so it ends its subscriptions and answers CLUSTERDOWN.
void leave_cluster(sim::Node& node) { node.redis().set_view(sim::ClusterView{.my_id = "left", .down = true}); }

class ReplacedNodes : public ::testing::Test {
 protected:
  // The URL has a name of its own, like a provider's configuration endpoint.
  ReplacedNodes() {
    for (std::size_t shard = 0; shard < cluster.shards(); ++shard) {
      cluster.announce(cluster.primary(shard), name_of(shard));
      update_dns(shard);
    }
    cluster.inform_all();
    point_url_at(cluster.primary());
  }

  static std::string name_of(std::size_t shard) { return fmt::format("shard{}.test", shard); }
  static void point_url_at(const sim::Node& node) { sim::dns("cluster.test").ip = node.host().ip; }
  void update_dns(std::size_t shard) const { sim::dns(name_of(shard)).ip = cluster.primary(shard).host().ip; }

  // Promotes a new node that announces the primary's name. The name still leads to the former primary.
  void promote_successor(std::size_t shard) {
    sim::Node& successor = cluster.add_replica(shard);
    cluster.announce(successor, name_of(shard));
    ASSERT_TRUE(eventually([&] { return successor.is_synced(); }));
    cluster.promote(successor);
    cluster.inform_all();
  }

  // Replaces the shard's primary and its replica. Returns the former primary, which now answers MOVED.
  sim::Node& replace(std::size_t shard) {
    sim::Node& former = cluster.primary(shard);
    promote_successor(shard);
    update_dns(shard);
    while (!cluster.replicas(shard).empty()) cluster.forget(*cluster.replicas(shard).front());
    cluster.add_replica(shard);
    cluster.inform_all();
    return former;
  }

  void replace_all() {
    for (std::size_t shard = 0; shard < cluster.shards(); ++shard) replace(shard);
  }

  // Returns how many connections all nodes have accepted so far.
  std::uint64_t connections() {
    std::uint64_t count = 0;
    for (const sim::Node& node : cluster.nodes()) count += node.usage.connections;
    return count;
  }

  // Lets 64 threads try to acquire the key for ten seconds, and returns how many connections that has opened.
  std::uint64_t connections_under_load() {
    const std::uint64_t before = connections();
    const Stopwatch watch;
    std::vector<std::jthread> threads(64);
    for (std::jthread& thread : threads) {
      thread = std::jthread([&] {
        while (watch.elapsed() < 10s) EXPECT_NE(outcome_of(client.try_acquire<Lease>(key)), AcquireOutcome::acquired);
      });
    }
    threads.clear();
    return connections() - before;
  }

  SimulatedServers cluster{sim::Topology::cluster};
  const std::string url{"redis+cluster://cluster.test"};
  const std::string key{cluster.key_at(0)};
  Client client{url};
};

TEST_F(ReplacedNodes, NoCallFailsAndTheGuardIsRenewed) {
  LeaseGuard guard(client, key);
  ASSERT_TRUE(renewed_again(guard));
  replace(0);
  EXPECT_TRUE(cluster.grants(client, 1s));
  EXPECT_TRUE(renewed_again(guard));
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
}

TEST_F(ReplacedNodes, ConnectionForAcksFollows) {
  const Client with_acks(url, {.acks = 1});
  const LeaseGuard guard(with_acks, key);
  ASSERT_TRUE(renewed_again(guard));
  replace(0);
  EXPECT_TRUE(renewed_again(guard));
  cluster.set_cluster_down(replace(0), true);
  EXPECT_TRUE(renewed_again(guard));
}

TEST_F(ReplacedNodes, GuardIsRenewedAfterTheFormerNodeHasLeft) {
  LeaseGuard guard(client, key);
  ASSERT_TRUE(renewed_again(guard));
  cluster.set_cluster_down(replace(0), true);
  EXPECT_TRUE(renewed_again(guard));
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
}

TEST_F(ReplacedNodes, WaiterSubscribesAtTheSuccessor) {
  LeaseGuard holder(client, key);
  std::atomic<bool> served{false};
  const std::jthread waiter(
      [&] { served = outcome_of(client.try_acquire(key, {.wait = 1min})) == AcquireOutcome::acquired; });
  ASSERT_TRUE(renewed_again(holder));
  leave_cluster(replace(0));
  EXPECT_TRUE(eventually([&] { return !cluster.primary().redis().channels().empty(); }, 1s));
  holder.release();
  EXPECT_TRUE(eventually([&] { return served.load(); }, 100ms));
}

// Otherwise each later refresh would ask there in vain, and then open a new connection.
TEST_F(ReplacedNodes, IdleConnectionToANodeThatHasLeftIsGivenUp) {
  ASSERT_TRUE(cluster.grants(client, 1s));
  sim::Node& former = replace(0);
  leave_cluster(former);
  cluster.primary(1).kill();
  EXPECT_NE(outcome_of(client.try_acquire<Lease>(cluster.key_at(1), {.wait = 3s})), AcquireOutcome::acquired);
  EXPECT_EQ(former.redis().connections(), 0U);
}

// The URL leads nowhere, so the Client can recognize its cluster only by the IDs that it has learned along the way.
// Early renewals would learn them too, so the guard of a second Client has none.
TEST_F(ReplacedNodes, NewNodeIdsAreLearned) {
  const LeaseGuard guard(client, key);
  const LeaseGuard seldom_renewed(Client(url), fmt::format("{{{}}}:2", key), {.renew_interval = 10s});
  ASSERT_TRUE(renewed_again(guard));
  sim::dns("cluster.test").ip.clear();
  replace(0);
  replace(1);
  ASSERT_TRUE(renewed_again(guard));
  std::this_thread::sleep_for(1s);
  replace(2);
  replace(0);
  EXPECT_TRUE(renewed_again(seldom_renewed));
  EXPECT_TRUE(renewed_again(guard));
}

TEST_F(ReplacedNodes, UrlIsTrustedIfAllNodesAreNew) {
  const LeaseGuard guard(client, key);
  ASSERT_TRUE(renewed_again(guard));
  // The Client knows the replicas by their addresses, so it would stay with them for as long as they answer.
  for (std::size_t shard = 0; shard < cluster.shards(); ++shard) cluster.replicas(shard).front()->kill();
  replace_all();
  point_url_at(cluster.primary());
  EXPECT_TRUE(renewed_again(guard));
}

TEST_F(ReplacedNodes, StaleNameCostsFewConnections) {
  ASSERT_TRUE(cluster.grants(client, 1s));
  promote_successor(0);
  EXPECT_LE(connections_under_load(), 45U);
  update_dns(0);
  EXPECT_TRUE(cluster.grants(client, 1s));
}

TEST_F(ReplacedNodes, ClusterThatIsDownGetsFewConnections) {
  ASSERT_TRUE(cluster.grants(client, 1s));
  for (sim::Node& node : cluster.nodes()) cluster.set_cluster_down(node, true);
  EXPECT_LE(connections_under_load(), 6U);
}

// Unlike other calls, renewals do not wait out a refusal, so only the age of their connection holds them back.
TEST_F(ReplacedNodes, ClusterThatIsDownGetsFewConnectionsForRenewals) {
  Lease lease = acquire_lease(client, key);
  for (sim::Node& node : cluster.nodes()) cluster.set_cluster_down(node, true);
  const std::uint64_t before = connections();
  for (const Stopwatch watch; watch.elapsed() < 10s;) EXPECT_NE(lease.renew(), RenewOutcome::renewed);
  EXPECT_LE(connections() - before, 6U);
}

TEST_F(ReplacedNodes, RedirectionToAnotherNodeReplacesNoConnection) {
  const Lease at_target = acquire_lease(client, cluster.key_at(1));
  Lease lease = acquire_lease(client, key);
  EXPECT_EQ(connections(), 3U) << "one for the slot map, and one for each lease's node";
  cluster.begin_migration(key, 1);
  cluster.finish_migration();
  cluster.inform_all();
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
    std::this_thread::sleep_for(20ms);
  }
  EXPECT_EQ(connections(), 3U) << "the slot map is read again on an open connection";
}

// In these tests the cluster lists its nodes by their addresses, and only the URL has a host name. The Client has been
// idle while that name passed to nodes that it does not know.
class UnknownSuccessors : public ::testing::Test {
 protected:
  UnknownSuccessors() {
    sim::dns("cluster.test").ip = known.primary().host().ip;
    EXPECT_TRUE(known.grants(client, 1s));
    sim::dns("cluster.test").ip = unknown.primary().host().ip;
    for (const sim::Node& node : known.nodes()) sim::block(sim::Host::current(), node.host());
  }

  // Returns whether the Client gets a lease in a shard to which it has had no connection.
  bool acquires_within(Millis time) {
    const auto acquires = [&] {
      return outcome_of(client.try_acquire<Lease>(known.key_at(1))) == AcquireOutcome::acquired;
    };
    return eventually(acquires, time);
  }

  // Lets the node's open connections work again. New ones still get no answer, because no host has its address any
  // more.
  static void drop_only_new_connections(const sim::Node& node) {
    sim::unblock(sim::Host::current(), node.host());
    node.host().ip = fresh_subnet() + "1";
  }

  // Only the open connection to the first shard's former primary goes on working.
  void replace_all_known_nodes() {
    sim::Node& former = known.primary();
    for (std::size_t shard = 0; shard < known.shards(); ++shard) {
      sim::Node& successor = known.add_replica(shard);
      ASSERT_TRUE(eventually([&] { return successor.is_synced(); }));
      known.promote(successor);
    }
    known.inform_all();
    for (std::size_t shard = 0; shard < known.shards(); ++shard) {
      while (!known.replicas(shard).empty()) known.forget(*known.replicas(shard).front());
    }
    known.inform_all();
    drop_only_new_connections(former);
  }

  // Simulated hosts are never destroyed, so those of an earlier test would answer at an address that should be silent.
  static std::string fresh_subnet() {
    static int count = 0;
    return fmt::format("10.9.{}.", ++count);
  }

  SimulatedServers known{{.topology = sim::Topology::cluster, .subnet = fresh_subnet()}};
  SimulatedServers unknown{{.topology = sim::Topology::cluster, .subnet = fresh_subnet()}};
  Client client{"redis+cluster://cluster.test"};
};

TEST_F(UnknownSuccessors, AreUsedSoonIfAllKnownNodesAreSilent) { EXPECT_TRUE(acquires_within(10s)); }

TEST_F(UnknownSuccessors, AreNotUsedWhileASlowKnownNodeAnswers) {
  sim::Host& slow = known.replicas(2).front()->host();
  slow.latency = 500ms;
  sim::unblock(sim::Host::current(), slow);
  EXPECT_FALSE(acquires_within(2min));
}

TEST_F(UnknownSuccessors, AreNotUsedWhileAnIdleConnectionWorks) {
  drop_only_new_connections(known.primary());
  EXPECT_FALSE(acquires_within(2min));
}

// Unless the idle connection is asked, a failed try makes the Client search for its nodes for half a minute. The name
// would then change just before the last pass.
TEST_F(UnknownSuccessors, AreNotUsedIfTheNameChangesLateInASearch) {
  sim::dns("cluster.test").ip = known.primary(1).host().ip;
  drop_only_new_connections(known.primary());
  EXPECT_FALSE(acquires_within(1ms));
  std::this_thread::sleep_for(15s);
  sim::dns("cluster.test").ip = unknown.primary().host().ip;
  std::this_thread::sleep_for(1min);
  EXPECT_FALSE(acquires_within(1ms));
}

// All nodes are silent, so the search takes half a minute. One of them returns after its turn in what would have been
// the last pass, and the name changes before the URL's node has its turn.
TEST_F(UnknownSuccessors, AreNotUsedIfAKnownNodeReturnsLateInASearch) {
  sim::dns("cluster.test").ip = known.primary(1).host().ip;
  EXPECT_FALSE(acquires_within(1ms));
  std::this_thread::sleep_for(20s);
  sim::unblock(sim::Host::current(), known.primary(2).host());
  sim::dns("cluster.test").ip = unknown.primary().host().ip;
  std::this_thread::sleep_for(1min);
  EXPECT_FALSE(acquires_within(1ms));
}

// This slot map exceeds the size that replies on the connection for calls may normally have.
TEST_F(UnknownSuccessors, AreNotUsedWhileAnIdleConnectionSendsALargeMap) {
  for (int i = 0; i < 300; ++i) {
    known.begin_migration(known.key_at(2), 0);
    known.finish_migration();
  }
  drop_only_new_connections(known.primary());
  EXPECT_FALSE(acquires_within(2min));
}

// One guard's node falls silent and the program makes no calls, so only the failing renewals search for the cluster.
// A search asks on the connections of its own loop, here that of the other guard's renewals.
TEST_F(UnknownSuccessors, AreNotUsedForRenewalsWhileOtherRenewalsWork) {
  sim::Host& silent = known.primary(1).host();
  sim::unblock(sim::Host::current(), silent);
  sim::unblock(sim::Host::current(), known.primary().host());
  const LeaseGuard working(client, known.key_at(0));
  const LeaseGuard failing(client, known.key_at(1), {.ttl = 5min});
  ASSERT_TRUE(renewed_again(working));
  sim::block(sim::Host::current(), silent);
  drop_only_new_connections(known.primary());
  std::this_thread::sleep_for(3min);
  sim::unblock(sim::Host::current(), silent);
  std::this_thread::sleep_for(3min);
  EXPECT_TRUE(working.held());
  EXPECT_TRUE(failing.held());
}

// The guard has not been renewed yet, so renewals have no connection of their own, and use the one for calls. Their
// search finds no open connection, so it takes a known node that accepts a new one.
TEST_F(UnknownSuccessors, AreNotUsedWhileRenewalsWorkOnTheConnectionForCalls) {
  sim::unblock(sim::Host::current(), known.primary().host());
  sim::unblock(sim::Host::current(), known.replicas(2).front()->host());
  const LeaseGuard guard(client, known.key_at(0));
  drop_only_new_connections(known.primary());
  std::this_thread::sleep_for(2min);
  EXPECT_TRUE(guard.held());
}

TEST_F(UnknownSuccessors, AreUsedAlthoughANodeThatHasLeftKeepsItsConnection) {
  drop_only_new_connections(known.primary());
  leave_cluster(known.primary());
  EXPECT_TRUE(eventually([&] { return unknown.grants(client, 1s); }, 10s));
}

TEST_F(UnknownSuccessors, AreUsedAlthoughAnOpenConnectionLeadsToAThirdCluster) {
  sim::Node& former = known.primary();
  drop_only_new_connections(former);
  const sim::Peer after_hard_reset{former.host().ip, former.port(), "new-id"};
  former.redis().set_view(sim::ClusterView{.my_id = "new-id", .shards = {{after_hard_reset}}, .ranges = {{0, 0}}});
  EXPECT_TRUE(acquires_within(10s));
  EXPECT_TRUE(unknown.grants(client, 1s));
}

// The successors have forgotten the former primary, so only its own slot map shows that they are the same cluster.
TEST_F(UnknownSuccessors, AreUsedIfAFormerNodeListsThem) {
  replace_all_known_nodes();
  sim::dns("cluster.test").ip = known.primary().host().ip;
  EXPECT_TRUE(acquires_within(10s));
}

TEST_F(UnknownSuccessors, AreFoundThroughAFormerNodeIfTheUrlLeadsNowhere) {
  replace_all_known_nodes();
  sim::dns("cluster.test").ip.clear();
  EXPECT_TRUE(acquires_within(10s));
}

TEST_F(UnknownSuccessors, AreUsedAlthoughAReplacedNodeKeepsItsConnection) {
  const std::string address = known.primary().host().ip;
  drop_only_new_connections(known.primary());
  unknown.replicas().front()->host().ip = address;
  // The open connection is believed until its map is to be confirmed on a new one.
  EXPECT_TRUE(acquires_within(15s));
}

}  // namespace
}  // namespace redlease::testing_support::replaced_nodes
