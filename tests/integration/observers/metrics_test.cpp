// Tests what Metrics counts, both as the observer of a real Client and for events that the tests pass to it directly.
#include "redlease/metrics.hpp"

#include <atomic>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/process/children.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using Kind = Event::Kind;

std::uint64_t up_to(const MetricsSnapshot::Histogram& all, std::chrono::nanoseconds le) {
  for (const auto& bucket : all.buckets) {
    if (bucket.le == le) return bucket.count;
  }
  throw std::runtime_error("no bucket of that bound");
}

const LeaseOptions lasting{.ttl = 10min, .op_timeout = 20s};

class MetricsEndToEnd : public ::testing::Test {
 protected:
  const std::shared_ptr<Metrics> metrics{std::make_shared<Metrics>()};
};

TEST_F(MetricsEndToEnd, MemoryBackendMetricsAreExactToTheNanosecond) {
  ManualClock clock;
  Client client("memory:", {.drift = 0, .observer = metrics, .clock = &clock});
  std::vector<Lease> five;
  for (const char* name : {"a", "b", "c", "d", "e"}) five.push_back(lease_of(client.try_acquire<Lease>(name)));
  EXPECT_EQ(metrics->snapshot().held, 5U);
  busy_of(client.try_acquire<Lease>("a"));
  busy_of(client.try_acquire<Lease>("a"));
  for (int i = 0; i < 3; ++i) {
    clock.advance(2s);
    EXPECT_EQ(five[0].renew(), RenewOutcome::renewed);
  }
  EXPECT_TRUE(client.break_lease("b").value());
  EXPECT_EQ(five[1].renew(), RenewOutcome::lost);
  five[1].release();  // The loss was already reported, so this must change no counter.
  EXPECT_EQ(five[2].release(), ReleaseOutcome::released);
  EXPECT_TRUE(client.break_lease("d").value());
  EXPECT_EQ(five[3].release(), ReleaseOutcome::not_held);
  EXPECT_EQ(metrics->snapshot().held, 2U);
  clock.advance(1h);
  EXPECT_EQ(five[4].release(), ReleaseOutcome::not_held) << "its deadline has passed";
  five.clear();

  const MetricsSnapshot s = metrics->snapshot();
  EXPECT_EQ(s.acquired, 5U);
  EXPECT_EQ(s.busy, 2U);
  EXPECT_EQ(s.unknown + s.unavailable + s.unknown_outcomes, 0U);
  EXPECT_EQ(s.acquire_time.count, 7U);
  EXPECT_EQ(s.acquire_time.sum, 0ns);
  EXPECT_EQ(s.waiting, 0U);
  EXPECT_EQ(s.wait_time.count, 0U) << "one try is no wait";
  EXPECT_EQ(s.wait_attempts, 0U);
  EXPECT_EQ(s.held, 0U);
  EXPECT_EQ(s.renewed, 3U);
  EXPECT_EQ(s.renew_failed, 0U);
  EXPECT_EQ(s.renew_slack.count, 3U);
  EXPECT_EQ(s.renew_slack.sum, 3 * (30s - 2ms - 2s));
  EXPECT_EQ(s.lost_gone, 2U) << "b's, and d's, which only the release noticed";
  EXPECT_EQ(s.lost_by_deadline, 2U) << "a's and e's";
  EXPECT_EQ(s.lost_taken + s.lost_by_max_hold + s.lost_by_no_progress, 0U);
  EXPECT_EQ(s.released, 1U);
  EXPECT_EQ(s.release_failed, 3U) << "d, and a and e behind their losses";
  EXPECT_EQ(s.hold_time.count, 5U);
  EXPECT_EQ(s.hold_time.sum, 6s + 6s + 6s + (30s - 2ms) + (36s - 2ms));
}

