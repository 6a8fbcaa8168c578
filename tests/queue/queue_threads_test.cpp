// Waiters in one another's way, in callbacks, at the end of their client, and in processes that fork.
#include <unistd.h>

#include <algorithm>

#include "process/in_child.hpp"
#include "queue_support.hpp"
#include "support/in_time.hpp"
#include "support/sanitized.hpp"

namespace redlease {
namespace {

using namespace testing_support;

using QueueThreads = QueueFaults;

TEST_F(QueueThreads, TimeoutsResolveOppositeLockOrderDeadlock) {
  Client client(server.unix_url());
  std::atomic<int> both{0}, gave_up{0};
  {
    Crew crew(4, [&](int seat) {
      std::this_thread::sleep_for(seat * 11ms);
      const std::string first = seat % 2 == 0 ? "left" : "right", second = seat % 2 == 0 ? "right" : "left";
      auto one = client.acquire(first, wait_options(30s, 100ms)).lease();
      if (!one) return void(++gave_up);
      auto two = client.acquire(second, wait_options(30s, 60ms)).lease();
      if (!two) return void(++gave_up);
      EXPECT_TRUE(stay(room, *std::move(two)));
      ++both;
    });
    EXPECT_TRUE(eventually([&] { return both >= 3 && gave_up >= 3; }, 20s)) << both << " " << gave_up;
    const Deadline at = LeaseClock::now();
    crew.end();
    EXPECT_IN_TIME(since(at), 2s);
  }
  expect_exclusion();
  for (const std::string lease : {"left", "right"}) {
    EXPECT_TRUE(eventually([&] { return !raw.exists(lease) && !raw.exists(queue_of(lease)); }, 2s)) << lease;
  }
}

TEST_F(QueueThreads, ThreadsSharingOneConnectionAllAcquire) {
  Client client(server.unix_url(), {.max_connections = 1});
  std::atomic<int> failed{0};
  Crew crew(32, [&](int) {
    auto lease = client.acquire(key, wait_options(30s, 30s)).lease();
    lease ? void(stay(room, *std::move(lease))) : void(++failed);
  });
  EXPECT_TRUE(eventually([&] { return crew.minimum() >= 10; }, 20s)) << crew.minimum();
  crew.end();
  EXPECT_EQ(failed, 0);
  expect_exclusion();
  expect_nothing_left(1s);
  expect_no_queue();
}

// Out of three times it may go wrong twice: the machine may be too busy for 32 threads to be in time.
TEST_F(QueueThreads, ThreadsSharingOneConnectionAllGetBusyInTime) {
  raw.command({"SET", key, "0123456789abcdef.0123456789abcdef0123456789abcdef", "PX", "600000"});
  Client client(server.unix_url(), {.max_connections = 1});
  int max_busy = 0, min_late = 32;
  for (int run = 0; run < 3 && (max_busy < 16 || min_late > 3); ++run) {
    std::atomic<int> busy{0}, unknown{0}, late{0};
    std::vector<std::jthread> crew;
    for (int i = 0; i < 32; ++i) {
      crew.emplace_back([&] {
        const Deadline begun = LeaseClock::now();
        const AcquireResult result = client.acquire(key, wait_options(30s, 400ms));
        if (since(begun) > 400ms + at_once) ++late;
        busy += result.outcome() == AcquireOutcome::busy;
        unknown += result.outcome() == AcquireOutcome::unknown;
      });
    }
    crew.clear();
    EXPECT_EQ(busy + unknown, 32);
    max_busy = std::max(max_busy, busy.load());
    min_late = std::min(min_late, late.load());
  }
  EXPECT_GE(max_busy, 16) << "a doubt where there was none";
  EXPECT_LE(min_late, 3);
  expect_no_queue();
}

TEST_F(QueueThreads, OnLostCallbackMayWaitForLease) {
  Client client(server.unix_url());
  std::atomic<bool> got{false};
  Lease other = taken(client, "other");
  LeaseOptions options{.ttl = 3s, .wait = 5s};
  options.on_lost = [&](LossCause) {
    auto lease = client.acquire("other", wait_options(30s, 10s)).lease();
    got = lease.has_value();
  };
  LeaseGuard guard(client, key, options);
  raw.set(key, "stolen");
  ASSERT_TRUE(eventually([&] { return raw.exists(queue_of("other")); })) << "it did not wait";
  other.release();
  EXPECT_TRUE(eventually([&] { return got.load(); }));
}

TEST_F(QueueThreads, StopCallbackMayWaitForLease) {
  Client client(server.unix_url());
  std::atomic<bool> got{false};
  Lease other = taken(client, "other");
  LeaseGuard guard(client, key, {.ttl = 3s, .wait = 5s});
  const std::stop_callback callback(guard.stop_token(), [&] {
    auto lease = client.acquire("other", wait_options(30s, 10s)).lease();
    got = lease.has_value();
  });
  raw.set(key, "stolen");
  ASSERT_TRUE(eventually([&] { return raw.exists(queue_of("other")); })) << "it did not wait";
  other.release();
  EXPECT_TRUE(eventually([&] { return got.load(); }));
}

TEST_F(QueueThreads, ClientShutsDownImmediatelyAfterLastWaiter) {
  Client holder(server.unix_url());
  std::vector<Millis> took;
  for (int round = 0; round < 40; ++round) {
    std::optional<Client> client;
    client.emplace(server.unix_url());
    Lease lease = taken(holder, key);
    std::stop_source source;
    {
      std::vector<std::jthread> crew;
      for (int i = 0; i < 4; ++i) {
        crew.emplace_back([&] {
          auto mine = client->acquire(key, wait_options(30s, 30s, 500ms), source.get_token()).lease();
          if (mine) stay(room, *std::move(mine));
        });
      }
      ASSERT_TRUE(await_queued(4));
      round % 2 == 0 ? void(source.request_stop()) : void(lease.release());
    }
    const Deadline at = LeaseClock::now();
    client.reset();
    EXPECT_IN_TIME(since(at), 700ms) << "its op_timeout";
    took.push_back(since(at));
    lease.release();
    ASSERT_TRUE(eventually([&] { return channels() == 0; }, 1s)) << channels() << " channels, round " << round;
    ASSERT_TRUE(eventually([&] { return queued() == 0; }, 1s)) << "round " << round;
  }
  std::ranges::sort(took);
  EXPECT_IN_TIME(took[took.size() - 5], 100ms) << "more than four were slow";
  expect_exclusion();
}

// ThreadSanitizer does not allow threads after a fork from among several.
#ifndef REDLEASE_THREAD_SANITIZED
TEST_F(QueueThreads, ForkDuringWaitKeepsParentWaitingAndResetsChild) {
  Client holder(server.unix_url());
  Client client(server.unix_url());
  Lease lease = taken(holder, key);
  std::atomic<bool> got{false};
  std::jthread waiter([&] {
    Lease mine = lease_of(client.acquire(key, wait_options(30s, 60s)));
    got = true;
    EXPECT_TRUE(stay(room, std::move(mine)));
  });
  ASSERT_TRUE(await_queued(1));
  Children child(1, [&](int) {
    // Behind the parent's waiter, by the same client.
    auto mine = client.acquire(key, wait_options(30s, 20s)).lease();
    require(mine.has_value(), "the child did not get it");
    require(stay(room, *std::move(mine)), "it was over when the child came in");
  });
  ASSERT_TRUE(await_queued(2));
  EXPECT_FALSE(got);
  const Deadline at = LeaseClock::now();
  lease.release();
  waiter.join();
  EXPECT_IN_TIME(since(at), 500ms) << "the child had the parent's subscription";
  EXPECT_EQ(child.wait(), std::vector<int>{0});
  EXPECT_IN_TIME(since(at), 1s);
  expect_exclusion();
  expect_nothing_left(1s);
  expect_no_queue();
}
#endif

}  // namespace
}  // namespace redlease
