// Tests that ManualClock::advance() returns only after everything that became due has happened, such as renewals,
// losses and timeouts. That is why no test here sleeps or retries after an advance.
#include "redlease/testing/manual_clock.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <thread>

#include "framework/test_kit.hpp"
#include "redlease/async.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::manual_clock_test {

using namespace std::chrono_literals;

class ManualClockAdvance : public ::testing::Test {
 protected:
  // Starts an acquire on another thread, and returns its future once the acquire is waiting in the queue.
  std::future<BasicAcquireResult<Lease>> start_waiter(Millis wait) {
    auto result =
        std::async(std::launch::async, [this, wait] { return other.try_acquire<Lease>("job", {.wait = wait}); });
    EXPECT_TRUE(eventually([&] { return other.inspect("job").value().waiters == 1; }, 20s));
    return result;
  }

  ManualClock clock;
  const Client client{"memory:advance", {.clock = &clock}};
  const Client other{"memory:advance", {.clock = &clock}};
};

TEST_F(ManualClockAdvance, GuardSurvivesAnyNumberOfStepsOfUpToHalfItsTtl) {
  for (const Millis step : {1s, 5s, 15s}) {
    const LeaseGuard guard(client, "job", {.ttl = 30s});
    for (int i = 0; i < 200; ++i) clock.advance(step);
    EXPECT_TRUE(guard.held()) << step.count();
  }
}

TEST_F(ManualClockAdvance, RenewalAtAServerHasItsReply) {
  const RedisServer server;
  const Client at_server(server.url(), {.clock = &clock});
  const LeaseGuard guard(at_server, "job", {.ttl = 10min, .op_timeout = 1min});
  for (int i = 0; i < 20; ++i) clock.advance(5min);
  EXPECT_TRUE(guard.held());
}

TEST_F(ManualClockAdvance, FailedRenewalsEndInALoss) {
  RedisServer server;
  const Client at_server(server.url(), {.clock = &clock});
  // Only the renewals get the short timeout. If the acquire timed out, its retry would wait for this clock for ever.
  auto lease = at_server.acquire<Lease>("job", {.ttl = 30s, .op_timeout = 10s});
  const LeaseGuard guard(at_server, std::move(lease), {.ttl = 30s, .op_timeout = 200ms});
  server.kill();
  for (int i = 0; i < 6; ++i) clock.advance(5s);
  EXPECT_TRUE(guard.stop_token().stop_requested());
}

TEST_F(ManualClockAdvance, LossHasBeenSignalledAndObserved) {
  std::atomic<int> callbacks{0}, lines{0};
  const auto slowly_count = [](std::atomic<int>& counter) {
    std::this_thread::sleep_for(20ms);
    ++counter;
  };
  const auto logger = std::make_shared<Logger>([&](auto, auto) { slowly_count(lines); }, Logger::Level::error);
  const Client observed("memory:", {.observer = logger, .clock = &clock});
  const LeaseGuard guard(observed, "job", {.ttl = 30s, .on_lost = [&](LossCause) { slowly_count(callbacks); }});
  const std::stop_token stop = guard.stop_token();
  clock.advance(30s);
  EXPECT_TRUE(stop.stop_requested());
  EXPECT_EQ(callbacks, 1);
  EXPECT_EQ(lines, 1);
}

TEST_F(ManualClockAdvance, WaiterGivesUpBeforeALaterExpiry) {
  const auto holder = client.acquire<Lease>("job", {.ttl = 20s});
  auto waiter = start_waiter(10s);
  for (int i = 0; i < 6; ++i) clock.advance(5s);
  const BasicAcquireResult<Lease> result = waiter.get();
  EXPECT_EQ(result.outcome(), AcquireOutcome::busy);
}

TEST_F(ManualClockAdvance, WaiterHasTheLeaseThatExpired) {
  const auto holder = client.acquire<Lease>("job", {.ttl = 20s});
  [[maybe_unused]] const auto waiter = start_waiter(1h);
  clock.advance(21s);
  const LeaseInfo info = client.inspect("job").value();
  EXPECT_EQ(info.waiters, 0U);
  EXPECT_EQ(info.holders.size(), 1U);
}

TEST_F(ManualClockAdvance, GuardOfAWaiterIsRenewedFromItsGrantOn) {
  for (int round = 0; round < 20; ++round) {
    const auto holder = client.acquire<Lease>("job", {.ttl = 20s});
    auto standby = std::async(std::launch::async, [&] { return LeaseGuard(other, "job", {.ttl = 30s, .wait = 1h}); });
    ASSERT_TRUE(eventually([&] { return other.inspect("job").value().waiters == 1; }, 20s));
    for (int i = 0; i < 20; ++i) clock.advance(5s);
    const LeaseGuard guard = standby.get();
    ASSERT_TRUE(guard.held());
  }
}

TEST_F(ManualClockAdvance, AsynchronousAcquireHasPostedItsResult) {
  const auto holder = client.acquire<Lease>("job", {.ttl = 1h});
  std::atomic<int> posts{0};
  AsyncClient leases(other, [&](const std::function<void()>&) { ++posts; });
  leases.try_acquire("job", {.wait = 10s}, [](auto) {});
  clock.advance(11s);
  EXPECT_EQ(posts, 1);
}

TEST_F(ManualClockAdvance, ObserverOfABlockingCallMayAdvance) {
  const auto on_each_line = std::make_shared<Logger>([&](auto, auto) { clock.advance(11s); });
  const Client observed("memory:advance", {.observer = on_each_line, .clock = &clock});
  const auto holder = client.acquire<Lease>("job", {.ttl = 1h});
  const auto result = observed.try_acquire<Lease>("job", {.wait = 10s});
  EXPECT_EQ(result.outcome(), AcquireOutcome::busy);
}

}  // namespace redlease::manual_clock_test
