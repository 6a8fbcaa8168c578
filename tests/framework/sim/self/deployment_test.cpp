// Tests that simulated servers lose writes, give outdated answers and slow down as real ones do. A simulation would
// miss bugs if its servers behaved better than real ones.
#include "framework/sim/server/deployment.hpp"

#include <gtest/gtest.h>

#include "framework/servers/raw_client.hpp"

namespace redlease::sim {
namespace {

using namespace std::chrono_literals;

RawClient client_of(const Node& node) { return RawClient("redis://" + node.address()); }

TEST(SimulatedDeployment, FailoverLosesUnacknowledgedWrites) {
  Deployment group({.topology = Topology::sentinel, .subnet = "10.1.0."});
  Node &former = group.primary(), &replica = *group.replicas()[0], &sentinel = group.sentinels()[0];
  const auto named = [&] { return client_of(sentinel).command({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"}); };
  replica.replication_lag = 100ms;
  RawClient client = client_of(former);
  client.set("key", "acknowledged");
  EXPECT_EQ(client.command({"WAIT", "1", "50"}).integer, 0);
  EXPECT_EQ(client.command({"WAIT", "1", "500"}).integer, 1);
  client.set("key", "lost");
  group.promote(replica);
  EXPECT_EQ(client.command({"WAIT", "1", "500"}).integer, 0);
  EXPECT_EQ(named().elements.at(0).text, former.host().ip);

  group.inform_all();
  std::this_thread::sleep_for(1s);
  EXPECT_EQ(named().elements.at(0).text, replica.host().ip);
  EXPECT_EQ(client_of(former).get("key"), "acknowledged");
  replica.restart(Node::Data::lost);
  std::this_thread::sleep_for(1s);
  EXPECT_FALSE(client_of(former).exists("key"));
}

TEST(SimulatedDeployment, MigrationMovesOneSlotAndKeepsTtl) {
  Deployment cluster({.topology = Topology::cluster, .subnet = "10.2.0."});
  Node &source = cluster.primary(2), &target = cluster.primary(0);
  const auto get_at = [](Node& node) { return client_of(node).command({"GET", "a"}).text; };
  target.host().step_wall_clock(1h);
  client_of(source).command({"SET", "a", "value", "PX", "1000"});
  cluster.begin_migration("a", 0);
  EXPECT_TRUE(cluster.migrate_key());
  EXPECT_EQ(get_at(source), "ASK 15495 " + target.address());
  EXPECT_TRUE(cluster.finish_migration());
  EXPECT_EQ(get_at(cluster.primary(1)), "MOVED 15495 " + source.address());
  EXPECT_EQ(get_at(source), "MOVED 15495 " + target.address());
  EXPECT_EQ(get_at(target), "value");
  EXPECT_EQ(cluster.shard_of("x"), 2U);  // "x" is in slot 16287, which has not moved
}

TEST(SimulatedDeployment, BusyServerReadsOnly16KilobytesOfAConnectionInEachTurn) {
  Deployment single({.subnet = "10.3.0."});
  single.primary().capacity = {.per_command = 10ms, .slow_command_per_turn = 100ms};
  RawClient client = client_of(single.primary());
  const Duration begin = now();
  client.set("key", std::string(4 * ServerLoop::max_read, 'x'));
  EXPECT_EQ((now() - begin) / 10ms, 51);  // five turns of 100 ms, and one command of 10 ms
}

}  // namespace
}  // namespace redlease::sim
