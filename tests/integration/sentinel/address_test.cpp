// Tests that a Client finds the right primary even if the address of a sentinel or of the primary now leads to a
// different server, as can happen behind a load balancer or when an IP address is reused.
#include <optional>
#include <string>
#include <vector>

#include "framework/contains.hpp"
#include "framework/outcome.hpp"
#include "framework/servers/lone_sentinel.hpp"

namespace redlease::testing_support::sentinel_address {

class SentinelBehindBalancer : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(acquires_at(client, primary)); }

  // Points the balancer at `sentinel`, and returns once the client has reconnected and read which primary that sentinel
  // names.
  void route_to(const RedisServer& sentinel) {
    balancer.retarget(sentinel.url());
    RawClient raw(sentinel.unix_url());
    const auto subscriptions = [&] { return raw.command({"CLIENT", "LIST", "TYPE", "pubsub"}).text; };
    for (int query = 0; query < 3; ++query) {
      const std::size_t before = balancer.connections();
      balancer.cut_all();
      ASSERT_TRUE(eventually(
          [&] { return balancer.connections() > before && !subscriptions().empty() && balancer.newest().down > 500; }));
    }
  }

  RedisServer former, primary;
  LoneSentinel stale{former, 1}, informed{primary, 2};
  FaultProxy balancer{informed.url()};
  Client client{sentinel_url(balancer.port())};
};

TEST_F(SentinelBehindBalancer, StaleSentinelDoesNotLowerTheEpoch) {
  route_to(stale);
  EXPECT_TRUE(acquires_at(client, primary));
  disconnect_clients(primary);
  EXPECT_TRUE(acquires_at(client, primary));
}

TEST_F(SentinelBehindBalancer, ShortStallOfThePrimaryDoesNotLowerTheEpoch) {
  route_to(stale);
  disconnect_clients(primary);
  primary.pause();
  EXPECT_FALSE(acquires_at(client, former, 200ms));
  primary.resume();
  route_to(stale);
  EXPECT_TRUE(acquires_at(client, primary));
}

TEST_F(SentinelBehindBalancer, StaleSentinelAtTwoAddressesIsNoMajority) {
  FaultProxy second(informed.url());
  Client both(fmt::format("redis+sentinel://127.0.0.1:{},127.0.0.1:{}/mymaster", balancer.port(), second.port()));
  ASSERT_TRUE(acquires_at(both, primary));
  second.retarget(stale.url());
  second.cut_all();
  route_to(stale);
  EXPECT_TRUE(acquires_at(both, primary));
}

TEST_F(SentinelBehindBalancer, RecreatedGroupIsUsedOnceThePrimaryIsGone) {
  primary.kill();
  route_to(stale);
  EXPECT_TRUE(acquires_at(client, former, 30s));
}

// The tests put a sentinel of an unrelated group at the address of one of the client's three sentinels. It answers the
// client's query, because most groups give their primary the same name, mymaster.
class ForeignSentinel : public ::testing::Test {
 protected:
  RedisServer primary, foreign;
  LoneSentinel one{primary}, two{primary}, three{primary};
  FaultProxy reused{one.url()}, distant{three.url()};
  Client client{fmt::format("redis+sentinel://127.0.0.1:{},127.0.0.1:{},127.0.0.1:{}/mymaster", reused.port(),
                            two.port(), distant.port())};

  // Cuts the proxy's connections, and returns once the client has queried the sentinel behind it again.
  static void query_again(FaultProxy& proxy) {
    for (int query = 0; query < 3; ++query) {
      const std::size_t before = proxy.connections();
      proxy.cut_all();
      ASSERT_TRUE(eventually([&] { return proxy.connections() > before && proxy.newest().down > 500; }));
    }
  }
};

TEST_F(ForeignSentinel, ForeignSentinelIsOutvotedInSameEpoch) {
  const LoneSentinel stranger(foreign);
  reused.retarget(stranger.url());
  distant.delay(50ms);
  EXPECT_TRUE(acquires_at(client, primary, 60s));
}

