// Tests acquires that wait for a busy lease, through a Client of the `memory:` backend.
#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <random>
#include <stop_token>
#include <thread>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class MemoryWait : public testing::Test {
 protected:
  static LeaseOptions long_wait(Millis wait = forever, Millis ttl = 10min) {
    return {.ttl = ttl, .wait = wait, .op_timeout = 20s};
  }
  LeaseInfo info() { return client.inspect(key).value(); }
  bool wait_for_waiters(std::size_t n) {
    return eventually([&] { return info().waiters == n; });
  }
  bool free_and_nobody_waits() { return !info().held && info().waiters == 0; }

  const LeaseKey key{"k"};
  Client client{"memory:", {.call_timeout = 20s}};
};

TEST_F(MemoryWait, FiftyWaitersAreServedInArrivalOrder) {
  Lease lease = acquire_lease(client, key, long_wait());
  std::vector<std::size_t> served;  // Only the lease's holder writes this.
  std::vector<FencingToken> fences;
  std::vector<std::jthread> workers;
  for (std::size_t i = 0; i < 50; ++i) {
    workers.emplace_back([&, i] {
      const Lease mine = lease_of(client.try_acquire<Lease>(key, long_wait()));
      served.push_back(i);
      fences.push_back(*mine.fencing_token());
    });
    ASSERT_TRUE(wait_for_waiters(i + 1));
  }
  lease.release();
  workers.clear();
  ASSERT_EQ(served.size(), 50U);
  EXPECT_TRUE(std::ranges::is_sorted(served));
  EXPECT_EQ(std::ranges::adjacent_find(fences, std::greater_equal<>()), fences.end());
  EXPECT_TRUE(free_and_nobody_waits());
}

TEST_F(MemoryWait, ReleaseOrBreakNotifiesWaiterImmediately) {
  for (const bool broken : {false, true}) {
    Lease lease = acquire_lease(client, key, long_wait());
    Deadline got{};
    std::jthread waiter([&] {
      const Lease next = lease_of(client.try_acquire<Lease>(key, long_wait()));
      got = LeaseClock::now();
    });
    EXPECT_TRUE(wait_for_waiters(1));
    const Deadline given = LeaseClock::now();
    broken ? (void)client.break_lease(key) : (void)lease.release();
    waiter.join();
    EXPECT_LE(got - given, 10ms) << broken;
  }
}

TEST_F(MemoryWait, WaiterDetectsExpiryPromptly) {
  const Deadline end = LeaseClock::now() + 200ms;
  acquire_lease(client, key, {.ttl = 200ms}).abandon();
  const Lease lease = lease_of(client.try_acquire<Lease>(key, long_wait()));
  EXPECT_GE(LeaseClock::now(), end);
  EXPECT_LE(LeaseClock::now() - end, 50ms);
}

TEST_F(MemoryWait, EachWaiterIsGrantedWithOwnOptions) {
  Lease lease = acquire_lease(client, key, long_wait());
  constexpr std::uint64_t floor = std::uint64_t{1} << 51;
  std::jthread waiter([&] {
    LeaseOptions options = long_wait(forever, 20min);
    options.fence_floor = FencingToken{floor};
    options.label = "nightly";
    const Lease next = lease_of(client.try_acquire<Lease>(key, options));
    EXPECT_EQ(fence_of(next), floor + 1);
    EXPECT_GT(next.remaining(), 15min);
    EXPECT_GT(info().remaining, 19min);
    EXPECT_EQ(info().holders.at(0).label, "nightly");
  });
  ASSERT_TRUE(wait_for_waiters(1));
  EXPECT_EQ(info().waiting.at(0).label, "nightly");
  lease.release();
}

TEST_F(MemoryWait, ClientsOfOneNameShareTheQueue) {
  Client one("memory:queue"), other("memory:queue"), stranger("memory:another");
  Lease lease = acquire_lease(one, key, long_wait());
  std::vector<int> served;
  std::vector<std::jthread> workers;
  for (int i = 0; i < 6; ++i) {
    workers.emplace_back([&, i] {
      const Lease mine = lease_of((i % 2 == 0 ? one : other).try_acquire<Lease>(key, long_wait()));
      served.push_back(i);
    });
    ASSERT_TRUE(eventually([&] { return one.inspect(key).value().waiters == static_cast<std::size_t>(i) + 1; }));
  }
  EXPECT_EQ(other.inspect(key).value().waiters, 6U);
  EXPECT_EQ(stranger.inspect(key).value().waiters, 0U);
  lease.release();
  workers.clear();
  EXPECT_EQ(served, (std::vector<int>{0, 1, 2, 3, 4, 5}));
}

class ManualClockMemoryWait : public testing::Test {
 protected:
  std::size_t waiters() { return client.inspect(key).value().waiters; }

  const LeaseKey key{"k"};
  ManualClock clock;
  Client client{"memory:", {.clock = &clock}};
};

TEST_F(ManualClockMemoryWait, WaiterAcquiresWhenManualClockExpiresLease) {
  acquire_lease(client, key, {.ttl = 1h}).abandon();
  std::atomic<bool> got{false};
  std::jthread waiter([&] {
    const Lease lease = lease_of(client.try_acquire<Lease>(key, {.ttl = 10min, .wait = 2h}));
    EXPECT_EQ(lease.deadline(), clock.now() + 10min - 6s - 2ms);
    got = true;
  });
  ASSERT_TRUE(eventually([&] { return waiters() == 1; }));
  for (int i = 0; i < 59; ++i) {
    clock.advance(1min);
    std::this_thread::sleep_for(1ms);
    ASSERT_FALSE(got);
  }
  clock.advance(1min);
  waiter.join();
  EXPECT_TRUE(got);
}

