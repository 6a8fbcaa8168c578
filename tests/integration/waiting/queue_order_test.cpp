// Tests that the queue's scripts keep waiters in the order of their arrival, and that nobody overtakes them.
#include "quick_hand_over.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class QueueOrder : public QuickHandOverTest {};

TEST_F(QueueOrder, WaitersAreOrderedByFirstRequest) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b"), c(backend, key, "c");
  EXPECT_EQ(a.enqueue().position.ahead, 0U);
  EXPECT_EQ(b.enqueue().position.ahead, 1U);
  const Queued last = c.enqueue();
  EXPECT_EQ(last.position.ahead, 2U);
  EXPECT_TRUE(last.position.subscribed);
  EXPECT_FALSE(last.position.foreign);
  EXPECT_EQ(last.busy.holder, "host:0 first");
  EXPECT_GT(last.busy.remaining.value_or(0ms), 30s);
  const Tokens in_order{a.token(), b.token(), c.token()};
  EXPECT_EQ(queued_tokens(), in_order);
}

TEST_F(QueueOrder, WaiterRegainsPositionAfterQueueDeletion) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b"), c(backend, key, "c");
  a.enqueue();
  b.enqueue();
  c.enqueue();
  raw.del(queue);
  EXPECT_EQ(reply_as<Queued>(c.ask()).position.ahead, 0U);
  EXPECT_EQ(reply_as<Queued>(b.ask()).position.ahead, 0U);
  EXPECT_EQ(reply_as<Queued>(a.ask()).position.ahead, 0U);
  EXPECT_EQ(reply_as<Queued>(c.ask()).position.ahead, 2U);
  TestWaiter late(backend, key, "late");
  EXPECT_EQ(late.enqueue().position.ahead, 3U) << "newcomers stand behind those who had a place";
  const Tokens in_order{a.token(), b.token(), c.token(), late.token()};
  EXPECT_EQ(queued_tokens(), in_order);
}

TEST_F(QueueOrder, WaiterRegainsPositionAfterLosingSubscriptionInItsTurn) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  kill_subscriptions();
  b.subscribe();
  ASSERT_TRUE(eventually([&] { return listeners(subscription_of(a)) == 0; }));
  ASSERT_EQ(release(), ReleaseOutcome::released);
  ASSERT_EQ(holder(), b.token());
  TestWaiter late(backend, key, "late");
  late.subscribe();
  late.enqueue();
  a.subscribe();
  EXPECT_EQ(reply_as<Queued>(a.ask()).position.ahead, 0U);
}

TEST_F(QueueOrder, RepeatedFirstRequestFindsOriginalArrival) {
  hold();
  const RawReply first = ask({.token = "w"});
  const RawReply other = ask({.token = "x"});
  const RawReply again = ask({.token = "w"});
  EXPECT_EQ(QueuedReply(again).arrival, QueuedReply(first).arrival);
  EXPECT_EQ(QueuedReply(other).ahead, 1);
  EXPECT_EQ(QueuedReply(again).ahead, 0);
  EXPECT_EQ(raw.command({"ZCARD", queue}).integer, 2);
}

TEST_F(QueueOrder, RepeatedFirstRequestKeepsPositionWithoutSubscription) {
  hold();
  const RawAcquire w{.token = "w", .subscription = "channel"};
  const RawReply first = ask(w);
  ask({.token = "x"});
  const RawReply again = ask({.token = "w", .subscription = "channel", .polls = true});
  EXPECT_EQ(QueuedReply(again).ahead, 0);
  EXPECT_EQ(QueuedReply(again).arrival, QueuedReply(first).arrival);
}

TEST_F(QueueOrder, ArrivalInExponentNotationIsReturnedInDigits) {
  hold();
  const RawAcquire w{.token = "w"};
  insert_queue_entry(w.member(), "100000000000000000");
  const RawReply again = ask(w);
  EXPECT_EQ(QueuedReply(again).arrival, "100000000000000000");
}

