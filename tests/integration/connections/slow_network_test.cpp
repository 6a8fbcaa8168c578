// Tests calls on a slow network. The steps that a call depends on, such as asking the sentinels, looking up a slot or
// subscribing, must get as much time as the call's own timeout allows.
#include "framework/servers/simulated_servers.hpp"

namespace redlease::testing_support {
namespace {

TEST(SlowNetwork, SentinelDiscoveryGetsTheOpTimeout) {
  SimulatedServers group(sim::Topology::sentinel, 1);
  group.sentinels()[0].host().latency = 600ms;
  Client client(group.url());
  // This call times out. Its query to the sentinel is still running when the next call begins.
  EXPECT_FALSE(group.grants(client, 50ms));
  EXPECT_TRUE(group.grants(client, 20s));
}

TEST(SlowNetwork, NewClientWaitsForADistantSentinel) {
  SimulatedServers group(sim::Topology::sentinel, 2);
  group.promote(*group.replicas().front());
  group.inform(group.sentinels()[1]);
  group.sentinels()[1].host().latency = 100ms;
  Client client(group.url());
  EXPECT_TRUE(group.grants(client, 30s));
}

TEST(SlowNetwork, SlotLookupGetsTheOpTimeout) {
  SimulatedServers cluster(sim::Topology::cluster, 1);
  for (const sim::Node& node : cluster.nodes()) node.host().latency = 700ms;
  Client client(cluster.url());
  EXPECT_TRUE(cluster.grants(client, 20s));
}

TEST(SlowNetwork, FirstTryAtADistantClusterNeedsOnlyOneSeed) {
  SimulatedServers cluster(sim::Topology::cluster);
  for (const sim::Node& node : cluster.nodes()) node.host().latency = 80ms;
  Client client("redis+cluster://" + cluster.primary(1).address());
  EXPECT_TRUE(cluster.grants(client, 1s));
}

TEST(SlowNetwork, FirstTryAtADistantClusterGetsPastAHungSeed) {
  SimulatedServers cluster(sim::Topology::cluster);
  (void)Client(cluster.url()).acquire(cluster.key_at(0));  // the server now has the scripts, which saves a round trip
  for (const sim::Node& node : cluster.nodes()) node.host().latency = 80ms;
  cluster.primary(1).host().pause();
  Client client(fmt::format("redis+cluster://{},{}", cluster.primary(1).address(), cluster.primary(2).address()));
  EXPECT_TRUE(cluster.grants(client, 1s));
}

TEST(SlowNetwork, SharedSubscriptionGetsTheOpTimeout) {
  const RedisServer server;
  FaultProxy network(server.url());
  Client client(network.url());
  const Lease lease = acquire_lease(client, "job");
  network.on_new({.down = {.delay = 1'200ms}});
  const std::jthread waiter([&](const std::stop_token& stop) {
    (void)client.try_acquire<Lease>("job", {.wait = 60s, .op_timeout = 10s}, stop);
  });
  RawClient raw(server.unix_url());
  EXPECT_TRUE(eventually([&] { return !raw.command({"PUBSUB", "CHANNELS"}).elements.empty(); }, 30s));
}

TEST(SlowNetwork, CallsWithoutLeaseOptionsGetTheCallTimeout) {
  const RedisServer server;
  FaultProxy network(server.url());
  network.delay(300ms);
  EXPECT_FALSE(Client(network.url(), {.call_timeout = 100ms}).ping().has_value());
  EXPECT_TRUE(Client(network.url(), {.call_timeout = 20s}).inspect("job").has_value());
  EXPECT_TRUE(validate(ClientOptions{.call_timeout = 0ms}));
}

}  // namespace
}  // namespace redlease::testing_support
