// Tests a Client against servers that are slow, overloaded or hung. The Client should get as much throughput as the
// servers can give, and recover as soon as they do.
#include <deque>
#include <map>
#include <thread>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/contains.hpp"
#include "framework/servers/simulated_servers.hpp"
#include "redlease/metrics.hpp"

namespace redlease::testing_support::overload {

using std::this_thread::sleep_for;

// Generates load by starting asynchronous acquires at a fixed rate, whether or not the earlier ones have finished. Each
// lease is released at once. In a cluster, all the names belong to the first shard.
class Arrivals {
 public:
  explicit Arrivals(Client& client) : leases_(client, loop_.post()) {}

  // Starts `per_second` acquires each second for the given time, and returns how many were granted per second.
  double run(int per_second, Millis time, const LeaseOptions& options = {}) {
    const int before = outcomes[AcquireOutcome::acquired];
    const Deadline begun = LeaseClock::now();
    for (long started = 0; LeaseClock::now() < begun + time; sleep_for(5ms)) {
      for (; started < (LeaseClock::now() - begun) * per_second / 1s; ++started) {
        leases_.try_acquire("{b}" + fresh_key(), options, [this](const AsyncResult& result) {
          ++outcomes[result.outcome()];
          if (result.outcome() == AcquireOutcome::unavailable) last_refusal = result.error();
        });
      }
      while (loop_.has_work()) loop_.run_one();
    }
    return (outcomes[AcquireOutcome::acquired] - before) / std::chrono::duration<double>(time).count();
  }

  std::map<AcquireOutcome, int> outcomes;
  Error last_refusal;

 private:
  EventLoop loop_;
  AsyncClient leases_;
};

class Overload : public ::testing::TestWithParam<sim::Topology> {
 protected:
  Overload() {
    for (int i = 0; i < 10; ++i) guards.emplace_back(client, fresh_key(), LeaseOptions{.ttl = 4s});
  }
  ~Overload() override {
    EXPECT_TRUE(std::ranges::all_of(guards, [](const LeaseGuard& guard) { return guard.held(); }));
  }

  // Slows the servers down, as if another client ran a command of this duration in each turn of their event loops.
  void add_slow_client(Millis slow_command) {
    for (sim::Node& node : servers.nodes()) node.capacity.slow_command_per_turn = slow_command;
  }
  void stall(Millis time) {
    for (sim::Node& node : servers.nodes()) {
      node.host().pause();
      sim::after(time, [&node] { node.host().resume(); });
    }
  }
  sim::Usage usage() const { return servers.primary().usage; }
  std::size_t leases_left() {
    const auto is_lease = [](const auto& key) { return !contains(key.first, "lease:meta"); };
    return static_cast<std::size_t>(std::ranges::count_if(servers.primary().redis().snapshot().keys, is_lease));
  }