TEST_F(ManualClockMemoryWait, NotifiedGrantCountsFromNoLaterThanGrantTime) {
  for (const auto waited : {0ms, 500ms, 900ms}) {
    Lease lease = acquire_lease(client, key, {.ttl = 10min});
    Deadline deadline{};
    std::jthread waiter([&] {
      const Lease next = lease_of(client.try_acquire<Lease>(key, {.ttl = 1min, .wait = 2h}));
      deadline = next.deadline();
      EXPECT_TRUE(next.held());
    });
    ASSERT_TRUE(eventually([&] { return waiters() == 1; }));
    clock.advance(waited);
    const Deadline granted = clock.now();
    lease.release();
    waiter.join();
    EXPECT_LE(deadline, granted + 1min - 602ms) << waited.count();
    EXPECT_GE(deadline, granted + 1min - 602ms - waited / 100 - 1us);
  }
}

TEST_F(ManualClockMemoryWait, WaitTimesOutByManualClock) {
  const Lease lease = acquire_lease(client, key, {.ttl = 24h});
  std::jthread waiter([&] { busy_of(client.try_acquire<Lease>(key, {.ttl = 10min, .wait = 1h})); });
  ASSERT_TRUE(eventually([&] { return waiters() == 1; }));
  clock.advance(1h);
  waiter.join();
  EXPECT_EQ(waiters(), 0U);
}

TEST_F(MemoryWait, StopOrTimeoutRacingWithGrantLosesNothing) {
  std::array<int, 2> acquired{};
  for (int i = 0; i < 200; ++i) {
    Lease lease = acquire_lease(client, key, long_wait());
    // Half of the waits are ended by a stop request, and the others time out.
    const bool by_stop = i % 2 == 0;
    std::jthread waiter([&](const std::stop_token& stop) {
      const AcquireOutcome outcome =
          outcome_of(client.try_acquire<Lease>(key, long_wait(by_stop ? forever : 2ms), stop));
      EXPECT_NE(outcome, AcquireOutcome::unknown);
      acquired.at(by_stop) += outcome == AcquireOutcome::acquired;
    });
    std::jthread releaser([&] {
      std::this_thread::sleep_for(2ms + (i - 100) * 500ns);
      lease.release();
    });
    std::this_thread::sleep_for(2ms);
    if (by_stop) waiter.request_stop();
    waiter.join();
    releaser.join();
    ASSERT_TRUE(free_and_nobody_waits()) << i;
  }
  for (const int count : acquired) EXPECT_TRUE(count > 0 && count < 100) << count;
}

TEST_F(MemoryWait, ThousandWaitersLeavingAtOnceLeaveNoState) {
  Lease lease = acquire_lease(client, key, long_wait());
  std::stop_source source;
  std::atomic<int> acquired{0}, unknown{0};
  std::vector<std::jthread> workers;
  for (int i = 0; i < 1'000; ++i) {
    workers.emplace_back([&] {
      const auto result = client.try_acquire<Lease>(key, long_wait(), source.get_token());
      acquired += result.outcome() == AcquireOutcome::acquired;
      unknown += result.outcome() == AcquireOutcome::unknown;
    });
  }
  ASSERT_TRUE(wait_for_waiters(1'000));
  source.request_stop();
  lease.release();
  workers.clear();
  EXPECT_EQ(acquired, 0) << "granted after the stop";
  EXPECT_EQ(unknown, 0);
  EXPECT_TRUE(free_and_nobody_waits());
}

TEST_F(MemoryWait, TwoHundredContendersExcludeEachOther) {
  std::atomic<int> inside{0};
  std::vector<std::pair<FencingToken, bool>> entered;  // Only the lease's holder writes this.
  std::atomic<int> acquired{0};
  std::vector<std::jthread> workers;
  for (unsigned i = 0; i < 200; ++i) {
    workers.emplace_back([&, i] {
      std::minstd_rand random(i + 1);
      for (int turn = 0; turn < 20; ++turn) {
        // The kinds of call are a single attempt (0), a short wait (1), a wait that another thread stops (2), and a
        // wait that lasts until it gets the lease (3).
        const unsigned kind = random() % 4;
        std::stop_source source;
        std::jthread stopper;
        if (kind == 2) {
          stopper = std::jthread([source, pause = std::chrono::microseconds(random() % 20'000)]() mutable {
            std::this_thread::sleep_for(pause);
            source.request_stop();
          });
        }
        BasicAcquireResult<Lease> result =
            kind == 0 ? client.try_acquire<Lease>(key, long_wait(0ms))
                      : client.try_acquire<Lease>(key, long_wait(kind == 1 ? Millis(random() % 60) : forever),
                                                  source.get_token());
        EXPECT_NE(result.outcome(), AcquireOutcome::unknown);
        EXPECT_TRUE(kind != 3 || result.outcome() == AcquireOutcome::acquired);
        const auto lease = std::move(result).lease();
        if (!lease) continue;
        EXPECT_EQ(++inside, 1) << "two holders at once";
        ++acquired;
        entered.emplace_back(*lease->fencing_token(), lease->held());
        --inside;
      }
    });
  }
  workers.clear();
  EXPECT_EQ(entered.size(), static_cast<std::size_t>(acquired));
  EXPECT_GT(acquired, 200 * 20 / 8);
  EXPECT_EQ(std::ranges::adjacent_find(entered, std::greater_equal<>(), &std::pair<FencingToken, bool>::first),
            entered.end());
  EXPECT_TRUE(std::ranges::all_of(entered, &std::pair<FencingToken, bool>::second));
  EXPECT_TRUE(free_and_nobody_waits());
}

}  // namespace
}  // namespace redlease
