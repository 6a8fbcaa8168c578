// Tests waiters that leave the queue. Nothing of such a waiter may remain, and a lease that was just handed to it must
// go to the next waiter.
#include "framework/fixtures/queue_scripts.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class QueueLeave : public QueueTest {};

TEST_F(QueueLeave, LastRequestLeavesQueue) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  raw.command({"HSET", seen, a.token(), "1", b.token(), "1"});
  raw.command({"PEXPIRE", seen, "60000"});
  reply_as<Busy>(a.ask(QueueMode::last));
  const Tokens rest{b.token()};
  EXPECT_EQ(queued_tokens(), rest);
  EXPECT_FALSE(raw.command({"HEXISTS", seen, a.token()}).integer);
  EXPECT_TRUE(raw.command({"HEXISTS", seen, b.token()}).integer);
}

TEST_F(QueueLeave, LastRequestTakesFreeLease) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  raw.del(key);
  reply_as<Granted>(a.ask(QueueMode::last));
  EXPECT_EQ(holder(), a.token());
  EXPECT_FALSE(raw.exists(queue));
}

TEST_F(QueueLeave, LeaveRemovesOnlyTheQueueEntry) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  raw.command({"HSET", seen, a.token(), "1"});
  raw.command({"PEXPIRE", seen, "60000"});
  EXPECT_EQ(a.blocking().leave(generous_timeout()).outcome, ReleaseOutcome::not_held);
  const Tokens rest{b.token()};
  EXPECT_EQ(queued_tokens(), rest);
  EXPECT_FALSE(raw.exists(seen));
  EXPECT_EQ(holder(), "holder");
}

// A queue entry has two forms, one with the waiter's channel and one with "-" instead. Here each waiter has both.
TEST_F(QueueLeave, LeaveRemovesEntryInEitherForm) {
  const auto doubled = [this](TestWaiter& waiter) {
    waiter.enqueue();
    // The spaces keep the channel's ID from matching the start of the owner token.
    const std::string subscription = " " + subscription_of(waiter) + " ";
    std::string bare = members().at(0);
    bare.replace(bare.find(subscription), subscription.size(), " - ");
    insert_queue_entry(bare, std::to_string(server_now()));
  };
  {
    hold();
    TestWaiter a(backend, key, "a");
    doubled(a);
    EXPECT_EQ(a.blocking().leave(generous_timeout()).outcome, ReleaseOutcome::not_held);
    EXPECT_FALSE(raw.exists(queue));
  }
  {
    TestWaiter a(backend, key, "a");
    doubled(a);
    reply_as<Busy>(a.ask(QueueMode::last));
    EXPECT_FALSE(raw.exists(queue));
  }
  TestWaiter a(backend, key, "a");
  doubled(a);
  raw.del(key);
  reply_as<Granted>(a.ask());
  EXPECT_FALSE(raw.exists(queue));
}

TEST_F(QueueLeave, RejectedLeaveIsNotTreatedAsDone) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  const Tokens still{a.token()};
  raw.command({"CONFIG", "SET", "min-replicas-to-write", "1"});
  const WaitReply last = a.ask(QueueMode::last);
  const Released left = a.blocking().leave(generous_timeout());
  raw.command({"CONFIG", "SET", "min-replicas-to-write", "0"});
  EXPECT_TRUE(contains(reply_as<Error>(last).detail, "refused ZREM")) << describe(last);
  EXPECT_EQ(left.outcome, ReleaseOutcome::unavailable);
  EXPECT_TRUE(contains(left.error.detail, "a place in the queue may be left")) << left.error.detail;
  EXPECT_EQ(queued_tokens(), still);
  EXPECT_EQ(a.blocking().leave(generous_timeout()).outcome, ReleaseOutcome::not_held);
  EXPECT_FALSE(raw.exists(queue));
}

TEST_F(QueueLeave, GrantRacingWithLeaveGoesToNextWaiter) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  release();
  ASSERT_EQ(holder(), a.token());
  EXPECT_EQ(a.blocking().leave(generous_timeout()).outcome, ReleaseOutcome::released);
  EXPECT_EQ(holder(), b.token());
  EXPECT_TRUE(b.receive());
  EXPECT_FALSE(raw.exists(queue));
}

TEST_F(QueueLeave, VanishedWaiterIsUnsubscribedAndSkipped) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  const std::string subscription = subscription_of(a);
  EXPECT_EQ(listeners(subscription), 1);
  a.destroy();
  ASSERT_TRUE(eventually([&] { return listeners(subscription) == 0; }));
  TestWaiter c(backend, key, "c");
  c.enqueue();
  EXPECT_NE(subscription_of(c), subscription) << "its name is never used again";
  release();
  EXPECT_EQ(holder(), b.token());
}

TEST_F(QueueLeave, UnusedSubscriptionIsClosed) {
  hold();
  std::string subscription;
  {
    TestWaiter a(backend, key, "a");
    a.enqueue();
    subscription = subscription_of(a);
    a.blocking().leave(generous_timeout());
  }
  EXPECT_TRUE(eventually([&] { return listeners(subscription) == 0; }));
}

TEST_F(QueueLeave, EntryOfReleasingHolderIsDroppedNotGranted) {
  hold();
  ask({.token = "holder"});  // This adds no entry, because the token already holds the lease.
  insert_queue_entry(RawAcquire{.token = "holder"}.member(), seconds_ago(1));
  TestWaiter a(backend, key, "a");
  a.enqueue();
  release();
  EXPECT_EQ(holder(), a.token());
  EXPECT_TRUE(members().empty());
  release(a.token());
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(QueueLeave, AnEntryOfABrokenLeaseIsDroppedAndNotGranted) {
  hold();
  insert_queue_entry(RawAcquire{.token = "holder"}.member(), seconds_ago(1));
  EXPECT_TRUE(backend.break_lease(key, generous_timeout()).value());
  EXPECT_FALSE(raw.exists(key));
  EXPECT_FALSE(raw.exists(queue));
}

TEST_F(QueueLeave, UnreachableWaiterHasOneEntryAndRemovesItOnLeave) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  EXPECT_EQ(reply_as<Queued>(a.ask(QueueMode::reserve)).position.ahead, 0U);
  EXPECT_EQ(members().size(), 1U);
  EXPECT_EQ(subscription_in(members().at(0)), "-");
  EXPECT_EQ(reply_as<Queued>(a.ask(QueueMode::queue)).position.ahead, 0U);
  EXPECT_EQ(members().size(), 1U);
  a.ask(QueueMode::reserve);
  a.blocking().leave(generous_timeout());
  EXPECT_FALSE(raw.exists(queue));
}

}  // namespace
}  // namespace redlease
