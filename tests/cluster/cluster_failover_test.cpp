// Leases on a node that is replaced by its replica.
#include <atomic>
#include <thread>
#include <vector>

#include "lease/promise_support.hpp"
#include "support/in_time.hpp"
#include "support/temp_dir.hpp"
#include "test_cluster.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ClusterFailover : public ::testing::Test {
 protected:
  // Until the replica has the slots, as another node says.
  Millis until_replaced() {
    const Stopwatch watch;
    EXPECT_TRUE(eventually([&] { return cluster.owner(key, 1) == 3; }, 30s));
    return watch.elapsed_ms();
  }
  Millis until_granted() {
    const Stopwatch watch;
    for (int i = 0;; ++i) {
      const Stopwatch attempt;
      const AcquireResult result = client.try_acquire("{" + key + "}" + std::to_string(i), limited(300ms, 5s));
      EXPECT_IN_TIME(attempt.elapsed_ms(), 600ms) << describe(result);
      if (result.outcome() == AcquireOutcome::acquired || watch.elapsed() > 30s) return watch.elapsed_ms();
    }
  }
  // Until the replica has this key too.
  void await_copy(const std::string& of) {
    RawClient replica(cluster.node(3).unix_url());
    replica.command({"READONLY"});
    ASSERT_TRUE(eventually([&] { return replica.command({"EXISTS", of}).integer == 1; }));
  }
  bool renewed_again(LeaseGuard& guard) {
    const Deadline deadline = guard.deadline();
    return eventually([&] { return guard.deadline() > deadline; }, 15s);
  }

  TestCluster cluster{3, true};
  const std::string key{cluster.key_at(0)}, elsewhere{cluster.key_at(1)};
  Client client{cluster.url()};
};

// Connecting and asking for the slots takes three round trips, and so more than the 300 ms that a node gets at first.
TEST(HighLatencyCluster, DistantClientFindsReplacementOfDeadNode) {
  TestCluster cluster{3, true, nullptr, {}, true};
  for (std::size_t i = 0; i < cluster.size(); ++i) cluster.proxy(i).delay(90ms);
  Client client(cluster.url());
  const std::string key = cluster.key_at(0);
  ASSERT_EQ(client.try_acquire(key, limited(5s)).outcome(), AcquireOutcome::acquired);
  cluster.node(0).kill();
  const auto again = [&] { return client.try_acquire("{" + key + "}again", limited(3s)).outcome(); };
  EXPECT_TRUE(eventually([&] { return again() == AcquireOutcome::acquired; }, 30s));
}

TEST_F(ClusterFailover, ServiceResumesWithinASecondAfterNodeCrash) {
  LeaseGuard guard(client, key, {.ttl = 15s}), other(client, elsewhere, {.ttl = 1'500ms});
  const FencingToken fence = guard.fencing_token();
  std::atomic<bool> had_turn{false};
  std::jthread waiter([&] { had_turn = client.acquire(key, {.ttl = 6s, .wait = 60s}).lease().has_value(); });
  ASSERT_TRUE(eventually([&] { return client.inspect(key).value().waiters == 1; }));
  await_copy(queue_of(key));
  cluster.node(0).kill();
  std::cout << "the cluster needed " << until_replaced().count() << " ms\n";
  const Millis back = until_granted();
  EXPECT_IN_TIME(back, 1'000ms);
  std::cout << "and we " << back.count() << " ms more\n";
  EXPECT_TRUE(other.held()) << "a dead node delays the renewals at the others";
  EXPECT_TRUE(guard.held());
  EXPECT_TRUE(renewed_again(guard)) << "it is not renewed any more";
  const Stopwatch watch;
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  waiter.join();
  EXPECT_TRUE(had_turn);
  EXPECT_IN_TIME(watch.elapsed(), 2s);
  EXPECT_GT(fence_of(taken(client, key)), to_integer(fence));
}

TEST_F(ClusterFailover, HungNodeIsAbandonedAndNeverUsedAgain) {
  Lease lease = taken(client, key, {.ttl = 60s});
  await_copy(key);
  cluster.node(0).pause();
  until_replaced();
  EXPECT_IN_TIME(until_granted(), 1'500ms);
  cluster.node(0).resume();
  for (int i = 0; i < 200; ++i) {
    const std::string name = "{" + key + "}after-" + std::to_string(i);
    const Lease mine = taken(client, name, {.ttl = 60s});
    ASSERT_TRUE(RawClient(cluster.node(3).unix_url()).exists(name));
  }
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
}

TEST_F(ClusterFailover, GracefulFailoverIsFollowedImmediately) {
  LeaseGuard guard(client, key, {.ttl = 10s});
  EXPECT_TRUE(renewed_again(guard));
  const auto open = entries("/proc/self/fd");
  for (const std::size_t next : {3U, 0U}) {
    cluster.fail_over(next);
    EXPECT_IN_TIME(until_granted(), 1'000ms);
    EXPECT_TRUE(renewed_again(guard));
    EXPECT_TRUE(eventually([&] { return client.inspect(key).has_value() && entries("/proc/self/fd") <= open; }))
        << "descriptors of the former node stay open";
  }
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
}

}  // namespace
}  // namespace redlease
