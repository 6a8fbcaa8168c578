// Tests holders and waiters while the slot of their lease migrates between the nodes of a simulated cluster. The last
// tests cover names that a cluster cannot store, and seeds that are unusable.
#include <algorithm>
#include <atomic>
#include <thread>
#include <vector>

#include "framework/clients/blocking_backend.hpp"
#include "framework/fixtures/leases.hpp"
#include "framework/servers/listener.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/servers/simulated_servers.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ClusterSlotMigration : public ::testing::Test {
 protected:
  // Returns whether the key `name` exists on any primary.
  bool key_exists(const std::string& name) {
    return std::ranges::any_of(cluster.nodes(), [&](sim::Node& node) {
      return node.primary() == nullptr && node.redis().find(name) != nullptr;
    });
  }
  void move_slot(std::size_t to) {
    cluster.begin_migration(key, to);
    cluster.finish_migration();
  }

  SimulatedServers cluster{sim::Topology::cluster};
  const std::string key{cluster.key_at(0)};
  Client client{cluster.url()};
};

TEST_F(ClusterSlotMigration, LeaseMigratesWithItsSlot) {
  LeaseGuard guard(client, key, {.ttl = 2s});
  Lease lease = acquire_lease(client, "{" + key + "}:other", {.ttl = 60s});
  const auto fence = to_integer(guard.fencing_token());
  for (const std::size_t to : {1U, 2U, 0U}) {
    move_slot(to);
    const Stopwatch watch;
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
    EXPECT_LE(watch.elapsed(), 300ms);
    EXPECT_TRUE(renewed_again(guard));
    EXPECT_EQ(busy_of(client.try_acquire<Lease>(key)).holder, client.inspect(key).value().holders.at(0).holder);
  }
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_GT(fence_of(acquire_lease(client, key)), fence);
}

TEST_F(ClusterSlotMigration, WaiterFollowsItsSlotAtOnce) {
  LeaseGuard holder(client, key);
  std::atomic<bool> served{false};
  const std::jthread waiter([&] { served = LeaseGuard(client, key, {.wait = 1min}).key() == key; });
  std::this_thread::sleep_for(100ms);
  const std::vector<std::string> channels = cluster.primary(0).redis().channels();
  ASSERT_EQ(channels.size(), 1U);
  EXPECT_EQ(detail::slot_of(channels[0]), detail::slot_of(key));
  move_slot(1);
  std::this_thread::sleep_for(200ms);
  EXPECT_EQ(cluster.primary(1).redis().channels(), channels);
  holder.release();
  std::this_thread::sleep_for(10ms);
  EXPECT_TRUE(served);
}

// A waiter may reuse an idle shard channel, but only one of its own lease. A channel's name ends with the name of the
// lease's helper key, and here one lease's name ends with the other's, so comparing the endings is not enough.
TEST(ClusterWaiter, DoesNotTakeTheIdleChannelOfALongerName) {
  SimulatedServers cluster{sim::Topology::cluster};
  const Client client{cluster.url()};
  const auto hand_over = [&](const LeaseKey& name) {
    LeaseGuard holder(client, name);
    std::atomic<bool> served{false};
    const std::jthread waiter([&] { served = LeaseGuard(client, name, {.wait = 1min}).key() == name; });
    std::this_thread::sleep_for(100ms);
    const std::uint64_t connections = cluster.primary(cluster.shard_of("{b}")).usage.connections;
    holder.release();
    std::this_thread::sleep_for(10ms);
    EXPECT_TRUE(served) << name.str();
    return connections;
  };
  const std::uint64_t connections = hand_over("order:{b}:lock");
  EXPECT_EQ(hand_over("{b}:lock"), connections) << "the subscribers' connection was replaced";
}

TEST_F(ClusterSlotMigration, WaiterUsesAnOrdinaryChannelIfShardChannelsAreRefused) {
  cluster.primary(0).redis().command({"ACL", "SETUSER", "default", "-ssubscribe", "-spublish"});
  LeaseGuard holder(client, key);
  std::atomic<bool> served{false};
  const std::jthread waiter([&] { served = LeaseGuard(client, key, {.wait = 1min}).key() == key; });
  std::this_thread::sleep_for(3s);
  EXPECT_EQ(cluster.primary(0).redis().channels().size(), 1U);
  holder.release();
  std::this_thread::sleep_for(5ms);
  EXPECT_TRUE(served);
}

