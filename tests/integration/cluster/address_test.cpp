// Tests what a Client does when the address of a cluster node leads to a different server, or to no server at all.
#include <fmt/format.h>

#include <filesystem>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/test_cluster.hpp"

namespace redlease::testing_support::cluster_address {
namespace {

const LeaseOptions long_timeout = with_op_timeout(20s, 300s);

// The ACL rules of docs/acl.md. The user "documented" also has the extra rules for a cluster. The user "minimal" lacks
// them, and so cannot read the slot map.
const std::string rules =
    "on >pw ~* +eval +evalsha +get +set +del +pttl +pexpire +pexpireat +exists +time +zadd +zcard +zpopmin +zrange "
    "+zrank +zrem +zscore "
    "+hmget +hgetall +hget +hset +hdel +publish +subscribe +unsubscribe +pubsub|numsub +pubsub|shardnumsub +ping "
    "+client|setname";
const std::vector<std::string> users{"user minimal " + rules + " +hello",
                                     "user documented " + rules + " +cluster|slots +asking"};

std::string url_of(const std::vector<std::uint16_t>& ports, std::string_view user = "documented") {
  std::string url = fmt::format("redis+cluster://{}:pw@", user);
  for (const auto port : ports) url += fmt::format("127.0.0.1:{},", port);
  url.pop_back();
  return url;
}

// Makes the proxy's address lead to the server `by`, as if that server had taken over a node's IP address.
void reuse_address(FaultProxy& address, const RedisServer& by) {
  address.retarget(by.url());
  address.cut_all();
}

void expect_no_scripts(const RedisServer& server) {
  EXPECT_FALSE(contains(RawClient(server.unix_url()).command({"INFO", "commandstats"}).text, "cmdstat_eval"));
}

void expect_busy(Client& client, const std::string& key) {
  const auto result = client.try_acquire<Lease>(key, long_timeout);
  EXPECT_EQ(result.outcome(), AcquireOutcome::busy) << describe(result);
}

TEST(ClusterAddress, IdleClientsFindThePromotedReplica) {
  auto config = users;
  // Turn off automatic failover, so that a slow test machine cannot trigger one.
  config.emplace_back("cluster-replica-no-failover yes");
  TestCluster cluster(3, true, nullptr, config, true), other(1, false, nullptr, users);
  const RedisServer plain(users), without_cluster_rules({"user documented " + rules}),
      other_password({"requirepass x"});
  const std::vector<std::pair<const RedisServer*, std::string>> cases{{&plain, "documented"},
                                                                      {&without_cluster_rules, "documented"},
                                                                      {&other_password, "documented"},
                                                                      {&other.node(0), "documented"},
                                                                      {&plain, "minimal"}};
  const std::string key = cluster.key_at(0);
  std::deque<Client> idle;
  for (const auto& [server, user] : cases) {
    // A user who may read the slot map learns of the other nodes from it, so node 0, whose address will be reused, is
    // enough as a seed. The user "minimal" needs a second seed.
    idle.emplace_back(user == "minimal" ? url_of({cluster.port(0), cluster.port(1)}, user) : url_of({cluster.port(0)}));
    ASSERT_EQ(acquire_lease(idle.back(), key, long_timeout).release(), ReleaseOutcome::released);
  }

  Client holder(cluster.url(1));
  Lease lease = acquire_lease(holder, key, long_timeout);
  cluster.fail_over(3);
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  cluster.node(0).kill();
  for (std::size_t i = 0; i < cases.size(); ++i) {
    SCOPED_TRACE(i);
    reuse_address(cluster.proxy(0), *cases[i].first);
    expect_busy(idle[i], key);
    expect_no_scripts(*cases[i].first);
  }
}

TEST(ClusterAddress, RedirectionToAnotherServerIsNotFollowed) {
  TestCluster cluster(2, false, nullptr, users, true), other(1, false, nullptr, users);
  RedisServer plain(users);
  for (const RedisServer* stranger : {&plain, &other.node(0)}) {
    const std::string key = cluster.key_at(0);
    Client holder(url_of({cluster.port(0)})), rival(url_of({cluster.port(0)}));
    Lease lease = acquire_lease(holder, key, with_op_timeout(1s, 300s));
    expect_busy(rival, key);
    cluster.begin_move(key, 1);
    cluster.move_keys(key, 1);
    reuse_address(cluster.proxy(1), *stranger);
    // The slot is still migrating, so the old node redirects this renewal with ASK.
    EXPECT_NE(lease.renew(), RenewOutcome::renewed);
    cluster.end_move(key, 1);
    // The migration is complete, so the old node redirects this acquire with MOVED.
    EXPECT_NE(outcome_of(rival.try_acquire<Lease>(key, with_op_timeout(500ms))), AcquireOutcome::acquired);
    expect_no_scripts(*stranger);
    reuse_address(cluster.proxy(1), cluster.node(1));
    EXPECT_TRUE(eventually([&] { return lease.renew() == RenewOutcome::renewed; }, 20s));
  }
}

TEST(ClusterAddress, MostSeedsDecideWhichClusterIsMeant) {
  TestCluster cluster(1, false, nullptr, users), other(1, false, nullptr, users);
  FaultProxy first(other.node(0).url()), second(cluster.node(0).url()), third(cluster.node(0).url());
  Client holder(cluster.url()), client(url_of({first.port(), second.port(), third.port()}));
  Lease lease = acquire_lease(holder, "job", long_timeout);
  expect_busy(client, "job");
  EXPECT_TRUE(eventually([&] {
    const auto tie = Client(url_of({first.port(), second.port()})).ping();
    return !tie.has_value() && contains(tie.error().detail, "only nodes of one cluster");
  }));
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);

