// Tests the queue's scripts on a server that refuses writes, is out of memory or has lost its scripts. No script may
// leave its work half done, and no waiter may lose its place.
#include <thread>

#include "framework/fixtures/queue_scripts.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class QueueRequestFaults : public QueueTest {
 protected:
  void expect_not_ready(const Error& error, const std::string& word) {
    EXPECT_EQ(error.code, Errc::not_ready) << error.detail;
    EXPECT_TRUE(contains(error.detail, word)) << error.detail;
  }
  Error refused_try() {
    const Acquisition outcome =
        backend.acquire({.key = key, .token = "t", .ttl = 30s, .holder = "host:2"}, generous_timeout());
    if (const auto* error = std::get_if<Error>(&outcome)) return *error;
    throw std::runtime_error("the try was answered");
  }
  // Makes the server refuse writes by calling `refuse`. Expects a release, a break and the waiters' requests to fail
  // with an error that contains `word`, and to change nothing. After `allow`, the first waiter must get the lease.
  template <class Refuse, class Allow>
  void expect_nothing_is_changed_while(Refuse refuse, Allow allow, const std::string& word) {
    hold();
    TestWaiter a(backend, key, "a"), b(backend, key, "b"), late(backend, key, "late");
    a.enqueue();
    b.enqueue();
    late.subscribe();
    const std::vector<std::string> before = members();
    refuse();
    const Released released = backend.release(key, "holder", generous_timeout());
    const auto broken = backend.break_lease(key, generous_timeout());
    const WaitReply again = a.ask();
    const WaitReply first = late.ask();
    const std::string still = holder();
    const std::vector<std::string> after = members();
    allow();
    EXPECT_EQ(released.outcome, ReleaseOutcome::unavailable);
    expect_not_ready(released.error, word);
    ASSERT_FALSE(broken.has_value());
    expect_not_ready(broken.error(), word);
    for (const WaitReply* reply : {&again, &first}) {
      const auto* error = std::get_if<Error>(&reply->outcome);
      ASSERT_NE(error, nullptr) << describe(*reply);
      expect_not_ready(*error, word);
    }
    EXPECT_EQ(still, "holder");
    EXPECT_EQ(after, before);
    EXPECT_EQ(release(), ReleaseOutcome::released);
    EXPECT_EQ(holder(), a.token());
    EXPECT_TRUE(a.receive());
  }
};

TEST_F(QueueRequestFaults, AReplicaHandsNothingOverAndLosesNobody) {
  expect_nothing_is_changed_while([&] { raw.command({"REPLICAOF", "127.0.0.1", "1"}); },
                                  [&] { raw.command({"REPLICAOF", "NO", "ONE"}); }, "READONLY");
}

TEST_F(QueueRequestFaults, AServerWithTooFewReplicasHandsNothingOverAndLosesNobody) {
  expect_nothing_is_changed_while([&] { raw.config_set("min-replicas-to-write", "1"); },
                                  [&] { raw.config_set("min-replicas-to-write", "0"); }, "NOREPLICAS");
}

TEST_F(QueueRequestFaults, ReleaseHandsOverWhenServerIsOutOfMemory) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b");
  a.enqueue();
  b.enqueue();
  raw.config_set("maxmemory", "1");
  const ReleaseOutcome first = release();
  const std::string second_holder = holder();
  const ReleaseOutcome second = release(a.token());
  const std::string third_holder = holder();
  const ReleaseOutcome third = release(b.token());
  raw.config_set("maxmemory", "0");
  EXPECT_EQ(first, ReleaseOutcome::released);
  EXPECT_EQ(second_holder, a.token());
  EXPECT_EQ(second, ReleaseOutcome::released);
  EXPECT_EQ(third_holder, b.token());
  EXPECT_EQ(third, ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(key));
  EXPECT_TRUE(a.receive());
  EXPECT_TRUE(b.receive());
}

