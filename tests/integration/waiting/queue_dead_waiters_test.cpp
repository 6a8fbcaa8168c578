// Tests that the queue's scripts skip waiters that are dead or unreachable, and no others.
#include "framework/fixtures/queue_scripts.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

constexpr std::size_t skip_limit = 512;  // the most dead waiters that one run of a script skips

class QueueDeadWaiters : public QueueTest {
 protected:
  // Returns a waiter that arrived a minute ago with a lifetime of 15 s, so it is dead unless it has sent a heartbeat.
  RawAcquire stale(const std::string& token) { return {.token = token, .arrival = seconds_ago(60), .life = "15000"}; }
  void plant_dead(std::size_t number) {
    const std::string arrival = seconds_ago(60);
    std::vector<std::string> zadd{"ZADD", queue};
    for (std::size_t i = 0; i < number; ++i) {
      zadd.push_back(arrival);
      zadd.push_back(RawAcquire{.token = "dead" + std::to_string(i), .life = "15000"}.member());
    }
    raw.command(zadd);
    raw.command({"PEXPIRE", queue, "3600000"});
  }

  // Returns the labels of the waiters that inspect() lists, and checks that its count of waiters agrees. The label of a
  // RawAcquire is its token.
  Tokens inspected(BlockingBackend& through) {
    const LeaseInfo info = through.inspect(key, generous_timeout()).value();
    Tokens labels;
    for (const LeaseInfo::Waiter& waiter : info.waiting) labels.push_back(waiter.label);
    EXPECT_EQ(info.waiters, labels.size());
    return labels;
  }
  // Like inspected(), but as a user who has only the permissions that these ACL rules give.
  Tokens inspected_with(std::vector<std::string> rules) {
    rules.insert(rules.begin(), {"ACL", "SETUSER", "inspector", "reset", "on", ">pw", "~*"});
    EXPECT_EQ(raw.command(rules).text, "OK");
    BlockingBackend inspector("redis://inspector:pw@127.0.0.1:" + std::to_string(server.port()));
    return inspected(inspector);
  }
};

TEST_F(QueueDeadWaiters, StaleWaiterIsSkipped) {
  hold();
  insert_queue_entry(stale("old").member(), seconds_ago(60));
  TestWaiter a(backend, key, "a");
  EXPECT_EQ(a.enqueue().position.ahead, 1U);
  release();
  EXPECT_EQ(holder(), a.token());
  EXPECT_TRUE(members().empty());
}

TEST_F(QueueDeadWaiters, OldWaiterThatStillPollsIsAlive) {
  hold();
  const RawAcquire old = stale("old");
  ask(old);  // This request counts as a heartbeat.
  const double until = std::stod(raw.command({"HGET", seen, "old"}).text);
  EXPECT_NEAR(until, static_cast<double>(server_now()) / 1000 + 15'000, 5'000);
  EXPECT_GT(raw.pttl(seen), 0);
  TestWaiter a(backend, key, "a");
  a.enqueue();
  release();
  EXPECT_EQ(holder(), "old");
  EXPECT_FALSE(raw.exists(seen)) << "its entry goes with it";
  const Tokens rest{a.token()};
  EXPECT_EQ(queued_tokens(), rest);
}

// With a lifetime of 15 s, the heartbeat interval is 5 s. A waiter's second request may come after only 90% of that
// interval, and must then already be recorded as a heartbeat.
TEST_F(QueueDeadWaiters, SecondRequestRestartsWaiterLifetime) {
  hold();
  ask({.token = "w", .arrival = std::to_string(server_now() - 4'500'000), .life = "15000"});
  EXPECT_TRUE(raw.exists(seen));
}

TEST_F(QueueDeadWaiters, OldWaiterTakingFreeLeaseLeavesNoHeartbeat) {
  hold();
  const RawAcquire old = stale("old");
  ask(old);
  ASSERT_TRUE(raw.exists(seen));
  raw.del(key);
  EXPECT_EQ(outcome_in(ask(old)), "granted");
  EXPECT_EQ(holder(), "old");
  EXPECT_FALSE(raw.exists(seen));
  EXPECT_FALSE(raw.exists(queue));
}

TEST_F(QueueDeadWaiters, WaiterWithExhaustedFenceStaysAndBlocksNobody) {
  hold();
  TestWaiter a(backend, key, "a", 30s, static_cast<std::uint64_t>(highest_fencing_token)), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  release();
  EXPECT_FALSE(raw.exists(key));
  reply_as<Granted>(b.ask());
  EXPECT_EQ(holder(), b.token());
  const Tokens rest{a.token()};
  EXPECT_EQ(queued_tokens(), rest);
  EXPECT_EQ(reply_as<Error>((release(b.token()), a.ask())).code, Errc::server_error);
  a.blocking().leave(generous_timeout());
}