TEST_F(MetricsEndToEnd, MetricsMatchOperationsOnAServer) {
  const RedisServer server;
  FaultProxy proxy(server.url());
  RawClient raw(server.url());
  Client client(proxy.url(), {.observer = metrics});
  std::vector<Lease> five;
  for (const char* name : {"a", "b", "c", "d", "e"}) five.push_back(lease_of(client.try_acquire<Lease>(name, lasting)));
  for (int i = 0; i < 2; ++i) busy_of(client.try_acquire<Lease>("a", lasting));
  for (int i = 0; i < 3; ++i) EXPECT_EQ(five[0].renew(), RenewOutcome::renewed);
  raw.del("b");
  EXPECT_EQ(five[1].renew(), RenewOutcome::lost);
  raw.command({"SET", "c", "another"});
  EXPECT_EQ(five[2].release(), ReleaseOutcome::not_held);
  EXPECT_EQ(five[3].release(), ReleaseOutcome::released);
  Lease adopted = client.adopt("a", five[0].token(), lasting);
  EXPECT_EQ(adopted.renew(), RenewOutcome::renewed);
  EXPECT_EQ(metrics->snapshot().held, 3U);
  EXPECT_EQ(adopted.release(), ReleaseOutcome::released);
  EXPECT_EQ(client.adopt("z", five[0].token(), lasting).release(), ReleaseOutcome::not_held) << "it never was ours";
  EXPECT_EQ(metrics->snapshot().held, 2U);
  EXPECT_EQ(metrics->snapshot().connected, 1U);

  proxy.withhold_replies();
  unknown_of(client.try_acquire<Lease>("f", with_op_timeout(200ms)));
  proxy.refuse();
  proxy.cut_all();
  error_of(client.try_acquire<Lease>("g", lasting));
  EXPECT_NE(five[4].renew(), RenewOutcome::renewed);
  EXPECT_NE(five[4].release(), ReleaseOutcome::released);

  const MetricsSnapshot s = metrics->snapshot();
  EXPECT_EQ(s.acquired, 5U);
  EXPECT_EQ(s.busy, 2U);
  EXPECT_EQ(s.unknown, 1U);
  EXPECT_EQ(s.unavailable, 1U);
  EXPECT_EQ(s.unknown_outcomes, 1U);
  EXPECT_EQ(s.acquire_time.count, 9U);
  EXPECT_GE(s.acquire_time.count - up_to(s.acquire_time, 100ms), 1U) << "the one that timed out took 200 ms";
  EXPECT_EQ(s.held, 1U);
  EXPECT_EQ(s.renewed, 4U);
  EXPECT_EQ(s.renew_slack.count, 3U) << "an adopted lease's first renewal has no old deadline";
  EXPECT_EQ(s.renew_failed, 1U);
  EXPECT_EQ(s.lost_gone, 1U);
  EXPECT_EQ(s.lost_taken, 1U) << "c's, which only the release noticed";
  EXPECT_EQ(s.released, 2U);
  EXPECT_EQ(s.release_failed, 3U);
  EXPECT_EQ(s.hold_time.count, 5U);
  EXPECT_EQ(s.connected, 1U);
  EXPECT_GE(s.connect_failed, 3U);
}

TEST_F(MetricsEndToEnd, WaitIsCountedUntilItIsStopped) {
  Client client("memory:", {.observer = metrics});
  const Lease holder = lease_of(client.try_acquire<Lease>("a"));
  std::jthread waiter([&](const std::stop_token& stop) {
    EXPECT_EQ(error_of(client.try_acquire<Lease>("a", {.wait = forever}, stop)).code, Errc::cancelled);
  });
  EXPECT_TRUE(eventually([&] { return metrics->snapshot().waiting == 1 && metrics->snapshot().busy >= 1; }));
  std::this_thread::sleep_for(20ms);
  EXPECT_EQ(metrics->snapshot().wait_time.count, 0U);
  waiter.request_stop();
  waiter.join();
  const MetricsSnapshot s = metrics->snapshot();
  EXPECT_EQ(s.waiting, 0U);
  EXPECT_EQ(s.wait_time.count, 1U);
  EXPECT_EQ(s.wait_attempts, s.busy);
  EXPECT_GE(s.wait_time.sum, 20ms);
}

TEST_F(MetricsEndToEnd, WaitNeverStartsWithInvalidOptions) {
  Client client("memory:", {.observer = metrics});
  EXPECT_THROW((void)client.try_acquire<Lease>("a", {.ttl = 0ms, .wait = 1s}), std::invalid_argument);
  EXPECT_EQ(metrics->snapshot().waiting, 0U);
  EXPECT_EQ(metrics->snapshot().wait_time.count, 0U);
}