TEST_F(QueueRequestFaults, OutOfMemoryServerRejectsTryAndKeepsOnlyExistingWaiters) {
  hold();
  TestWaiter a(backend, key, "a"), late(backend, key, "late");
  a.enqueue();
  late.subscribe();
  raw.config_set("maxmemory", "1");
  const WaitReply again = a.ask();
  const WaitReply first = late.ask();
  const std::vector<std::string> after = members();
  late.blocking().leave(generous_timeout());
  raw.command({"DEL", key, queue});
  const Error refused = refused_try();
  raw.config_set("maxmemory", "0");
  EXPECT_EQ(reply_as<Queued>(again).position.ahead, 0U);
  expect_not_ready(reply_as<Error>(first), "OOM");
  EXPECT_EQ(after.size(), 1U);
  expect_not_ready(refused, "OOM");
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(QueueRequestFaults, PollingWaiterStaysAliveWhenServerIsOutOfMemory) {
  hold();
  const RawAcquire old{.token = "old", .arrival = seconds_ago(60), .life = "15000"};
  ask(old);
  raw.command({"HSET", seen, "old", std::to_string(server_now() / 1000 - 1)});
  raw.config_set("maxmemory", "1");
  ask(old);
  release();
  raw.config_set("maxmemory", "0");
  EXPECT_EQ(holder(), "old");
}

TEST_F(QueueRequestFaults, RequestReadTooLateNeitherGrantsNorEnqueues) {
  const std::string late = seconds_ago(1);
  const RawReply free = ask({.token = "w", .not_after = late});
  EXPECT_EQ(outcome_in(free), "late");
  EXPECT_FALSE(raw.exists(key));
  EXPECT_FALSE(raw.exists(meta));
  hold();
  const RawReply busy = ask({.token = "w", .not_after = late});
  EXPECT_EQ(outcome_in(busy), "late");
  EXPECT_FALSE(raw.exists(queue));
  TestWaiter a(backend, key, "a");
  a.enqueue();
  raw.del(key);
  EXPECT_EQ(outcome_in(ask({.token = "w", .not_after = late})), "late");
  EXPECT_FALSE(raw.exists(key));
  EXPECT_EQ(members().size(), 1U);
  EXPECT_EQ(outcome_in(ask({.token = "w", .not_after = std::to_string(server_now() + 60'000'000)})), "queued");
}

TEST_F(QueueRequestFaults, QueueSurvivesScriptFlushAtAnyMoment) {
  const auto flush = [&] { EXPECT_EQ(raw.command({"SCRIPT", "FLUSH"}).text, "OK"); };
  flush();
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b"), c(backend, key, "c");
  flush();
  a.enqueue();
  b.enqueue();
  flush();
  c.enqueue();
  flush();
  EXPECT_EQ(release(), ReleaseOutcome::released);
  EXPECT_TRUE(a.receive());
  flush();
  EXPECT_EQ(c.blocking().leave(generous_timeout()).outcome, ReleaseOutcome::not_held);
  flush();
  EXPECT_TRUE(backend.break_lease(key, generous_timeout()).value());
  EXPECT_TRUE(b.receive());
  flush();
  EXPECT_EQ(backend.inspect(key, generous_timeout()).value().waiters, 0U);
}

TEST_F(QueueRequestFaults, QueueWorksWithoutScriptLoad) {
  RedisServer old({"rename-command SCRIPT \"\""});
  BlockingBackend at_old(old.url());
  ASSERT_TRUE(
      std::holds_alternative<Granted>(at_old.acquire({.key = key, .token = "first", .ttl = 60s}, generous_timeout())));
  TestWaiter a(at_old, key, "a"), b(at_old, key, "b");
  a.enqueue();
  EXPECT_EQ(b.enqueue().position.ahead, 1U);
  EXPECT_EQ(at_old.release(key, "first", generous_timeout()).outcome, ReleaseOutcome::released);
  EXPECT_TRUE(a.receive());
  EXPECT_EQ(at_old.inspect(key, generous_timeout()).value().holders.at(0).label, "a");
  EXPECT_EQ(b.blocking().leave(generous_timeout()).outcome, ReleaseOutcome::not_held);
  EXPECT_EQ(at_old.release(key, a.token(), generous_timeout()).outcome, ReleaseOutcome::released);
}

}  // namespace
}  // namespace redlease
