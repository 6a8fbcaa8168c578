// Tests the gauges that show for how long calls have failed without a success in between, which is called a streak. The
// alerts need these gauges to notice the failures of programs that call only rarely.
#include <optional>
#include <stop_token>
#include <string>

#include "framework/fixtures/each_backend.hpp"
#include "framework/sim/kernel/network.hpp"

namespace redlease::each_backend {
namespace {

struct FailureStreaks : BackendUnderTest {
  using BackendUnderTest::BackendUnderTest;

  double acquires_failing() const { return static_cast<double>(metrics->snapshot().acquires_failing.count()); }
  double waits_failing() const { return static_cast<double>(metrics->snapshot().waits_failing.count()); }
  // Tries to acquire the lease and releases it at once. Returns whether it was acquired.
  bool call(const LeaseOptions& options = {}, const std::stop_token& stop = {}) const {
    const auto result = client.try_acquire("k", options, stop);
    return result.outcome() == AcquireOutcome::acquired;
  }
  // Starts a wait for the lease on another thread, and stops it after 5 s.
  void wait_and_stop() const {
    const std::jthread waiter([&](const std::stop_token& stop) { call({.wait = 1h}, stop); });
    sleep_for(5s);
  }
};

struct FailingCalls : ::testing::Test, FailureStreaks {
  FailingCalls() : FailureStreaks("server") {}

  void stop_server() { servers.primary().kill(); }
  void start_server() {
    servers.primary().restart(sim::Node::Data::kept);
    sleep_for(10s);
  }
};

TEST_F(FailingCalls, StreakLastsFromTheFirstFailureToTheLatestUntilACallWorks) {
  stop_server();
  EXPECT_FALSE(call());
  sleep_for(1h);
  EXPECT_EQ(acquires_failing(), 0);
  EXPECT_FALSE(call());
  sleep_for(30min);
  EXPECT_NEAR(acquires_failing(), 3600, 10);
  EXPECT_NE(metrics->to_prometheus().find("\nredlease_acquires_failing_seconds 360"), std::string::npos);

  start_server();
  EXPECT_TRUE(call());
  EXPECT_EQ(acquires_failing(), 0);

  stop_server();
  for (int i = 0; i < 20; ++i) EXPECT_FALSE(call());
  sleep_for(1h);
  EXPECT_LT(acquires_failing(), 60) << "a short outage has begun a streak of its own";
}

TEST_F(FailingCalls, CallWithoutAReplyBeginsAStreak) {
  EXPECT_TRUE(call());
  servers.primary().host().pause();
  EXPECT_FALSE(call());
  EXPECT_EQ(metrics->snapshot().calls.unknown, 1U);
  sleep_for(5min);
  EXPECT_FALSE(call());
  EXPECT_NEAR(acquires_failing(), 300, 15);
  servers.primary().host().resume();
}

TEST_F(FailingCalls, OneCallThatHasGivenUpIsNoStreakHoweverLongItTried) {
  stop_server();
  EXPECT_FALSE(call());
  start_server();
  EXPECT_TRUE(call());

  stop_server();
  EXPECT_FALSE(call({.wait = 90s}));
  EXPECT_EQ(acquires_failing(), 0);
  EXPECT_FALSE(call());
  EXPECT_NEAR(acquires_failing(), 90, 10);
}

TEST_F(FailingCalls, StandbyShowsItsAttemptsUntilItFindsTheLeaseBusyAgain) {
  const auto leader = other.acquire<Lease>("k", {.ttl = 1h});
  const std::jthread standby(
      [&](const std::stop_token& stop) { run_as_leader(client, "k", {}, stop, [](const LeaseGuard&) {}); });
  sleep_for(1min);
  stop_server();
  sleep_for(5min);
  EXPECT_NEAR(acquires_failing(), 300, 15);
  start_server();
  EXPECT_EQ(metrics->snapshot().acquired, 0U);
  EXPECT_EQ(acquires_failing(), 0);
}

TEST_F(FailingCalls, GuardWithNamesInTwoGroupsEndsTheStreaksOfBoth) {
  const auto grouped = std::make_shared<Metrics>([](std::string_view name) { return name; });
  const Client observed{url, {.observer = grouped}};
  for (int restart = 0; restart < 2; ++restart) {
    stop_server();
    const auto caller = start([&] { (void)observed.acquire(multi_lease("a", "b"), {.wait = 1min}); });
    sleep_for(2s);
    start_server();
    sleep_for(5min);
  }
  const std::string text = grouped->to_prometheus();
  EXPECT_TRUE(contains(text, "redlease_acquires_failing_seconds{group=\"a\"} 0\n"));
  EXPECT_TRUE(contains(text, "redlease_acquires_failing_seconds{group=\"b\"} 0\n"));
}

TEST_F(FailingCalls, JobThatIsSkippedEndsTheStreak) {
  const auto run = [](const Client& caller) { return run_once(caller, "job", {.period_id = "1"}, [] {}).outcome; };
  ASSERT_EQ(run(other), OnceOutcome::succeeded);
  stop_server();
  EXPECT_EQ(run(client), OnceOutcome::unavailable);
  sleep_for(5min);
  EXPECT_EQ(run(client), OnceOutcome::unavailable);
  EXPECT_NEAR(acquires_failing(), 300, 10);

  start_server();
  EXPECT_EQ(run(client), OnceOutcome::succeeded_earlier);
  EXPECT_EQ(acquires_failing(), 0);
}

TEST_F(FailingCalls, JobThatWaitsForTheServerWithoutALimitShowsItsAttempts) {
  servers.primary().restart(sim::Node::Data::kept, /*loading=*/10min);
  const auto job = start([&] { (void)run_once(client, "job", {.period_id = "1"}, {.wait = forever}, [] {}); });
  sleep_for(5min);
  EXPECT_NEAR(acquires_failing(), 300, 2);
  sleep_for(6min);
  EXPECT_EQ(acquires_failing(), 0);
  EXPECT_EQ(metrics->snapshot().runs_succeeded, 1U);
}

TEST_F(FailingCalls, OldConnectionThatWorksAgainEndsTheStreakOfItsServer) {
  EXPECT_TRUE(call());
  const sim::Host& server = servers.primary().host();
  sim::block(sim::Host::current(), server);
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(client.ping().has_value());
  EXPECT_GT(metrics->snapshot().servers.at(0).failing, 0s);
  // Changing the server's address makes new connections fail, so from now on only the existing connection works.
  servers.primary().host().ip = "10.9.9.9";
  sim::unblock(sim::Host::current(), server);
  sleep_for(10min);
  EXPECT_TRUE(call());
  EXPECT_EQ(metrics->snapshot().servers.at(0).failing, 0s);
}

TEST_F(FailingCalls, WaitsThatAreStoppedInAnOutageDoNotBlameAHolder) {
  stop_server();
  wait_and_stop();
  sleep_for(5min);
  wait_and_stop();
  EXPECT_NEAR(acquires_failing(), 310, 10);
  EXPECT_EQ(waits_failing(), 0);
}

struct FailingWaits : ::testing::TestWithParam<std::string>, FailureStreaks {
  FailingWaits() : FailureStreaks(GetParam()) {}

