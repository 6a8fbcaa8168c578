// Leases on a primary that is replaced by one of its replicas.
#include <atomic>
#include <thread>
#include <vector>

#include "lease/promise_support.hpp"
#include "sentinel_group.hpp"
#include "support/in_time.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class Failover : public ::testing::Test {
 protected:
  // Tries until a lease is granted; every try must end in its time.
  Millis until_granted(Client& client) {
    const Stopwatch watch;
    const LeaseOptions options = limited(300ms, 5s);
    for (int i = 0;; ++i) {
      const Stopwatch attempt;
      const AcquireResult result = client.try_acquire("again-" + std::to_string(i), options);
      EXPECT_IN_TIME(attempt.elapsed_ms(), 600ms) << describe(result);
      if (result.outcome() == AcquireOutcome::acquired || watch.elapsed() > 30s) return watch.elapsed_ms();
    }
  }
  // The same for the server that the sentinels name, so that only our own part is measured.
  Millis until_named(std::size_t former) {
    const Stopwatch watch;
    EXPECT_TRUE(eventually([&] { return group.primary() != former; }, 30s));
    return watch.elapsed_ms();
  }

  SentinelGroup group{2};
  const std::string key = fresh_key();
};

TEST_F(Failover, GracefulFailoverIsFollowedImmediatelyAndKeepsLease) {
  Client client(group.url());
  LeaseGuard guard(client, key, {.ttl = 10s});
  const FencingToken fence = guard.fencing_token();
  const auto holder = [&] { return RawClient(group.server(group.primary()).unix_url()).get(key); };
  const auto token = holder();
  ASSERT_TRUE(token.has_value());
  for (int i = 0; i < 2; ++i) {
    group.fail_over();
    EXPECT_IN_TIME(until_granted(client), 1'000ms);
    EXPECT_TRUE(guard.held());
    EXPECT_EQ(holder(), token);
    const Deadline deadline = guard.deadline();
    EXPECT_TRUE(eventually([&] { return guard.deadline() > deadline; }, 10s)) << "it is not renewed any more";
    EXPECT_EQ(busy_of(client.try_acquire(key)).holder, client.inspect(key).value().holder);
    group.settle();
  }
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_GT(fence_of(taken(client, key)), static_cast<std::uint64_t>(fence));
}

TEST_F(Failover, ServiceResumesWithinASecondAfterPrimaryCrash) {
  Client client(group.url());
  LeaseGuard guard(client, key, {.ttl = 15s});
  for (const std::size_t i : {0U, 1U, 2U}) {  // the primary may reply before it writes to its replicas
    ASSERT_TRUE(eventually([&] { return RawClient(group.server(i).unix_url()).exists(key); }));
  }
  const std::size_t former = group.primary();
  group.server(former).kill();
  const Millis named = until_named(former);
  EXPECT_IN_TIME(until_granted(client), 1'000ms);
  std::cout << "the sentinels needed " << named.count() << " ms\n";
  EXPECT_TRUE(guard.held());
  const Deadline deadline = guard.deadline();
  EXPECT_TRUE(eventually([&] { return guard.deadline() > deadline; }, 10s)) << "it is not renewed any more";
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
}

// When it resumes, it acts as the primary until a sentinel makes it a replica.
TEST_F(Failover, HungPrimaryIsAbandonedAndNeverUsedAgain) {
  Client client(group.url());
  Lease before = taken(client, key, {.ttl = 60s});
  const std::size_t former = group.primary();
  group.server(former).pause();
  // Somebody who waits for a reply is not left with the hung server.
  const Stopwatch watch;
  const AcquireResult waited = client.acquire("other", {.ttl = 30s, .wait = 20s, .op_timeout = 10s});
  EXPECT_EQ(waited.outcome(), AcquireOutcome::acquired) << describe(waited);
  std::cout << "had it after " << watch.elapsed_ms().count() << " ms\n";
  EXPECT_IN_TIME(watch.elapsed(), 9s) << "it waited for its time-out";
  EXPECT_NE(group.primary(), former);
  group.server(former).resume();
  for (int i = 0; i < 200; ++i) {
    const std::string name = "after-" + std::to_string(i);
    const Lease lease = taken(client, name, {.ttl = 60s});
    ASSERT_TRUE(RawClient(group.server(group.primary()).unix_url()).exists(name));
  }
}

TEST_F(Failover, WaiterIsServedAtNewPrimary) {
  Client holder(group.url()), client(group.url());
  Lease lease = taken(holder, key, {.ttl = 60s});
  std::atomic<int> turns{0};
  std::vector<std::jthread> waiters;
  for (int i = 0; i < 3; ++i) {
    waiters.emplace_back([&] {
      auto mine = client.acquire(key, {.ttl = 20s, .wait = 40s}).lease();
      if (mine && mine->release() == ReleaseOutcome::released) ++turns;
    });
  }
  std::this_thread::sleep_for(300ms);
  group.fail_over();
  EXPECT_TRUE(eventually([&] { return lease.renew() == RenewOutcome::renewed; }));
  const Stopwatch watch;
  EXPECT_TRUE(eventually([&] { return lease.release() == ReleaseOutcome::released; }));
  waiters.clear();
  EXPECT_EQ(turns, 3);
  EXPECT_IN_TIME(watch.elapsed(), 10s);
}

}  // namespace
}  // namespace redlease
