// Leases whose slots move from node to node.
#include <array>
#include <atomic>
#include <thread>
#include <vector>

#include "lease/promise_support.hpp"
#include "service/listener.hpp"
#include "store/cluster/slots.hpp"
#include "support/in_time.hpp"
#include "support/scripted_server.hpp"
#include "test_cluster.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ClusterSlotMigration : public ::testing::Test {
 protected:
  static TestCluster& shared() {
    static TestCluster cluster;
    return cluster;
  }
  bool stands(const std::string& name) {
    // ASKING, since the key may be there before its slot.
    for (std::size_t i = 0; i < cluster.size(); ++i) {
      RawClient node(cluster.node(i).unix_url());
      node.command({"ASKING"});
      if (node.command({"EXISTS", name}).integer == 1) return true;
    }
    return false;
  }
  bool renewed_again(LeaseGuard& guard) {
    const Deadline deadline = guard.deadline();
    return eventually([&] { return guard.deadline() > deadline; }, 10s);
  }

  TestCluster& cluster{shared()};
  const std::string key{cluster.key_at(0)};
  Client client{cluster.url()};
};

TEST_F(ClusterSlotMigration, EachLeaseIsAtTheNodeThatHasItsSlot) {
  Client other(cluster.url(2));  // knows only the last node at first
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    const std::string name = cluster.key_at(i);
    Lease lease = taken(client, name);
    EXPECT_TRUE(RawClient(cluster.node(i).unix_url()).exists(name));
    EXPECT_EQ(other.try_acquire(name).outcome(), AcquireOutcome::busy);
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
    EXPECT_EQ(lease.release(), ReleaseOutcome::released);
    EXPECT_EQ(other.try_acquire(name).outcome(), AcquireOutcome::acquired);
  }
}

TEST_F(ClusterSlotMigration, LeaseMigratesWithItsSlot) {
  LeaseGuard guard(client, key, {.ttl = 2s});
  Lease lease = taken(client, "{" + key + "}:other", {.ttl = 60s});
  const auto fence = to_integer(guard.fencing_token());
  for (const std::size_t to : {1U, 2U, 0U}) {
    cluster.move(key, to);
    const Stopwatch watch;
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
    EXPECT_IN_TIME(watch.elapsed(), 300ms);
    EXPECT_TRUE(renewed_again(guard));
    EXPECT_EQ(busy_of(client.try_acquire(key)).holder, client.inspect(key).value().holder);
  }
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_GT(fence_of(taken(client, key)), fence);
}