  std::optional<Lease> holder{other.acquire<Lease>("k", {.ttl = 2h})};
};
INSTANTIATE_TEST_SUITE_P(, FailingWaits, ::testing::Values("memory", "server", "quorum"), backend_name);

TEST_P(FailingWaits, WaitsThatTimeOutOrAreStoppedFailUntilALeaseIsAcquired) {
  EXPECT_FALSE(call({.wait = 90s}));
  EXPECT_EQ(waits_failing(), 0);
  sleep_for(295s);
  EXPECT_FALSE(call({.wait = 5s}));
  EXPECT_NEAR(waits_failing(), 300, 2);
  sleep_for(295s);
  wait_and_stop();
  EXPECT_FALSE(call());
  EXPECT_NEAR(waits_failing(), 600, 2);
  EXPECT_EQ(acquires_failing(), 0);

  holder.reset();
  EXPECT_TRUE(call({.wait = 5s}));
  EXPECT_EQ(waits_failing(), 0);
}

// This is one of the blind spots that docs/metrics.md lists.
TEST_P(FailingWaits, GrantOfAnEarlierNameEndsTheStreakOfItsGroup) {
  for (int i = 0; i < 3; ++i) {
    const auto result = client.try_acquire(multi_lease("a", "k"), {.wait = 1s});
    EXPECT_FALSE(result);
    sleep_for(5min);
  }
  EXPECT_EQ(waits_failing(), 0);
  EXPECT_EQ(metrics->snapshot().calls.wait_timed_out, 3U);
}

TEST_P(FailingWaits, StandbysAndTriesDoNotWaitInVain) {
  const std::stop_source stopped;
  stopped.request_stop();
  for (int i = 0; i < 2; ++i) {
    EXPECT_FALSE(call());
    EXPECT_FALSE(call({.wait = 5s, .long_lived = true}));
    EXPECT_FALSE(call({.wait = 5s}, stopped.get_token()));
    sleep_for(5min);
  }
  EXPECT_EQ(waits_failing(), 0);
}

struct FailingConnects : ::testing::Test, FailureStreaks {
  FailingConnects() : FailureStreaks("quorum") {}

  double failing_in_all() const {
    std::chrono::seconds sum{};
    for (const MetricsSnapshot::ServerConnects& server : metrics->snapshot().servers) sum += server.failing;
    return static_cast<double>(sum.count());
  }
};

TEST_F(FailingConnects, ServerOfAQuorumFailsAlthoughTheCallsWork) {
  sim::Node& node = servers.nodes().front();
  node.kill();
  EXPECT_TRUE(call());
  sleep_for(1h);
  EXPECT_LT(failing_in_all(), 180);
  EXPECT_TRUE(call());
  EXPECT_TRUE(call());
  EXPECT_NEAR(failing_in_all(), 3600, 10);
  EXPECT_EQ(acquires_failing(), 0);

  node.restart(sim::Node::Data::kept);
  sleep_for(1min);
  EXPECT_TRUE(call());
  EXPECT_TRUE(call());
  EXPECT_EQ(failing_in_all(), 0);
}

}  // namespace
}  // namespace redlease::each_backend
