// Tests ClientOptions::fence_retention, which says how long the servers keep a name's helper key `meta`, with its last
// fencing token, after the lease has ended.
#include <future>
#include <thread>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/test_cluster.hpp"
#include "framework/servers/wall_clock.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease::testing_support::fence_retention {

const LeaseOptions long_timeout{.op_timeout = 10s};

ClientOptions retaining(Millis retention) {
  ClientOptions options{.quarantine = 0ms, .fence_retention = retention};
  options.call_timeout = 10s;
  return options;
}

// Takes five leases and ends each in a different way. A minute later none of them is left, not even the one with a
// min_hold.
void end_leases_in_every_way(Client& client) {
  acquire_lease(client, "released", long_timeout).release();
  acquire_lease(client, "min_hold", {.op_timeout = 10s, .min_hold = 1min}).release();
  acquire_lease(client, "broken", long_timeout).abandon();
  EXPECT_TRUE(client.break_lease("broken").value());

  Lease giver = acquire_lease(client, "adopted", long_timeout);
  giver.abandon();
  Lease adopted = client.adopt("adopted", giver.token(), long_timeout);
  EXPECT_EQ(adopted.renew(), RenewOutcome::renewed);
  adopted.release();

  Lease first = acquire_lease(client, "handed_over", long_timeout);
  auto waiter = std::async(std::launch::async, [&] { const LeaseGuard guard(client, "handed_over", {.wait = 20s}); });
  // Give the waiter time to join the queue. The result is ignored, because a quorum has no queue.
  (void)eventually([&] { return client.inspect("handed_over").value().waiters == 1; }, 300ms);
  first.release();
  waiter.get();
}

void expect_retention(const std::string& url, const std::vector<RedisServer*>& servers) {
  Client client(url, retaining(20min));
  end_leases_in_every_way(client);
  std::size_t kept = 0;
  for (RedisServer* server : servers) {
    RawClient raw(server->unix_url());
    for (const std::string& key : raw.keys()) {
      EXPECT_TRUE(eventually([&] { return Millis(raw.pttl(key)) <= 21min; })) << key << ": " << raw.pttl(key);
      if (Millis(raw.pttl(key)) > (key.starts_with("min_hold") ? 20min : 19min)) ++kept;
    }
  }
  EXPECT_GE(kept, 5U);
}

// The parameter is the number of servers: one, or a quorum.
class FenceRetention : public ::testing::TestWithParam<std::size_t> {
 protected:
  FenceRetention() {
    for (std::size_t i = 0; i < servers.size(); ++i) all.push_back(&servers[i]);
  }
  void advance(Millis by) {
    for (RedisServer* server : all) {
      WallClock clock(server->dir());
      clock.set_ahead(clock.ahead() + by);
      // Valkey 9.1 may show its former time for a moment.
      RawClient raw(server->unix_url());
      const auto shows_new_time = [&] {
        const std::chrono::seconds time(std::stoll(raw.command({"TIME"}).elements.at(0).text));
        return std::chrono::abs(std::chrono::system_clock::now().time_since_epoch() + clock.ahead() - time) < 2s;
      };
      ASSERT_TRUE(eventually(shows_new_time, 20s));
    }
  }
  bool nothing_left() const { return servers.count_empty() == servers.size(); }
  Lease acquire_everywhere() {
    Lease lease = acquire_lease(client, "order", long_timeout);
    EXPECT_TRUE(servers.renew_until_all_hold(lease));
    return lease;
  }
  void release_everywhere(Lease& lease) {
    lease.release();
    EXPECT_TRUE(eventually([&] { return servers.holding("order", "") == servers.size(); }));
  }

  ServersWithOwnClocks own_clocks;
  QuorumServers servers{GetParam()};
  std::vector<RedisServer*> all;
  const std::string url{GetParam() == 1 ? servers[0].unix_url() : servers.url()};
  Client client{url, retaining(ClientOptions().fence_retention)};
};
INSTANTIATE_TEST_SUITE_P(Servers, FenceRetention, ::testing::Values(1U, 3U), ::testing::PrintToStringParamName());

TEST_P(FenceRetention, RetentionCountsFromEndOfLease) { expect_retention(url, all); }

TEST_P(FenceRetention, CrashedHolderLeavesNothingAfterTwoRetentions) {
  acquire_everywhere().abandon();
  advance(LeaseOptions().ttl + 9min);
  EXPECT_FALSE(nothing_left());
  advance(11min + 1s);
  EXPECT_TRUE(nothing_left());
}

