// Tests the order in which the queue of the `memory:` backend serves its waiters, and what it tells them.
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "queue_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

TEST_F(MemoryQueue, AFreeKeyIsGrantedWithoutAWait) {
  release();
  const auto one = make_waiter();
  EXPECT_TRUE(one->subscribed_at_once());
  const auto reply = ask(*one);
  ASSERT_TRUE(std::holds_alternative<Granted>(reply));
  EXPECT_EQ(std::get<Granted>(reply).counted_from, clock.now());
  EXPECT_EQ(info().fence, std::get<Granted>(reply).fence);
  EXPECT_EQ(info().waiters, 0U);
  EXPECT_EQ(one->in_doubt_requests().refused_after(), Deadline::min());
}

TEST_F(MemoryQueue, WaiterLearnsQueuePosition) {
  const auto first = queued(), second = make_waiter();
  clock.advance(20s + 300ns);
  const auto reply = second->request(QueueMode::queue, 3s, {});
  const auto& busy = std::get<Busy>(reply.outcome);
  const auto& position = reply.position.value();
  EXPECT_EQ(busy.holder, "h:2");
  EXPECT_EQ(busy.remaining, 40s);
  EXPECT_EQ(position.remaining, 40s);
  EXPECT_EQ(position.ahead, 1U);
  EXPECT_TRUE(position.subscribed);
  EXPECT_FALSE(position.foreign);
  EXPECT_EQ(position.sent, clock.now());
  EXPECT_EQ(position.server_time, std::chrono::microseconds(1h + 20s).count());
}

TEST_F(MemoryQueue, EachReleaseHandsOverToTheFirstAndWakesThatOneAlone) {
  std::vector<std::unique_ptr<BlockingWaiter>> sessions;
  for (std::size_t i = 0; i < 5; ++i) {
    sessions.push_back(make_waiter());
    EXPECT_EQ(ahead_of(*sessions.back()), i);
  }
  EXPECT_EQ(ahead_of(*sessions[3]), 3U) << "who asks again keeps its place";
  FencingToken last = info().fence;
  std::string holder = "another";
  for (std::size_t i = 0; i < sessions.size(); ++i) {
    for (const auto& one : sessions) EXPECT_FALSE(receive(*one));
    clock.advance(10s);
    EXPECT_EQ(release(holder).outcome, ReleaseOutcome::released);
    for (std::size_t j = i + 1; j < sessions.size(); ++j) EXPECT_FALSE(receive(*sessions[j])) << i << " " << j;
    const auto grant = receive(*sessions[i]);
    ASSERT_TRUE(grant);
    EXPECT_GT(grant->fence, last);
    EXPECT_EQ(grant->fence, info().fence);
    EXPECT_EQ(std::chrono::microseconds(grant->server_time), clock.now().time_since_epoch());
    EXPECT_FALSE(receive(*sessions[i])) << "told once";
    last = grant->fence;
    holder = sessions[i]->token().str();
  }
  EXPECT_EQ(release(holder).outcome, ReleaseOutcome::released);
  EXPECT_TRUE(free_and_nobody_waits());
}

TEST_F(MemoryQueue, TryAcquireDoesNotOvertakeQueue) {
  const auto one = queued("first");
  // The lease expires, but no call has handed it over to the waiter yet.
  clock.advance(1min);
  EXPECT_FALSE(info().held);
  EXPECT_EQ(info().waiters, 1U);
  const auto busy = take("b");
  ASSERT_TRUE(std::holds_alternative<Busy>(busy));
  EXPECT_EQ(std::get<Busy>(busy).holder, "h:1 first");
  EXPECT_TRUE(granted(*one));
  EXPECT_FALSE(try_is_granted("b"));
}

TEST_F(MemoryQueue, SingleRequestAndFencedSetDoNotOvertakeQueue) {
  const auto one = queued(), two = queued();
  clock.advance(1min);
  EXPECT_TRUE(std::holds_alternative<Busy>(ask(*make_waiter(), QueueMode::once)));
  EXPECT_TRUE(granted(*one));
  clock.advance(1min);
  EXPECT_EQ(backend.fenced_set(key, "v", FencingToken{1}, {}).error().code, Errc::not_a_lease);
  EXPECT_TRUE(granted(*two));
}

