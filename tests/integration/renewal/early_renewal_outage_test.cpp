// Tests early renewals in outages. They must show soon that a server has come back without the lease, and must not make
// the outage worse.
#include <map>
#include <memory>
#include <vector>

#include "framework/sim/kernel/network.hpp"
#include "notice.hpp"

namespace redlease::each_backend::early_renewal_outage {
namespace {

const LeaseOptions plain{.ttl = 2min};
const LeaseOptions frequent{.ttl = 2min, .renew_interval = 500ms};

std::uint64_t connections_to(sim::Deployment& servers) {
  std::uint64_t count = 0;
  for (const sim::Node& node : servers.nodes()) count += node.usage.connections;
  return count;
}

struct EarlyRenewalInOutage : EachBackend {
  // Returns the servers that have the lease "job".
  std::vector<sim::Node*> holders() {
    if (GetParam() != "quorum") return {&servers.primary(servers.shard_of("job"))};
    return {&servers.primary(0), &servers.primary(1), &servers.primary(2)};
  }
  void hang_for(Millis time) {
    for (sim::Node* const node : holders()) node->host().pause();
    sleep_for(time);
    for (sim::Node* const node : holders()) node->host().resume();
  }
};
INSTANTIATE_TEST_SUITE_P(, EarlyRenewalInOutage, ::testing::Values("server", "sentinel", "cluster", "quorum"),
                         backend_name);

TEST_P(EarlyRenewalInOutage, EmptyServerIsNoticedSoonAfterAnOutageOfAnyLength) {
  for (const LeaseOptions& options : {plain, frequent}) {
    for (const Millis outage : {0ms, 1'200ms, 12'000ms, 60'000ms}) {
      SCOPED_TRACE(outage.count());
      const auto guard = client.acquire("job", options);
      sleep_for(2s);
      for (sim::Node* const node : holders()) node->kill();
      sleep_for(outage);
      for (sim::Node* const node : holders()) node->restart(sim::Node::Data::lost);
      expect_told_within(2s, guard);
      sleep_for(2s);
    }
  }
}

TEST_P(EarlyRenewalInOutage, GuardOutlastsAHangOfThreeQuartersOfItsTtl) {
  for (const LeaseOptions& options : {plain, frequent}) {
    const auto guard = client.acquire("job", options);
    sleep_for(35s);  // Without early renewals, almost a third of the ttl would be used up by now.
    hang_for(90s);
    sleep_for(2s);
    EXPECT_GT(guard.deadline(), LeaseClock::now() + 115s);
  }
}

// In the first round, the renewals use the connection of the calls, and in the second their own.
TEST_P(EarlyRenewalInOutage, ShortStallOpensNoConnectionAndTellsNobody) {
  const auto guard = client.acquire("job");
  for (const Millis before_stall : {2s, 20s}) {
    sleep_for(before_stall);
    const std::uint64_t before = connections_to(servers);
    hang_for(2s);
    sleep_for(2s);
    EXPECT_EQ(connections_to(servers), before);
  }
  EXPECT_EQ(metrics->snapshot().renew_failed, 0U);
  EXPECT_EQ(metrics->snapshot().unknown_outcomes, 0U);
}

TEST_P(EarlyRenewalInOutage, CallKeepsTheConnectionOnWhichAnEarlyRenewalHasTimedOut) {
  const auto guard = client.acquire("job");
  sleep_for(1s);
  const std::uint64_t before = connections_to(servers);
  const std::jthread stall([&] { hang_for(2s); });
  sleep_for(1'700ms);
  EXPECT_TRUE(client.inspect("job").has_value());
  EXPECT_EQ(connections_to(servers), before);
}

TEST_P(EarlyRenewalInOutage, HungServerGetsOnlyAFewOfThem) {
  const auto guard = client.acquire("job", plain);
  sleep_for(2s);
  const std::uint64_t before = holders().front()->usage.commands;
  hang_for(20s);
  sleep_for(10ms);
  EXPECT_LE(holders().front()->usage.commands - before, GetParam() == "cluster" ? 20U : 3U);
}

TEST_P(EarlyRenewalInOutage, LoadingServerGetsFewConnections) {
  // The sentinels must confirm a server that has restarted. A cluster's node refuses the handshake while it is loading.
  const std::map<std::string, std::uint64_t> limits{{"server", 1}, {"sentinel", 2}, {"cluster", 8}, {"quorum", 1}};
  for (const LeaseOptions& options : {plain, frequent}) {
    const auto guard = client.acquire("job", options);
    sleep_for(50s);
    const std::uint64_t before = holders().front()->usage.connections;
    for (sim::Node* const node : holders()) node->restart(sim::Node::Data::kept, 20s);
    sleep_for(19s);
    EXPECT_LE(holders().front()->usage.connections - before, limits.at(GetParam()));
    sleep_for(1min);
    EXPECT_TRUE(guard.held());
  }
}

struct EarlyRenewalInFailover : EachBackend {
  // Acquires the lease "job" while the replica is cut off, and lets its early renewals begin.
  LeaseGuard acquire_unreplicated() {
    sim::block(servers.primary(shard).host(), replica.host());
    LeaseGuard guard = client.acquire("job", plain);
    sleep_for(2s);
    return guard;
  }

  const std::size_t shard = servers.shard_of("job");
  sim::Node& replica = *servers.replicas(shard).front();
};
INSTANTIATE_TEST_SUITE_P(, EarlyRenewalInFailover, ::testing::Values("sentinel", "cluster"), backend_name);

TEST_P(EarlyRenewalInFailover, ReplicaOfAHungPrimaryLacksTheLease) {
  const auto guard = acquire_unreplicated();
  servers.primary(shard).host().pause();
  sleep_for(20s);
  servers.promote(replica);
  servers.inform_all();
  expect_told_within(2s, guard);
}

TEST_P(EarlyRenewalInFailover, ReplicaOfADeadPrimaryLacksTheLease) {
  const auto guard = acquire_unreplicated();
  sleep_for(1s);  // Shortly after an acquire, the Client would look for a failover on behalf of its calls too.
  const std::uint64_t before = connections_to(servers);
  servers.primary(shard).kill();
  sleep_for(30s);
  EXPECT_LE(connections_to(servers) - before, 2U) << "those on which a cluster is asked for its slots";
  servers.promote(replica);
  servers.inform_all();
  expect_told_within(2s, guard);
}

// With this op_timeout, a regular renewal waits for the replicas for several seconds.
TEST_P(EarlyRenewalInFailover, BreakIsNoticedWhileTheReplicasConfirmNothing) {
  const Client acked(url, {.acks = 1});
  const auto guard = acked.acquire("job", {.ttl = 30s, .op_timeout = 5s, .renew_interval = 100ms});
  sleep_for(25s);
  EXPECT_GT(guard.deadline(), LeaseClock::now() + 18s);
  replica.host().pause();
  const Deadline confirmed = guard.deadline();
  sleep_for(std::chrono::floor<Millis>(confirmed - 18s - LeaseClock::now()));
  EXPECT_EQ(guard.deadline(), confirmed);
  expect_told_within(200ms, guard, [&] { break_lease("job"); });
}

using EarlyRenewalAtServer = OneServer;

TEST_F(EarlyRenewalAtServer, ServerThatRefusesTheLoginIsTriedEverMoreSeldom) {
  const auto guard = client.acquire("job", {.ttl = 10min});
  sleep_for(5s);
  servers.primary().config = {"requirepass another"};
  servers.primary().restart(sim::Node::Data::kept);
  sleep_for(1min);
  EXPECT_LE(servers.primary().usage.connections, 1U + 9U);
}

TEST_F(EarlyRenewalAtServer, LoadingServerIsSeldomAsked) {
  const auto guard = client.acquire("job", {.ttl = 10min});
  sleep_for(5s);
  servers.primary().restart(sim::Node::Data::lost, /*loading=*/30s);
  sleep_for(10s);
  const std::uint64_t before = servers.primary().usage.commands;
  sleep_for(20s);
  EXPECT_LE(servers.primary().usage.commands - before, 20U);
  expect_told_within(2s, guard);
}

TEST_F(EarlyRenewalAtServer, ProxyWithoutAServerIsTriedEverMoreSeldom) {
  const auto guard = client.acquire("job", {.ttl = 10min});
  sleep_for(5s);
  sim::Node& server = servers.primary();
  server.kill();
  int accepted = 0;
  const auto proxy = sim::listen(server.host(), server.port(), [&](const std::shared_ptr<sim::Socket>& socket) {
    ++accepted;
    socket->close();
  });
  sleep_for(1min);
  proxy->close();
  EXPECT_LE(accepted, 18) << "each attempt to connect repeats its handshake once";
}

TEST_F(EarlyRenewalAtServer, ShortRestartTellsNobody) {
  const auto guard = client.acquire("job", plain);
  servers.primary().kill();
  sleep_for(5s);
  servers.primary().restart(sim::Node::Data::kept);
  sleep_for(2s);
  EXPECT_GT(guard.deadline(), LeaseClock::now() + 118s);
  EXPECT_EQ(metrics->snapshot().connect_failed, 0U);
}

TEST_F(EarlyRenewalAtServer, EachOfManyRestartsIsNoticedSoon) {
  const auto guard = client.acquire("job", plain);
  for (int restart = 0; restart < 8; ++restart) {
    servers.primary().restart(sim::Node::Data::kept);
    sleep_for(3s);
  }
  servers.primary().restart(sim::Node::Data::lost);
  expect_told_within(2s, guard);
}

TEST_F(EarlyRenewalAtServer, BusyClientOpensOnlyTheConnectionOfItsCalls) {
  const auto guard = client.acquire("job", plain);
  servers.primary().restart(sim::Node::Data::kept);
  sleep_for(2s);
  EXPECT_TRUE(client.inspect("job").has_value());
  EXPECT_EQ(servers.primary().usage.connections, 2U);
}

TEST(EarlyRenewalAtCluster, GuardsOfOneEmptyShardAreAllFound) {
  sim::Deployment servers({.topology = sim::Topology::cluster, .size = 12, .subnet = BackendUnderTest::next_subnet()});
  const auto guards = many_guards(Client(servers.urls().front()), 1'200, {.ttl = 10min});
  sleep_for(30s);
  RawClient("redis://" + servers.primary().address()).command({"FLUSHALL"});
  sleep_for(2'500ms);
  for (const LeaseGuard& guard : guards) ASSERT_EQ(guard.held(), servers.shard_of(guard.key().str()) != 0);
}

TEST(EarlyRenewalAtQuorum, ServerThatComesBackGetsTheLeaseAgain) {
  BackendUnderTest quorum("quorum");
  const auto guard = quorum.client.acquire("job");
  sleep_for(15s);
  quorum.servers.primary().restart(sim::Node::Data::lost);
  sleep_for(12s);
  EXPECT_NE(quorum.servers.primary().redis().find("job"), nullptr);
}

// The host name plays a load balancer, which turns to an empty server although the former primary runs on. A guard that
// kept its connection would go on renewing there, and would never learn of a second holder.
class EarlyRenewalBehindOneName : public ::testing::Test {
 protected:
  EarlyRenewalBehindOneName() { sim::dns("primary.test").ip = former.host().ip; }
  void turn_to_next() { sim::dns("primary.test").ip = next.host().ip; }

  const std::string subnet{BackendUnderTest::next_subnet()};
  sim::Node former{sim::Host::add(subnet + "1")};
  const sim::Node next{sim::Host::add(subnet + "2")};
  const Client client{"redis://primary.test"};
};

TEST_F(EarlyRenewalBehindOneName, FirstRegularRenewalOpensItsOwnConnection) {
  const auto guard = client.acquire("job");
  sleep_for(5s);
  turn_to_next();
  expect_told_within(6s, guard);
}

TEST_F(EarlyRenewalBehindOneName, RegularRenewalLeavesTheConnectionThatAnEarlyOneHasOpened) {
  const auto guard = client.acquire("job");
  sleep_for(12s);
  former.restart(sim::Node::Data::kept, 2s);
  sleep_for(4s);
  turn_to_next();
  expect_told_within(6'600ms, guard);
}

TEST_F(EarlyRenewalBehindOneName, RegularRenewalDoesNotWaitOutALoadingServer) {
  const auto guard = client.acquire("job");
  former.restart(sim::Node::Data::kept, 1min);
  sleep_for(5s);
  turn_to_next();
  expect_told_within(6'600ms, guard);
}

// A call would wait out the first seconds of the loading.
TEST_F(EarlyRenewalBehindOneName, RegularRenewalLeavesAServerThatHasJustBegunToLoad) {
  const auto metrics = std::make_shared<Metrics>();
  const auto guard = Client("redis://primary.test", {.observer = metrics}).acquire("job", {.ttl = 9s});
  former.restart(sim::Node::Data::kept, 1min);
  ASSERT_TRUE(eventually([&] { return metrics->snapshot().renew_failed > 0; }, 4s));
  turn_to_next();
  expect_told_within(2s, guard);
}

TEST_F(EarlyRenewalBehindOneName, GuardWithAnIntervalLeavesOnceTheFormerPrimaryHasLoaded) {
  const auto guard = client.acquire("job", frequent);
  sleep_for(2s);
  former.restart(sim::Node::Data::kept, 8s);
  sleep_for(4s);
  turn_to_next();
  expect_told_within(4s + 2s, guard);
}

}  // namespace
}  // namespace redlease::each_backend::early_renewal_outage
