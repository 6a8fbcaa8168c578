// Tests that the lease is reserved for a waiter that cannot be notified, until that waiter asks for it. It also tests
// users who lack some of the queue's commands, and how a waiter learns that its subscription does not work.
#include "framework/fixtures/queue_scripts.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class QueueReserve : public QueueTest {
 protected:
  // Returns a backend whose user may do everything, except what these ACL rules forbid.
  BlockingBackend limited_backend(const std::vector<std::string>& rules, std::shared_ptr<Observer> observer = {}) {
    std::vector<std::string> command{"ACL", "SETUSER", "waiting", "reset", "on", ">" + test_password, "~*", "+@all"};
    // Allow all channels, unless the server is Redis 6.0, which has no such rule.
    if (raw.command({"ACL", "SETUSER", "waiting", "&*"}).text == "OK") command.emplace_back("&*");
    command.insert(command.end(), rules.begin(), rules.end());
    if (raw.command(command).text != "OK") throw std::runtime_error("ACL SETUSER was refused");
    return BlockingBackend("redis://waiting:" + test_password + "@127.0.0.1:" + std::to_string(server.port()),
                           {.observer = std::move(observer)});
  }
  void expect_reserved_for(const TestWaiter& waiter) {
    EXPECT_EQ(holder(), waiter.token());
    EXPECT_LE(raw.pttl(key), lifetime.count() / 2);
    EXPECT_GT(raw.pttl(key), lifetime.count() / 4);
    EXPECT_TRUE(contains(raw.get(meta).value_or(""), std::to_string(fence()) + " " + waiter.token() + " "));
  }
  // Expects the waiter's next request to turn its reservation into a lease with the full ttl and the same fence.
  void expect_full_ttl_after_request(TestWaiter& waiter, Millis ttl) {
    const std::uint64_t reserved = fence();
    const auto granted = reply_as<Granted>(waiter.ask());
    EXPECT_EQ(static_cast<std::uint64_t>(granted.fence), reserved);
    EXPECT_EQ(fence(), reserved);
    EXPECT_EQ(holder(), waiter.token());
    EXPECT_LE(raw.pttl(key), ttl.count());
    EXPECT_GT(raw.pttl(key), ttl.count() - 20'000);
  }
  // The releaser cannot notify the three waiters, so each gets a reservation, and its full ttl when it asks.
  void expect_served_in_order_by(const BlockingBackend& releaser) {
    hold();
    TestWaiter a(backend, key, "a", 120s), b(backend, key, "b", 120s), c(backend, key, "c", 120s);
    a.enqueue();
    b.enqueue();
    c.enqueue();
    std::string holding = "holder";
    for (TestWaiter* next : {&a, &b, &c}) {
      EXPECT_EQ(releaser.release(key, holding, generous_timeout()).outcome, ReleaseOutcome::released);
      expect_reserved_for(*next);
      expect_full_ttl_after_request(*next, 120s);
      holding = next->token();
    }
    EXPECT_EQ(releaser.release(key, holding, generous_timeout()).outcome, ReleaseOutcome::released);
    EXPECT_FALSE(raw.exists(key));
  }
  struct PollingObserver final : Observer {
    int times{0};
    std::string why;
    void on_event(const Event& event) noexcept override {
      if (event.kind != Event::Kind::polling) return;
      ++times;
      why = event.error->detail;
    }
  };
};

TEST_F(QueueReserve, UnsubscribedWaiterGetsReservationForHalfItsLifetime) {
  hold();
  TestWaiter a(backend, key, "a", 120s);
  const auto queued = reply_as<Queued>(a.ask(QueueMode::reserve));
  EXPECT_EQ(queued.position.ahead, 0U);
  EXPECT_TRUE(queued.position.subscribed) << "there is nothing to be received";
  Monitor monitor(server.url());
  release();
  for (const MonitorLine& line : monitor.lines()) EXPECT_NE(line.name(), "PUBLISH") << line.line;
  expect_reserved_for(a);
  EXPECT_EQ(try_expecting_busy().holder, "host:1 a");
  expect_full_ttl_after_request(a, 120s);
}

TEST_F(QueueReserve, SubscribedAndPollingWaitersShareOneOrder) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b", 120s), c(backend, key, "c");
  a.enqueue();
  b.ask(QueueMode::reserve);
  EXPECT_EQ(c.enqueue().position.ahead, 2U);
  release();
  EXPECT_TRUE(a.receive());
  release(a.token());
  expect_reserved_for(b);
  release(b.token());
  EXPECT_TRUE(c.receive());
  EXPECT_EQ(holder(), c.token());
}