// After its key has moved to this server, a waiter can have two queue entries. One of them names its former
// subscription, on which nobody listens.
TEST_F(QueueDeadWaiters, WaiterWithTwoSubscriptionsIsServedThroughSecond) {
  hold();
  RawClient listener(server.url());
  listener.command({"SUBSCRIBE", "redlease:notify:second"});
  const std::string arrival = seconds_ago(60);
  for (const char* subscription : {"first", "second"}) {
    insert_queue_entry(RawAcquire{.token = "old", .subscription = subscription, .life = "15000"}.member(), arrival);
  }
  raw.command({"HSET", seen, "old", std::to_string(server_now() / 1000 + 15'000)});
  release();
  EXPECT_EQ(holder(), "old");
}

TEST_F(QueueDeadWaiters, WaiterThatStoppedPollingIsSkipped) {
  hold();
  ask(stale("old"));
  raw.command({"HSET", seen, "old", std::to_string(server_now() / 1000 - 1)});
  TestWaiter a(backend, key, "a");
  a.enqueue();
  release();
  EXPECT_EQ(holder(), a.token());
  EXPECT_FALSE(raw.exists(seen));
}

TEST_F(QueueDeadWaiters, NewWaiterWritesNoHeartbeat) {
  hold();
  for (int i = 0; i < 3; ++i) ask({.token = "young", .arrival = seconds_ago(1)});
  EXPECT_FALSE(raw.exists(seen));
}

TEST_F(QueueDeadWaiters, UnreachableWaiterIsSkipped) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  const std::string subscription = subscription_of(a);
  kill_subscriptions();
  ASSERT_TRUE(eventually([&] { return listeners(subscription) == 0; }));
  b.subscribe();
  release();
  EXPECT_EQ(holder(), b.token());
  EXPECT_TRUE(b.receive());
  EXPECT_TRUE(members().empty());
  EXPECT_EQ(a.blocking().listen(generous_timeout()).value().kind, Notification::Kind::subscription_lost);
}

TEST_F(QueueDeadWaiters, LeaseIsFreedIfNoWaiterIsReachable) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  const std::string of_a = subscription_of(a), of_b = subscription_of(b);
  kill_subscriptions();
  ASSERT_TRUE(eventually([&] { return listeners(of_a) + listeners(of_b) == 0; }));
  release();
  EXPECT_FALSE(raw.exists(key));
  EXPECT_FALSE(raw.exists(queue));
  EXPECT_TRUE(try_is_granted());
}

TEST_F(QueueDeadWaiters, TryAcquiresIfDeadWaitersAreBelowSkipLimit) {
  plant_dead(skip_limit - 1);
  EXPECT_TRUE(try_is_granted());
  EXPECT_FALSE(raw.exists(queue));
}

TEST_F(QueueDeadWaiters, TryAtSkipLimitIsBusyAndNextTryContinues) {
  plant_dead(2 * skip_limit + 22);
  EXPECT_EQ(try_expecting_busy().remaining, 0ms);
  EXPECT_EQ(members().size(), skip_limit + 22);
  EXPECT_FALSE(raw.exists(key));
  EXPECT_EQ(try_expecting_busy().remaining, 0ms);
  EXPECT_EQ(members().size(), 22U);
  EXPECT_TRUE(try_is_granted());
  EXPECT_EQ(holder(), "passer-by");
}

TEST_F(QueueDeadWaiters, WaiterAtSkipLimitRetriesImmediatelyAndAcquires) {
  plant_dead(skip_limit);
  TestWaiter a(backend, key, "a");
  a.subscribe();
  const auto queued = reply_as<Queued>(a.ask());
  EXPECT_EQ(queued.position.remaining, 0ms);
  EXPECT_EQ(queued.position.ahead, 0U);
  reply_as<Granted>(a.ask());
  EXPECT_EQ(holder(), a.token());
}

TEST_F(QueueDeadWaiters, LastRequestAtSkipLimitIsBusyAndLeavesQueue) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  plant_dead(skip_limit);
  raw.del(key);
  EXPECT_EQ(reply_as<Busy>(a.ask(QueueMode::last)).remaining, 0ms);
  EXPECT_FALSE(raw.exists(queue));
}

TEST_F(QueueDeadWaiters, ReleaseAtSkipLimitFreesLeaseAndKeepsLiveWaiterFirst) {
  hold();
  plant_dead(skip_limit);
  TestWaiter a(backend, key, "a");
  EXPECT_EQ(a.enqueue().position.ahead, skip_limit);
  EXPECT_EQ(release(), ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(key));
  const Tokens rest{a.token()};
  EXPECT_EQ(queued_tokens(), rest);
  EXPECT_EQ(try_expecting_busy().holder, "host:1 a");
  EXPECT_EQ(holder(), a.token());
}

