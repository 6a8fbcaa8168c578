// What a call needs in the background gets as much time as the call allows.
#include <thread>

#include "deployment/lone_sentinel.hpp"

namespace redlease::testing_support::slow_network {

TEST(SlowNetwork, SentinelDiscoveryGetsTheOpTimeout) {
  const RedisServer primary;
  const LoneSentinel sentinel(primary);
  FaultProxy network(sentinel.url());
  network.delay(600ms);
  Client client(sentinel_url(network.port()));
  EXPECT_FALSE(acquires_at(client, primary, 50ms));  // its query is still running when the next call begins
  EXPECT_TRUE(acquires_at(client, primary, 20s));
}

TEST(SlowNetwork, NewClientWaitsForADistantSentinel) {
  const RedisServer former, primary;
  const LoneSentinel stale(former, 1), informed(primary, 2);
  FaultProxy network(informed.url());
  network.delay(100ms);
  Client client(fmt::format("redis+sentinel://127.0.0.1:{},127.0.0.1:{}/mymaster", stale.port(), network.port()));
  EXPECT_TRUE(acquires_at(client, primary, 30s));
}

TEST(SlowNetwork, SlotLookupGetsTheOpTimeout) {
  const RedisServer node({"cluster-enabled yes", "cluster-announce-ip 127.0.0.1"});
  std::vector<std::string> add_slots{"CLUSTER", "ADDSLOTS"};
  for (int slot = 0; slot < 16'384; ++slot) add_slots.push_back(std::to_string(slot));
  ASSERT_EQ(RawClient(node.unix_url()).command(add_slots).text, "OK");
  FaultProxy network(node.url());
  network.delay(700ms);
  Client client(fmt::format("redis+cluster://127.0.0.1:{}", network.port()));
  EXPECT_TRUE(acquires_at(client, node, 20s));
}

TEST(SlowNetwork, SharedSubscriptionGetsTheOpTimeout) {
  const RedisServer server;
  FaultProxy network(server.url());
  Client client(network.url());
  const Lease lease = taken(client, "job");
  network.on_new({.down = {.delay = 1'200ms}});
  const std::jthread waiter(
      [&](const std::stop_token& stop) { (void)client.acquire("job", {.wait = 60s, .op_timeout = 10s}, stop); });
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

}  // namespace redlease::testing_support::slow_network