TEST_F(MetricsEndToEnd, AForkedChildStartsFromZero) {
  Client client("memory:", {.observer = metrics});
  const Lease parents = lease_of(client.try_acquire<Lease>("a"));
  const auto statuses = run_children(1, [&](int) {
    if (metrics->snapshot().held != 0) throw std::runtime_error("the child holds its parent's lease");
    const Lease own = lease_of(client.try_acquire<Lease>("a"));
    if (metrics->snapshot().held != 1) throw std::runtime_error("the child does not hold its own lease");
  });
  EXPECT_EQ(statuses, std::vector<int>{0});
  EXPECT_EQ(metrics->snapshot().acquired, 1U);
}

TEST(MetricsEvents, ABoundBelongsToItsBucket) {
  Metrics metrics;
  const MetricsSnapshot::Histogram none = metrics.snapshot().acquire_time;
  ASSERT_EQ(none.buckets.front().le, 100us);
  ASSERT_GE(none.buckets.back().le, 60s);
  for (const auto& bucket : none.buckets) {
    const auto before = metrics.snapshot().acquire_time;
    for (const auto elapsed : {bucket.le - 1ns, bucket.le, bucket.le + 1ns})
      metrics.on_event({.kind = Kind::busy, .elapsed = elapsed});
    const auto after = metrics.snapshot().acquire_time;
    EXPECT_EQ(up_to(after, bucket.le) - up_to(before, bucket.le), 2U) << bucket.le.count();
    EXPECT_EQ(after.count - before.count, 3U);
    EXPECT_EQ(after.sum - before.sum, 3 * bucket.le);
  }
  metrics.on_event({.kind = Kind::busy, .elapsed = 0ns});
  metrics.on_event({.kind = Kind::busy, .elapsed = -5s});
  EXPECT_EQ(metrics.snapshot().acquire_time.buckets.front().count, 4U) << "less than nothing counts as nothing";
}

TEST(MetricsEvents, ASumThatOverflowsStartsAgainFromZero) {
  Metrics metrics;
  metrics.on_event({.kind = Kind::busy, .elapsed = std::chrono::nanoseconds::max()});
  metrics.on_event({.kind = Kind::busy, .elapsed = 5ns});
  EXPECT_EQ(metrics.snapshot().acquire_time.sum, 4ns);
}

TEST(MetricsEvents, EachEventHasItsCounter) {
  Metrics metrics;
  const Error doubt{Errc::unknown_outcome, {}}, refused{Errc::connect_failed, {}};
  for (const LossCause cause : {LossCause::deadline, LossCause::gone, LossCause::gone, LossCause::taken,
                                LossCause::taken, LossCause::taken, LossCause::max_hold}) {
    metrics.on_event({.kind = Kind::lost, .held = 1s, .loss = cause});
  }
  for (int i = 0; i < 4; ++i) metrics.on_event({.kind = Kind::lost, .held = 1s, .loss = LossCause::no_progress});
  metrics.on_event({.kind = Kind::unknown, .error = &doubt});
  metrics.on_event({.kind = Kind::renew_failed, .error = &doubt});
  metrics.on_event({.kind = Kind::renew_failed, .error = &refused});
  metrics.on_event({.kind = Kind::release_failed, .held = 1s, .error = &doubt});
  metrics.on_event({.kind = Kind::withdrawn});
  metrics.on_event({.kind = Kind::withdraw_failed, .error = &refused});
  metrics.on_event({.kind = Kind::withdraw_failed, .error = &refused});
  metrics.on_event({.kind = Kind::connected});
  metrics.on_event({.kind = Kind::connect_failed, .error = &refused});
  metrics.on_event({.kind = Kind::polling, .error = &refused});
  metrics.on_event({.kind = Kind::stalled, .elapsed = 3s});
  metrics.on_event({.kind = Kind::stalled, .elapsed = 1500ms});
  metrics.on_event({.kind = Kind::dropped, .count = 3});
  metrics.on_event({.kind = Kind::dropped, .count = 4});
  const MetricsSnapshot s = metrics.snapshot();
  EXPECT_EQ(s.lost_by_deadline, 1U);
  EXPECT_EQ(s.lost_gone, 2U);
  EXPECT_EQ(s.lost_taken, 3U);
  EXPECT_EQ(s.lost_by_max_hold, 1U);
  EXPECT_EQ(s.lost_by_no_progress, 4U);
  EXPECT_EQ(s.unknown_outcomes, 3U);
  EXPECT_EQ(s.renew_failed, 2U);
  EXPECT_EQ(s.withdrawn, 1U);
  EXPECT_EQ(s.withdraw_failed, 2U);
  EXPECT_EQ(s.connected, 1U);
  EXPECT_EQ(s.connect_failed, 1U);
  EXPECT_EQ(s.polling, 1U);
  EXPECT_EQ(s.stalls, 2U);
  EXPECT_EQ(s.stalled_time, 4500ms);
  EXPECT_EQ(s.dropped_events, 7U);
}

