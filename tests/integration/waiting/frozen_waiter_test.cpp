// Tests that a hand-over after a longer hold only reserves the lease, so that a frozen waiter holds up nobody for long.
#include "framework/servers/monitor.hpp"
#include "framework/sim/kernel/kernel.hpp"
#include "redlease/share_guard.hpp"
#include "waiters_fixture.hpp"

namespace redlease::frozen_waiter {
namespace {

using namespace testing_support;
using std::this_thread::sleep_for;

class FrozenWaiter : public QueueFaults {
 protected:
  // Starts a waiter in the simulated `process`, and returns once it is queued. It keeps the lease for 200 ms.
  std::jthread spawn_waiter(const Target<Guard>& target, const LeaseOptions& options) {
    const long long before = queued();
    std::jthread thread = process.spawn([=, this] {
      const Client own(server.url());
      const auto result = own.try_acquire(target, options, stop.get_token());
      outcome = result.outcome();
      if (result) sleep_for(200ms);
    });
    EXPECT_TRUE(eventually([&] { return queued() > before; }, 30s));
    return thread;
  }
  std::future<Deadline> enqueue_for(const Target<Guard>& target) {
    const long long before = queued();
    auto waiter = std::async(std::launch::async, [=, this] {
      const Guard guard = client.acquire(target, long_wait);
      return LeaseClock::now();
    });
    EXPECT_TRUE(await_queued(before + 1));
    return waiter;
  }
  Target<Guard> exclusive() const { return Target<Guard>(key); }