  cluster.node(0).kill();
  EXPECT_NE(outcome_of(client.try_acquire<Lease>("job", with_op_timeout(1s))), AcquireOutcome::acquired);
  expect_no_scripts(other.node(0));

  // Now two of the three seeds lead to the other cluster, as if the original one had been rebuilt.
  reuse_address(second, other.node(0));
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", long_timeout)), AcquireOutcome::acquired);
}

TEST(ClusterAddress, FragmentedSlotMapIsRead) {
  TestCluster cluster(1);
  std::vector<std::string> gaps{"CLUSTER", "DELSLOTS"};
  for (int slot = 0; slot < 4'000; slot += 2) gaps.push_back(std::to_string(slot));
  ASSERT_EQ(RawClient(cluster.node(0).unix_url()).command(gaps).text, "OK");
  // The key "foo" is in slot 12182, which is still served.
  const auto result = Client(cluster.url()).try_acquire<Lease>("foo", long_timeout);
  EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
}

TEST(ClusterAddress, PrimaryWithoutAddressCostsOnlyItsOwnSlots) {
  TestCluster cluster;
  const std::string lost = cluster.key_at(0), kept = cluster.key_at(1);
  const std::string id = RawClient(cluster.node(0).unix_url()).command({"CLUSTER", "MYID"}).text;
  cluster.node(0).kill();
  ASSERT_TRUE(std::filesystem::remove(cluster.node(0).dir() + "/nodes.conf"));
  cluster.node(0).restart();
  for (const std::size_t i : {1U, 2U}) {
    RawClient node(cluster.node(i).unix_url());
    ASSERT_TRUE(eventually([&] { return contains(node.command({"CLUSTER", "NODES"}).text, "noaddr"); }, 30s));
  }
  Client client(cluster.url());
  const auto result = client.try_acquire<Lease>(kept, long_timeout);
  EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
  Error error;
  const auto names_the_setting = [&] {
    error = error_of(client.try_acquire<Lease>(lost, with_op_timeout(300ms)));
    return contains(error.detail, "cluster-config-file");
  };
  EXPECT_TRUE(eventually(names_the_setting)) << error.detail;
  expect_helpful_error(error, lost, id);
}

}  // namespace
}  // namespace redlease::testing_support::cluster_address