TEST_P(FenceRetention, ReleaseAfterExpiryDoesNotProlongMeta) {
  Lease lease = acquire_everywhere();
  advance(1min);
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  for (RedisServer* server : all) {
    EXPECT_TRUE(eventually([&] { return Millis(RawClient(server->unix_url()).pttl(meta_key_of("order"))) < 20min; }));
  }
}

TEST_P(FenceRetention, FenceOutlastsAClockThatWentBackDuringTheLease) {
  Lease lease = acquire_everywhere();
  const std::uint64_t fence = fence_of(lease);
  advance(-72h);
  release_everywhere(lease);
  advance(72h + 9min);
  EXPECT_FALSE(nothing_left());
  advance(2min);
  EXPECT_TRUE(nothing_left());
  advance(-10min);
  EXPECT_GT(fence_of(acquire_lease(client, "order", long_timeout)), fence);
}

// A client that releases a lease knows its fence, and tells the server when the helper key may expire. A client that
// breaks a lease does not, so the server has to compute that time.
TEST_P(FenceRetention, FenceOutlastsAClockThatWentBackBeforeABreak) {
  acquire_everywhere().abandon();
  advance(-72h);
  ASSERT_TRUE(client.break_lease("order").value());
  EXPECT_TRUE(eventually([&] { return servers.holding("order", "") == servers.size(); }));
  advance(72h + 9min);
  EXPECT_FALSE(nothing_left());
  advance(2min);
  EXPECT_TRUE(nothing_left());
}

TEST_P(FenceRetention, FenceAheadOfTheClockSurvivesASecondOwnersRelease) {
  Lease first = acquire_everywhere();
  Lease second = client.adopt("order", first.token(), {.op_timeout = 10s, .min_hold = 1min});
  advance(-12h + 10min + 30s);
  ASSERT_EQ(second.release(), ReleaseOutcome::released);
  first.release();
  advance(11h);
  EXPECT_GT(fence_of(acquire_lease(client, "order", long_timeout)), fence_of(first));
}

TEST_P(FenceRetention, LeaseHeldForWeeksShowsItsHolder) {
  ManualClock clock;
  ClientOptions options = retaining(ClientOptions().fence_retention);
  options.clock = &clock;
  Client leader(url, options);
  Lease plain = acquire_lease(leader, "plain", {.ttl = 24h, .op_timeout = 10s, .label = "leader"});
  Lease minimum = acquire_lease(leader, "min_hold", {.ttl = 24h, .op_timeout = 10s, .min_hold = 1s, .label = "leader"});
  for (int i = 0; i < 120; ++i) {
    advance(8h);
    clock.advance(8h);
    for (Lease* lease : {&plain, &minimum}) ASSERT_EQ(lease->renew(), RenewOutcome::renewed);
  }
  for (const Lease* lease : {&plain, &minimum}) {
    const LeaseInfo info = client.inspect(lease->key()).value();
    EXPECT_EQ(info.holders.at(0).label, "leader");
    EXPECT_EQ(info.fence, lease->fencing_token());
  }
}

// A waiter that needs no fence still gets one from a hand-over. Its release, however late, must not lose that fence.
TEST(SingleServerFenceRetention, LeaseWithoutAFenceLeavesTheLastFenceAlone) {
  RedisServer server;
  Client client(server.unix_url(), retaining(10min));
  RawClient raw(server.unix_url());
  const LeaseOptions unfenced{.wait = 1min, .op_timeout = 10s, .fenced = false};
  Lease first = acquire_lease(client, "order", long_timeout);
  auto waiter = std::async(std::launch::async, [&] { return client.acquire<Lease>("order", unfenced); });
  ASSERT_TRUE(eventually([&] { return client.inspect("order").value().waiters == 1; }, 20s));
  first.release();
  Lease late = waiter.get();
  raw.del("order");  // as if it had expired
  EXPECT_EQ(late.release(), ReleaseOutcome::not_held);
  EXPECT_GT(Millis(raw.pttl(meta_key_of("order"))), 9min);

  EXPECT_EQ(client.acquire<Lease>("order", unfenced).release(), ReleaseOutcome::released);
  EXPECT_GT(Millis(raw.pttl(meta_key_of("order"))), 9min);
}

