// Tests requests that are delayed, or whose replies arrive late or never. In particular, a release must take effect
// even if the server has lost its scripts and the client cannot read the NOSCRIPT reply.
#include "framework/fixtures/queue_scripts.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class QueueUnreadReplies : public QueueTest {
 protected:
  // Withholds all further replies on the open connections, and empties the server's script cache.
  void forget_and_withhold() {
    proxy.withhold_replies();
    raw.command({"SCRIPT", "FLUSH"});
  }
  void expect_free() {
    EXPECT_TRUE(eventually([&] { return !raw.exists(key) && !raw.exists(queue); }, 2s)) << holder();
  }

  FaultProxy proxy{server.url()};
  BlockingBackend far{proxy.url()};
};

TEST_F(QueueUnreadReplies, LeavingWaiterReleasesRacingGrant) {
  hold();
  TestWaiter waiter(far, key, "waiter");
  waiter.subscribe();
  reply_as<Queued>(waiter.ask());
  release();
  ASSERT_EQ(holder(), waiter.token());
  forget_and_withhold();
  EXPECT_EQ(waiter.blocking().leave({deadline_in(25ms), {}}).outcome, ReleaseOutcome::unknown);
  expect_free();
}

TEST_F(QueueUnreadReplies, LeaseIsReleasedThoughItsNoscriptIsNeverRead) {
  Client client(proxy.url());
  Lease lease = acquire_lease(client, key, with_op_timeout(300ms));
  forget_and_withhold();
  proxy.refuse();
  EXPECT_EQ(lease.release(), ReleaseOutcome::unknown);
  expect_free();
}

// Calls `delay` to hold requests back, and lets a request of the waiter time out. Calls `resume` once that request is
// so old that the server must refuse it.
template <class Delay, class GoOn>
void ask_too_late(TestWaiter& waiter, Delay delay, GoOn resume) {
  delay();
  const WaitReply reply = waiter.blocking().request(QueueMode::queue, lifetime, {deadline_in(50ms), {}});
  ASSERT_TRUE(std::holds_alternative<InDoubt>(reply.outcome)) << describe(reply);
  const Deadline refused_after = waiter.blocking().in_doubt_requests().refused_after();
  ASSERT_LT(refused_after, deadline_in(5s));
  std::this_thread::sleep_for(std::max<LeaseClock::duration>(refused_after - LeaseClock::now(), {}));
  resume();
}

TEST_F(QueueUnreadReplies, RequestDelayedInTransitNeitherGrantsNorEnqueues) {
  hold();
  TestWaiter a(far, key, "a");
  a.subscribe();
  // Open the connection for requests last, so that proxy.newest() refers to it.
  reply_as<Busy>(a.ask(QueueMode::once));
  const std::uint64_t before = proxy.newest().down;
  ask_too_late(a, [&] { proxy.withhold_requests(); }, [&] { proxy.heal(); });
  ASSERT_TRUE(eventually([&] { return proxy.newest().down > before; })) << "it was answered";
  EXPECT_TRUE(members().empty());
  release();
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(QueueUnreadReplies, WaiterKeepsPositionAfterLateReply) {
  hold();
  TestWaiter a(far, key, "a"), b(backend, key, "b");
  a.subscribe();
  // This request opens the connection, and puts the queue's script into the server's cache.
  reply_as<Busy>(a.ask(QueueMode::last));
  proxy.withhold_replies();
  const WaitReply reply = a.blocking().request(QueueMode::queue, lifetime, {deadline_in(300ms), {}});
  ASSERT_TRUE(std::holds_alternative<InDoubt>(reply.outcome)) << describe(reply);
  b.enqueue();
  proxy.heal();
  EXPECT_EQ(reply_as<Queued>(a.ask()).position.ahead, 0U);
  const Tokens in_order{a.token(), b.token()};
  EXPECT_EQ(queued_tokens(), in_order);
}

// The connection silently drops all requests, as when a firewall has forgotten it. A new connection works.
TEST_F(QueueUnreadReplies, WaiterDropsUnresponsiveConnection) {
  TestWaiter a(far, key, "a");
  ASSERT_TRUE(far.ping(generous_timeout()).has_value());
  Faults silent;
  silent.up.withhold = true;
  proxy.on_newest(silent);
  for (int i = 0; i < 2; ++i) {
    const WaitReply reply = a.blocking().request(QueueMode::queue, lifetime, {deadline_in(100ms), {}});
    ASSERT_TRUE(std::holds_alternative<InDoubt>(reply.outcome)) << describe(reply);
  }
  reply_as<Granted>(a.ask());
  EXPECT_GT(a.blocking().in_doubt_requests().refused_after(), LeaseClock::now()) << "the first two may still arrive";
}

}  // namespace
}  // namespace redlease
