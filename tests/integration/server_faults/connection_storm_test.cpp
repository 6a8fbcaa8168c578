// Tests that a busy Client opens few connections in an outage, since those of many Clients would keep the living
// servers from recovering. tls/slow_handshake_test.cpp tests the rules that apply only with TLS.
#include <deque>

#include "framework/servers/simulated_servers.hpp"
#include "framework/sim/kernel/network.hpp"

namespace redlease::testing_support::connection_storm {
namespace {

using sim::Topology;
using std::this_thread::sleep_for;

// Simulated hosts are never destroyed, so each deployment needs addresses of its own.
std::string fresh_subnet() {
  static int count = 0;
  return fmt::format("10.5.{}.", ++count);
}

// Holds a guard in each of the first shards, and tries another name there ten times a second.
class BusyClient {
 public:
  BusyClient(const SimulatedServers& servers, const std::string& url, std::size_t shards, Millis ttl = 45s)
      : client(url) {
    for (std::size_t shard = 0; shard < shards; ++shard) {
      guards.emplace_back(client, servers.key_at(shard), LeaseOptions{.ttl = ttl});
      callers_.emplace_back([this, key = servers.key_at(shard)](const std::stop_token& stop) {
        for (; !stop.stop_requested(); sleep_for(100ms)) (void)client.try_acquire<Lease>(key);
      });
    }
    sleep_for(20s);  // lets the renewals connect
  }

  Client client;
  std::deque<LeaseGuard> guards;

 private:
  std::deque<std::jthread> callers_;
};

std::uint64_t accepted_by(SimulatedServers& servers) {
  std::uint64_t count = 0;
  for (const sim::Node& node : servers.nodes()) count += node.usage.connections;
  for (const sim::Node& sentinel : servers.sentinels()) count += sentinel.usage.connections;
  return count;
}

std::size_t open_at(SimulatedServers& servers) {
  std::size_t count = 0;
  for (sim::Node& node : servers.nodes()) count += node.is_up() ? node.redis().connections() : 0;
  return count;
}

// Returns how many connections the servers accept within this time.
std::uint64_t accepted_within(Millis time, SimulatedServers& servers) {
  const std::uint64_t before = accepted_by(servers);
  sleep_for(time);
  return accepted_by(servers) - before;
}

struct Layout {
  std::string name;
  Topology topology;
  std::size_t size;  // the number of sentinels or shards
  std::size_t shards_in_use{1};
};

class FailedPrimary : public ::testing::TestWithParam<Layout> {
 protected:
  std::string url() {
    if (GetParam().name != "SentinelsBehindOneAddress") return servers.url();
    return "redis+sentinel://" + servers.sentinels().front().address() + "/mymaster";
  }
  void expect_few_connections_and_quick_failover() {
    EXPECT_LE(accepted_within(24s, servers), 12U);
    servers.promote(*servers.replicas().front());
    servers.inform_all();
    EXPECT_TRUE(eventually([&] { return servers.grants(busy.client, 1s); }, 2s));
    sleep_for(1min);
    for (const LeaseGuard& guard : busy.guards) EXPECT_TRUE(guard.held());
  }

