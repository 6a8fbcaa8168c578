// Tests what Metrics and Logger report about whole acquire calls, as opposed to single attempts, and about the leases
// and waits that are still in progress. The alerts for outages depend on these numbers.
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/each_backend.hpp"

namespace redlease::each_backend {
namespace {

using testing_support::outcome_of;

struct CallMetrics : EachBackend {
  // Returns the counters of LeaseMetrics::Calls as one text, so that a test can compare all of them at once.
  std::string calls() const {
    const LeaseMetrics::Calls c = metrics->snapshot().calls;
    return fmt::format("{} acquired, {} busy, {} timed out, {} unknown, {} unavailable, {} cancelled", c.acquired,
                       c.busy, c.wait_timed_out, c.unknown, c.unavailable, c.cancelled);
  }
  double oldest_held() const { return static_cast<double>(metrics->snapshot().oldest_held.count()); }
  double oldest_wait() const { return static_cast<double>(metrics->snapshot().oldest_wait.count()); }
};
INSTANTIATE_TEST_SUITE_P(, CallMetrics, all_backends, backend_name);

TEST_P(CallMetrics, EachCallCountsOnceByItsFinalOutcome) {
  std::optional<LeaseGuard> holder = other.acquire("k");
  EXPECT_THROW((void)client.acquire<Lease>("k"), AcquireError);
  EXPECT_THROW((void)client.acquire("k", {.wait = 12s}), AcquireError);
  EXPECT_GT(metrics->snapshot().busy, 2U) << "the wait has made several attempts";

  std::stop_source stop;
  std::jthread stopped =
      start([&] { EXPECT_THROW((void)client.acquire("k", {.wait = 1min}, stop.get_token()), AcquireError); });
  stop.request_stop();
  stopped.join();

  std::jthread served = start([&] { const auto guard = client.acquire("k", {.wait = 1min}); });
  holder.reset();
  served.join();
  client.acquire("free").release();
  EXPECT_EQ(calls(), "2 acquired, 1 busy, 1 timed out, 0 unknown, 0 unavailable, 1 cancelled");
}

TEST_P(CallMetrics, TryForSeveralNamesIsNoWaitThatTimesOut) {
  const LeaseGuard holder = other.acquire("b");
  EXPECT_THROW((void)client.acquire(multi_lease("a", "b", "c")), AcquireError);
  EXPECT_EQ(metrics->snapshot().calls.wait_timed_out, 0U);
  EXPECT_THROW((void)client.acquire(multi_lease("a", "b", "c"), {.wait = 1s}), AcquireError);
  EXPECT_EQ(metrics->snapshot().calls.wait_timed_out, 1U);
}

TEST_P(CallMetrics, OldestLeaseIsOneThatIsStillHeld) {
  std::optional<LeaseGuard> first = client.acquire("first");
  sleep_for(100s);
  const LeaseGuard broken = client.acquire("broken");
  sleep_for(100s);
  auto by_hand = client.acquire<Lease>("by hand");
  sleep_for(10s);
  EXPECT_NEAR(oldest_held(), 210, 1);

  first.reset();
  EXPECT_NEAR(oldest_held(), 110, 1);
  break_lease("broken");
  sleep_for(15s);
  EXPECT_NEAR(oldest_held(), 25, 1);

  by_hand.abandon();
  Lease adopted = client.adopt("by hand", by_hand.token());
  EXPECT_EQ(oldest_held(), 0);
  ASSERT_EQ(adopted.renew(), RenewOutcome::renewed);
  sleep_for(5s);
  EXPECT_NEAR(oldest_held(), 5, 1);
  adopted.release();
  EXPECT_EQ(oldest_held(), 0);
}

TEST_P(CallMetrics, OldestWaitLeavesOutACandidateForLeader) {
  std::optional<LeaseGuard> holder = other.acquire("k");
  std::stop_source stop;
  const std::jthread candidate =
      start([&] { run_as_leader(client, "k", {}, stop.get_token(), [](const LeaseGuard&) {}); });
  sleep_for(100s);
  EXPECT_EQ(metrics->snapshot().waiting, 1U);
  EXPECT_EQ(oldest_wait(), 0);

  std::jthread waiter = start([&] { const auto guard = client.acquire("k", {.wait = forever}); });
  sleep_for(60s);
  EXPECT_NEAR(oldest_wait(), 60, 1);
  holder.reset();
  waiter.join();
  EXPECT_EQ(oldest_wait(), 0);
}

TEST_P(CallMetrics, LongLivedWaitsCountAsAStandbys) {
  const LeaseGuard holder = other.acquire("k");
  testing_support::AsyncCaller caller(client);
  std::optional<AsyncResult> pending;
  caller.leases->try_acquire("k", {.wait = 1min, .long_lived = true}, testing_support::into(pending));
  auto waiter = start([&] { (void)client.try_acquire<Lease>("k", {.wait = 1min, .long_lived = true}); });
  sleep_for(50s);
  EXPECT_EQ(metrics->snapshot().waiting, 2U);
  EXPECT_EQ(oldest_wait(), 0);
  waiter.join();
  (void)caller.loop.await(pending);
  EXPECT_EQ(calls(), "0 acquired, 2 busy, 0 timed out, 0 unknown, 0 unavailable, 0 cancelled");
}

// Metrics tracks the ages of leases by the second in which they began. All these leases begin in the same second, so
// the end of a long-lived one could wrongly remove the ordinary one from the gauge `oldest_held`.
TEST_P(CallMetrics, LongLivedLeasesStayOutOfTheOldestHold) {
  const LeaseOptions long_lived{.long_lived = true};
  std::optional<LeaseGuard> ordinary = client.acquire("ordinary");
  std::optional<LeaseGuard> released = client.acquire("released", long_lived);
  const LeaseGuard broken = client.acquire("broken", long_lived);
  const LeaseGuard taken_over{client, client.acquire<Lease>("taken over", long_lived)};
  auto giver = other.acquire<Lease>("adopted");
  giver.abandon();
  const LeaseGuard adopted{client, client.adopt("adopted", giver.token()), long_lived};
  const std::jthread leader([&](const std::stop_token& stop) {
    run_as_leader(client, "leader", {}, stop, [](const LeaseGuard& lease) {
      while (!lease.stop_token().stop_requested()) sleep_for(1s);
    });
  });
  released.reset();
  break_lease("broken");
  sleep_for(100s);
  EXPECT_NEAR(oldest_held(), 100, 1);
  ordinary.reset();
  EXPECT_EQ(oldest_held(), 0);
  EXPECT_EQ(metrics->snapshot().held, 3U);
}

TEST_P(CallMetrics, TryThatIsStoppedBeforeItBeginsIsCancelled) {
  const std::stop_source stop;
  stop.request_stop();
  EXPECT_THROW((void)client.acquire("k", {}, stop.get_token()), AcquireError);
  EXPECT_EQ(calls(), "0 acquired, 0 busy, 0 timed out, 0 unknown, 0 unavailable, 1 cancelled");
}

TEST_P(CallMetrics, LeaseLeavesTheGaugesWhenItsRenewalSaysLost) {
  auto lease = client.acquire<Lease>("k", {.ttl = 10s});
  sleep_for(20s);
  for (int renewals = 0; renewals < 2; ++renewals) EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_EQ(metrics->snapshot().held, 0U);
  EXPECT_EQ(oldest_held(), 0);

  const LeaseGuard next = client.acquire("k");
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(metrics->snapshot().held, 1U);
  EXPECT_EQ(metrics->snapshot().lost_by_deadline, 1U);
}

struct CallsInDoubt : CallMetrics {
  CallsInDoubt() { client.acquire("k").release(); }
};
INSTANTIATE_TEST_SUITE_P(, CallsInDoubt, ::testing::Values("server", "sentinel", "cluster", "quorum"), backend_name);

TEST_P(CallsInDoubt, CallThatIsStoppedDuringARequestIsCancelled) {
  const LeaseGuard holder = other.acquire("k");
  for (sim::Node& node : servers.nodes()) node.host().latency = 15ms;
  int stopped = 0;
  int in_doubt = 0;
  for (const Millis wait : {0ms, 60'000ms}) {
    for (Millis delay = 1ms; delay < (wait == 0ms ? 30ms : 300ms); delay += 7ms) {
      std::stop_source stop;
      const std::jthread stopper([&] {
        sleep_for(delay);
        stop.request_stop();
      });
      if (outcome_of(client.try_acquire("k", {.wait = wait}, stop.get_token())) == AcquireOutcome::unknown) ++in_doubt;
      ++stopped;
      sleep_for(2s);
    }
  }
  EXPECT_GT(in_doubt, 0);
  EXPECT_EQ(calls(), fmt::format("1 acquired, 0 busy, 0 timed out, 0 unknown, 0 unavailable, {} cancelled", stopped));
  EXPECT_EQ(metrics->snapshot().unknown_outcomes, 0U);
}

TEST_P(CallsInDoubt, RequestKeepsItsReasonAndCountsOnceIfLaterAttemptsCannotConnect) {
  for (sim::Node& node : servers.nodes()) node.host().pause();
  std::optional<AcquireError> failure;
  std::jthread waiter = start([&] { failure = thrown_by([&] { (void)client.acquire("k", {.wait = 5s}); }); });
  for (sim::Node& node : servers.nodes()) node.kill();
  waiter.join();

  EXPECT_EQ(failure->outcome(), AcquireOutcome::unknown);
  EXPECT_FALSE(contains(failure->what(), "nothing was")) << failure->what();
  EXPECT_FALSE(contains(failure->what(), "refused")) << failure->what();
  EXPECT_EQ(metrics->snapshot().unknown, 1U);
  EXPECT_EQ(metrics->snapshot().unknown_outcomes, 1U);
  EXPECT_GT(metrics->snapshot().unavailable, 1U);
  EXPECT_EQ(calls(), "1 acquired, 0 busy, 0 timed out, 1 unknown, 0 unavailable, 0 cancelled");
}

using CallsAtServer = OneServer;

TEST_F(CallsAtServer, RequestInDoubtDoesNotHideAnErrorThatEndsTheWait) {
  client.acquire("k").release();
  servers.primary().host().pause();
  std::optional<AcquireError> failure;
  std::jthread waiter = start([&] { failure = thrown_by([&] { (void)client.acquire("k", {.wait = 1h}); }); });
  const Deadline restarted = LeaseClock::now();
  servers.primary().config.emplace_back("requirepass new");
  servers.primary().restart(sim::Node::Data::kept);
  waiter.join();
  EXPECT_LT(LeaseClock::now(), restarted + 10s);
  EXPECT_EQ(failure->outcome(), AcquireOutcome::unknown);
  EXPECT_TRUE(contains(failure->what(), "NOAUTH"));
}

TEST_F(CallsAtServer, JobThatRunsElsewhereIsNoWaitThatTimedOut) {
  const auto holder = other.acquire("job");
  EXPECT_EQ(run_once(client, "job", {.period = 1h}, {.wait = 5s}, [] {}).outcome, OnceOutcome::busy);
  EXPECT_EQ(metrics->snapshot().calls.busy, 1U);
  EXPECT_EQ(metrics->snapshot().calls.wait_timed_out, 0U);
}

TEST_F(CallsAtServer, JobThatHangsIsInTheOldestHold) {
  (void)run_once(client, "job", {.period = 1h}, [&] {
    sleep_for(10min);
    EXPECT_GE(metrics->snapshot().oldest_held, 599s);
  });
}

TEST_F(CallsAtServer, CallsThatAFullOrHungServerFailsAreCounted) {
  client.acquire("k").release();
  servers.primary().redis().command({"CONFIG", "SET", "maxmemory", "1"});
  EXPECT_THROW((void)client.acquire("k"), AcquireError);
  EXPECT_THROW((void)client.acquire("k", {.wait = 5s}), AcquireError);
  EXPECT_EQ(metrics->snapshot().calls.unavailable, 2U);

  servers.primary().host().pause();
  EXPECT_THROW((void)client.acquire("k"), AcquireError);
  EXPECT_EQ(metrics->snapshot().calls.unknown, 1U);
  servers.primary().host().resume();
}

TEST_F(CallsAtServer, LogTellsAWaitThatRanOutFromOneThatSucceeded) {
  std::vector<std::string> warnings;
  const auto sink = [&](Logger::Level, std::string_view line) { warnings.emplace_back(line); };
  const Client logged(url, {.observer = std::make_shared<Logger>(sink, Logger::Level::warning)});
  const auto holder = other.acquire<Lease>("k", {.ttl = 10s});
  EXPECT_EQ(run_once(logged, "k", {.period = 1h}, {.wait = 1s}, [] {}).outcome, OnceOutcome::busy);
  for (int i = 0; i < 3; ++i) EXPECT_THROW((void)logged.acquire("k", {.wait = 1s}), AcquireError);
  logged.acquire("k", {.wait = 1min}).release();

  ASSERT_EQ(warnings.size(), 1U) << "the repeats are only counted";
  EXPECT_TRUE(warnings[0].starts_with("wait_ended key=\"k\"")) << warnings[0];
  EXPECT_NE(warnings[0].find(" outcome=busy "), std::string::npos) << warnings[0];
  EXPECT_NE(warnings[0].find(" error="), std::string::npos) << warnings[0];
}

}  // namespace
}  // namespace redlease::each_backend