TEST(SingleServerFenceRetention, RetentionAlsoLimitsTheQueue) {
  RedisServer server;
  Client client(server.unix_url(), retaining(1min));
  RawClient raw(server.unix_url());
  const Lease lease = acquire_lease(client, "order", long_timeout);
  const std::jthread waiter(
      [&](std::stop_token stop) { (void)client.try_acquire<Lease>("order", {.ttl = 6s, .wait = 1min}, stop); });
  ASSERT_TRUE(eventually([&] { return raw.exists("order:{order}lease:seen"); }, 20s));
  EXPECT_LE(Millis(raw.pttl("order:{order}lease:seen")), 1min);
  EXPECT_LE(Millis(raw.pttl(queue_key_of("order"))), 1min);
}

TEST(QuorumFenceRetention, BrokenLeaseIsLostEvenIfItsSuccessorIsForgotten) {
  QuorumServers servers(3);
  Client client(servers.url(), retaining(1s));
  Lease first = acquire_lease(client, "order", {.ttl = 1min, .op_timeout = 10s});
  ASSERT_TRUE(client.break_lease("order").value());
  acquire_lease(client, "order", long_timeout).release();
  ASSERT_TRUE(eventually([&] { return servers.holding(meta_key_of("order"), "") >= 2; }, 20s));
  EXPECT_EQ(first.renew(), RenewOutcome::lost);
}

TEST(ClusterFenceRetention, RetentionCountsFromEndOfLease) {
  TestCluster cluster;
  expect_retention(cluster.url(), {&cluster.node(0), &cluster.node(1), &cluster.node(2)});
}

// The ttl is so long that each renewal also extends the helper key `meta`.
TEST(ClusterFenceRetention, RenewalsWorkWhileLeaseAndMetaAreOnDifferentNodes) {
  TestCluster cluster;
  ManualClock clock;
  Client client(cluster.url(), {.clock = &clock});
  const std::string tag = "{" + cluster.key_at(0) + "}";
  const LeaseOptions options{.ttl = 3h, .op_timeout = 10s};
  Lease moved = acquire_lease(client, tag + "a", options), stayed = acquire_lease(client, tag + "b", options);
  const LeaseGuard moved_guard(client, tag + "c", options), stayed_guard(client, tag + "d", options);
  const auto renew_all = [&] {
    clock.advance(90min);
    for (Lease* lease : {&moved, &stayed}) EXPECT_EQ(lease->renew(), RenewOutcome::renewed);
    for (const LeaseGuard* guard : {&moved_guard, &stayed_guard}) {
      EXPECT_TRUE(eventually([&] { return guard->deadline() > clock.now() + 2h; }, 20s));
    }
  };
  cluster.begin_move(tag, 1);
  RawClient source(cluster.node(0).unix_url()), target(cluster.node(1).unix_url());
  for (const char* key : {"a", "b:lease:meta", "c", "d:lease:meta"}) {
    ASSERT_EQ(source.command({"MIGRATE", "127.0.0.1", std::to_string(cluster.port(1)), tag + key, "0", "5000"}).text,
              "OK");
  }
  renew_all();
  cluster.move_keys(tag, 1);
  cluster.end_move(tag, 1);
  const auto metas = target.keys("*lease:meta");
  ASSERT_EQ(metas.size(), 4U);
  for (const std::string& meta : metas) target.command({"PEXPIRE", meta, "600000"});
  renew_all();
  for (const std::string& meta : metas) EXPECT_GT(Millis(target.pttl(meta)), 3h) << meta;
}

TEST(FenceRetentionInMemory, RetentionCountsFromEndOfLease) {
  ManualClock clock;
  Client client("memory:", {.clock = &clock, .fence_retention = 20min});
  Lease lease = acquire_lease(client, "order", {.ttl = 2h});
  const std::uint64_t fence = fence_of(lease);
  acquire_lease(client, "ahead", {.fence_floor = FencingToken{fence * 2}}).release();
  clock.advance(1h);
  lease.release();
  clock.advance(19min);
  EXPECT_EQ(client.inspect("order").value().fence, FencingToken{fence});
  clock.advance(1min);
  EXPECT_EQ(client.inspect("order").value().fence, FencingToken{0});
  EXPECT_EQ(client.inspect("ahead").value().fence, FencingToken{fence * 2 + 1});
  EXPECT_GT(fence_of(acquire_lease(client, "order")), fence);
}

TEST(FenceRetentionOption, RetentionIsBetweenASecondAndAYear) {
  EXPECT_THROW(Client("memory:", retaining(999ms)), std::invalid_argument);
  EXPECT_THROW(Client("memory:", retaining(366 * 24h)), std::invalid_argument);
  EXPECT_NO_THROW(Client("memory:", retaining(365 * 24h)));
}

}  // namespace redlease::testing_support::fence_retention
