// Tests that a guard with the default options soon learns that the server has lost its lease, and what that costs.
// early_renewal_outage_test.cpp tests the same in outages.
#include <optional>
#include <stop_token>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "notice.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease::each_backend::early_renewal {
namespace {

// Without an interval, and with one.
const LeaseOptions settings[]{{.ttl = 2min}, {.ttl = 2min, .renew_interval = 500ms}};

struct EarlyRenewal : EachBackend {
  void expect_break_is_noticed(const Guard& guard) {
    sleep_for(3s);
    expect_told_within(600ms, guard, [&] { break_lease(guard.grants().back().key); });
  }
  void flush() {
    for (sim::Node& node : servers.nodes()) {
      if (node.primary() == nullptr) RawClient("redis://" + node.address()).command({"FLUSHALL"});
    }
  }
};
INSTANTIATE_TEST_SUITE_P(, EarlyRenewal, all_backends, backend_name);

TEST_P(EarlyRenewal, EachKindOfGuardNoticesABreak) {
  std::vector<Target<Guard>> targets{Target<Guard>("a"), multi_lease("b", "c", "d")};
  if (GetParam() != "quorum") targets.insert(targets.end(), {shared_lease("e"), semaphore("f", {.limit = 2})});
  testing_support::AsyncCaller caller(client);
  for (const LeaseOptions& options : settings) {
    for (const Target<Guard>& target : targets) expect_break_is_noticed(client.acquire(target, options));
    expect_break_is_noticed(caller.hold("async", options));
    for (const Millis ttl : {10'000ms, 120'000ms, 3'600'000ms})
      expect_break_is_noticed(LeaseGuard(client, client.acquire<Lease>("taken over", {.ttl = ttl}), options));
  }
}

TEST_P(EarlyRenewal, LeaderAndJobNoticeABreak) {
  for (const LeaseOptions& options : settings) {
    std::stop_source stop;
    run_as_leader(client, "leader", options, stop.get_token(), [&](const LeaseGuard& guard) {
      expect_break_is_noticed(guard);
      stop.request_stop();
    });
    if (GetParam() == "quorum") continue;
    bool has_run = false;
    (void)run_once(client, fresh_key(), {.period = 24h}, options, [&](const LeaseGuard& guard) {
      has_run = true;
      expect_break_is_noticed(guard);
    });
    EXPECT_TRUE(has_run);
  }
}

TEST_P(EarlyRenewal, BreakIsNoticedWithOtherOptionsToo) {
  for (const std::optional<Millis> interval : {std::optional<Millis>(), std::optional<Millis>(500ms)}) {
    for (LeaseOptions options : {LeaseOptions{.max_hold = 10s}, LeaseOptions{.min_hold = 1h},
                                 LeaseOptions{.stop_before = 15s}, LeaseOptions{.fenced = false}}) {
      options.renew_interval = interval;
      expect_break_is_noticed(client.acquire(fresh_key(), options));
    }
  }
}

TEST_P(EarlyRenewal, BreakIsNoticedWithAnyTtlAndAtAnyAge) {
  for (const Millis ttl : {900ms, 1'600ms, 30'000ms, 86'400'000ms}) {
    for (const Millis age : {0ms, 12'000ms}) {
      const auto guard = client.acquire("job", {.ttl = ttl});
      sleep_for(age);
      expect_told_within(600ms, guard, [&] { break_lease("job"); });
    }
  }
}

// The budget allows twenty renewals within a second, and the last of them may wait almost 0.5 s more for its pipeline.
TEST_P(EarlyRenewal, EachOfTwentyGuardsNoticesItsOwnBreak) {
  auto guards = many_guards(client, 20, {});
  for (LeaseGuard& guard : guards) {
    const LeaseKey key = guard.key();
    expect_told_within(1'500ms, guard, [&] { break_lease(key); });
    guard.release();
    guard = client.acquire(key);
  }
}

TEST_P(EarlyRenewal, ThousandsOfGuardsNoticeThatAllLeasesAreGone) {
  if (GetParam() == "memory") GTEST_SKIP() << "no server loses these leases";
  const auto guards = many_guards(client, 1'500, {.ttl = 10min});
  for (sim::Node& node : servers.nodes()) node.host().latency = 10ms;
  sleep_for(2s);
  flush();
  sleep_for(1'500ms);
  EXPECT_EQ(std::ranges::count_if(guards, [](const Guard& guard) { return guard.held(); }), 0);
}

TEST_P(EarlyRenewal, WorkThatGoesOnAfterAHangNoticesABreak) {
  for (LeaseOptions options : settings) {
    options.progress_timeout = 1s;
    const auto guard = client.acquire("job", options);
    sleep_for(2s);
    const Deadline deadline = guard.deadline();
    sleep_for(7s);
    EXPECT_EQ(guard.deadline(), deadline) << "work that hangs is not renewed";
    break_lease("job");
    guard.report_progress();
    expect_told_within(600ms, guard);
  }
}

TEST_P(EarlyRenewal, MaxHoldStillFreesTheName) {
  const auto guard = client.acquire("job", {.ttl = 2min, .renew_interval = 100ms, .max_hold = 3s});
  sleep_for(3s);
  EXPECT_EQ(guard.loss(), LossCause::max_hold);
  sleep_for(2s);
  EXPECT_FALSE(info("job").held);
}

TEST_P(EarlyRenewal, KeyIsNotExtendedBeyondMaxHold) {
  const auto guard = client.acquire("job", {.ttl = 30s, .max_hold = 40s});
  sleep_for(39s);
  EXPECT_LE(info("job").remaining, 2s);
}

// The server is so far away that a renewal is always in flight, also at the release.
TEST_P(EarlyRenewal, RenewalInFlightDoesNotUndoTheRelease) {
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

struct EarlyRenewalCost : OneServer {
  std::uint64_t renewals_within(Millis time) {
    const std::uint64_t before = metrics->snapshot().renewed;
    sleep_for(time);
    return metrics->snapshot().renewed - before;
  }
};

TEST_F(EarlyRenewalCost, GuardThatIsReleasedWithinHalfASecondSendsNone) {
  for (int turn = 0; turn < 20; ++turn) {
    const auto guard = client.acquire("job");
    EXPECT_EQ(renewals_within(490ms), 0U);
  }
}

TEST_F(EarlyRenewalCost, ClientSendsAtMostTwentyASecond) {
  const auto guards = many_guards(client, 500, {.ttl = 1h});
  sleep_for(1s);
  EXPECT_NEAR(static_cast<double>(renewals_within(10s)), 200, 10);
}

TEST_F(EarlyRenewalCost, SingleLossBringsOnlyTwoMore) {
  const auto guards = many_guards(client, 100, {.ttl = 1h});
  sleep_for(1s);
  break_lease("job:50");
  EXPECT_NEAR(static_cast<double>(renewals_within(10s)), 200, 12);
  EXPECT_FALSE(guards[50].held());
}

TEST_F(EarlyRenewalCost, HealthyServerGetsNoConnectionForThem) {
  const auto guard = client.acquire("job");
  EXPECT_GE(renewals_within(8s), 15U);
  EXPECT_EQ(servers.primary().usage.connections, 1U);
  sleep_for(1min);
  EXPECT_EQ(servers.primary().usage.connections, 2U) << "one for calls, and one for renewals";
}

TEST_F(EarlyRenewalCost, RegularRenewalIsSavedOnceEarlyOnesUseItsConnection) {
  const auto guard = client.acquire("job", {.ttl = 3s});
  sleep_for(2s);
  EXPECT_NEAR(static_cast<double>(renewals_within(1min)), 120, 1);
}

// So many regular renewals become due together that most wait for their turn, while the early ones find the losses.
TEST(EarlyRenewalWithManualClock, LeaseThatWaitsForItsRegularRenewalGetsNoneOnceItIsLost) {
  BackendUnderTest backend("server");
  ManualClock clock;
  const Client client(backend.url, {.clock = &clock});
  const auto guards = many_guards(client, 1'000, {.ttl = 30s, .renew_interval = 1s});
  for (int second = 0; second < 3; ++second) clock.advance(1s);
  sim::Node& server = backend.servers.primary();
  server.redis().command({"FLUSHALL"});
  server.host().latency = 3ms;
  const std::jthread early_ones([&] { clock.advance(1'200ms); });
  sleep_for(1ms);
  clock.advance(11s);
  sleep_for(1s);
  for (const LeaseGuard& guard : guards) ASSERT_EQ(guard.loss(), LossCause::gone);
}

TEST_F(EarlyRenewalCost, ManyGuardsWithAnIntervalRenewOnceInEach) {
  const auto guards = many_guards(client, 300, settings[1]);
  // A flood of renewals takes minutes to simulate, so the test ends as soon as there are too many.
  std::uint64_t count = 0;
  for (int step = 0; step < 500; ++step) {
    count += renewals_within(10ms);
    ASSERT_LE(count, 3'300U);
  }
  EXPECT_GE(count, 2'700U);
}

TEST_F(EarlyRenewalCost, IntervalOfAThirdOfTheTtlTurnsThemOff) {
  const auto neighbours = many_guards(client, 3, settings[1]);
  testing_support::AsyncCaller caller(client);
  const LeaseOptions seldom{.ttl = 30s, .renew_interval = 10s};
  const auto expect_regular_pace = [](const Guard& guard) {
    for (int renewal = 0; renewal < 3; ++renewal) {
      const Deadline before = guard.deadline();
      while (guard.deadline() == before) sleep_for(100ms);
      EXPECT_GE(guard.deadline() - before, 8'500ms);
      EXPECT_LE(guard.deadline() - before, 11s);
    }
  };
  expect_regular_pace(client.acquire("blocking", seldom));
  expect_regular_pace(caller.hold("converted", seldom));
  expect_regular_pace(caller.hold("async", {.ttl = 30s, .renew_interval = 10s}));
}

TEST_F(EarlyRenewalCost, IntervalBelowTheRoundTripGivesOneRenewalInEach) {
  const auto guards = many_guards(client, 10, {.ttl = 1min, .renew_interval = 10ms});
  servers.primary().host().latency = 100ms;
  sleep_for(2s);
  const std::uint64_t before = servers.primary().usage.commands;
  sleep_for(10s);
  EXPECT_NEAR(static_cast<double>(servers.primary().usage.commands - before), 500, 20);
  EXPECT_EQ(metrics->snapshot().renew_failed, 0U);
  for (const LeaseGuard& guard : guards) EXPECT_TRUE(guard.held());
}

TEST(EarlyRenewalWithManualClock, BreakIsNoticedAfterHalfASecond) {
  for (const LeaseOptions& options : settings) {
    ManualClock clock;
    const Client client("memory:", {.clock = &clock});
    const auto guard = client.acquire("job", options);
    for (int step = 0; step < 300; ++step) clock.advance(550ms);
    ASSERT_TRUE(client.break_lease("job").value());
    clock.advance(400ms);
    EXPECT_TRUE(guard.held());
    clock.advance(150ms);
    EXPECT_EQ(guard.loss(), LossCause::gone);
  }
}

// The alert RenewalsComeLate reads this time from the events.
TEST(EarlyRenewalWithManualClock, RenewalsBeforeTheEndOfMaxHoldDoNotLookLate) {
  struct LeastSlack : Observer {
    void on_event(const Event& event) noexcept override {
      if (event.kind == Event::Kind::renewed) least = std::min(least.value_or(event.slack), event.slack);
    }
    std::optional<LeaseClock::duration> least;
  };
  const auto slack = std::make_shared<LeastSlack>();
  ManualClock clock;
  const Client client("memory:", {.observer = slack, .clock = &clock});
  const auto guard = client.acquire("job", {.ttl = 2min, .max_hold = 2s});
  while (guard.held()) clock.advance(50ms);
  EXPECT_GT(slack->least, 115s);
}

}  // namespace
}  // namespace redlease::each_backend::early_renewal