  sim::Host& process{sim::Host::add("127.0.0.1")};
  std::stop_source stop;
  std::optional<AcquireOutcome> outcome;
};

TEST_F(FrozenWaiter, NextWaiterGetsTheLeaseWithinTwoSeconds) {
  struct Case {
    Target<Guard> holder, frozen, next;
  };
  const Target<Guard> permit = semaphore(key, {.limit = 1});
  const Target<Guard> reader = shared_lease(key);
  for (const Case& kinds : {Case{exclusive(), exclusive(), exclusive()}, Case{permit, permit, permit},
                            Case{reader, exclusive(), reader}, Case{exclusive(), reader, exclusive()}}) {
    for (const Millis ttl : {500ms, 5'000ms, 30'000ms, 120'000ms}) {
      SCOPED_TRACE(ttl.count());
      Guard first = holder.acquire(kinds.holder);
      const std::jthread frozen = spawn_waiter(kinds.frozen, wait_options(ttl, 60s));
      auto next = enqueue_for(kinds.next);
      sleep_for(110ms);
      process.pause();
      first.release();
      const Deadline released = LeaseClock::now();
      EXPECT_LE(next.get() - released, std::min(ttl, 1'500ms) + 50ms);
      process.resume();
    }
  }
}

TEST_F(FrozenWaiter, ReservationFollowsABreakAndAnExpiry) {
  for (const bool expires : {false, true}) {
    Lease first = acquire_lease(holder, key, {.ttl = 3s});
    const std::jthread frozen = spawn_waiter(exclusive(), long_wait);
    auto next = enqueue_for(exclusive());
    sleep_for(200ms);
    process.pause();
    const Deadline ended = expires ? first.deadline() : LeaseClock::now();
    if (!expires) (void)holder.break_lease(key).value();
    EXPECT_LE(next.get() - ended, 1'600ms);
    process.resume();
  }
}

TEST_F(FrozenWaiter, HoldOfThePermitThatIsReleasedCounts) {
  const Target<Guard> permit = semaphore(key, {.limit = 2});
  Guard old = holder.acquire(permit);
  sleep_for(1s);
  const Deadline granted = LeaseClock::now();
  const Guard young = holder.acquire(permit);
  const std::jthread frozen = spawn_waiter(permit, long_wait);
  auto next = enqueue_for(permit);
  ASSERT_LT(since(granted), 100ms);
  process.pause();
  old.release();
  EXPECT_EQ(next.wait_for(1'600ms), std::future_status::ready);
  process.resume();
}

TEST_F(FrozenWaiter, FenceAheadOfTheClockIsNoSignOfAShortHold) {
  Guard first = holder.acquire(key, {.fence_floor = FencingToken{std::uint64_t{1} << 51}});
  const std::jthread frozen = spawn_waiter(exclusive(), long_wait);
  auto next = enqueue_for(exclusive());
  sleep_for(200ms);
  process.pause();
  first.release();
  EXPECT_EQ(next.wait_for(1'600ms), std::future_status::ready);
  process.resume();
}

TEST_F(FrozenWaiter, WaiterWhoseClockHasStoodStillDoesNotUseItsExpiredGrant) {
  Lease first = hold();
  const std::jthread frozen = spawn_waiter(exclusive(), long_wait);
  sleep_for(200ms);
  process.pause();
  process.set_clock_rate(1e-6);
  first.release();
  sleep_for(40s);
  Lease rival = hold();
  process.set_clock_rate(1);
  process.resume();
  sleep_for(1s);
  EXPECT_EQ(outcome, std::nullopt);
  rival.release();
}

TEST_F(FrozenWaiter, LiveWaiterClaimsItsWholeTtl) {
  for (const Target<Guard>& target : {exclusive(), Target<Guard>(shared_lease(key))}) {
    Lease first = hold();
    auto waiter = std::async(std::launch::async, [&] { return client.acquire(target, long_wait); });
    sleep_for(200ms);
    first.release();
    const Guard guard = waiter.get();
    EXPECT_GT(raw.pttl(key), 29'900);
    EXPECT_GT(guard.deadline(), LeaseClock::now() + 29s);
  }
}

TEST_F(FrozenWaiter, OnlyTheNextWaiterIsWokenAndOnlyAfterALongerHold) {
  work_time = 50ms;
  for (const Millis held : {20ms, 200ms}) {
    const Deadline granted = LeaseClock::now();
    Lease first = hold();
    Waiters waiters(5);
    for (auto& waiter : waiters) waiter = start_waiter(client);
    std::this_thread::sleep_until(granted + held);
    ASSERT_EQ(queued(), 5);
    Monitor monitor(server.url());
    first.release();
    EXPECT_EQ(std::ranges::count(monitor.script_commands(), "PUBLISH"), held < 100ms ? 1 : 2);
    expect_all_served(waiters, 1s);
  }
}

// The first hand-over follows a long hold, and so needs a claim. Each later one must take only one round trip.
TEST_F(FrozenWaiter, OneClaimDoesNotMakeTheNextOneNecessary) {
  for (const Target<Guard>& target : {exclusive(), Target<Guard>(semaphore(key, {.limit = 1}))}) {
    for (const Millis round_trip : {40ms, 60ms, 90ms}) {
      process.latency = round_trip / 2;
      Guard first = holder.acquire(target);
      int turns = 0;
      std::jthread far = process.spawn([&] {
        const Client own(server.url());
        const WorkerThreads workers(4, [&](int) {
          const Guard guard = own.acquire(target, long_wait);
          ++turns;
          sleep_for(1ms);
        });
        sleep_for(2s + 100 * round_trip);
      });
      sleep_for(2s);
      first.release();
      far.join();
      EXPECT_GE(turns, 90) << round_trip.count() << " ms";
    }
  }
}

TEST_F(FrozenWaiter, ReservationFollowsALongerHoldOfAClaimedLease) {
  struct Case {
    Millis work, delay_of_release;
  };
  for (const Target<Guard>& target : {exclusive(), Target<Guard>(semaphore(key, {.limit = 1}))}) {
    for (const Case& hold : {Case{110ms, 0ms}, Case{20ms, 200ms}}) {
      Guard first = holder.acquire(target);
      sim::Host& claimer = sim::Host::add("127.0.0.1");
      std::jthread second = claimer.spawn([&] {
        const Client own(server.url());
        const Guard guard = own.acquire(target, long_wait);
        sleep_for(hold.work);
        process.pause();
        claimer.latency = hold.delay_of_release;
      });
      ASSERT_TRUE(await_queued(1));
      const std::jthread frozen = spawn_waiter(target, long_wait);
      sleep_for(200ms);
      first.release();
      second.join();
      EXPECT_LE(raw.pttl(key), 1'600);
      process.resume();
    }
  }
}

TEST_F(FrozenWaiter, StopDuringTheClaimIsAnOrdinaryCancellation) {
  Lease first = hold();
  const std::jthread waiter = spawn_waiter(exclusive(), long_wait);
  process.latency = 10ms;
  sleep_for(200ms);
  first.release();
  sleep_for(15ms);  // The waiter has been told, and its claim is on the way.
  stop.request_stop();
  sleep_for(50ms);
  EXPECT_EQ(outcome, AcquireOutcome::unavailable);
  EXPECT_FALSE(raw.exists(key));
}

// The message and the claim together take longer than a reservation lasts.
TEST_F(FrozenWaiter, WaiterGetsMoreTimeAfterTwoMissedReservations) {
  std::optional<LeaseGuard> holder{client.acquire(key)};
  const std::jthread waiter = spawn_waiter(exclusive(), wait_options(30s, 10min));
  const auto hand_over_while_frozen = [&] {
    sleep_for(1s);
    process.pause();
    holder.reset();
    return client.inspect(key).value().remaining;
  };
  for (int missed = 0; missed < 2; ++missed) {
    EXPECT_LE(hand_over_while_frozen(), 1'500ms);
    sleep_for(2s);
    holder.emplace(client.acquire(key));
    process.resume();
  }
  EXPECT_GT(hand_over_while_frozen(), 5s);
  process.resume();
}

TEST_F(FrozenWaiter, DistantWaiterDoesNotStarve) {
  work_time = 10s;
  const WorkerThreads rivals(2, [&](int) { (void)take_turn(client, wait_options(30s, 10min)); });
  process.latency = 2s;
  std::jthread distant = process.spawn([&] {
    const Client own(server.url());
    const AcquireResult result = own.try_acquire(key, wait_options(30s, 90s, 10s));
    outcome = result.outcome();
  });
  distant.join();
  EXPECT_EQ(outcome, AcquireOutcome::acquired);
}

}  // namespace
}  // namespace redlease::frozen_waiter