TEST_F(QueueOrder, ArrivalWithTrailingZerosRoundTrips) {
  hold();
  // Newer servers print scores with trailing zeros in exponent notation, such as 1.7e+15.
  for (const std::string round : {"1700000000000000", "1760000000000000", "1760000000100000"}) {
    const RawAcquire w{.token = "w" + round, .arrival = round};
    const RawReply reply = ask(w);
    EXPECT_EQ(QueuedReply(reply).arrival, round);
    const RawReply first_again = ask({.token = w.token});
    EXPECT_EQ(QueuedReply(first_again).arrival, round);
  }
  const Tokens in_order{"w1700000000000000", "w1760000000000000", "w1760000000100000"};
  EXPECT_EQ(queued_tokens(), in_order);
}

TEST_F(QueueOrder, ATryNeverOvertakesALiveWaiterButHandsItTheFreeLease) {
  hold();
  TestWaiter a(backend, key, "a", 20s);
  a.enqueue();
  raw.del(key);  // Simulate the expiry of the lease.
  const Busy busy = try_expecting_busy();
  EXPECT_EQ(busy.holder, "host:1 a");
  EXPECT_LE(busy.remaining.value_or(1h), 20s);
  EXPECT_GT(busy.remaining.value_or(0ms), 10s);
  EXPECT_EQ(holder(), a.token());
  const auto grant = a.receive();
  ASSERT_TRUE(grant);
  EXPECT_EQ(static_cast<std::uint64_t>(grant->fence), fence());
  EXPECT_TRUE(members().empty());
}

TEST_F(QueueOrder, ALaterWaiterNeverOvertakesButHandsTheFreeLeaseToTheFirst) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b"), c(backend, key, "c");
  a.enqueue();
  b.enqueue();
  raw.del(key);
  c.subscribe();
  const auto queued = reply_as<Queued>(c.ask());  // This is the first request of c.
  EXPECT_EQ(queued.position.ahead, 1U);
  EXPECT_EQ(queued.busy.holder, "host:1 a");
  EXPECT_EQ(holder(), a.token());
  EXPECT_TRUE(a.receive());
  const Tokens rest{b.token(), c.token()};
  EXPECT_EQ(queued_tokens(), rest);
}

TEST_F(QueueOrder, FirstWaiterTakesFreeLeaseAndOthersStayQueued) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b"), c(backend, key, "c");
  a.enqueue();
  b.enqueue();
  c.enqueue();
  raw.del(key);
  Monitor monitor(server.url());
  const auto granted = reply_as<Granted>(a.ask());
  EXPECT_EQ(holder(), a.token());
  EXPECT_EQ(static_cast<std::uint64_t>(granted.fence), fence());
  const Tokens rest{b.token(), c.token()};
  EXPECT_EQ(queued_tokens(), rest);
  for (const MonitorLine& line : monitor.lines()) EXPECT_NE(line.name(), "PUBLISH") << line.line;
}

TEST_F(QueueOrder, FirstRequestTakesFreeLeaseWithoutQueueEntry) {
  TestWaiter a(backend, key, "a");
  a.subscribe();
  reply_as<Granted>(a.ask());
  EXPECT_EQ(holder(), a.token());
  EXPECT_FALSE(raw.exists(queue));
  EXPECT_FALSE(raw.exists(seen));
}

TEST_F(QueueOrder, RequestRacingWithGrantReturnsSameFence) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  release();
  const auto granted = reply_as<Granted>(a.ask());
  const auto grant = a.receive();
  ASSERT_TRUE(grant);
  EXPECT_EQ(grant->fence, granted.fence);
  EXPECT_FALSE(raw.exists(queue));
}

TEST_F(QueueOrder, ForeignHolderIsReportedAsForeign) {
  raw.command({"SET", key, "of-another-library", "PX", "60000"});
  TestWaiter a(backend, key, "a");
  EXPECT_TRUE(a.enqueue().position.foreign);
}

TEST_F(QueueOrder, AHolderWithoutExpiryIsBusyWithoutRemainingAndIsNotStolen) {
  raw.set(key, "for-ever");
  TestWaiter a(backend, key, "a");
  EXPECT_FALSE(a.enqueue().position.remaining.has_value());
  EXPECT_EQ(holder(), "for-ever");
}

}  // namespace
}  // namespace redlease
