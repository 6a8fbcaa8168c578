// Tests waiters that are stopped or reach their deadline at awkward moments, such as during a hand-over. They must
// leave the queue, and must not hold up the next waiter.
#include <set>

#include "waiters_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class QueueCancellation : public QueueFaults {
 protected:
  static constexpr Millis stop_limit{60};

  // The first of two waiters gives up, because it is stopped or reaches its deadline, at about the time when the holder
  // releases. The release is moved from 40 steps before that moment to 10 steps after it.
  void race(bool stopped, std::chrono::microseconds step) {
    std::set<AcquireOutcome> outcomes;
    for (int steps = -40; steps <= 10; ++steps) {
      SCOPED_TRACE(steps);
      Lease lease = hold();
      const Deadline due = deadline_in(100ms);
      source = {};
      auto first = enqueue(client, wait_options(30s, stopped ? 20s : 100ms), source.get_token());
      auto second = enqueue(holder);
      const std::jthread releaser([&] {
        std::this_thread::sleep_for(due + steps * step - LeaseClock::now());
        lease.release();
      });
      std::this_thread::sleep_for(due - LeaseClock::now());
      if (stopped) source.request_stop();
      const WaitResult end = first.get();
      outcomes.insert(end.outcome);
      EXPECT_LE(end.at, due + at_once);
      expect_served(second);
    }
    EXPECT_EQ(outcomes,
              (std::set{AcquireOutcome::acquired, stopped ? AcquireOutcome::unavailable : AcquireOutcome::busy}));
    expect_nothing_left();
  }

  WaitResult stop(std::future<WaitResult>& waiter) {
    const Deadline due = deadline_in(stop_limit);
    std::exchange(source, {}).request_stop();
    const WaitResult end = waiter.get();
    EXPECT_LE(end.at, due);
    return end;
  }

  std::stop_source source;
  FaultProxy proxy{server.url()};
};

TEST_F(QueueCancellation, AStopWhileTheLeaseIsHandedOverLosesNoGrant) { race(true, 5us); }

TEST_F(QueueCancellation, ADeadlineWhileTheLeaseIsHandedOverLosesNoGrant) { race(false, 700us); }

// A waiter needs about seven replies before it is queued and listening. Each is delayed by 4 ms here, so stops between
// 0 and 50 ms hit every step.
TEST_F(QueueCancellation, StopAtAnyStepOfEnqueueLeavesNoEntry) {
  proxy.on_new({.down = {.delay = 4ms}});
  Lease lease = hold();
  for (Millis delay = 0ms; delay < 50ms; ++delay) {
    SCOPED_TRACE(delay.count());
    Client far(proxy.url());
    auto waiter = start_waiter(far, long_wait, source.get_token());
    std::this_thread::sleep_for(delay);
    const WaitResult end = stop(waiter);
    EXPECT_TRUE(end.cancelled || end.outcome == AcquireOutcome::unknown);
    EXPECT_TRUE(eventually([&] { return queued() == 0; }, 1s));
  }
  lease.release();
  expect_nothing_left();
}

TEST_F(QueueCancellation, AStopWhileSubscribingIsCancelledAtOnceAndNothingIsLeft) {
  const Lease lease = hold();
  Client far(proxy.url());
  proxy.on_next({});
  proxy.on_next({.down = {.withhold = true}});
  auto waiter = start_waiter(far, long_wait, source.get_token());
  std::this_thread::sleep_for(20ms);
  EXPECT_EQ(proxy.connections(), 2U);
  EXPECT_TRUE(stop(waiter).cancelled);
  EXPECT_EQ(queued(), 0);
}

TEST_F(QueueCancellation, StopDuringServerPauseIsUnknownAndNextWaiterAcquiresSoon) {
  Lease lease = hold();
  auto first = enqueue(client, long_wait, source.get_token()), second = enqueue(holder);
  server.pause();
  EXPECT_EQ(stop(first).outcome, AcquireOutcome::unknown);
  server.resume();
  lease.release();
  expect_served(second);
  expect_nothing_left();
}

TEST_F(QueueCancellation, WaiterGivingUpWhileWritesFailIsNotGrantedLater) {
  for (const bool stopped : {false, true}) {
    Lease lease = hold();
    auto first = enqueue(client, wait_options(30s, 1'500ms), source.get_token());
    raw.config_set("min-replicas-to-write", "1");
    EXPECT_EQ((stopped ? stop(first) : first.get()).outcome, AcquireOutcome::unknown);
    EXPECT_EQ(queued(), 1);
    raw.config_set("min-replicas-to-write", "0");
    EXPECT_TRUE(eventually([&] { return queued() == 0; }, 2s));
    auto next = enqueue(client);
    lease.release();
    expect_served(next);
  }
}

TEST_F(QueueCancellation, UnknownOutcomeLeavesTheQueueAndSparesTheHolder) {
  const Lease lease = hold();
  auto waiter = enqueue(client, long_wait, source.get_token());
  server.pause();
  EXPECT_EQ(stop(waiter).outcome, AcquireOutcome::unknown);
  server.resume();
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key)), AcquireOutcome::busy);
  EXPECT_EQ(queued(), 0);
  EXPECT_EQ(raw.get(key), lease.token().str());
}

}  // namespace
}  // namespace redlease
