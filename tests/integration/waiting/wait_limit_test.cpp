// Tests that a wait lasts as long as LeaseOptions::wait says, however short or long that is.
#include <limits>
#include <utility>

#include "framework/fixtures/each_backend.hpp"
#include "framework/sim/kernel/kernel.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease::each_backend {
namespace {

using testing_support::outcome_of;

struct WaitLimit : EachBackend {
  WaitLimit() { client.acquire("connect").release(); }

  // Returns the outcome of an acquire with these options, while another Client holds the lease for the time `work`.
  AcquireOutcome outcome_behind(Millis work, const LeaseOptions& options) {
    LeaseGuard holder{other, "job", {.wait = 1s}};
    const std::jthread worker([&] {
      sleep_for(work);
      holder.release();
    });
    return outcome_of(client.try_acquire("job", options));
  }
};
INSTANTIATE_TEST_SUITE_P(, WaitLimit, all_backends, backend_name);

TEST_P(WaitLimit, LeaseThatIsFreedWithinTheWaitIsAcquired) {
  EXPECT_EQ(outcome_behind(5ms, {.wait = 20ms}), AcquireOutcome::acquired);
  EXPECT_EQ(outcome_behind(35ms, {.wait = 50ms}), AcquireOutcome::acquired);
  EXPECT_EQ(outcome_behind(995ms, {.wait = 1s}), AcquireOutcome::acquired);
}

// Nobody wakes the waiter here, so only its last request can find the lease free.
TEST_P(WaitLimit, LeaseThatExpiresWithinTheWaitIsAcquired) {
  other.acquire<Lease>("job", {.ttl = 500ms}).abandon();
  EXPECT_EQ(outcome_of(client.try_acquire("job", {.wait = 502ms})), AcquireOutcome::acquired);
}

TEST_P(WaitLimit, WaitThatRunsOutIsBusyAndNeverEarly) {
  const LeaseGuard holder{other, "job"};
  for (const Millis wait : {1ms, 2ms, 5ms, 20ms, 300ms}) {
    const auto begin = sim::now();
    EXPECT_EQ(outcome_of(client.try_acquire("job", {.wait = wait})), AcquireOutcome::busy) << wait.count();
    EXPECT_GE(sim::now() - begin, wait);
    EXPECT_LT(sim::now() - begin, wait + 5ms);
    EXPECT_EQ(info("job").waiters, 0U);
  }
}

TEST_P(WaitLimit, MaximumOfAnyDurationMeansNoLimit) {
  for (const LeaseOptions& options : {LeaseOptions{.wait = std::chrono::nanoseconds::max()},
                                      {.wait = Millis::max()},
                                      {.wait = std::chrono::seconds::max()},
                                      {.wait = std::chrono::hours::max()},
                                      {.wait = forever - 1ms}}) {
    EXPECT_EQ(outcome_behind(20s, options), AcquireOutcome::acquired) << options.wait.count();
  }
  EXPECT_EQ(outcome_behind(1s, {.wait = std::chrono::seconds::min()}), AcquireOutcome::busy);
}

TEST_P(WaitLimit, FractionsAndInfinityAreDurationsButNanIsNot) {
  using Limits = std::numeric_limits<double>;
  EXPECT_EQ(outcome_behind(1'400ms, {.wait = 1.5s}), AcquireOutcome::acquired);
  EXPECT_EQ(outcome_behind(20s, {.wait = Limits::infinity() * 1s}), AcquireOutcome::acquired);
  EXPECT_THROW((void)client.try_acquire("job", {.wait = Limits::quiet_NaN() * 1s}), std::invalid_argument);
}

using DistantWait = OneServer;

TEST_F(DistantWait, WaitOfAnyLengthEndsBusyWithinTwoRoundTrips) {
  FaultProxy proxy(url);
  proxy.delay(40ms);
  const LeaseGuard holder{other, "job"};
  for (Millis wait = 10ms; wait < 700ms; wait += 30ms) {
    const Client distant(proxy.url());
    ASSERT_TRUE(distant.ping().has_value());
    const auto begin = sim::now();
    EXPECT_EQ(outcome_of(distant.try_acquire("job", {.wait = wait})), AcquireOutcome::busy) << wait.count();
    EXPECT_GE(sim::now() - begin, wait);
    EXPECT_LT(sim::now() - begin, wait + 170ms);
  }
}

using WaitAtHungServer = OneServer;

TEST_F(WaitAtHungServer, CallReturnsSoonAfterTheEndOfItsWait) {
  const LeaseGuard holder{other, "job", {.ttl = 10min}};
  sim::Host& server = servers.primary().host();
  for (Millis hangs_after = 100ms; hangs_after < 7s; hangs_after += 333ms) {
    const std::jthread fault([&] {
      sleep_for(hangs_after);
      server.pause();
    });
    const auto begin = sim::now();
    EXPECT_NE(outcome_of(client.try_acquire("job", {.wait = 7s})), AcquireOutcome::acquired);
    EXPECT_LT(sim::now() - begin, 7s + 100ms) << hangs_after.count();
    server.resume();
    sleep_for(2s);
  }
}

struct PausedWaiter : EachBackend {
  sim::Host& process{sim::Host::add("127.0.0.1")};
};
INSTANTIATE_TEST_SUITE_P(, PausedWaiter, ::testing::Values("server", "sentinel", "cluster"), backend_name);

TEST_P(PausedWaiter, LongTtlIsClaimedAfterAQuickHandOver) {
  LeaseGuard holder{other, "job"};
  const std::jthread waiter = process.spawn([&] {
    const Client own(url);
    const LeaseGuard guard = own.acquire("job", {.ttl = 10min, .wait = 1min});
    EXPECT_GT(own.inspect("job").value().remaining, 9min);
  });
  sleep_for(50ms);
  EXPECT_EQ(info("job").waiters, 1U);
  holder.release();
}

TEST_P(PausedWaiter, LongTtlDoesNotBlockTheName) {
  const Target<Guard> name = "job";
  const Target<Guard> permit = semaphore("job", {.limit = 1});
  for (const auto& each : {std::pair(name, LeaseOptions{.ttl = 10min, .wait = 1min}),
                           std::pair(permit, LeaseOptions{.ttl = 10min, .wait = 1min}),
                           std::pair(name, LeaseOptions{.wait = 1min, .min_hold = 10min})}) {
    LeaseGuard holder{other, "job"};
    const std::jthread waiter = process.spawn([&] {
      const Client own(url);
      Guard guard = own.acquire(each.first, each.second);
      EXPECT_GT(own.inspect("job").value().remaining, 9min) << "it claims its whole ttl when it is told";
      guard.cancel();
    });
    sleep_for(50ms);  // After a longer hold, a waiter with any ttl would get only a reservation.
    EXPECT_EQ(info("job").waiters, 1U);
    process.pause();
    holder.release();
    const auto next = client.try_acquire("job", {.wait = 8s});
    EXPECT_EQ(next.outcome(), AcquireOutcome::acquired);
    process.resume();
    sleep_for(1s);
    EXPECT_EQ(info("job").waiters, 1U);
  }
}

}  // namespace
}  // namespace redlease::each_backend