  SimulatedServers servers{{.topology = GetParam().topology, .size = GetParam().size, .subnet = fresh_subnet()}};
  BusyClient busy{servers, url(), GetParam().shards_in_use};
};
INSTANTIATE_TEST_SUITE_P(Storm, FailedPrimary,
                         ::testing::Values(Layout{"Sentinel", Topology::sentinel, 3},
                                           Layout{"SentinelsBehindOneAddress", Topology::sentinel, 3},
                                           Layout{"Cluster", Topology::cluster, 3, 3},
                                           Layout{"ClusterOfOneShard", Topology::cluster, 1},
                                           Layout{"OneShardOfMany", Topology::cluster, 20}),
                         [](const auto& test) { return test.param.name; });

TEST_P(FailedPrimary, IsDead) {
  servers.primary().kill();
  expect_few_connections_and_quick_failover();
}

TEST_P(FailedPrimary, IsSilent) {
  sim::block(sim::Host::current(), servers.primary().host());
  expect_few_connections_and_quick_failover();
}

// The guards of these tests have so long a ttl that no renewal falls into the outage.
TEST(RefusingServer, SecondOfClusterDownReplacesNoConnection) {
  SimulatedServers servers({.topology = Topology::cluster, .subnet = fresh_subnet()});
  const BusyClient busy(servers, servers.url(), 3, 1h);
  for (int failover = 0; failover < 3; ++failover) {
    for (sim::Node& node : servers.nodes()) servers.set_cluster_down(node, true);
    EXPECT_EQ(accepted_within(1'500ms, servers), 0U);
    for (sim::Node& node : servers.nodes()) servers.set_cluster_down(node, false);
    EXPECT_EQ(accepted_within(20s, servers), 1U) << "the slot map is confirmed once";
  }
}

TEST(RefusingServer, LoadingOrFullServerGetsANewConnectionNowAndThen) {
  for (const char* const text : {"LOADING Redis is loading the dataset in memory", "OOM command not allowed"}) {
    SimulatedServers servers({.subnet = fresh_subnet()});
    const BusyClient busy(servers, servers.url(), 1, 1h);
    servers.primary().error_injector = [=](std::string_view) { return sim::Redis::InjectedError{text, false}; };
    const std::uint64_t count = accepted_within(1min, servers);
    EXPECT_LE(count, 24U) << text;
    EXPECT_GE(count, 11U) << "a new connection may reach a server that works";
  }
}

TEST(RefusingServer, ClientsReplaceTheirConnectionsAtDifferentTimes) {
  SimulatedServers servers({.subnet = fresh_subnet()});
  std::deque<Client> clients;
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(servers.grants(clients.emplace_back(servers.url()), 1s));
  servers.primary().redis().set_loading(true);
  for (int round = 0; round < 24; ++round) {
    const std::uint64_t before = accepted_by(servers);
    for (Client& client : clients) EXPECT_FALSE(servers.grants(client, 1s));
    sleep_for(250ms);
    EXPECT_LE(accepted_by(servers) - before, 20U);
  }
  EXPECT_GE(accepted_by(servers), 80U);
}

TEST(SlotMapConnections, AreClosedAfterTheOutage) {
  SimulatedServers servers({.topology = Topology::cluster, .subnet = fresh_subnet()});
  const BusyClient busy(servers, servers.url(), 1);
  servers.primary().kill();
  sleep_for(20s);
  servers.primary().restart(sim::Node::Data::kept);
  sleep_for(1min);
  EXPECT_EQ(open_at(servers), 2U) << "one for calls, and one for renewals";
}

// The Client uses only the shard that fails, so each open connection is one for the slot map. Whenever it cannot
// confirm its map, because it has picked a dead replica for that, it connects to another primary.
TEST(SlotMapConnections, AtMostFourAreKeptDuringAnOutage) {
  SimulatedServers servers({.topology = Topology::cluster, .size = 20, .subnet = fresh_subnet()});
  const BusyClient busy(servers, servers.url(), 1, 10min);
  servers.primary().kill();
  for (std::size_t shard = 0; shard < servers.shards(); ++shard) servers.replicas(shard).front()->kill();
  const std::uint64_t before = accepted_by(servers);
  for (int second = 0; second < 300; ++second) {
    sleep_for(1s);
    ASSERT_LE(open_at(servers), 4U);
  }
  EXPECT_GT(accepted_by(servers) - before, 8U) << "the Client has had reason to keep more";
}

TEST(SlotMapConnections, NodeWithAnOutdatedMapDoesNotDelayAFailover) {
  for (const std::size_t informed : {1U, 2U}) {
    SimulatedServers servers({.topology = Topology::cluster, .subnet = fresh_subnet()});
    BusyClient busy(servers, servers.url(), 3, 1h);
    servers.primary().kill();
    servers.promote(*servers.replicas().front());
    servers.inform(servers.primary(informed));
    sleep_for(10ms);
    EXPECT_TRUE(servers.grants(busy.client, 2s));
  }
}

// The former primary returns, but is cut off from the other nodes. So it still claims its slots, and would grant
// leases.
TEST(SlotMapConnections, FormerPrimaryIsNotBelievedWhileTheOwnersReply) {
  SimulatedServers servers({.topology = Topology::cluster, .subnet = fresh_subnet()});
  BusyClient busy(servers, servers.url(), 3, 1h);
  sim::Node& former = servers.primary();
  former.kill();
  servers.promote(*servers.replicas().front());
  for (std::size_t shard = 0; shard < 3; ++shard) servers.inform(servers.primary(shard));
  ASSERT_TRUE(eventually([&] { return servers.grants(busy.client, 1s); }, 5s));
  former.restart(sim::Node::Data::kept);
  servers.primary(1).kill();  // keeps the Client asking for the map
  for (int call = 0; call < 4'000; ++call) {
    sleep_for(100ms);
    ASSERT_TRUE(servers.grants(busy.client, 1s));
  }
}

TEST(SlotMapConnections, FailoverIsFoundIfAllNodesInUseAreInTheMinority) {
  SimulatedServers servers({.topology = Topology::cluster, .size = 5, .subnet = fresh_subnet()});
  Client client(servers.url());
  for (const std::size_t shard : {0U, 1U}) {
    ASSERT_TRUE(client.inspect(servers.key_at(shard)).has_value());
    servers.set_cluster_down(servers.primary(shard), true);
  }
  servers.promote(*servers.replicas().front());
  for (const std::size_t shard : {0U, 2U, 3U, 4U}) servers.inform(servers.primary(shard));
  EXPECT_TRUE(servers.grants(client, 2s));
}

TEST(ClusterAtNewAddresses, IsFoundSoonAfterALongOutage) {
  for (const Millis outage : {100s, 130s, 160s}) {
    SimulatedServers former({.topology = Topology::cluster, .subnet = fresh_subnet()});
    const SimulatedServers next({.topology = Topology::cluster, .subnet = fresh_subnet()});
    sim::dns("moved.test").ip = former.primary().host().ip;
    BusyClient busy(former, "redis+cluster://moved.test", 1);
    for (const sim::Node& node : former.nodes()) sim::block(sim::Host::current(), node.host());
    sleep_for(outage);
    sim::dns("moved.test").ip = next.primary().host().ip;
    EXPECT_TRUE(eventually([&] { return next.grants(busy.client, 1s); }, 30s)) << outage.count();
  }
}

// The host name plays a load balancer. It leads to a sentinel that never learns of the failover, and then to another.
TEST(OpenSentinelConnection, IsLeftIfItsSentinelIsOutdated) {
  SimulatedServers servers({.topology = Topology::sentinel, .subnet = fresh_subnet()});
  sim::dns("sentinels.test").ip = servers.sentinels()[0].host().ip;
  Client client("redis+sentinel://sentinels.test/mymaster");
  ASSERT_TRUE(servers.grants(client, 1s));
  servers.primary().kill();
  servers.promote(*servers.replicas().front());
  servers.inform(servers.sentinels()[1]);
  sim::dns("sentinels.test").ip = servers.sentinels()[1].host().ip;
  sleep_for(10ms);
  EXPECT_TRUE(servers.grants(client, 7s));
}

TEST(OpenSentinelConnection, IsReplacedIfItHasDiedSilently) {
  SimulatedServers servers({.topology = Topology::sentinel, .subnet = fresh_subnet()});
  Client client(servers.url());
  ASSERT_TRUE(servers.grants(client, 1s));
  sleep_for(1s);
  for (const sim::Node& sentinel : servers.sentinels()) {
    for (const auto& socket : sim::connections(sentinel.host())) socket->cut(sim::Socket::Cut::silence);
  }
  servers.primary().kill();
  servers.promote(*servers.replicas().front());
  servers.inform_all();
  sleep_for(10ms);
  EXPECT_TRUE(servers.grants(client, 3s));
}

}  // namespace
}  // namespace redlease::testing_support::connection_storm
