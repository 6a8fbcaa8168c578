// Tests the hand-over of a released lease: which waiter gets it, what message that waiter receives, and in which order
// the script writes.
#include "framework/servers/grant_message.hpp"
#include "quick_hand_over.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class QueueHandOver : public QuickHandOverTest {
 protected:
  static std::vector<MonitorLine> by_script(Monitor& monitor) {
    std::vector<MonitorLine> lines;
    for (MonitorLine& line : monitor.lines()) {
      if (line.by_script()) lines.push_back(std::move(line));
    }
    return lines;
  }
};

TEST_F(QueueHandOver, AReleaseGrantsToTheFirstWaiterWithItsOwnTtlFloorAndLabel) {
  const std::uint64_t first_fence = hold();
  const std::uint64_t floor = first_fence + (std::uint64_t{1} << 40);
  TestWaiter a(backend, key, "label of a", 20s, floor), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  EXPECT_EQ(release(), ReleaseOutcome::released);
  EXPECT_EQ(holder(), a.token());
  const long long pttl = raw.pttl(key);
  EXPECT_LE(pttl, 20'000);
  EXPECT_GT(pttl, 10'000);
  EXPECT_EQ(fence(), floor + 1);
  const LeaseInfo info = backend.inspect(key, generous_timeout()).value();
  EXPECT_TRUE(info.held);
  EXPECT_EQ(info.holders.at(0).holder, "host:1");
  EXPECT_EQ(info.holders.at(0).label, "label of a");
  EXPECT_LT(info.holders.at(0).held_for.value_or(1h), 10s);
  const Tokens rest{b.token()};
  EXPECT_EQ(queued_tokens(), rest);
}

TEST_F(QueueHandOver, HandOverWritesFenceThenLeaseThenPublishesOnce) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  const std::string subscription = subscription_of(a);
  const std::int64_t before = server_now();
  Monitor monitor(server.url());
  release();
  const std::int64_t after = server_now();
  std::vector<std::string> writes;
  std::vector<std::string> said;
  for (const MonitorLine& line : by_script(monitor)) {
    if (line.name() == "SET") writes.push_back("SET " + line.argv.at(1));
    if (line.name() == "DEL") writes.emplace_back("DEL");
    if (line.name() == "PUBLISH") {
      writes.emplace_back("PUBLISH");
      said = line.argv;
    }
  }
  const std::vector<std::string> in_order{"SET " + meta, "SET " + key, "PUBLISH"};
  EXPECT_EQ(writes, in_order);
  ASSERT_EQ(said.size(), 3U);
  EXPECT_EQ(said[1], "redlease:notify:" + subscription);
  const std::string time = nth_word(said[2], 1);
  EXPECT_EQ(said[2], grant_message(std::to_string(fence()) + " " + time, key, a.token()));
  EXPECT_GE(std::stoll(time), before);
  EXPECT_LE(std::stoll(time), after);
}

TEST_F(QueueHandOver, OnlyGrantedWaiterIsNotifiedWithFenceAndTime) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  const Queued queued = a.enqueue();
  b.enqueue();
  release();
  const auto grant = a.receive();
  ASSERT_TRUE(grant);
  EXPECT_EQ(static_cast<std::uint64_t>(grant->fence), fence());
  EXPECT_GE(grant->server_time, queued.position.server_time);
  EXPECT_LE(grant->server_time, server_now());
  EXPECT_FALSE(b.receive(20ms));
}

TEST_F(QueueHandOver, ABrokenLeaseGoesToTheFirstWaiter) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  EXPECT_TRUE(backend.break_lease(key, generous_timeout()).value());
  EXPECT_EQ(holder(), a.token());
  EXPECT_TRUE(a.receive());
  EXPECT_TRUE(backend.break_lease(key, generous_timeout()).value());
  EXPECT_EQ(holder(), b.token());
  EXPECT_TRUE(backend.break_lease(key, generous_timeout()).value());
  EXPECT_FALSE(raw.exists(key));
  EXPECT_FALSE(backend.break_lease(key, generous_timeout()).value());
}

TEST_F(QueueHandOver, ABreakOfAFreeKeyOrOfNoLeaseLeavesTheQueueAlone) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  raw.set(key, std::string(300, 'x'));
  EXPECT_FALSE(backend.break_lease(key, generous_timeout()).has_value());
  raw.del(key);
  EXPECT_FALSE(backend.break_lease(key, generous_timeout()).value());
  EXPECT_EQ(members().size(), 1U);
}

TEST_F(QueueHandOver, AReleaseWithNobodyWaitingFreesTheKey) {
  hold();
  EXPECT_EQ(release(), ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(QueueHandOver, ALeaseThatIsNotOursIsNotHandedOver) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  Released other = backend.release(key, "somebody", generous_timeout());
  EXPECT_EQ(other.outcome, ReleaseOutcome::not_held);
  EXPECT_EQ(other.cause, LossCause::taken);
  raw.del(key);
  other = backend.release(key, "holder", generous_timeout());
  EXPECT_EQ(other.outcome, ReleaseOutcome::not_held);
  EXPECT_EQ(other.cause, LossCause::gone);
  EXPECT_FALSE(raw.exists(key)) << "that is for those who ask";
  EXPECT_EQ(members().size(), 1U);
}

TEST_F(QueueHandOver, ExpiredLeaseGoesToFirstWaiterOnNextRequest) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  raw.command({"PEXPIRE", key, "1"});
  ASSERT_TRUE(eventually([&] { return !raw.exists(key); }));
  EXPECT_EQ(reply_as<Queued>(b.ask()).position.ahead, 0U);
  EXPECT_EQ(holder(), a.token());
  EXPECT_TRUE(a.receive());
}

TEST_F(QueueHandOver, ExhaustedFenceLeavesWaiterUngrantedInExpiringQueue) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  raw.command({"SET", meta, "v1 9007199254740990 someone 0 host:9 ", "PX", "60000"});
  EXPECT_EQ(release(), ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(key));
  EXPECT_EQ(members().size(), 1U);
  EXPECT_GT(raw.pttl(queue), 0) << "what was put back expires like all else";
}

}  // namespace
}  // namespace redlease