TEST_F(ForeignSentinel, ForeignSentinelAtKnownAddressIsOutvotedDespiteHigherEpoch) {
  ASSERT_TRUE(acquires_at(client, primary));
  query_again(distant);
  query_again(reused);
  const LoneSentinel stranger(foreign, 7);
  reused.retarget(stranger.url());
  query_again(reused);
  EXPECT_TRUE(acquires_at(client, primary));
}

TEST(SentinelMajority, MajorityLowersEpochAfterReconfiguration) {
  const RedisServer former, primary;
  const LoneSentinel one(former, 5), other(former, 5);
  Client client(fmt::format("redis+sentinel://127.0.0.1:{},127.0.0.1:{}/mymaster", one.port(), other.port()));
  ASSERT_TRUE(acquires_at(client, former));
  for (const LoneSentinel* sentinel : {&one, &other})
    RawClient(sentinel->unix_url()).command({"SENTINEL", "REMOVE", "mymaster"});
  for (const LoneSentinel* sentinel : {&one, &other}) {
    RawClient raw(sentinel->unix_url());
    raw.command({"SENTINEL", "MONITOR", "mymaster", "127.0.0.1", std::to_string(primary.port()), "2"});
    raw.command({"CLIENT", "KILL", "TYPE", "pubsub"});
  }
  EXPECT_TRUE(eventually([&] { return acquires_at(client, primary); }));
}

// The replica refuses to be promoted, so the failover stays in progress and the sentinel keeps naming the old primary's
// address.
class SentinelFailoverInProgress : public ::testing::Test {
 protected:
  void SetUp() override {
    RawClient at_replica(replica.unix_url());
    at_replica.command({"ACL", "SETUSER", "default", "-slaveof", "-replicaof"});
    ASSERT_TRUE(eventually([&] { return at_replica.info("master_link_status") == "up"; }, 60s));
    sentinel.emplace(server);
  }

  // Returns a Client whose user at the sentinel may do everything that these ACL rules do not forbid.
  Client client_with(const std::string& user, const std::vector<std::string>& rules) {
    std::vector<std::string> words{"ACL", "SETUSER", user, "on", ">word", "+@all", "allchannels"};
    words.append_range(rules);
    EXPECT_EQ(RawClient(sentinel->unix_url()).command(words).text, "OK");
    return Client(fmt::format("{}?sentinel_user={}&sentinel_password=word", sentinel_url(sentinel->port()), user));
  }
  Client client_without_selections() { return client_with("deaf", {"resetchannels", "&+switch-master"}); }

  bool begin_failover() {
    RawClient raw(sentinel->unix_url());
    const auto has_selected = [&] {
      raw.command({"SENTINEL", "FAILOVER", "mymaster"});
      return contains(sentinel->log(), "+selected-slave");
    };
    return eventually(has_selected, 60s);
  }

  RedisServer server{{"repl-diskless-sync-delay 0"}};
  const RedisServer replica{{fmt::format("replicaof 127.0.0.1 {}", server.port())}};
  std::optional<LoneSentinel> sentinel;
};

// These Clients are not suspended, which would hide whether they accept the server.
TEST_F(SentinelFailoverInProgress, AnotherServerAtTheNamedAddressGrantsNothing) {
  Client client = client_without_selections();
  Client newcomer = client_without_selections();
  ASSERT_TRUE(acquires_at(client, server));
  ASSERT_TRUE(begin_failover());
  EXPECT_TRUE(acquires_at(client, server));
  server.restart();
  // The timeout of 2 s gives the sentinel time to connect to the restarted server.
  EXPECT_FALSE(acquires_at(client, server, 2s));
  EXPECT_FALSE(acquires_at(newcomer, server, 500ms));
}