TEST_F(QueueDeadWaiters, MalformedEntryIsDropped) {
  hold();
  const std::string arrival = seconds_ago(1);
  for (const std::string odd : {"", "garbage", "v1 a b c d e f", "v1 x 30000 60000 0 -", "v1 x -1 60000 0 - host:1 x",
                                "v1 x 1e9 60000 0 - host:1 x", "\xff\xfe"}) {
    insert_queue_entry(odd, arrival);
  }
  TestWaiter a(backend, key, "a");
  a.enqueue();
  release();
  EXPECT_EQ(holder(), a.token());
  EXPECT_TRUE(members().empty());
}

TEST_F(QueueDeadWaiters, FutureEntryCountsOnlyWithHeartbeat) {
  hold();
  const RawAcquire early{.token = "early", .arrival = std::to_string(server_now() + 3'600'000'000)};
  insert_queue_entry(early.member(), early.arrival);
  release();
  EXPECT_FALSE(raw.exists(key));
  hold();
  ask(early);  // As if the server's clock had been set back while this waiter keeps asking.
  release();
  EXPECT_EQ(holder(), "early");
}

TEST_F(QueueDeadWaiters, InspectLeavesOutDeadWaitersAndRemovesNone) {
  hold();
  insert_queue_entry(stale("silent").member(), seconds_ago(70));
  ask(stale("stopped"));
  raw.command({"HSET", seen, "stopped", std::to_string(server_now() / 1000 - 1)});
  ask(stale("old"));
  ask({.token = "young"});
  EXPECT_EQ(inspected(backend), (Tokens{"old", "young"}));
  EXPECT_EQ(members().size(), 4U);
  EXPECT_EQ(raw.command({"HLEN", seen}).integer, 2);
}

// A release would skip both of these waiters, but they are alive, and return with their next request.
TEST_F(QueueDeadWaiters, InspectListsWaitersWithoutSubscriptionOrFromTheFuture) {
  hold();
  ask({.token = "resubscribing", .arrival = seconds_ago(70), .subscription = "lost"});
  insert_queue_entry(RawAcquire{.token = "early"}.member(), seconds_ago(-3'600));
  EXPECT_EQ(inspected(backend), (Tokens{"resubscribing", "early"}));
}

TEST_F(QueueDeadWaiters, InspectHidesOnlyThoseThatItsUserCanTellAreDead) {
  hold();
  insert_queue_entry(stale("dead").member(), seconds_ago(70));
  ask(stale("old"));
  // These are the permissions that docs/acl.md gives for a user who only inspects leases.
  EXPECT_EQ(inspected_with({"+eval", "+evalsha", "+get", "+hmget", "+hgetall", "+pttl", "+time", "+zcard", "+zrange"}),
            Tokens{"old"});
  EXPECT_EQ(inspected_with({"+@all", "-@hash"}), (Tokens{"dead", "old"}));
  EXPECT_EQ(inspected_with({"+@all", "-@sortedset"}), Tokens{});
}

TEST_F(QueueDeadWaiters, ReplicaTellsLiveWaitersFromDeadOnes) {
  hold();
  RawClient listener(server.url());
  listener.command({"SUBSCRIBE", "redlease:notify:primary"});
  insert_queue_entry(stale("dead").member(), seconds_ago(70));
  ask({.token = "old", .arrival = seconds_ago(70), .subscription = "primary"});
  raw.command({"CONFIG", "SET", "repl-diskless-sync-delay", "0"});
  const RedisServer replica({"replicaof 127.0.0.1 " + std::to_string(server.port())});
  RawClient at_replica(replica.url());
  ASSERT_TRUE(eventually([&] { return at_replica.command({"EXISTS", seen}).integer == 1; }, 30s));
  BlockingBackend through_replica(replica.url());
  EXPECT_EQ(inspected(through_replica), Tokens{"old"});
}

TEST_F(QueueDeadWaiters, InspectFindsLiveWaiterBehindMoreDeadOnesThanItLists) {
  hold();
  plant_dead(skip_limit);
  ask({.token = "young"});
  EXPECT_EQ(inspected(backend), Tokens{"young"});
}

TEST_F(QueueDeadWaiters, InspectTakesWaitersBeyondSkipLimitForAlive) {
  plant_dead(5'000);
  const LeaseInfo info = backend.inspect(key, generous_timeout()).value();
  EXPECT_EQ(info.waiters, 5'000 - skip_limit);
  EXPECT_EQ(info.waiting.size(), 100U);
}

}  // namespace
}  // namespace redlease
