// Shows that a failover while a cluster moves a slot can lose a lease, even with ClientOptions::acks. Two clients then
// hold the lease, but the second one must get the higher fencing token.
#include "framework/fixtures/leases.hpp"
#include "framework/servers/test_cluster.hpp"

namespace redlease::testing_support::cluster_resharding {
namespace {

class ClusterResharding : public ::testing::Test {
 protected:
  // Automatic failovers are turned off, so that a node which stalls by chance does not cause one.
  TestCluster cluster{3, true, nullptr, {"cluster-replica-no-failover yes"}, true};
  const std::string key{cluster.key_at(0)};
  Client holder{cluster.url(), {.acks = 1}};
  Lease lease{acquire_lease(holder, key, with_op_timeout(5s, 300s))};
};

TEST_F(ClusterResharding, FenceGrowsIfTheSourceFailsOver) {
  cluster.begin_move(key, 1);
  cluster.move_keys(key, 1);
  cluster.fail_over(3);
  if (contains(RawClient(cluster.node(3).unix_url()).command({"CLUSTER", "NODES"}).text, "->-")) {
    GTEST_SKIP() << "this server replicates the state of a migration";
  }
  Client rival(cluster.url(), {.acks = 1});
  EXPECT_GT(fence_of(acquire_lease(rival, key, with_op_timeout(5s))), fence_of(lease));
  EXPECT_TRUE(lease.held());
}

TEST_F(ClusterResharding, FenceGrowsIfTheTargetDiesBeforeItsReplicaHasTheKeys) {
  cluster.begin_move(key, 1);
  cluster.proxy(1).withhold_replies();  // stops the replication from node 1, which goes through this proxy
  cluster.move_keys(key, 1);
  try {
    cluster.end_move(key, 1);
  } catch (const std::runtime_error& error) {
    if (!contains(error.what(), "NOREPLICAS")) throw;
    GTEST_SKIP() << "this server ends a migration only when the replicas have it";
  }
  ASSERT_TRUE(eventually([&] { return cluster.owner(key, 4) == 1 && cluster.owner(key, 2) == 1; }, 30s));
  RawClient(cluster.node(4).unix_url()).config_set("cluster-replica-no-failover", "no");
  cluster.node(1).kill();
  ASSERT_TRUE(eventually([&] { return cluster.owner(key, 2) == 4; }, 60s));
  Client rival(cluster.url(2));
  EXPECT_GT(fence_of(acquire_lease(rival, key, with_op_timeout(5s))), fence_of(lease));
  EXPECT_TRUE(lease.held());
}

}  // namespace
}  // namespace redlease::testing_support::cluster_resharding