TEST_F(SentinelFailoverInProgress, AnnouncementAndReportEachSuspendThePrimary) {
  const auto is_suspended = [](const Client& client) {
    const auto result = client.ping();
    return !result.has_value() && contains(result.error().detail, "replacing");
  };
  Client listener = client_with("listener", {"-sentinel", "+sentinel|get-master-addr-by-name"});
  ASSERT_TRUE(acquires_at(listener, server));
  ASSERT_TRUE(begin_failover());
  EXPECT_TRUE(eventually([&] { return is_suspended(listener); }, 20s));
  EXPECT_TRUE(eventually([&] { return is_suspended(client_with("newcomer", {})); }, 20s));
  EXPECT_TRUE(acquires_at(listener, server, 20s));
}

class SentinelPrimaryAddress : public ::testing::Test {
 protected:
  RedisServer server{{"appendonly yes"}};
  LoneSentinel sentinel{server, 1};
  FaultProxy network{sentinel.url()};
  Client client{sentinel_url(network.port())};
};

TEST_F(SentinelPrimaryAddress, AddressReusedAfterMissedFailoverGrantsNothing) {
  ASSERT_TRUE(acquires_at(client, server));
  const RedisServer promoted;
  const LoneSentinel informed(promoted, 2);
  // Only new connections reach `informed`. The client's subscription to the old sentinel stays open, so the client is
  // not told of the failover.
  network.retarget(informed.url());
  server.restart();
  Client rival(sentinel_url(informed.port()));
  const Lease lease = acquire_lease(rival, "job");
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", with_op_timeout(10s))), AcquireOutcome::busy);
  EXPECT_TRUE(RawClient(server.unix_url()).keys().empty());
}

TEST_F(SentinelPrimaryAddress, WithoutSentinelsOnlyTheKnownServerIsUsed) {
  ASSERT_TRUE(acquires_at(client, server));
  sentinel.kill();
  disconnect_clients(server);
  EXPECT_TRUE(acquires_at(client, server));
  server.restart();
  EXPECT_TRUE(eventually([&] {
    const auto result = client.try_acquire<Lease>("job", with_op_timeout(300ms));
    return result.unavailable() != nullptr && contains(error_of(result).detail, "have not confirmed");
  }));
  EXPECT_TRUE(RawClient(server.unix_url()).keys().empty());
}

TEST_F(SentinelPrimaryAddress, RestartedPrimaryKeepsItsLeases) {
  Lease lease = acquire_lease(client, "job", with_op_timeout(5s));
  server.restart_with_data();
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
  Client newcomer(sentinel_url(sentinel.port()));
  EXPECT_TRUE(acquires_at(newcomer, server));
}

TEST_F(SentinelPrimaryAddress, OutageOpensNewConnectionsOnlyForAUserWithoutUnsubscribe) {
  const LoneSentinel second(server, 1);
  RawClient raw(sentinel.unix_url());
  Client both(fmt::format("redis+sentinel://127.0.0.1:{},127.0.0.1:{}/mymaster", network.port(), second.port()));
  ASSERT_TRUE(acquires_at(both, server, 30s));
  server.kill();
  const std::size_t before = network.connections();
  EXPECT_FALSE(acquires_at(both, server, 1s));
  EXPECT_EQ(network.connections(), before);

  if (raw.command({"ACL", "SETUSER", "default", "-unsubscribe"}).text != "OK") GTEST_SKIP() << "needs Sentinel 6.2";
  server.restart();
  EXPECT_TRUE(acquires_at(both, server, 10s));
  EXPECT_GT(network.connections(), before);
}

TEST_F(SentinelPrimaryAddress, UserWithoutInfoStillConnects) {
  RawClient(server.unix_url()).command({"ACL", "SETUSER", "app", "on", ">word", "~*", "+@all", "-info"});
  Client restricted(fmt::format("redis+sentinel://app:word@127.0.0.1:{}/mymaster", sentinel.port()));
  EXPECT_TRUE(acquires_at(restricted, server));
  sentinel.kill();
  disconnect_clients(server);
  EXPECT_TRUE(acquires_at(restricted, server));
}

}  // namespace redlease::testing_support::sentinel_address
