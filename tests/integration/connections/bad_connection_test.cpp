// Tests how a Client copes with connections that are refused, slow to open or silent, or that lead to a server which no
// longer works.
#include <atomic>
#include <deque>
#include <thread>
#include <vector>

#include "framework/servers/simulated_servers.hpp"
#include "framework/sim/kernel/network.hpp"
#include "redlease/share_guard.hpp"

namespace redlease::testing_support::bad_connection {

using std::this_thread::sleep_for;

// Counts the Client's attempts to connect, whether they succeed or fail.
struct Attempts : Observer {
  void on_event(const Event& event) noexcept override {
    count += event.kind == Event::Kind::connected || event.kind == Event::Kind::connect_failed;
  }
  std::atomic<int> count{0};
};

std::vector<std::jthread> start_waiters(Client& client, int count, std::atomic<int>& served) {
  std::vector<std::jthread> waiters;
  for (int i = 0; i < count; ++i) {
    waiters.emplace_back([&, key = fresh_key()](const std::stop_token& stop) {
      const auto result = client.try_acquire<Lease>(key, {.wait = forever}, stop);
      if (result.outcome() == AcquireOutcome::acquired) ++served;
    });
  }
  return waiters;
}

class FullServer : public ::testing::TestWithParam<sim::Topology> {
 protected:
  void set_maxclients(const std::string& limit) {
    for (sim::Node& node : servers.nodes()) node.redis().command({"CONFIG", "SET", "maxclients", limit});
  }

  SimulatedServers servers{GetParam()};
  Client client{servers.url(), {.quarantine = 0ms}};
};

TEST_P(FullServer, WaitersShareTheBackoff) {
  set_maxclients("0");
  std::atomic<int> served{0};
  const auto waiters = start_waiters(client, 200, served);
  for (int second = 0; second < 5; ++second) {
    const std::uint64_t before = servers.primary().usage.connections;
    sleep_for(1s);
    EXPECT_LE(servers.primary().usage.connections - before, 10U);
  }
  set_maxclients("10000");
  EXPECT_TRUE(eventually([&] { return served == 200; }, 2s)) << served;
}

TEST_P(FullServer, GuardIsRenewedOverTheConnectionOfTheCalls) {
  LeaseGuard guard(client, "job", {.ttl = 1s});
  set_maxclients("1");
  sleep_for(5s);
  EXPECT_TRUE(guard.held());
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
}

TEST_P(FullServer, LateReplyOnTheConnectionOfTheCallsCounts) {
  const LeaseGuard guard(client, "job", {.ttl = 3s, .op_timeout = 100ms});
  set_maxclients("1");
  const Deadline first = guard.deadline();
  for (sim::Node& node : servers.nodes()) node.host().latency = 60ms;
  EXPECT_TRUE(eventually([&] { return guard.deadline() > first; }, 3s));
}

INSTANTIATE_TEST_SUITE_P(Topology, FullServer,
                         ::testing::Values(sim::Topology::single, sim::Topology::sentinel, sim::Topology::cluster,
                                           sim::Topology::quorum),
                         topology_name);

TEST(Reconnect, WaitersOfAServerThatIsDownShareTheBackoff) {
  SimulatedServers servers{sim::Topology::single};
  const auto attempts = std::make_shared<Attempts>();
  Client client(servers.url(), {.observer = attempts});
  servers.primary().kill();
  std::atomic<int> served{0};
  const auto waiters = start_waiters(client, 200, served);
  sleep_for(3s);
  EXPECT_GE(attempts->count, 5);
  EXPECT_LE(attempts->count, 15);
  servers.primary().restart(sim::Node::Data::lost);
  EXPECT_TRUE(eventually([&] { return served == 200; }, 1s)) << served;
}

TEST(Reconnect, GuardsAtAServerThatIsDownDoNotEachWaitForTheBackoff) {
  SimulatedServers servers{sim::Topology::single};
  const Client client(servers.url());
  std::deque<LeaseGuard> guards;
  for (int i = 0; i < 200; ++i) guards.emplace_back(client, fresh_key());
  servers.primary().kill();
  const Stopwatch watch;
  guards.clear();
  EXPECT_LE(watch.elapsed(), 500ms);
}

TEST(Reconnect, ConnectionThatIsAcceptedAndCutCountsAsAnAttempt) {
  RedisServer server;
  FaultProxy proxy(server.url());
  proxy.on_new({.cut_at = {"EVALSHA", "EVAL"}});
  Client client(proxy.url());
  for (const Deadline end = deadline_in(3s); LeaseClock::now() < end;) (void)client.try_acquire<Lease>(fresh_key());
  EXPECT_LE(proxy.connections(), 15U);
}

// Expects that a Client gets a lease after a few calls, although its first call times out. Connecting and the handshake
// take a round trip each, so `op_timeout` is too short for that first call.
void expect_grant_despite_round_trip(Millis round_trip, Millis op_timeout) {
  SimulatedServers servers{sim::Topology::single};
  servers.primary().host().latency = round_trip / 2;
  Client client(servers.url());
  EXPECT_FALSE(servers.grants(client, op_timeout));
  for (int failures = 0; !servers.grants(client, op_timeout); ++failures) ASSERT_LT(failures, 6);
}

TEST(Reconnect, AttemptOutlastsAShortTimeout) { expect_grant_despite_round_trip(100ms, 180ms); }
TEST(Reconnect, AttemptGetsMoreTimeUntilItSucceeds) { expect_grant_despite_round_trip(800ms, 1s); }

// The lease "job" is held at a server with a latency of 100 ms in each direction.
class SlowLink : public ::testing::Test {
 protected:
  std::string slow_url() {
    servers.primary().host().latency = 100ms;
    return servers.url();
  }

