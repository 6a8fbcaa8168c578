// Tests the cluster behaviour that needs real nodes instead of simulated ones, such as MIGRATE, ACL permissions, and a
// seed node that has left its cluster.
#include <array>
#include <atomic>
#include <future>
#include <iostream>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/cluster_node.hpp"
#include "framework/servers/test_cluster.hpp"

namespace redlease::testing_support {
namespace {

class ClusterNodes : public ::testing::Test {
 protected:
  static TestCluster& shared() {
    static TestCluster cluster;
    return cluster;
  }
  // Returns whether the key `name` exists on any node.
  bool key_exists(const std::string& name) {
    // During a migration, a node may have the key before it owns the slot. It then answers only after ASKING.
    for (std::size_t i = 0; i < cluster.size(); ++i) {
      RawClient node(cluster.node(i).unix_url());
      node.command({"ASKING"});
      if (node.command({"EXISTS", name}).integer == 1) return true;
    }
    return false;
  }

  TestCluster& cluster{shared()};
  const std::string key{cluster.key_at(0)};
};

TEST_F(ClusterNodes, HandOverStaysInItsShardAndFollowsItsSlot) {
  RawClient first(cluster.node(0).unix_url()), second(cluster.node(1).unix_url()), third(cluster.node(2).unix_url());
  const auto shard_channels = [](RawClient& node) { return node.command({"PUBSUB", "SHARDCHANNELS"}); };
  if (shard_channels(first).kind == RawReply::Kind::error) GTEST_SKIP() << "the server has no shard channels";
  const auto broadcasts = [&] {
    const std::string info = third.command({"CLUSTER", "INFO"}).text;
    const std::size_t at = info.find("messages_publish_received");
    return at == info.npos ? std::string() : info.substr(at, info.find('\r', at) - at);
  };
  const std::string before = broadcasts();
  const Client client(cluster.url());
  auto holder = client.acquire<Lease>(key, with_op_timeout(10s));
  auto waiter =
      std::async(std::launch::async, [&] { return client.try_acquire<Lease>(key, {.wait = 1min, .op_timeout = 10s}); });
  EXPECT_TRUE(eventually([&] { return shard_channels(first).elements.size() == 1; }, 20s));
  cluster.move(key, 1);
  EXPECT_TRUE(eventually([&] { return shard_channels(second).elements.size() == 1; }, 20s));
  EXPECT_EQ(holder.release(), ReleaseOutcome::released);
  EXPECT_EQ(outcome_of(waiter.get()), AcquireOutcome::acquired);
  EXPECT_EQ(broadcasts(), before);
  cluster.move(key, 0);
}

// Nine workers contend for three leases, which are all in one slot that keeps migrating. Each holder checks that it is
// alone, and that its fence is higher than that of the previous holder.
TEST_F(ClusterNodes, RepeatedMigrationNeitherDuplicatesNorLosesLeases) {
  struct Resource {
    std::string name;
    std::atomic<int> inside{0};
    std::atomic<std::uint64_t> fence{0};
  };
  std::array<Resource, 3> resources;
  for (std::size_t i = 0; i < resources.size(); ++i) resources[i].name = "{" + key + "}:" + std::to_string(i);
  std::atomic<bool> over{false};
  std::atomic<int> turns{0}, together{0}, backwards{0}, lost{0}, refused{0};
  std::vector<std::jthread> workers;
  for (std::size_t i = 0; i < 9; ++i) {
    workers.emplace_back([&, i] {
      Client own(cluster.url(i % 3));
      Resource& resource = resources[i % resources.size()];
      while (!over) {
        try {
          LeaseGuard guard(own, resource.name, {.wait = 60s, .op_timeout = 10s});
          if (++resource.inside != 1) ++together;
          const auto fence = to_integer(guard.fencing_token());
          if (resource.fence.exchange(fence) >= fence) ++backwards;
          std::this_thread::sleep_for(2ms);
          --resource.inside;
          lost += guard.held() ? 0 : 1;
          ++turns;
        } catch (const AcquireError& error) {
          if (++refused == 1) std::cout << error.what() << '\n';
        }
      }
    });
  }
  std::size_t to = 0;
  int moves = 0;
  for (const Deadline end = deadline_in(60s); (moves < 40 || turns <= moves) && LeaseClock::now() < end; ++moves) {
    to = (to + 1) % 3;
    cluster.begin_move(key, to);
    std::this_thread::sleep_for(10ms);
    cluster.move_keys(key, to);
    std::this_thread::sleep_for(10ms);
    cluster.move_keys(key, to);
    cluster.end_move(key, to);
    std::this_thread::sleep_for(50ms);
  }
  over = true;
  workers.clear();
  std::cout << turns << " turns, " << moves << " moves\n";
  EXPECT_EQ(together, 0) << "two holders at once";
  EXPECT_EQ(backwards, 0);
  EXPECT_EQ(lost, 0);
  EXPECT_EQ(refused, 0);
  EXPECT_GT(turns, moves);
  for (const Resource& resource : resources) EXPECT_FALSE(key_exists(resource.name));
}

// A client that may not run CLUSTER SLOTS still finds the right node by following redirections.
TEST_F(ClusterNodes, AUserWhoMayNotListTheSlotsIsRedirected) {
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    RawClient(cluster.node(i).unix_url())
        .command({"ACL", "SETUSER", "plain", "on", ">" + test_password, "~*", "&*", "+@all", "-cluster"});
  }
  std::string url = cluster.url();
  url.insert(url.find("//") + 2, "plain:" + test_password + "@");
  Client plain(url);
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    const std::string name = cluster.key_at(i);
    Lease lease = acquire_lease(plain, name, with_op_timeout(10s));
    cluster.move(name, (i + 1) % 3);
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
    EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  }
}

TEST_F(ClusterNodes, ASeedThatHasLeftTheClusterDelaysNobody) {
  const RedisServer left(cluster_node());
  const std::string seed = "redis+cluster://127.0.0.1:" + std::to_string(left.port());
  Client one(seed + ",127.0.0.1:" + std::to_string(cluster.node(1).port()));
  EXPECT_EQ(outcome_of(one.try_acquire<Lease>(key, with_op_timeout(10s))), AcquireOutcome::acquired);
  const Error error = error_of(Client(seed).try_acquire<Lease>(key, with_op_timeout(3s)));
  EXPECT_EQ(error.code, Errc::not_ready) << error.detail;
  EXPECT_TRUE(contains(error.detail, "knows no node that has slots")) << error.detail;
}

}  // namespace
}  // namespace redlease::testing_support