// The slot is between two nodes for longer than several ttls: with the lease's keys at the first, then at the second.
TEST_F(ClusterSlotMigration, LeaseIsHeldAndReleasedDuringSlotMigration) {
  const std::string names[]{key, "{" + key + "}:a", "{" + key + "}:b"};
  LeaseGuard guard(client, names[0], {.ttl = 1'200ms});
  LeaseGuard at_first(client, names[1], {.ttl = 1'200ms}), at_second(client, names[2], {.ttl = 1'200ms});
  cluster.begin_move(key, 1);
  std::this_thread::sleep_for(3s);
  EXPECT_TRUE(guard.held()) << "lost while its keys were at the first node";
  EXPECT_EQ(at_first.release(), ReleaseOutcome::released);
  EXPECT_FALSE(stands(names[1]));
  cluster.move_keys(key, 1);
  std::this_thread::sleep_for(3s);
  EXPECT_TRUE(guard.held()) << "lost while its keys were at the second node";
  EXPECT_TRUE(stands(names[0]));
  EXPECT_EQ(at_second.release(), ReleaseOutcome::released);
  EXPECT_FALSE(stands(names[2]));
  cluster.end_move(key, 1);
  EXPECT_TRUE(renewed_again(guard));
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_EQ(client.try_acquire(names[1]).outcome(), AcquireOutcome::acquired);
}

TEST_F(ClusterSlotMigration, AcquireWaitsForSlotMigration) {
  cluster.begin_move(key, 2);
  const Stopwatch watch;
  std::jthread later([&] {
    std::this_thread::sleep_for(200ms);
    cluster.end_move(key, 2);
  });
  const AcquireResult result = client.try_acquire(key, limited(5s));
  EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
  EXPECT_GE(watch.elapsed(), 150ms);
}

TEST_F(ClusterSlotMigration, StuckMigrationErrorNamesTheSlot) {
  const Lease held = taken(client, key);
  cluster.begin_move(key, 2);
  for (const std::string& name : {key, "{" + key + "}:free"}) {
    const Stopwatch watch;
    const Error error = error_of(client.try_acquire(name, limited(1s)));
    EXPECT_IN_TIME(watch.elapsed(), 1'300ms);
    EXPECT_EQ(error.code, Errc::not_ready) << error.detail;
    expect_for_people(error, name, "127.0.0.1:" + std::to_string(cluster.node(name == key ? 0 : 0).port()));
    EXPECT_TRUE(contains(error.detail, "Slot " + std::to_string(detail::slot_of(key)))) << error.detail;
    std::cout << error.detail << '\n';
  }
  const auto before = RawClient(cluster.node(0).unix_url()).info("total_commands_processed");
  (void)client.try_acquire(key, limited(1s));
  const auto behind = RawClient(cluster.node(0).unix_url()).info("total_commands_processed");
  EXPECT_LE(std::stol(behind) - std::stol(before), 60) << "it asks without a pause";
  cluster.move_keys(key, 2);
  cluster.end_move(key, 2);
}

TEST_F(ClusterSlotMigration, WaitersFollowSlotAndKeepOrder) {
  Lease lease = taken(client, key, {.ttl = 60s});
  std::atomic<int> turns{0};
  std::vector<std::jthread> waiters;
  std::atomic<bool> in_order{true};
  for (int i = 0; i < 4; ++i) {
    waiters.emplace_back([&, i] {
      auto mine = client.acquire(key, {.ttl = 6s, .wait = 40s}).lease();
      if (turns.fetch_add(1) != i) in_order = false;
      if (mine) (void)mine->release();
    });
    EXPECT_TRUE(eventually([&] { return client.inspect(key).value().waiters == std::size_t(i) + 1; }));
  }
  cluster.move(key, 1);
  std::this_thread::sleep_for(1'200ms);  // each asks within a heartbeat
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  const Stopwatch watch;
  waiters.clear();
  EXPECT_EQ(turns, 4);
  EXPECT_TRUE(in_order);
  EXPECT_IN_TIME(watch.elapsed(), 500ms) << "they are not woken at the new node";
  EXPECT_FALSE(stands(key));
}

// Nobody has told the waiters yet that the slot has moved.
TEST_F(ClusterSlotMigration, ReleaseDuringMigrationStrandsNoWaiter) {
  Lease lease = taken(client, key, {.ttl = 60s});
  std::atomic<int> turns{0};
  std::vector<std::jthread> waiters;
  for (int i = 0; i < 3; ++i) {
    waiters.emplace_back([&] {
      Client own(cluster.url());
      auto mine = own.acquire(key, {.ttl = 6s, .wait = 40s}).lease();
      if (mine && mine->release() == ReleaseOutcome::released) ++turns;
    });
  }
  EXPECT_TRUE(eventually([&] { return client.inspect(key).value().waiters == 3; }));
  cluster.move(key, 1);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  const Stopwatch watch;
  waiters.clear();
  EXPECT_EQ(turns, 3);
  EXPECT_IN_TIME(watch.elapsed(), 3s);
  std::cout << "all had their turns after " << watch.elapsed_ms().count() << " ms\n";
}

TEST_F(ClusterSlotMigration, AWaiterThatGivesUpLeavesNothing) {
  Lease lease = taken(client, key, {.ttl = 60s});
  std::jthread waiter([&] {
    EXPECT_EQ(without_doubt([&] { return client.acquire(key, {.wait = 2s}); }).outcome(), AcquireOutcome::busy);
  });
  EXPECT_TRUE(eventually([&] { return client.inspect(key).value().waiters == 1; }));
  cluster.move(key, 1);
  waiter.join();
  EXPECT_EQ(client.inspect(key).value().waiters, 0U);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_FALSE(stands(key));
}

// Each holder stores its fence and compares it with the last one. All leases are in one slot, which moves all the time.
TEST_F(ClusterSlotMigration, RepeatedMigrationNeitherDuplicatesNorLosesLeases) {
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
          LeaseGuard guard(own, resource.name, {.ttl = 3s, .wait = 20s});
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
  for (const Resource& resource : resources) EXPECT_FALSE(stands(resource.name));
}

TEST_F(ClusterSlotMigration, ClaimIsWithdrawnAtNewSlotOwner) {
  std::optional<Claim> claim;
  // The node refuses the request if it resumes more than 50 ms after the timeout.
  const auto granted_in_doubt = [&] {
    claim.reset();
    (void)taken(client, cluster.key_at(0));  // a connection, and the script
    Stopped stopped(cluster.node(0));
    claim = client.try_acquire(key, limited(200ms)).claim();
    stopped.go_on();
    return claim && eventually([&] { return stands(key); }, 1s);
  };
  ASSERT_TRUE(eventually(granted_in_doubt, 20s));
  cluster.move(key, 1);
  EXPECT_EQ(client.try_acquire(key).outcome(), AcquireOutcome::busy);
  EXPECT_EQ(std::move(*claim).withdraw(2s), ReleaseOutcome::released);
  EXPECT_FALSE(stands(key));
}

TEST_F(ClusterSlotMigration, NamesWithTwoSlotsAreRefused) {
  for (const std::string name : {"a{b", "{}job"}) {
    const Error error = error_of(client.acquire(name, {.wait = 5s}));
    EXPECT_EQ(error.code, Errc::unsupported) << error.detail;
    expect_for_people(error, name, "slots");
  }
}

// Without permission for CLUSTER SLOTS, the nodes' redirections are enough.
TEST_F(ClusterSlotMigration, AUserWhoMayNotListTheSlotsIsRedirected) {
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    RawClient(cluster.node(i).unix_url())
        .command({"ACL", "SETUSER", "plain", "on", ">" + secret, "~*", "&*", "+@all", "-cluster"});
  }
  std::string url = cluster.url();
  url.insert(url.find("//") + 2, "plain:" + secret + "@");
  Client plain(url);
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    const std::string name = cluster.key_at(i);
    Lease lease = taken(plain, name);
    cluster.move(name, (i + 1) % 3);
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
    EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  }
}

TEST_F(ClusterSlotMigration, SeedsThatAreDownDelayNobody) {
  const ClosedPort closed;
  const std::string down = "127.0.0.1:" + std::to_string(closed.port());
  const std::string up = "127.0.0.1:" + std::to_string(cluster.node(1).port());
  Client one("redis+cluster://" + down + "," + up);
  const Stopwatch watch;
  EXPECT_EQ(one.try_acquire(key).outcome(), AcquireOutcome::acquired);
  EXPECT_IN_TIME(watch.elapsed(), 500ms);
  Client none("redis+cluster://" + down);
  const Error error = error_of(none.try_acquire(key));
  EXPECT_EQ(error.code, Errc::connect_failed) << error.detail;
  expect_for_people(error, key, down);
}

TEST_F(ClusterSlotMigration, ASeedThatHasLeftTheClusterDelaysNobody) {
  const RedisServer left({"cluster-enabled yes"});
  const std::string seed = "redis+cluster://127.0.0.1:" + std::to_string(left.port());
  Client one(seed + ",127.0.0.1:" + std::to_string(cluster.node(1).port()));
  EXPECT_EQ(one.try_acquire(key).outcome(), AcquireOutcome::acquired);
  const Error error = error_of(Client(seed).try_acquire(key));
  EXPECT_EQ(error.code, Errc::not_ready) << error.detail;
  EXPECT_TRUE(contains(error.detail, "knows no node that has slots")) << error.detail;
}

// As on Kubernetes, where a pod's name goes with it.
TEST_F(ClusterSlotMigration, SlotMapIsRefreshedIfNodeNameStopsResolving) {
  std::atomic<int> asked{0};
  const ScriptedServer seed([&](const ScriptedServer::Command& command) -> std::string {
    if (command.front() != "CLUSTER") return "+OK\r\n";
    const std::string host = asked++ == 0 ? "gone.invalid" : "127.0.0.1";
    return "*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$" + std::to_string(host.size()) + "\r\n" + host +
           "\r\n:" + std::to_string(cluster.port(0)) + "\r\n";
  });
  Client one("redis+cluster://127.0.0.1:" + std::to_string(seed.port()));
  const AcquireResult result = one.try_acquire(key, limited(5s));
  EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
  EXPECT_GE(asked, 2);
}

TEST_F(ClusterSlotMigration, WaitContinuesIfOneSeedMayRecover) {
  const RedisServer alone;  // in no cluster, which is an error that does not pass
  const ClosedPort closed;
  const std::string down = "127.0.0.1:" + std::to_string(closed.port());
  Client both("redis+cluster://127.0.0.1:" + std::to_string(alone.port()) + "," + down);
  const Error error = error_of(both.try_acquire(key));
  EXPECT_EQ(error.code, Errc::connect_failed) << error.detail;
  EXPECT_NE(error.detail.find("CLUSTER SLOTS"), std::string::npos) << error.detail;
}

}  // namespace
}  // namespace redlease