TEST(MetricsEvents, ConnectsAreCountedByServer) {
  Metrics metrics;
  const Error refused{Errc::connect_failed, {}};
  constexpr std::uint64_t rounds = 2'000;
  {
    std::vector<std::jthread> workers;
    for (int i = 0; i < 4; ++i) {
      workers.emplace_back([&] {
        for (std::uint64_t round = 0; round < rounds; ++round) {
          for (int server = 0; server < 40; ++server) {
            const std::string name = "redis://server-" + std::to_string(server) + ":6379/0";
            const bool fails = server % 2 == 1;
            metrics.on_event({.kind = fails ? Kind::connect_failed : Kind::connected,
                              .server = name,
                              .error = fails ? &refused : nullptr});
          }
        }
      });
    }
  }
  metrics.on_event({.kind = Kind::connected, .server = std::string(10'000, 'x')});
  const MetricsSnapshot s = metrics.snapshot();
  EXPECT_EQ(s.connected, rounds * 4 * 20 + 1);
  EXPECT_EQ(s.connect_failed, rounds * 4 * 20);
  ASSERT_EQ(s.servers.size(), 32U) << "no more have a place";
  std::set<std::string> names;
  for (const MetricsSnapshot::ServerConnects& each : s.servers) {
    names.insert(each.server);
    const bool even = std::stoi(each.server.substr(std::string("redis://server-").size())) % 2 == 0;
    EXPECT_EQ(each.connected, even ? 4 * rounds : 0) << each.server;
    EXPECT_EQ(each.failed, even ? 0 : 4 * rounds) << each.server;
  }
  EXPECT_EQ(names.size(), 32U) << "a server has two places";
}

TEST(MetricsEvents, LeaseEndCountsOnceDespiteEventsAfterLoss) {
  Metrics metrics;
  for (int i = 0; i < 6; ++i) metrics.on_event({.kind = Kind::acquired, .elapsed = 1ms});
  metrics.on_event({.kind = Kind::lost, .held = 1s, .loss = LossCause::deadline});
  metrics.on_event({.kind = Kind::released, .elapsed = 1ms, .held = 1s, .loss = LossCause::deadline});
  metrics.on_event({.kind = Kind::release_failed, .elapsed = 1ms, .held = 1s, .loss = LossCause::max_hold});
  // An event without `held` comes from an adopted lease that was never renewed, and so never counted as held.
  metrics.on_event({.kind = Kind::released, .elapsed = 1ms});
  EXPECT_EQ(metrics.snapshot().held, 5U);
  EXPECT_EQ(metrics.snapshot().hold_time.count, 1U);
  metrics.on_event({.kind = Kind::abandoned, .held = 1s});
  metrics.on_event({.kind = Kind::lost, .held = 1s, .loss = LossCause::taken});
  metrics.on_event({.kind = Kind::release_failed, .elapsed = 1ms, .held = 1s, .loss = LossCause::taken});
  EXPECT_EQ(metrics.snapshot().held, 3U);
  EXPECT_EQ(metrics.snapshot().hold_time.count, 3U);
  // An event without `held` comes from an adopted lease that was never renewed, and so never counted as held.
  metrics.on_event({.kind = Kind::release_failed, .elapsed = 1ms});
  const MetricsSnapshot s = metrics.snapshot();
  EXPECT_EQ(s.held, 3U);
  EXPECT_EQ(s.lost_by_deadline, 1U);
  EXPECT_EQ(s.lost_taken, 1U);
  EXPECT_EQ(s.lost_gone + s.lost_by_max_hold, 0U);
}

// Metrics tracks the ages of leases by the second in which they began. All these leases begin at the same time, so the
// end of a long-lived one could wrongly remove the ordinary one from the gauge `oldest_held`.
TEST(MetricsEvents, LongLivedLeaseIsHeldButNeverTheOldest) {
  Metrics metrics;
  const Deadline since = LeaseClock::now() - 1h;
  const std::vector<Kind> ends{Kind::released, Kind::release_failed, Kind::lost, Kind::abandoned};
  for (std::size_t i = 0; i < ends.size(); ++i)
    metrics.on_event({.kind = Kind::acquired, .since = since, .long_lived = true});
  EXPECT_EQ(metrics.snapshot().held, 4U);
  EXPECT_EQ(metrics.snapshot().oldest_held, 0s);

  metrics.on_event({.kind = Kind::acquired, .since = since});
  for (const Kind end : ends) {
    metrics.on_event({.kind = end, .held = 1h, .since = since, .long_lived = true});
    EXPECT_GE(metrics.snapshot().oldest_held, 1h) << to_string(end);
  }
  EXPECT_EQ(metrics.snapshot().held, 1U);
  EXPECT_EQ(metrics.snapshot().hold_time.count, 4U);
}

TEST(MetricsEvents, GaugeStaysAtZeroOnUnmatchedEnd) {
  Metrics metrics;
  for (int i = 0; i < 3; ++i) {
    metrics.on_event({.kind = Kind::lost, .held = 1s, .loss = LossCause::gone});
    metrics.on_event({.kind = Kind::wait_ended, .elapsed = 1s});
  }
  EXPECT_EQ(metrics.snapshot().held, 0U);
  EXPECT_EQ(metrics.snapshot().waiting, 0U);
  metrics.on_event({.kind = Kind::acquired});
  metrics.on_event({.kind = Kind::wait_started});
  EXPECT_EQ(metrics.snapshot().held, 1U);
  EXPECT_EQ(metrics.snapshot().waiting, 1U);
}

TEST(MetricsEvents, ConcurrentEventsAreAllCountedInConsistentSnapshots) {
  Metrics metrics;
  constexpr std::uint64_t rounds = 20'000, threads = 8;
  std::atomic<std::uint64_t> working{threads};
  {
    std::vector<std::jthread> workers;
    for (std::uint64_t i = 0; i < threads; ++i) {
      workers.emplace_back([&] {
        for (std::uint64_t round = 0; round < rounds; ++round) {
          metrics.on_event({.kind = Kind::wait_started});
          metrics.on_event({.kind = Kind::acquired, .elapsed = 1ms});
          metrics.on_event({.kind = Kind::wait_ended, .elapsed = 2ms, .attempts = 3});
          metrics.on_event({.kind = Kind::renewed, .slack = 1s});
          metrics.on_event({.kind = Kind::released, .elapsed = 1ms, .held = 1s});
        }
        --working;
      });
    }
    while (working > 0) {
      const MetricsSnapshot s = metrics.snapshot();
      EXPECT_LE(s.held, threads);
      EXPECT_LE(s.waiting, threads);
      EXPECT_EQ(s.acquire_time.buckets.back().count, s.acquire_time.count);
      EXPECT_GE(s.acquire_time.sum, s.acquire_time.count * 1ms);
    }
  }
  const MetricsSnapshot s = metrics.snapshot();
  EXPECT_EQ(s.acquired, threads * rounds);
  EXPECT_EQ(s.acquire_time.count, threads * rounds);
  EXPECT_EQ(s.acquire_time.sum, threads * rounds * 1ms);
  EXPECT_EQ(s.wait_attempts, 3 * threads * rounds);
  EXPECT_EQ(s.renew_slack.sum, threads * rounds * 1s);
  EXPECT_EQ(s.hold_time.count, threads * rounds);
  EXPECT_EQ(s.released, threads * rounds);
  EXPECT_EQ(s.held, 0U);
  EXPECT_EQ(s.waiting, 0U);
}

}  // namespace
}  // namespace redlease
