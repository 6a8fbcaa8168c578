// Tests how long waiters are delayed when the process of the holder or of another waiter crashes or is paused.
#include "framework/sim/kernel/kernel.hpp"
#include "waiters_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class QueueCrashes : public QueueFaults {
 protected:
  // Starts waiters in the simulated `process`, which the test can kill or pause, and returns once they are queued.
  std::jthread spawn_waiters(int count, Millis ttl) {
    std::jthread thread = process.spawn([=, this] {
      Client own(server.url());
      Waiters waiters(static_cast<std::size_t>(count));
      for (auto& waiter : waiters) waiter = start_waiter(own, wait_options(ttl, 60s));
      for (auto& waiter : waiters) acquired += waiter.get().outcome == AcquireOutcome::acquired;
    });
    EXPECT_TRUE(await_queued(count));
    std::this_thread::sleep_for(at_once);
    return thread;
  }

  void expect_requeue_after_resume(std::jthread& paused) {
    lease = hold();
    process.resume();
    EXPECT_TRUE(await_queued(1));
    EXPECT_EQ(acquired, 0) << "it took itself for the holder";
    lease.release();
    paused.join();
    EXPECT_EQ(acquired, 1);
    expect_nothing_left();
  }

  sim::Host& process{sim::Host::add("127.0.0.1")};
  Lease lease{hold()};
  int acquired{0};
};

TEST_F(QueueCrashes, NextWaiterAcquiresWhenCrashedHolderExpires) {
  work_time = 10s;
  const auto crashed = spawn_waiters(1, 900ms);
  lease.release();
  auto next = enqueue(client);
  process.kill();
  const Deadline expiry = deadline_in(Millis(raw.pttl(key)));
  EXPECT_EQ(next.wait_for(800ms), std::future_status::timeout);
  expect_served(next, expiry + 50ms);
}

TEST_F(QueueCrashes, CrashedWaiterDoesNotDelayOthers) {
  const auto crashed = spawn_waiters(100, 30s);
  auto next = enqueue(client);
  process.kill();
  std::this_thread::sleep_for(1ms);  // Let the server notice that the connections are closed.
  lease.release();
  expect_served(next);
  expect_nothing_left();
}

TEST_F(QueueCrashes, CrashedWaiterIsNoLongerReportedAfterThreeHeartbeats) {
  const auto crashed = spawn_waiters(1, 30s);
  auto next = enqueue(client);
  std::this_thread::sleep_for(20s);
  EXPECT_EQ(holder.inspect(key).value().waiters, 2U);
  process.kill();
  std::this_thread::sleep_for(15s + at_once);
  EXPECT_EQ(holder.inspect(key).value().waiters, 1U);
  lease.release();
  expect_served(next);
}

TEST_F(QueueCrashes, WaiterIsReportedWhileItsSubscriptionsFail) {
  FaultProxy proxy(server.url());
  const Client cut_off(proxy.url(), {.name = "cut_off"});
  auto waiter = enqueue(cut_off, fast_heartbeat);
  proxy.on_new({.down = {.withhold = true}});
  EXPECT_EQ(kill_named("cut_off", "pubsub"), 1);
  for (const Deadline end = deadline_in(20s); LeaseClock::now() < end && !HasFailure();) {
    EXPECT_EQ(holder.inspect(key).value().waiters, 1U);
    std::this_thread::sleep_for(50ms);
  }
  proxy.heal();
  lease.release();
  expect_served(waiter, deadline_in(3s));
}

TEST_F(QueueCrashes, WaiterPausedPastItsLifetimeIsSkippedAndRequeues) {
  auto paused = spawn_waiters(1, 6s);
  auto next = enqueue(client);
  process.pause();
  std::this_thread::sleep_for(3'200ms);  // A waiter counts as dead after it has missed three heartbeats.
  lease.release();
  expect_served(next);
  expect_requeue_after_resume(paused);
}

TEST_F(QueueCrashes, PausedWaiterCostsOneTtlAndNeverUsesExpiredGrant) {
  auto paused = spawn_waiters(1, 1'500ms);
  auto next = enqueue(client, wait_options(1'500ms, 60s));
  process.pause();
  lease.release();
  EXPECT_EQ(next.wait_for(1'490ms), std::future_status::timeout);
  expect_served(next, deadline_in(60ms));
  expect_requeue_after_resume(paused);
}

}  // namespace
}  // namespace redlease