TEST_F(QueueReserve, AReservationThatIsNotUsedExpiresAndTheNextGetsTheLease) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.ask(QueueMode::reserve);
  b.enqueue();
  release();
  expect_reserved_for(a);
  const std::uint64_t unused = fence();
  raw.command({"PEXPIRE", key, "1"});  // Make the reservation expire now.
  ASSERT_TRUE(eventually([&] { return !raw.exists(key); }));
  const auto granted = reply_as<Granted>(b.ask());
  EXPECT_GT(static_cast<std::uint64_t>(granted.fence), unused);
}

TEST_F(QueueReserve, TryAlsoReservesFreeLeaseForWaiter) {
  hold();
  TestWaiter a(backend, key, "a", 120s);
  a.ask(QueueMode::reserve);
  raw.del(key);
  const Busy busy = try_expecting_busy();
  EXPECT_EQ(busy.holder, "host:1 a");
  EXPECT_LE(busy.remaining.value_or(1h), lifetime / 2);
  expect_reserved_for(a);
}

TEST_F(QueueReserve, LeavingGivesAReservationToTheNext) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.ask(QueueMode::reserve);
  b.enqueue();
  release();
  EXPECT_EQ(a.blocking().leave(generous_timeout()).outcome, ReleaseOutcome::released);
  EXPECT_EQ(holder(), b.token());
}

// A waiter with a long ttl asks for only a short reservation in its queue entry. These two waiters have short ttls and
// do not, so the test sees the reservation that the script itself makes.
TEST_F(QueueReserve, ScriptReservesForWaitersThatItCannotNotify) {
  hold();
  TestWaiter polls(backend, key, "polls", 10s), listens(backend, key, "listens", 10s);
  (void)reply_as<Queued>(polls.ask(QueueMode::reserve));
  listens.enqueue();
  release();
  expect_reserved_for(polls);
  EXPECT_EQ(limited_backend({"-publish"}).release(key, polls.token(), generous_timeout()).outcome,
            ReleaseOutcome::released);
  expect_reserved_for(listens);
}

TEST_F(QueueReserve, UserDeniedPublishReservesInOrder) { expect_served_in_order_by(limited_backend({"-publish"})); }

TEST_F(QueueReserve, UserDeniedChannelReservesInOrder) {
  expect_served_in_order_by(limited_backend({"resetchannels", "&other:*"}));
}

TEST_F(QueueReserve, UserDeniedSubscriberCountReservesInOrder) {
  expect_served_in_order_by(limited_backend({"-pubsub"}));
}

TEST_F(QueueReserve, UserDeniedSubscriberCountSendsReservationHint) {
  hold();
  TestWaiter a(backend, key, "a", 120s);
  a.enqueue();
  limited_backend({"-pubsub"}).release(key, "holder", generous_timeout());
  expect_reserved_for(a);
  const auto hint = a.receive();
  ASSERT_TRUE(hint);
  EXPECT_EQ(hint->fence, FencingToken{}) << "which is no grant";
  expect_full_ttl_after_request(a, 120s);
}

TEST_F(QueueReserve, UserDeniedTimeFreesLeaseAndKeepsWaiters) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  EXPECT_EQ(limited_backend({"-time"}).release(key, "holder", generous_timeout()).outcome, ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(key));
  EXPECT_EQ(members().size(), 1U);
  EXPECT_GT(raw.pttl(queue), 0);
  reply_as<Granted>(a.ask());
}

TEST_F(QueueReserve, UserDeniedWritesFreesLeaseAndKeepsWaiterOrder) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  EXPECT_EQ(limited_backend({"-set"}).release(key, "holder", generous_timeout()).outcome, ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(key));
  const Tokens in_order{a.token(), b.token()};
  EXPECT_EQ(queued_tokens(), in_order);
}

TEST_F(QueueReserve, UserDeniedQueueReadsReleasesAndKeepsWaiters) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  EXPECT_EQ(limited_backend({"-zpopmin"}).release(key, "holder", generous_timeout()).outcome, ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(key));
  EXPECT_EQ(members().size(), 1U);
  reply_as<Granted>(a.ask());
}

TEST_F(QueueReserve, WaiterThatCannotReadTheQueueLeavesNoEntryWhenItIsGranted) {
  hold();
  const BlockingBackend blind = limited_backend({"-zrange"});
  TestWaiter a(blind, key, "a");
  a.enqueue();
  raw.del(key);
  reply_as<Granted>(a.ask());
  EXPECT_TRUE(members().empty());
}

