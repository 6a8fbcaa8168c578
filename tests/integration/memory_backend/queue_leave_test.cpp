// Tests how the queue of the `memory:` backend deals with waiters that leave it, or that cannot be given the lease.
#include <cstdint>
#include <stop_token>
#include <string>
#include <utility>

#include "framework/process/in_child.hpp"
#include "queue_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

TEST_F(MemoryQueue, LeavingWaiterPassesTurnToNext) {
  auto first = queued(), second = queued(), third = queued(), fourth = queued();
  EXPECT_EQ(second->leave({}).outcome, ReleaseOutcome::not_held);
  EXPECT_EQ(info().waiters, 3U);
  release();
  EXPECT_EQ(first->leave({}).outcome, ReleaseOutcome::released) << "a grant that crossed";
  EXPECT_EQ(first->leave({}).outcome, ReleaseOutcome::not_held);
  EXPECT_TRUE(granted(*third));
  EXPECT_EQ(third->leave({}).outcome, ReleaseOutcome::released) << "received, and not wanted";
  EXPECT_EQ(fourth->leave({.deadline = Deadline::min(), .stop = {}}).outcome, ReleaseOutcome::released)
      << "whatever the limits";
  EXPECT_EQ(make_waiter()->leave({}).outcome, ReleaseOutcome::not_held) << "never asked";
  EXPECT_TRUE(free_and_nobody_waits());
}

TEST_F(MemoryQueue, DestroyedWaiterLeavesOnlyAnAcceptedLease) {
  auto first = queued(), second = queued(), third = queued();
  second.reset();
  EXPECT_EQ(info().waiters, 2U);
  release();
  // The first waiter is destroyed after it was granted the lease, but before it has read the notification.
  first.reset();
  EXPECT_TRUE(granted(*third));
  const std::string token = third->token().str();
  third.reset();
  EXPECT_EQ(release(token).outcome, ReleaseOutcome::released) << "it was taken";
  EXPECT_TRUE(free_and_nobody_waits());
  make_waiter().reset();
}

TEST_F(MemoryQueue, LastRequestLeavesQueue) {
  for (const QueueMode how : {QueueMode::last, QueueMode::once}) {
    const auto one = queued();
    EXPECT_TRUE(std::holds_alternative<Busy>(ask(*one, how)));
    EXPECT_EQ(info().waiters, 0U);
  }
  const auto one = queued();
  release();
  EXPECT_TRUE(std::holds_alternative<Granted>(ask(*one, QueueMode::last)));
}

TEST_F(MemoryQueue, WaiterIsSkippedWithErrorIfFencesAreExhausted) {
  const auto hopeless = queued({}, 1min, detail::highest_fencing_token), next = queued();
  release();
  EXPECT_TRUE(granted(*next));
  EXPECT_EQ(receive(*hopeless)->fence, FencingToken{}) << "a hint";
  for (int i = 0; i < 2; ++i) {
    const auto reply = ask(*hopeless);
    ASSERT_TRUE(std::holds_alternative<Error>(reply));
    EXPECT_EQ(std::get<Error>(reply).code, Errc::server_error);
  }
  EXPECT_EQ(hopeless->leave({}).outcome, ReleaseOutcome::not_held);
  EXPECT_EQ(release(*next).outcome, ReleaseOutcome::released);
  EXPECT_TRUE(free_and_nobody_waits());
}

TEST_F(MemoryQueue, AKeyThatIsNoLeaseCannotBeWaitedFor) {
  release();
  ASSERT_TRUE(backend.fenced_set(key, "v", FencingToken{1}, {}).has_value());
  EXPECT_EQ(std::get<Error>(ask(*make_waiter())).code, Errc::not_a_lease);
}

TEST_F(MemoryQueue, WaiterObeysRequestLimits) {
  std::stop_source source;
  source.request_stop();
  const Cancellation stopped{.deadline = Deadline::max(), .stop = source.get_token()};
  const auto one = make_waiter();
  EXPECT_EQ(std::get<Error>(one->request(QueueMode::queue, 3s, stopped).outcome).code, Errc::cancelled);
  EXPECT_EQ(
      std::get<Error>(one->request(QueueMode::queue, 3s, {.deadline = deadline_in(-1ms), .stop = {}}).outcome).code,
      Errc::timed_out);
  EXPECT_EQ(info().waiters, 0U);
}

TEST_F(MemoryQueue, AForkedChildHasAQueueOfItsOwn) {
  auto one = queued(), two = queued();
  expect_success_in_child([&] {
    require(free_and_nobody_waits(), "the parent's waiters are here");
    const auto first = make_waiter(), second = make_waiter();
    require(acquires(*first), "the parent holds it");
    require(ahead_of(*second) == 0, "the parent's waiter is ahead");
    require(release(*first).outcome == ReleaseOutcome::released, "it was not the child's");
    require(granted(*second), "no hand-over");
  });
  EXPECT_EQ(info().waiters, 2U);
  release();
  EXPECT_TRUE(granted(*one));
}

}  // namespace
}  // namespace redlease