  SimulatedServers servers{sim::Topology::single};
  const Client client{slow_url()};
  const LeaseGuard holder{client, "job"};
};

TEST_F(SlowLink, StopEndsAWaiterThatIsLeavingItsQueue) {
  for (Millis stop_at = 1'300ms; stop_at <= 2'200ms; stop_at += 50ms) {
    std::jthread waiter(
        [&](const std::stop_token& stop) { (void)client.try_acquire<Lease>("job", {.wait = 2s}, stop); });
    sleep_for(stop_at);
    const Stopwatch watch;
    waiter = {};
    EXPECT_LE(watch.elapsed(), 60ms) << stop_at.count();
  }
}

// The server refuses the waiter's last request, which would have taken it out of the queue. So the waiter spends the
// last round trip of its wait on a withdrawal, and a stop must end that at once too.
TEST_F(SlowLink, StopEndsAWaiterThatIsWithdrawing) {
  for (Millis stop_at = 1'500ms; stop_at <= 2'400ms; stop_at += 50ms) {
    std::jthread waiter(
        [&](const std::stop_token& stop) { (void)client.try_acquire<Lease>("job", {.wait = 2s}, stop); });
    sleep_for(1s);
    servers.primary().redis().command({"CONFIG", "SET", "min-replicas-to-write", "1"});
    sleep_for(stop_at - 1s);
    const Stopwatch watch;
    waiter = {};
    EXPECT_LE(watch.elapsed(), 60ms) << stop_at.count();
    servers.primary().redis().command({"CONFIG", "SET", "min-replicas-to-write", "0"});
    sleep_for(5s);  // gives the refused withdrawal time to be repeated before the next round begins
  }
}

// The proxy plays a load balancer, which leads new connections to the new primary after a failover. The former primary
// never learns that it was replaced. It keeps its connections open, but refuses writes because it has no replica.
class Balancer : public ::testing::Test {
 protected:
  void fail_over(const std::string& key) {
    RawClient old_primary(former.url()), new_primary(next.url());
    if (const auto token = old_primary.get(key)) new_primary.command({"SET", key, *token, "PX", "3000"});
    old_primary.config_set("min-replicas-to-write", "1");
    proxy.retarget(next.url());
  }