// The migration stays unfinished for several ttls. The leases' keys are first still on the source node, and then
// already on the target node.
TEST_F(ClusterSlotMigration, LeaseIsHeldAndReleasedDuringSlotMigration) {
  const std::string names[]{key, "{" + key + "}:a", "{" + key + "}:b"};
  LeaseGuard guard(client, names[0], {.ttl = 1'200ms});
  LeaseGuard at_first(client, names[1], {.ttl = 1'200ms}), at_second(client, names[2], {.ttl = 1'200ms});
  cluster.begin_migration(key, 1);
  std::this_thread::sleep_for(3s);
  EXPECT_TRUE(guard.held()) << "lost while its keys were at the first node";
  EXPECT_EQ(at_first.release(), ReleaseOutcome::released);
  EXPECT_FALSE(key_exists(names[1]));
  while (cluster.migrate_key()) continue;
  std::this_thread::sleep_for(3s);
  EXPECT_TRUE(guard.held()) << "lost while its keys were at the second node";
  EXPECT_TRUE(key_exists(names[0]));
  EXPECT_EQ(at_second.release(), ReleaseOutcome::released);
  EXPECT_FALSE(key_exists(names[2]));
  cluster.finish_migration();
  EXPECT_TRUE(renewed_again(guard));
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>(names[1])), AcquireOutcome::acquired);
}

TEST_F(ClusterSlotMigration, AcquireWaitsForSlotMigration) {
  cluster.begin_migration(key, 2);
  const Stopwatch watch;
  sim::after(200ms, [&] { cluster.finish_migration(); });
  const auto result = client.try_acquire<Lease>(key, with_op_timeout(5s));
  EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
  EXPECT_GE(watch.elapsed(), 150ms);
}

TEST_F(ClusterSlotMigration, StuckMigrationErrorNamesTheSlot) {
  const Lease held = acquire_lease(client, key);
  cluster.begin_migration(key, 2);
  for (const std::string& name : {key, "{" + key + "}:free"}) {
    const Stopwatch watch;
    const Error error = error_of(client.try_acquire<Lease>(name, with_op_timeout(1s)));
    EXPECT_LE(watch.elapsed(), 1'050ms);
    EXPECT_EQ(error.code, Errc::not_ready) << error.detail;
    expect_helpful_error(error, name, cluster.primary().address());
    EXPECT_TRUE(contains(error.detail, "Slot " + std::to_string(detail::slot_of(key)))) << error.detail;
  }
  RawClient node("redis://" + cluster.primary().address());
  const auto before = std::stol(node.info("total_commands_processed"));
  (void)client.try_acquire<Lease>(key, with_op_timeout(1s));
  EXPECT_LE(std::stol(node.info("total_commands_processed")) - before, 60) << "it asks without a pause";
}

// This checks that a waiter's position moves with the slot, and that the new node wakes it. It does not check the order
// after a release that comes at once: that release skips the waiters which have not subscribed at the new node yet.
TEST_F(ClusterSlotMigration, WaitersThatHaveFollowedTheSlotKeepTheirOrder) {
  Lease lease = acquire_lease(client, key, {.ttl = 60s});
  std::atomic<int> turns{0};
  std::vector<std::jthread> waiters;
  std::atomic<bool> in_order{true};
  for (int i = 0; i < 4; ++i) {
    waiters.emplace_back([&, i] {
      auto mine = client.try_acquire<Lease>(key, {.ttl = 6s, .wait = 40s}).lease();
      if (turns.fetch_add(1) != i) in_order = false;
      if (mine) (void)mine->release();
    });
    EXPECT_TRUE(eventually([&] { return client.inspect(key).value().waiters == std::size_t(i) + 1; }));
  }
  move_slot(1);
  // Within its heartbeat of one second, each waiter finds the new node and subscribes there.
  std::this_thread::sleep_for(1'200ms);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  const Stopwatch watch;
  waiters.clear();
  EXPECT_EQ(turns, 4);
  EXPECT_TRUE(in_order);
  EXPECT_LE(watch.elapsed(), 500ms) << "they are not woken at the new node";
  EXPECT_FALSE(key_exists(key));
}

// The release comes right after the slot has moved, before the waiters have noticed the move.
TEST_F(ClusterSlotMigration, ReleaseDuringMigrationStrandsNoWaiter) {
  Lease lease = acquire_lease(client, key, {.ttl = 60s});
  std::atomic<int> turns{0};
  std::vector<std::jthread> waiters;
  for (int i = 0; i < 3; ++i) {
    waiters.emplace_back([&] {
      Client own(cluster.url());
      auto mine = own.try_acquire<Lease>(key, {.ttl = 6s, .wait = 40s}).lease();
      if (mine && mine->release() == ReleaseOutcome::released) ++turns;
    });
  }
  EXPECT_TRUE(eventually([&] { return client.inspect(key).value().waiters == 3; }));
  move_slot(1);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  const Stopwatch watch;
  waiters.clear();
  EXPECT_EQ(turns, 3);
  EXPECT_LE(watch.elapsed(), 3s);
}

TEST_F(ClusterSlotMigration, AWaiterThatGivesUpLeavesNothing) {
  Lease lease = acquire_lease(client, key, {.ttl = 60s});
  std::jthread waiter(
      [&] { EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key, {.wait = 2s})), AcquireOutcome::busy); });
  EXPECT_TRUE(eventually([&] { return client.inspect(key).value().waiters == 1; }));
  move_slot(1);
  waiter.join();
  EXPECT_EQ(client.inspect(key).value().waiters, 0U);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_FALSE(key_exists(key));
}

