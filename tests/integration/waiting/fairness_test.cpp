// Tests that waiters get the lease in the order in which they arrived.
#include "waiters_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

using QueueFairness = QueueFaults;

TEST_F(QueueFairness, ConstantWaitersAcquireEquallyOften) {
  work_time = 2ms;
  const WorkerThreads workers(5, [&](int index) { take_turn(index % 2 == 0 ? client : holder); });
  EXPECT_TRUE(eventually([&] { return workers.minimum() >= 40; }));
  EXPECT_LE(workers.maximum() - workers.minimum(), 1);
}

TEST_F(QueueFairness, TryAcquireNeverOvertakesWaiters) {
  Lease lease = hold();
  auto waiters = enqueue_many(8, client);
  lease.release();
  std::optional<Lease> tried;
  while (!tried) tried = holder.try_acquire<Lease>(key).lease();
  EXPECT_GT(fence_of(*tried), expect_all_served(waiters, 0ms).back());
}

TEST_F(QueueFairness, WaiterOlderThanAnyLimitKeepsPosition) {
  LeaseGuard guard(holder, key, {.ttl = 1s});
  auto waiters = enqueue_many(6, client, fast_heartbeat);
  std::this_thread::sleep_for(10s);  // Without its heartbeats, a waiter would count as dead after 3 s.
  EXPECT_EQ(queued(), 6);
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  expect_served_in_order(waiters, at_once);
  expect_nothing_left();
}

TEST_F(QueueFairness, FiveHundredWaitersAcquireInOrder) {
  Lease lease = hold();
  auto waiters = enqueue_many(500, client);
  EXPECT_EQ(std::ranges::count(raw.command({"CLIENT", "LIST", "TYPE", "pubsub"}).text, '\n'), 1);
  lease.release();
  expect_served_in_order(waiters, 500ms);
  expect_nothing_left();
}

TEST_F(QueueFairness, ALeaseThatIsBrokenOrDeletedGoesToTheNextInOrder) {
  for (const bool broken : {true, false}) {
    Lease lost = hold();
    auto waiters = enqueue_many(3, client, fast_heartbeat);
    broken ? void(holder.break_lease(key)) : void(raw.del(key));
    expect_served_in_order(waiters, broken ? at_once : 1s + at_once);
    EXPECT_EQ(lost.release(), ReleaseOutcome::not_held);
  }
}

TEST_F(QueueFairness, WaiterIsServedWhenMinHoldEnds) {
  for (const bool first_leaves : {false, true}) {
    const Deadline end = deadline_in(2s);
    Lease lease = acquire_lease(holder, key, {.min_hold = 2s});
    const auto leavers = enqueue_many(first_leaves ? 1 : 0, client, {.wait = 1'500ms});
    auto waiter = enqueue(client);
    lease.release();
    EXPECT_EQ(waiter.wait_for(end - LeaseClock::now()), std::future_status::timeout);
    expect_served(waiter, end + 200ms);
  }
}

TEST_F(QueueFairness, TheSameNameUnderTwoPrefixesHasTwoQueues) {
  Client one(server.url(), {.key_prefix = "one:"}), two(server.url(), {.key_prefix = "two:"});
  Lease of_one = acquire_lease(one, key), of_two = acquire_lease(two, key);
  auto waiting = std::async(std::launch::async, [&] { return one.try_acquire<Lease>(key, {.ttl = 60s, .wait = 60s}); });
  ASSERT_TRUE(eventually([&] { return one.inspect(key).value().waiters == 1; }, 20s));
  EXPECT_EQ(two.inspect(key).value().waiters, 0U);
  EXPECT_TRUE(raw.exists(queue_key_of("one:" + key)));
  EXPECT_EQ(of_two.release(), ReleaseOutcome::released);
  EXPECT_EQ(raw.get("one:" + key), of_one.token().str());
  EXPECT_FALSE(raw.exists("two:" + key));
  EXPECT_EQ(of_one.release(), ReleaseOutcome::released);
  EXPECT_EQ(lease_of(waiting.get()).release(), ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(queue_key_of("one:" + key)));
}

}  // namespace
}  // namespace redlease
