// Tests the timing of renewals, waits and timeouts, both with the blocking API and with AsyncClient. The tests run in
// virtual time.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <thread>

#include "blocking_and_async_fixture.hpp"
#include "framework/outcome.hpp"
#include "framework/sim/server/deployment.hpp"

namespace redlease::testing_support {
namespace {

struct SimulatedServers {
  std::string start(const std::string& name) {
    using enum sim::Topology;
    if (name == "memory") return "memory:timed";
    const std::map<std::string, sim::Topology> kinds{
        {"single", single}, {"sentinel", sentinel}, {"cluster", cluster}, {"quorum", quorum}};
    deployment.emplace(sim::Deployment::Options{.topology = kinds.at(name)});
    return fmt::format("{}{}", name == "quorum" ? "quorum:" : "", fmt::join(deployment->urls(), ","));
  }
  std::optional<sim::Deployment> deployment;
};

struct TimedContract : SimulatedServers, BlockingAndAsyncTest {
  TimedContract() : BlockingAndAsyncTest(start(topology())) {}

  static bool is_stopped(const Guard& guard) { return guard.stop_token().stop_requested(); }
};

INSTANTIATE_TEST_SUITE_P(Fronts, TimedContract, BlockingAndAsyncTest::all(), BlockingAndAsyncTest::name);

TEST_P(TimedContract, BlockedHolderKeepsItsLeaseUntilItIsBroken) {
  const Guard guard = hold({.ttl = 3s});
  std::this_thread::sleep_for(30s);
  EXPECT_FALSE(is_stopped(guard));
  EXPECT_TRUE(other.break_lease(key).value());
  std::this_thread::sleep_for(1500ms);
  EXPECT_TRUE(is_stopped(guard));
}

TEST_P(TimedContract, OnLostIsCalledOnceAndOnlyAtALoss) {
  int losses = 0;
  const LeaseOptions options{.ttl = 3s, .wait = 10s, .on_lost = [&](LossCause) { ++losses; }};
  EXPECT_EQ(release(hold(options)), ReleaseOutcome::released);
  Guard guard = hold(options);
  EXPECT_EQ(losses, 0);
  EXPECT_TRUE(other.break_lease(key).value());
  std::this_thread::sleep_for(1500ms);
  EXPECT_EQ(losses, 1);
  EXPECT_EQ(release(std::move(guard)), ReleaseOutcome::not_held);
  EXPECT_EQ(losses, 1);
}

TEST_P(TimedContract, LeaseWithoutRenewalEndsAfterOneTtl) {
  const Guard guard = hold({.ttl = 3s, .renew = false});
  std::this_thread::sleep_for(2900ms);
  EXPECT_FALSE(is_stopped(guard));
  std::this_thread::sleep_for(100ms);
  EXPECT_TRUE(is_stopped(guard));
}

TEST_P(TimedContract, WaitEndsOnTimeAsBusy) {
  const LeaseGuard holder = occupy();
  const Deadline end = deadline_in(5s);
  EXPECT_EQ(failure({.wait = 5s}).code(), Errc::busy);
  EXPECT_LT(std::chrono::abs(LeaseClock::now() - end), 100ms);
  EXPECT_EQ(info().waiters, 0U);
}

using AsyncTime = AsyncTest;

TEST_F(AsyncTime, LossOnTheWayToTheLoopFailsTheAcquireAndDoesNotCallOnLost) {
  leases->try_acquire(key, {.ttl = 9s, .on_lost = [](LossCause) { ADD_FAILURE(); }}, into(result));
  ASSERT_TRUE(loop.has_work(1s));
  EXPECT_TRUE(other.break_lease(key).value());
  std::this_thread::sleep_for(4s);
  EXPECT_EQ(outcome_of(loop.await(result)), AcquireOutcome::unavailable);
}

// The function is then destroyed by the thread that sends the release, for which a Client's destructor normally waits.
TEST_F(AsyncTime, OnLostMayBeTheLastOwnerOfItsClient) {
  std::optional<AsyncGuard> guard = hold(key, {.on_lost = [owner = *client](LossCause) {}});
  leases.reset();
  client.reset();
  guard.reset();
  EXPECT_TRUE(becomes_free());
  std::this_thread::sleep_for(5s);
}

TEST_F(AsyncTime, GrantIsRenewedOnItsWayToTheLoop) {
  leases->try_acquire(key, {.ttl = 3s}, into(result));
  std::this_thread::sleep_for(2900ms);
  const AsyncGuard guard = loop.await(result).lease().value();
  EXPECT_GT(guard.deadline(), deadline_in(1500ms));
  std::this_thread::sleep_for(30s);
  EXPECT_TRUE(guard.held());
}

TEST_F(AsyncTime, GrantThatStoppedLoopDoesNotTakeIsReleasedAfterOneTtl) {
  leases->try_acquire(key, {.ttl = 3s, .min_hold = 1h}, into(result));
  std::this_thread::sleep_for(3100ms);
  EXPECT_FALSE(info().held);
  EXPECT_EQ(code_of(loop.await(result)), Errc::timed_out);
}

TEST_F(AsyncTime, StoppedServerDelaysNoCallAndLeavesNothing) {
  std::optional<AsyncGuard> guard = hold("dropped", {.ttl = 1h});
  server.pause();
  const Deadline begun = LeaseClock::now();
  guard.reset();
  leases->try_acquire(key, {.ttl = 1h}, into(result));
  EXPECT_LT(LeaseClock::now() - begun, 5ms);
  EXPECT_EQ(outcome_of(loop.await(result)), AcquireOutcome::unknown);
  EXPECT_LT(LeaseClock::now() - begun, 1100ms);
  server.resume();
  std::this_thread::sleep_for(5s);
  EXPECT_FALSE(info().held || other.inspect("dropped").value().held);
}

TEST_F(AsyncTime, WaitsThatAreStoppedTogetherAreCancelled) {
  const LeaseGuard holder = occupy();
  std::stop_source stop;
  for (int i = 0; i < 100; ++i) leases->try_acquire(key, long_wait, stop.get_token(), into(result));
  std::this_thread::sleep_for(1s);
  ASSERT_EQ(info().waiters, 100U);
  const Deadline limit = deadline_in(50ms);
  stop.request_stop();
  for (int i = 0; i < 100; ++i) EXPECT_EQ(code_of(loop.await(result)), Errc::cancelled);
  EXPECT_LT(LeaseClock::now(), limit);
  EXPECT_EQ(info().waiters, 0U);
}

// The thread for asynchronous operations exits after a second without work. The pauses sweep across that moment, so
// that some calls start just as the thread exits.
TEST_F(AsyncTime, CallThatCrossesTheEndOfTheIdleThreadCompletes) {
  for (auto pause = 999'900us; pause < 1'001'100us; pause += 5us) {
    EXPECT_EQ(release(hold(key, no_wait)), ReleaseOutcome::released);
    std::this_thread::sleep_for(pause);
  }
}

}  // namespace
}  // namespace redlease::testing_support