// A Client would send the withdrawal before the slot moves, so this test sends it by hand.
TEST_F(ClusterSlotMigration, UnansweredAcquireIsWithdrawnAtNewSlotOwner) {
  // This first acquire opens a connection and loads the script into the server's cache.
  ASSERT_TRUE(cluster.grants(client, 1s));
  const BlockingBackend backend(client);
  const AcquireRequest request{.key = key, .token = "token", .ttl = 30s, .holder = "host:1"};
  InDoubtRequests in_doubt_requests;
  cluster.primary().host().pause();
  ASSERT_TRUE(std::holds_alternative<InDoubt>(backend.acquire(request, within(200ms), &in_doubt_requests)));
  cluster.primary().host().resume();
  ASSERT_TRUE(eventually([&] { return key_exists(key); }));
  move_slot(1);
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key)), AcquireOutcome::busy);
  EXPECT_EQ(backend.withdraw(request, in_doubt_requests, within(2s)).outcome, ReleaseOutcome::released);
  EXPECT_FALSE(key_exists(key));
}

TEST_F(ClusterSlotMigration, NamesWithTwoSlotsAreRefused) {
  for (const std::string name : {"a{b", "{}job"}) {
    const Error error = error_of(client.try_acquire<Lease>(name, {.wait = 5s}));
    EXPECT_EQ(error.code, Errc::unsupported) << error.detail;
    expect_helpful_error(error, name, "slots");
  }
}

TEST_F(ClusterSlotMigration, SeedsThatAreDownDelayNobody) {
  const ClosedPort closed;
  const std::string down = "127.0.0.1:" + std::to_string(closed.port());
  const std::string up = cluster.primary(1).address();
  Client one("redis+cluster://" + down + "," + up);
  const Stopwatch watch;
  EXPECT_EQ(outcome_of(one.try_acquire<Lease>(key)), AcquireOutcome::acquired);
  EXPECT_LE(watch.elapsed(), 500ms);
  Client none("redis+cluster://" + down);
  const Error error = error_of(none.try_acquire<Lease>(key));
  EXPECT_EQ(error.code, Errc::connect_failed) << error.detail;
  expect_helpful_error(error, key, down);
}

// The first slot map names a host that no longer resolves. That happens on Kubernetes, where a pod's DNS name
// disappears with the pod.
TEST_F(ClusterSlotMigration, SlotMapIsRefreshedIfNodeNameStopsResolving) {
  std::atomic<int> asked{0};
  const ScriptedServer seed([&](const ScriptedServer::Command& command) -> std::string {
    if (command.front() != "CLUSTER") return "+OK\r\n";
    const std::string host = asked++ == 0 ? "gone.invalid" : cluster.primary().host().ip;
    return "*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$" + std::to_string(host.size()) + "\r\n" + host +
           "\r\n:" + std::to_string(cluster.primary().port()) + "\r\n";
  });
  Client one("redis+cluster://127.0.0.1:" + std::to_string(seed.port()));
  const auto result = one.try_acquire<Lease>(key, with_op_timeout(5s));
  EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
  EXPECT_GE(asked, 2);
}

TEST_F(ClusterSlotMigration, WaitContinuesIfOneSeedMayRecover) {
  // This server is not part of a cluster, which is a permanent error. The closed port is a temporary one.
  const RedisServer alone;
  const ClosedPort closed;
  const std::string down = "127.0.0.1:" + std::to_string(closed.port());
  Client both("redis+cluster://127.0.0.1:" + std::to_string(alone.port()) + "," + down);
  const Error error = error_of(both.try_acquire<Lease>(key));
  EXPECT_EQ(error.code, Errc::connect_failed) << error.detail;
  EXPECT_NE(error.detail.find("CLUSTER SLOTS"), std::string::npos) << error.detail;
}

}  // namespace
}  // namespace redlease
