// One Client, used by many threads at once.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "contest.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"
#include "support/raw_client.hpp"

namespace redlease::inline v0 {
namespace {

constexpr int threads = 16;

void run_threads(const std::function<void(int)>& fn) {
  std::vector<std::jthread> all;
  all.reserve(threads);
  for (int i = 0; i < threads; ++i) all.emplace_back([&fn, i] { fn(i); });
}

// Long, so that no load of the machine is taken for a fault of the library.
const LeaseOptions long_timeout{.ttl = Millis(60'000), .op_timeout = Millis(20'000)};

TEST(SafetyAmongThreads, ThreadsOnSeparateKeysAlwaysSucceed) {
  const int in_all = 8'000, cycles = in_all / threads;
  RedisServer server;
  Client client(server.unix_url());
  std::atomic<int> done{0};
  run_threads([&](int i) {
    const LeaseKey key("own:" + std::to_string(i));
    FencingToken before{};
    for (int n = 0; n < cycles; ++n) {
      auto lease = client.try_acquire(key, long_timeout).lease();
      ASSERT_TRUE(lease) << "thread " << i << ", cycle " << n;
      ASSERT_GT(*lease->fencing_token(), before);
      before = *lease->fencing_token();
      if (n % 8 == 0) {
        ASSERT_EQ(lease->renew(), RenewOutcome::renewed) << lease->last_error().detail;
      }
      ASSERT_EQ(lease->release(), ReleaseOutcome::released) << lease->last_error().detail;
      ++done;
    }
  });
  EXPECT_EQ(done, in_all);
  RawClient raw(server.unix_url());
  EXPECT_EQ(raw.keys("own:?").size() + raw.keys("own:??").size(), 0U);
}

TEST(SafetyAmongThreads, ThreadsOnOneKeyExcludeEachOtherWithoutStarvation) {
  const int cycles = sections / 2;
  RedisServer server;
  ClientOptions few;
  few.max_connections = 4;  // threads wait for connections too
  Client client(server.unix_url(), few);
  std::atomic<int> inside{0};
  std::atomic<int> met{0};
  std::atomic<int> busy{0};
  FencingToken last{};  // guarded by the lease, no mutex
  std::atomic<int> fences_that_fell{0};
  run_threads([&](int i) {
    for (int done = 0; done < cycles;) {
      auto result = client.try_acquire("shared", long_timeout);
      if (result.outcome() == AcquireOutcome::busy) {
        ++busy;
        std::this_thread::sleep_for(std::chrono::microseconds(1'000 + 100 * i));
        continue;
      }
      ASSERT_EQ(result.outcome(), AcquireOutcome::acquired);
      Lease lease = *std::move(result).lease();
      if (++inside != 1) ++met;
      if (*lease.fencing_token() <= last) ++fences_that_fell;
      last = *lease.fencing_token();
      --inside;
      ASSERT_EQ(lease.release(), ReleaseOutcome::released) << lease.last_error().detail;
      ++done;
    }
  });
  EXPECT_EQ(met, 0);
  EXPECT_EQ(fences_that_fell, 0);
  EXPECT_GT(busy, threads) << "there was no contention";
  RawClient raw(server.unix_url());
  EXPECT_FALSE(raw.exists("shared"));
}

}  // namespace
}  // namespace redlease::inline v0