TEST_F(QueueReserve, WaiterThatCannotReadSharesStillLeavesTheQueue) {
  hold();
  const BlockingBackend exclusive_only = limited_backend({"-hmget"});
  TestWaiter a(exclusive_only, key, "a");
  a.enqueue();
  raw.del(key);
  raw.command({"HSET", key, "field", "value"});
  a.blocking().leave(generous_timeout());
  EXPECT_TRUE(members().empty());
}

// A withdrawal must not need a second request, because the process may exit before it has read the first reply.
TEST_F(QueueReserve, WithdrawalHandsOverToAReaderInOneRequest) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  const std::string reader = "0123456789abcdef.0123456789abcdef0123456789abcdef+r";
  insert_queue_entry(RawAcquire{.token = reader}.member(), seconds_ago(0));
  release();
  ASSERT_EQ(holder(), a.token());
  Monitor monitor(server.url());
  EXPECT_EQ(a.blocking().leave(generous_timeout()).outcome, ReleaseOutcome::released);
  const auto is_script = [](const MonitorLine& line) { return line.name().starts_with("EVAL"); };
  EXPECT_EQ(std::ranges::count_if(monitor.lines(), is_script), 1);
  EXPECT_EQ(raw.command({"HEXISTS", key, reader}).integer, 1);
}

TEST_F(QueueReserve, UserDeniedEnqueuePollsAndIsNotifiedOnce) {
  const auto observer = std::make_shared<PollingObserver>();
  const auto refused = limited_backend({"-zadd"}, observer);
  hold();
  for (const char* label : {"a", "b"}) {
    TestWaiter waiter(refused, key, label);
    waiter.subscribe();
    reply_as<Busy>(waiter.ask());
    reply_as<Busy>(waiter.ask());
  }
  EXPECT_EQ(observer->times, 1);
  EXPECT_TRUE(contains(observer->why, "ZADD")) << observer->why;
  EXPECT_FALSE(contains(observer->why, test_password)) << observer->why;
}

TEST_F(QueueReserve, UnverifiableSubscriptionIsReportedOnceAndWaitContinues) {
  const auto observer = std::make_shared<PollingObserver>();
  const auto unsure = limited_backend({"-pubsub"}, observer);
  hold();
  TestWaiter a(unsure, key, "a"), b(unsure, key, "b");
  EXPECT_TRUE(a.enqueue().position.subscribed) << "for all that is known";
  b.enqueue();
  a.ask();
  EXPECT_EQ(observer->times, 1);
  EXPECT_TRUE(contains(observer->why, "PUBSUB")) << observer->why;
  release();
  EXPECT_TRUE(a.receive());
}

TEST_F(QueueReserve, DeniedSubscribeIsReportedOnce) {
  const auto observer = std::make_shared<PollingObserver>();
  const auto deaf = limited_backend({"-subscribe"}, observer);
  hold();
  for (const char* label : {"a", "b"}) {
    TestWaiter waiter(deaf, key, label, 120s);
    EXPECT_EQ(waiter.blocking().subscribe(generous_timeout()), Subscribed::refused);
    reply_as<Queued>(waiter.ask(QueueMode::reserve));
    waiter.blocking().leave(generous_timeout());
  }
  EXPECT_EQ(observer->times, 1);
  EXPECT_TRUE(contains(observer->why, "SUBSCRIBE")) << observer->why;
}

TEST_F(QueueReserve, WaiterDetectsLostSubscriptionOnNextRequest) {
  hold();
  TestWaiter a(backend, key, "a");
  EXPECT_TRUE(a.enqueue().position.subscribed);
  const std::string subscription = subscription_of(a);
  kill_subscriptions();
  ASSERT_TRUE(eventually([&] { return listeners(subscription) == 0; }));
  EXPECT_FALSE(reply_as<Queued>(a.ask()).position.subscribed);
  a.subscribe();
  EXPECT_EQ(subscription_of(a), subscription) << "under its old name";
  EXPECT_TRUE(reply_as<Queued>(a.ask()).position.subscribed);
}

TEST_F(QueueReserve, SubscriptionAtAnotherServerDoesNotCount) {
  RedisServer other;
  FaultProxy proxy(server.url());
  BlockingBackend moving(proxy.url());
  hold();
  TestWaiter a(moving, key, "a");
  reply_as<Busy>(a.ask(QueueMode::once));  // opens the connection for the requests
  proxy.retarget(other.url());
  const Queued queued = a.enqueue();
  EXPECT_FALSE(queued.position.subscribed);
  TestWaiter b(backend, key, "b");
  b.enqueue();
  release();
  EXPECT_EQ(holder(), b.token()) << "a cannot be told";
}

}  // namespace
}  // namespace redlease