TEST_F(MemoryQueue, AnyRequestAfterExpiryServesFirstWaiter) {
  const auto first = queued(), second = queued(), third = queued();
  clock.advance(1min);
  EXPECT_EQ(ahead_of(*second), 0U) << "its request is another's turn";
  EXPECT_TRUE(granted(*first));
  clock.advance(1min);
  EXPECT_TRUE(acquires(*second));
  clock.advance(1min);
  EXPECT_EQ(release(*second).cause, LossCause::gone) << "too late, but it serves the next";
  EXPECT_TRUE(granted(*third));
}

TEST_F(MemoryQueue, PollFindsMissedGrantAndRestoresFullTtl) {
  const auto one = queued();
  release();
  const FencingToken fence = info().fence;
  clock.advance(50s);
  const auto reply = ask(*one);
  ASSERT_TRUE(std::holds_alternative<Granted>(reply));
  EXPECT_EQ(std::get<Granted>(reply).fence, fence);
  EXPECT_EQ(std::get<Granted>(reply).counted_from, clock.now());
  EXPECT_EQ(info().remaining, 1min);
  EXPECT_FALSE(receive(*one));
}

TEST_F(MemoryQueue, WaiterWithExpiredGrantIsNotifiedAndRegainsPosition) {
  for (const bool broken : {false, true}) {
    const auto slow = queued(), next = queued(), last = queued();
    (void)backend.break_lease(key, {});
    if (broken) {
      (void)backend.break_lease(key, {});
    } else {
      clock.advance(1min);
    }
    EXPECT_EQ(ahead_of(*last), 0U) << "the next has it";
    EXPECT_EQ(receive(*slow)->fence, FencingToken{}) << "a hint";
    EXPECT_EQ(ahead_of(*slow), 0U);
    EXPECT_EQ(ahead_of(*last), 1U);
    EXPECT_TRUE(granted(*next));
  }
  const auto slow = queued(), next = queued();
  (void)backend.break_lease(key, {});
  clock.advance(1min);
  EXPECT_TRUE(acquires(*slow)) << "first to ask, and still before the next";
}

TEST_F(MemoryQueue, ReservingWaiterIsGrantedAfterRelease) {
  const auto one = make_waiter();
  EXPECT_TRUE(ahead_of(*one, QueueMode::reserve));
  release();
  EXPECT_TRUE(std::holds_alternative<Granted>(ask(*one, QueueMode::reserve)));
}

TEST_F(MemoryQueue, InspectShowsWaiters) {
  std::vector<std::unique_ptr<BlockingWaiter>> sessions;
  sessions.push_back(queued());
  clock.advance(3s + 999us);
  for (int i = 1; i < 120; ++i) {
    sessions.push_back(queued("job"));
    (void)ask(*sessions.front());
  }
  clock.advance(1s);
  const LeaseInfo seen = info();
  EXPECT_EQ(seen.waiters, 120U);
  ASSERT_EQ(seen.waiting.size(), 100U);
  EXPECT_EQ(seen.waiting.front().holder, "h:1");
  EXPECT_EQ(seen.waiting.front().label, "");
  EXPECT_EQ(seen.waiting.front().waited, 4s) << "since it came, not since it asked";
  EXPECT_EQ(seen.waiting.back().holder, "h:1");
  EXPECT_EQ(seen.waiting.back().label, "job");
  EXPECT_EQ(seen.waiting.back().waited, 1s);
}

TEST_F(MemoryQueue, AFreeNameIsNotForgottenWhileSomebodyWaits) {
  const auto one = queued();
  clock.advance(1min);
  for (int i = 0; i < 3'000; ++i) {
    const std::string name = "name-" + std::to_string(i);
    (void)backend.acquire({.key = name, .token = "t", .ttl = 1min}, {});
    (void)backend.release(name, "t", {});
  }
  EXPECT_EQ(info().waiters, 1U);
  EXPECT_TRUE(acquires(*one));
}

}  // namespace
}  // namespace redlease
