// Tests LeaseOptions::renew_interval. A holder must soon learn that the server has lost its lease, must still outlast
// the outages that its ttl allows, and must not flood the server.
#include <deque>
#include <optional>
#include <stop_token>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/each_backend.hpp"
#include "framework/sim/kernel/network.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease::each_backend::renew_interval {
namespace {

const LeaseOptions frequent{.ttl = 2min, .renew_interval = 500ms};

// Expects that the guard is held now, and that its holder is told of a loss within `limit`.
void expect_told_within(Millis limit, const Guard& guard) {
  const std::stop_token stop = guard.stop_token();
  EXPECT_TRUE(guard.held());
  sleep_for(limit);
  EXPECT_TRUE(stop.stop_requested());
  EXPECT_EQ(guard.loss(), LossCause::gone);
}

std::deque<LeaseGuard> many_guards(const Client& client, int count, const LeaseOptions& options) {
  std::deque<LeaseGuard> guards;
  for (int i = 0; i < count; ++i) guards.emplace_back(client, fmt::format("job:{}", i), options);
  return guards;
}

struct RenewInterval : EachBackend {
  void expect_break_is_noticed(const Guard& guard) {
    sleep_for(3s);
    break_lease(guard.grants().back().key);
    expect_told_within(600ms, guard);
  }
};
INSTANTIATE_TEST_SUITE_P(, RenewInterval, all_backends, backend_name);

TEST_P(RenewInterval, EachKindOfGuardNoticesABreak) {
  std::vector<Target<Guard>> targets{Target<Guard>("a"), multi_lease("b", "c", "d")};
  if (GetParam() != "quorum") targets.insert(targets.end(), {shared_lease("e"), semaphore("f", {.limit = 2})});
  for (const Target<Guard>& target : targets) expect_break_is_noticed(client.acquire(target, frequent));

  testing_support::AsyncCaller caller(client);
  expect_break_is_noticed(caller.hold("converted", frequent));
  expect_break_is_noticed(caller.hold("async", {.ttl = 2min, .renew_interval = 500ms}));
  for (const Millis ttl : {10'000ms, 120'000ms, 3'600'000ms})
    expect_break_is_noticed(LeaseGuard(client, client.acquire<Lease>("taken over", {.ttl = ttl}), frequent));
}

TEST_P(RenewInterval, LeaderAndJobNoticeABreak) {
  std::stop_source stop;
  run_as_leader(client, "leader", frequent, stop.get_token(), [&](const LeaseGuard& guard) {
    expect_break_is_noticed(guard);
    stop.request_stop();
  });
  if (GetParam() == "quorum") return;
  bool has_run = false;
  (void)run_once(client, "job", {.period = 24h}, frequent, [&](const LeaseGuard& guard) {
    has_run = true;
    expect_break_is_noticed(guard);
  });
  EXPECT_TRUE(has_run);
}

TEST_P(RenewInterval, BreakIsNoticedWithOtherOptionsToo) {
  expect_break_is_noticed(client.acquire("a", {.ttl = 2min, .renew_interval = 500ms, .max_hold = 10s}));
  expect_break_is_noticed(client.acquire("b", {.ttl = 2min, .renew_interval = 500ms, .min_hold = 1h}));
  expect_break_is_noticed(client.acquire("c", {.ttl = 2min, .renew_interval = 500ms, .stop_before = 1min}));
  expect_break_is_noticed(client.acquire("d", {.ttl = 2min, .renew_interval = 500ms, .fenced = false}));
}

TEST_P(RenewInterval, WorkThatGoesOnAfterAHangNoticesABreak) {
  const auto guard = client.acquire("job", {.ttl = 2min, .renew_interval = 500ms, .progress_timeout = 1s});
  sleep_for(2s);
  const Deadline deadline = guard.deadline();
  sleep_for(7s);
  EXPECT_EQ(guard.deadline(), deadline) << "work that hangs is not renewed";
  break_lease("job");
  guard.report_progress();
  expect_told_within(600ms, guard);
}

TEST_P(RenewInterval, MaxHoldStillFreesTheName) {
  const auto guard = client.acquire("job", {.ttl = 2min, .renew_interval = 100ms, .max_hold = 3s});
  sleep_for(3s);
  EXPECT_EQ(guard.loss(), LossCause::max_hold);
  sleep_for(2s);
  EXPECT_FALSE(info("job").held);
}

// The server is so far away that a renewal is always in flight, also at the release.
TEST_P(RenewInterval, RenewalInFlightDoesNotUndoTheRelease) {
  for (sim::Node& node : servers.nodes()) node.host().latency = node.host().jitter = 10ms;
  for (Millis held = 200ms; held < 240ms; held += 7ms) {
    for (const std::optional<Millis> min_hold : {std::optional<Millis>(), std::optional<Millis>(500ms)}) {
      auto guard = client.acquire("job", {.ttl = 2min, .renew_interval = 10ms, .min_hold = min_hold});
      sleep_for(held);
      ASSERT_EQ(guard.release(), ReleaseOutcome::released);
      sleep_for(500ms);
      ASSERT_FALSE(info("job").held);
    }
  }
}

struct RenewIntervalInOutage : EachBackend {
  // Returns the servers that have the lease "job".
  std::vector<sim::Node*> holders() {
    if (GetParam() != "quorum") return {&servers.primary(servers.shard_of("job"))};
    return {&servers.primary(0), &servers.primary(1), &servers.primary(2)};
  }
};
INSTANTIATE_TEST_SUITE_P(, RenewIntervalInOutage, ::testing::Values("server", "sentinel", "cluster", "quorum"),
                         backend_name);

TEST_P(RenewIntervalInOutage, EmptyServerIsNoticedSoonAfterAnOutageOfAnyLength) {
  for (const Millis outage : {0ms, 1'200ms, 12'000ms, 60'000ms}) {
    SCOPED_TRACE(outage.count());
    const auto guard = client.acquire("job", frequent);
    sleep_for(2s);
    for (sim::Node* const node : holders()) node->kill();
    sleep_for(outage);
    for (sim::Node* const node : holders()) node->restart(sim::Node::Data::lost);
    expect_told_within(2s, guard);
    sleep_for(2s);
  }
}

TEST_P(RenewIntervalInOutage, GuardOutlastsAHangOfThreeQuartersOfItsTtl) {
  const auto guard = client.acquire("job", frequent);
  sleep_for(39s);  // Without the option, a third of the ttl would be used up by now.
  for (sim::Node* const node : holders()) node->host().pause();
  sleep_for(90s);
  for (sim::Node* const node : holders()) node->host().resume();
  sleep_for(2s);
  EXPECT_GT(guard.deadline(), LeaseClock::now() + 115s);
}

using RenewIntervalInFailover = EachBackend;
INSTANTIATE_TEST_SUITE_P(, RenewIntervalInFailover, ::testing::Values("sentinel", "cluster"), backend_name);

TEST_P(RenewIntervalInFailover, PromotedReplicaWithoutTheLeaseIsNoticed) {
  const std::size_t shard = servers.shard_of("job");
  sim::Node& replica = *servers.replicas(shard).front();
  sim::block(servers.primary(shard).host(), replica.host());
  const auto guard = client.acquire("job", frequent);
  sleep_for(2s);
  servers.primary(shard).host().pause();
  sleep_for(20s);
  servers.promote(replica);
  servers.inform_all();
  expect_told_within(2s, guard);
}

TEST_P(RenewIntervalInFailover, FlushIsNoticedWhileTheReplicasConfirmNothing) {
  const Client acked(url, {.acks = 1});
  const auto guard = acked.acquire("job", frequent);
  sleep_for(5s);
  EXPECT_GT(guard.deadline(), LeaseClock::now() + 118s);
  servers.replicas(servers.shard_of("job")).front()->host().pause();
  sleep_for(20s);
  EXPECT_LT(guard.deadline(), LeaseClock::now() + 100s);
  break_lease("job");
  expect_told_within(1s, guard);
}

using RenewIntervalAtServer = OneServer;

// With this many guards, the renewals of one batch do not all fit in flight at once.
TEST_F(RenewIntervalAtServer, ManyGuardsRenewOnceInEachInterval) {
  const auto guards = many_guards(client, 300, frequent);
  const std::uint64_t before = metrics->snapshot().renewed;
  // A flood of renewals takes minutes to simulate, so the test ends as soon as there are too many.
  for (int step = 0; step < 500; ++step) {
    sleep_for(10ms);
    ASSERT_LE(metrics->snapshot().renewed - before, 3'300U);
  }
  EXPECT_GE(metrics->snapshot().renewed - before, 2'700U);
}

TEST_F(RenewIntervalAtServer, NeighbourWithoutTheOptionKeepsItsPace) {
  const auto guards = many_guards(client, 3, frequent);
  const auto neighbour = client.acquire("neighbour", {.ttl = 30s});
  for (int renewal = 0; renewal < 3; ++renewal) {
    const Deadline before = neighbour.deadline();
    while (neighbour.deadline() == before) sleep_for(100ms);
    EXPECT_GE(neighbour.deadline() - before, 8'500ms);
    EXPECT_LE(neighbour.deadline() - before, 11s);
  }
}

TEST_F(RenewIntervalAtServer, IntervalBelowTheRoundTripGivesOneRenewalInEach) {
  const auto guards = many_guards(client, 10, {.ttl = 3s, .renew_interval = 10ms});
  servers.primary().host().latency = 100ms;
  sleep_for(1s);
  const std::uint64_t before = servers.primary().usage.commands;
  sleep_for(10s);
  EXPECT_NEAR(static_cast<double>(servers.primary().usage.commands - before), 500, 20);
  EXPECT_EQ(metrics->snapshot().renew_failed, 0U);
  for (const LeaseGuard& guard : guards) EXPECT_TRUE(guard.held());
}

// The host name plays a load balancer, which turns to an empty server while the former primary is loading its data. A
// guard that kept its connection would go on renewing at the former primary, and would never learn of a second holder.
// The shorter load ends within the 2.5 s for which other requests keep their connection. Each half of it lasts for two
// renewals, because failed renewals take turns on two connections.
TEST(RenewIntervalBehindOneName, NewServerIsNoticedWhileTheFormerOneIsLoading) {
  for (const Millis loading : {2'400ms, 8'000ms}) {
    SCOPED_TRACE(loading.count());
    const std::string subnet = BackendUnderTest::next_subnet();
    sim::Node former(sim::Host::add(subnet + "1"));
    const sim::Node next(sim::Host::add(subnet + "2"));
    sim::dns("primary.test").ip = former.host().ip;
    const auto guard = Client("redis://primary.test").acquire("job", frequent);
    sleep_for(2s);
    former.restart(sim::Node::Data::kept, loading);
    sleep_for(loading / 2);
    sim::dns("primary.test").ip = next.host().ip;
    expect_told_within(2s, guard);
  }
}

TEST(RenewIntervalWithManualClock, BreakIsNoticedAfterOneInterval) {
  ManualClock clock;
  const Client client("memory:", {.clock = &clock});
  const auto guard = client.acquire("job", frequent);
  for (int step = 0; step < 300; ++step) clock.advance(550ms);
  ASSERT_TRUE(client.break_lease("job").value());
  clock.advance(400ms);
  EXPECT_TRUE(guard.held());
  clock.advance(150ms);
  EXPECT_EQ(guard.loss(), LossCause::gone);
}

// The alert RenewalsComeLate reads this time from the events.
TEST(RenewIntervalWithManualClock, RenewalsBeforeTheEndOfMaxHoldDoNotLookLate) {
  struct LeastSlack : Observer {
    void on_event(const Event& event) noexcept override {
      if (event.kind == Event::Kind::renewed) least = std::min(least.value_or(event.slack), event.slack);
    }
    std::optional<LeaseClock::duration> least;
  };
  const auto slack = std::make_shared<LeastSlack>();
  ManualClock clock;
  const Client client("memory:", {.observer = slack, .clock = &clock});
  const auto guard = client.acquire("job", {.ttl = 2min, .renew_interval = 100ms, .max_hold = 1s});
  while (guard.held()) clock.advance(50ms);
  EXPECT_GT(slack->least, 115s);
}

}  // namespace
}  // namespace redlease::each_backend::renew_interval