  SimulatedServers servers{GetParam()};
  Client client{servers.url(), {.quarantine = 0ms}};
  std::deque<LeaseGuard> guards;
  Arrivals arrivals{client};
};

TEST_P(Overload, RateIsBackThreeSecondsAfterAStall) {
  add_slow_client(20ms);
  const double before = arrivals.run(400, 1s);
  stall(2s);
  arrivals.run(400, 5s);
  EXPECT_GT(arrivals.outcomes[AcquireOutcome::unknown], 0);
  EXPECT_GE(arrivals.run(400, 1s), 0.9 * before);
  arrivals.run(0, 2s);
  EXPECT_LE(leases_left(), guards.size());
}

TEST_P(Overload, FiveTimesTheCapacityGetsMostOfIt) {
  add_slow_client(100ms);
  const int capacity = 200;
  arrivals.run(capacity, 1s);
  const double at_capacity = arrivals.run(capacity, 2s);
  ASSERT_GE(at_capacity, 0.9 * capacity);
  arrivals.run(5 * capacity, 2s);
  arrivals.outcomes.clear();
  EXPECT_GE(arrivals.run(5 * capacity, 3s), 0.9 * at_capacity);
  EXPECT_LE(arrivals.outcomes[AcquireOutcome::unknown], arrivals.outcomes[AcquireOutcome::acquired] * 2 / 100);
  EXPECT_EQ(arrivals.last_refusal.code, Errc::overloaded);
  EXPECT_TRUE(contains(arrivals.last_refusal.detail, "overloaded")) << arrivals.last_refusal.detail;
}

TEST_P(Overload, CallersThatWaitAreServedToo) {
  add_slow_client(100ms);
  arrivals.run(600, 3s, {.wait = 2s});
  EXPECT_GE(arrivals.run(600, 2s, {.wait = 2s}), 150) << "three quarters of the capacity";
}

TEST_P(Overload, UnansweredAcquireCostsOneWithdrawal) {
  guards.clear();
  arrivals.run(400, 1s);
  arrivals.run(0, 1s);
  arrivals.outcomes.clear();
  const sim::Usage before = usage();
  stall(6s);
  arrivals.run(400, 100ms);
  arrivals.run(0, 20s);
  ASSERT_GE(arrivals.outcomes[AcquireOutcome::unknown], 30);
  const std::uint64_t handshakes = 6 * (usage().connections - before.connections);
  EXPECT_LE(usage().commands - before.commands, 2UL * 40 + handshakes);
  // A connection sends the text again once it has been idle, which may happen between a quorum's two rounds.
  EXPECT_LE(usage().eval_commands, before.eval_commands + (GetParam() == sim::Topology::quorum ? 2 : 1))
      << "one text serves all withdrawals";
  EXPECT_EQ(leases_left(), 0U);
}

TEST_P(Overload, ForgottenScriptIsSentOnceForAllRequests) {
  guards.clear();
  add_slow_client(20ms);
  arrivals.run(1'000, 200ms);
  const sim::Usage before = usage();
  servers.primary().redis().command({"SCRIPT", "FLUSH"});
  EXPECT_GE(arrivals.run(1'000, 1s), 850);
  EXPECT_LE(usage().eval_commands - before.eval_commands, 4U) << "a quorum uses four scripts";
}

INSTANTIATE_TEST_SUITE_P(Topology, Overload,
                         ::testing::Values(sim::Topology::single, sim::Topology::cluster, sim::Topology::quorum),
                         topology_name);

// If the Client decided for each overloaded server separately which acquires to send and which to reject, the servers
// would get different ones, and few acquires would reach a majority.
TEST(OverloadedQuorum, ServersOfUnequalSpeedWorkOnTheSameCalls) {
  SimulatedServers servers{sim::Topology::quorum};
  Client client{servers.url(), {.quarantine = 0ms}};
  ASSERT_TRUE(reachable(client));
  Millis slow_command = 55ms;
  for (sim::Node& node : servers.nodes()) node.capacity.slow_command_per_turn = slow_command += 15ms;
  Arrivals arrivals{client};
  arrivals.run(3'000, 1s);
  EXPECT_GE(arrivals.run(3'000, 2s), 200);
}

// These servers are healthy but far away. The Client must not mistake their long round trips for overload.
class DistantServers : public ::testing::TestWithParam<sim::Topology> {
 protected:
  struct Burst {
    int granted{0}, unknown{0};
    Error last_refusal;
  };

  void set_round_trip(Millis round_trip, Millis jitter = 0ms) {
    for (sim::Node& node : servers.nodes()) {
      node.host().latency = round_trip / 2;
      node.host().jitter = jitter / 2;
    }
  }
  // Starts `count` acquires at once and counts their outcomes. No lease is released until all of them have finished.
  Burst try_at_once(std::size_t count, const LeaseOptions& options = {}) {
    std::vector<std::optional<AsyncResult>> pending(count);
    for (auto& each : pending) caller.leases->try_acquire("{b}" + fresh_key(), options, into(each));
    std::vector<AsyncResult> results;
    for (auto& each : pending) results.push_back(caller.loop.await(each));
    Burst burst;
    for (const AsyncResult& result : results) {
      if (result) ++burst.granted;
      if (result.outcome() == AcquireOutcome::unknown) ++burst.unknown;
      if (result.outcome() == AcquireOutcome::unavailable) burst.last_refusal = result.error();
    }
    return burst;
  }
  // Opens the connections, and fills the servers' script caches.
  void warm_up() {
    const LeaseOptions patient{.op_timeout = 10s};
    for (int i = 0; i < 3; ++i) ASSERT_EQ(caller.release(caller.hold("{b}warm", patient)), ReleaseOutcome::released);
  }

  SimulatedServers servers{GetParam()};
  Client client{servers.url(), {.quarantine = 0ms}};
  AsyncCaller caller{client};
};

TEST_P(DistantServers, BurstIsGranted) {
  set_round_trip(150ms, 10ms);
  warm_up();
  for (int round = 0; round < 3; ++round) {
    const Burst burst = try_at_once(400);
    EXPECT_EQ(burst.granted, 400) << burst.last_refusal.detail;
    sleep_for(2s);
  }
}

TEST_P(DistantServers, BurstWithAShortTtlIsGranted) {
  set_round_trip(100ms);
  warm_up();
  const Burst burst = try_at_once(400, {.ttl = 1s});
  EXPECT_EQ(burst.granted, 400) << burst.last_refusal.detail;
}

TEST_P(DistantServers, BurstIsGrantedSomeTimeAfterAStall) {
  set_round_trip(100ms);
  warm_up();
  for (sim::Node& node : servers.nodes()) {
    node.host().pause();
    sim::after(600ms, [&node] { node.host().resume(); });
  }
  (void)try_at_once(100, {.op_timeout = 5s});
  sleep_for(5s);
  const Burst burst = try_at_once(400, {.ttl = 1s});
  EXPECT_EQ(burst.granted, 400) << burst.last_refusal.detail;
}

TEST_P(DistantServers, BurstIsGrantedAfterTheRoundTripHasGrown) {
  set_round_trip(150ms);
  warm_up();
  for (const Millis round_trip : {180ms, 300ms}) {
    set_round_trip(round_trip);
    sleep_for(11s);
    const Burst burst = try_at_once(400);
    EXPECT_EQ(burst.granted, 400) << burst.last_refusal.detail;
    sleep_for(1s);  // Let the releases finish.
  }
}

TEST_P(DistantServers, LongerRoundTripIsLearnedThoughTheClientIsNeverIdle) {
  set_round_trip(50ms);
  warm_up();
  set_round_trip(180ms);
  Arrivals arrivals{client};
  arrivals.run(10, 11s);
  const Burst burst = try_at_once(400);
  EXPECT_EQ(burst.granted, 400) << burst.last_refusal.detail;
}

TEST_P(DistantServers, FirstTryOfANewClientIsGranted) {
  set_round_trip(160ms);
  const auto result = client.try_acquire("job");
  EXPECT_TRUE(result) << result.error().detail;
}

TEST_P(DistantServers, BurstOnANewConnectionIsGranted) {
  // Let a cluster's Client fetch the slot map now, since that takes several round trips.
  ASSERT_TRUE(client.ping().has_value());
  for (sim::Node& node : servers.nodes()) node.restart(sim::Node::Data::lost);
  sleep_for(1s);
  set_round_trip(150ms);
  const Burst burst = try_at_once(400);
  EXPECT_EQ(burst.granted, 400) << burst.last_refusal.detail;
}

TEST_P(DistantServers, BurstBeyondTheWindowDoesNotBlameTheServer) {
  set_round_trip(150ms);
  warm_up();
  const Burst burst = try_at_once(4'000);
  EXPECT_GE(burst.granted, 1'000);
  EXPECT_LE(burst.unknown, 5);
  EXPECT_EQ(burst.last_refusal.code, Errc::overloaded);
  EXPECT_TRUE(contains(burst.last_refusal.detail, "a round trip to")) << burst.last_refusal.detail;
  EXPECT_FALSE(contains(burst.last_refusal.detail, "SLOWLOG")) << burst.last_refusal.detail;
}

TEST_P(DistantServers, RealOverloadIsStillShed) {
  set_round_trip(150ms);
  warm_up();
  Arrivals arrivals{client};
  for (sim::Node& node : servers.nodes()) node.capacity.slow_command_per_turn = 100ms;
  arrivals.run(1'000, 3s);
  arrivals.outcomes.clear();
  EXPECT_GE(arrivals.run(1'000, 3s), 140);
  EXPECT_LE(arrivals.outcomes[AcquireOutcome::unknown], arrivals.outcomes[AcquireOutcome::acquired] / 10);
}

INSTANTIATE_TEST_SUITE_P(Topology, DistantServers,
                         ::testing::Values(sim::Topology::single, sim::Topology::cluster, sim::Topology::quorum),
                         topology_name);

// These servers are overloaded before the Client first connects. It has never seen a fast reply from them, so at first
// it cannot tell whether they are overloaded or far away.
using OverloadFromTheStart = ::testing::TestWithParam<sim::Topology>;

TEST_P(OverloadFromTheStart, NewClientSoonGetsMostOfTheCapacity) {
  SimulatedServers servers{GetParam()};
  for (sim::Node& node : servers.nodes()) node.capacity.slow_command_per_turn = 100ms;
  Client client{servers.url(), {.quarantine = 0ms}};
  Arrivals arrivals{client};
  arrivals.run(1'000, 2s);
  EXPECT_LE(arrivals.outcomes[AcquireOutcome::unknown], 200);
  arrivals.outcomes.clear();
  EXPECT_GE(arrivals.run(1'000, 3s), 180);
  EXPECT_LE(arrivals.outcomes[AcquireOutcome::unknown], arrivals.outcomes[AcquireOutcome::acquired] / 20);
}

INSTANTIATE_TEST_SUITE_P(Topology, OverloadFromTheStart,
                         ::testing::Values(sim::Topology::single, sim::Topology::cluster, sim::Topology::quorum),
                         topology_name);

TEST(OverloadedWaiters, QueuedWaitersAskNoSoonerAfterATimeout) {
  SimulatedServers servers{sim::Topology::single};
  const auto metrics = std::make_shared<Metrics>();
  Client client(servers.url(), {.observer = metrics});
  const LeaseGuard holder(client, "job", {.ttl = 10min});
  std::vector<std::jthread> waiters;
  for (int i = 0; i < 20; ++i) {
    waiters.emplace_back([&](const std::stop_token& stop) {
      (void)client.try_acquire<Lease>("job", {.ttl = 30s, .wait = forever, .op_timeout = 100ms}, stop);
    });
  }
  sleep_for(1s);
  servers.primary().host().pause();
  sleep_for(20s);
  const auto counts = metrics->snapshot();
  EXPECT_GE(counts.unknown + counts.unavailable, 20U * 3);
  EXPECT_LE(counts.unknown + counts.unavailable, 20U * 4) << "one for each heartbeat of 5 s";
  servers.primary().host().resume();
}

class HungNode : public ::testing::Test {
 protected:
  ~HungNode() override { cluster.primary(0).host().resume(); }
  bool key_exists(const std::string& key) {
    return cluster.primary(cluster.shard_of(key)).redis().find(key) != nullptr;
  }

  SimulatedServers cluster{sim::Topology::cluster};
  Client client{cluster.url()};
};

TEST_F(HungNode, GuardAtAnotherNodeIsReleasedByItsDestructor) {
  const std::string healthy = cluster.key_at(1);
  {
    const LeaseGuard second(client, healthy), first(client, cluster.key_at(0));
    cluster.primary(0).host().pause();
  }
  EXPECT_FALSE(key_exists(healthy));
}

TEST_F(HungNode, ReleaseIsNotDeferredOnceItsNodeAnswers) {
  const std::string key = cluster.key_at(0);
  {
    const LeaseGuard second(client, key);
    {
      const LeaseGuard first(client, cluster.key_at(0));
      cluster.primary(0).host().pause();
    }
    cluster.primary(0).host().resume();
    sleep_for(10ms);
  }
  EXPECT_FALSE(key_exists(key));
}

TEST_F(HungNode, GuardsAtTwoHungNodesWaitOnceForEachNode) {
  std::deque<LeaseGuard> guards;
  for (std::size_t i = 0; i < 20; ++i) guards.emplace_back(client, cluster.key_at(i % 2), with_op_timeout(1s));
  cluster.primary(0).host().pause();
  cluster.primary(1).host().pause();
  const Stopwatch watch;
  guards.clear();
  EXPECT_LT(watch.elapsed(), 3s);
}

TEST_F(HungNode, NoReleaseIsDroppedWhileItHangs) {
  std::vector<std::string> keys;
  {
    std::deque<LeaseGuard> guards;
    for (int i = 0; i < 3'000; ++i) guards.emplace_back(client, keys.emplace_back(cluster.key_at(0)));
    cluster.primary(0).host().pause();
  }
  sleep_for(5s);
  const sim::Usage before = cluster.primary(0).usage;
  cluster.primary(0).host().resume();
  sleep_for(2s);
  EXPECT_EQ(std::ranges::count_if(keys, [&](const std::string& key) { return key_exists(key); }), 0);
  EXPECT_LE(cluster.primary(0).usage.commands - before.commands, keys.size() + 100);
}

TEST_F(HungNode, AsynchronousReleasesThereDelayNoCallToAnotherNode) {
  AsyncCaller caller(client);
  std::vector<AsyncGuard> guards;
  for (int i = 0; i < 2'500; ++i) guards.push_back(caller.hold(cluster.key_at(0), {}));
  cluster.primary(0).host().pause();
  guards.clear();
  const Stopwatch watch;
  EXPECT_EQ(caller.release(caller.hold(cluster.key_at(1), {})), ReleaseOutcome::released);
  EXPECT_LE(watch.elapsed(), 500ms);
}

TEST_F(HungNode, ClientEndsWithinAFewTimeoutsHoweverManyReleasesWait) {
  std::optional<Client> ending(std::in_place, cluster.url());
  {
    AsyncCaller caller(*ending);
    std::vector<AsyncGuard> guards;
    for (int i = 0; i < 8'500; ++i) guards.push_back(caller.hold(cluster.key_at(0), {.ttl = 1h}));
    cluster.primary(0).host().pause();
  }
  const Stopwatch watch;
  ending.reset();
  EXPECT_LE(watch.elapsed(), 3s);
}

}  // namespace redlease::testing_support::overload