  RedisServer former, next;
  FaultProxy proxy{former.url()};
  Client client{proxy.url()};
};

TEST_F(Balancer, GuardFindsTheNewPrimary) {
  const LeaseGuard guard(client, "job", {.ttl = 3s});
  ASSERT_TRUE(renewed_again(guard));
  fail_over("job");
  sleep_for(10s);
  EXPECT_TRUE(guard.held());
}

TEST_F(Balancer, CallsFindTheNewPrimary) {
  ASSERT_TRUE(reachable(client));
  fail_over("job");
  const auto result = client.try_acquire<Lease>("job", {.wait = 3s});
  EXPECT_EQ(result.outcome(), AcquireOutcome::acquired);
}

TEST(SilentSubscriber, IsReplacedOnceAWaiterFindsItsGrantByAsking) {
  RedisServer server;
  FaultProxy proxy(server.url());
  Client near(server.url()), far(proxy.url());
  std::atomic<int> turns{0};
  const auto take_turns = [&](const std::stop_token& stop, Client* client) {
    while (!stop.stop_requested()) {
      [[maybe_unused]] const auto lease = client->try_acquire<Lease>("job", {.ttl = 6s, .wait = forever}, stop).lease();
      sleep_for(10ms);
      ++turns;
    }
  };
  const std::jthread first(take_turns, &near), second(take_turns, &far);
  sleep_for(1s);
  ASSERT_EQ(proxy.connections(), 2U);
  proxy.on_newest({.up = {.withhold = true}, .down = {.withhold = true}});
  sleep_for(4s);
  turns = 0;
  sleep_for(1s);
  EXPECT_GE(turns, 80);
}

TEST(SilentSubscriber, IsReplacedForTheOtherWaitersToo) {
  RedisServer server;
  FaultProxy proxy(server.url());
  Client near(server.url()), far(proxy.url());
  LeaseGuard first(near, "first"), second(near, "second");
  std::atomic<int> turns{0};
  const auto wait_for = [&](const std::stop_token& stop, const char* name) {
    if (const auto lease = far.try_acquire<Lease>(name, {.ttl = 6s, .wait = forever}, stop); lease) ++turns;
  };
  const std::jthread one(wait_for, "first"), other(wait_for, "second");
  sleep_for(1s);
  proxy.on_newest({.up = {.withhold = true}, .down = {.withhold = true}});
  first.release();
  sleep_for(5s);
  ASSERT_EQ(turns, 1);
  second.release();
  sleep_for(10ms);
  EXPECT_EQ(turns, 2);
}

TEST(SurplusReply, NeverGrantsALeaseThatAnotherHolds) {
  for (const std::string_view surplus : {"-ERR unknown command 'next', with args beginning with: 'job' \r\n", ":1\r\n",
                                         "+OK\r\n", "-ERR syntax error\r\n", "$18\r\n7 1700000000000000\r\n"}) {
    RedisServer server;
    RawClient raw(server.unix_url());
    raw.set("taken", "another's");
    FaultProxy proxy(server.url());
    proxy.delay(5ms);
    Client client(proxy.url());
    lease_of(client.try_acquire<Lease>("free")).release();
    // Inject a reply that no request has asked for. It reaches the client while the next request is in flight.
    for (const auto& socket : sim::connections(sim::Host::current())) {
      if (socket->peer_address().ends_with(fmt::format(":{}", server.port()))) socket->peer()->send(surplus);
    }
    {
      const auto first = client.try_acquire<Lease>("free"), second = client.try_acquire<Lease>("taken");
      EXPECT_EQ(first.outcome(), AcquireOutcome::unknown) << surplus;
      EXPECT_NE(second.outcome(), AcquireOutcome::acquired) << surplus;
    }
    sleep_for(3s);
    EXPECT_FALSE(raw.exists("free")) << surplus;
  }
}

TEST(SlotMigration, WaitingWriterKeepsItsPosition) {
  SimulatedServers cluster{sim::Topology::cluster};
  Client client(cluster.url());
  const std::string key = cluster.key_at(0);
  const SharedLeaseGuard reader(client, key);
  const std::jthread writer(
      [&](const std::stop_token& stop) { (void)client.try_acquire<Lease>(key, {.ttl = 6s, .wait = forever}, stop); });
  sleep_for(2'500ms);
  cluster.begin_migration(key, 1);
  sleep_for(1'100ms);  // the waiting writer sends a heartbeat meanwhile
  cluster.finish_migration();
  sleep_for(1'100ms);  // after its next heartbeat, the writer subscribes at the slot's new node
  for (int i = 0; i < 50; ++i, sleep_for(100ms)) {
    const auto later = client.try_acquire(shared_lease(key));
    ASSERT_EQ(later.outcome(), AcquireOutcome::busy) << i;
  }
}

TEST(QuorumRepair, RepairThatIsDelayedPastTheReleaseIsUndone) {
  std::deque<RedisServer> servers(3);
  FaultProxy proxy(servers[0].url());
  RawClient raw(servers[0].unix_url());
  Client client(fmt::format("quorum:{},{},{}", proxy.url(), servers[1].url(), servers[2].url()), {.quarantine = 0ms});
  raw.set("job", "rival");  // A renewal may restore the key only at a server that has not confirmed the lease.
  LeaseGuard guard(client, "job", {.ttl = 3s, .renew_interval = 1s});
  ASSERT_TRUE(await_renewal(guard));
  sleep_for(100ms);
  proxy.on_newest({.up = {.withhold = true}});
  raw.del("job");
  ASSERT_TRUE(await_renewal(guard));
  ASSERT_EQ(guard.release(), ReleaseOutcome::released);
  sleep_for(10ms);
  // The release has marked the token as revoked in the helper key, which would make the server refuse the delayed
  // renewal. Remove that mark, as the withdrawal of another token would by overwriting it.
  raw.del(meta_key_of("job"));
  proxy.heal();
  ASSERT_TRUE(eventually([&] { return raw.exists("job"); }, 100ms));
  EXPECT_TRUE(eventually([&] { return !raw.exists("job"); }, 1'500ms));
}

}  // namespace redlease::testing_support::bad_connection
