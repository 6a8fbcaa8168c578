// Tests the asynchronous guards for semaphores, readers and locks on several names. coroutine_test.cpp tests their use
// in coroutines.
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/each_backend.hpp"

namespace redlease::each_backend {
namespace {

using testing_support::into;

template <class Kind>
concept CanBlock = std::constructible_from<Kind, Client&, LeaseKey> || requires(Kind guard) { guard.release(); };
static_assert(CanBlock<SharedLeaseGuard> && !CanBlock<Async<SharedLeaseGuard>>);

struct AsyncKinds : EachBackend {
  template <class Kind>
  BasicAcquireResult<Async<Kind>> acquire(const Target<Kind>& target, const LeaseOptions& options = {}) {
    std::optional<BasicAcquireResult<Async<Kind>>> result;
    leases.try_acquire(target, options, into(result));
    return loop.await(result);
  }

  testing_support::EventLoop loop;
  AsyncClient leases{client, loop.post()};
};
INSTANTIATE_TEST_SUITE_P(, AsyncKinds, backends_with_queue, backend_name);

TEST_P(AsyncKinds, DroppedPermitIsFreeForTheNextAcquire) {
  const auto gpu = semaphore("gpu", {.limit = 2});
  auto first = acquire(gpu).lease(), second = acquire(gpu).lease();
  ASSERT_TRUE(first);
  const auto busy = acquire(gpu);
  EXPECT_EQ(busy.error().code, Errc::busy);
  EXPECT_EQ(busy.busy()->shares, 2U);
  second.reset();
  second = acquire(gpu).lease();
  EXPECT_EQ(second.value().slot()->index, 1U);
  EXPECT_THROW((void)acquire(semaphore("gpu", {})), std::invalid_argument);
}

TEST_P(AsyncKinds, ReaderDoesNotWaitForLaterReleases) {
  std::vector<Async<SharedLeaseGuard>> readers;
  while (readers.size() < 30) readers.push_back(acquire(shared_lease("catalog")).lease().value());
  for (sim::Node& node : servers.nodes()) node.host().latency = 10ms;
  const auto releases = start([&] {
    for (; !readers.empty(); sleep_for(10ms)) readers.pop_back();
  });
  const auto begin = sim::now();
  EXPECT_TRUE(acquire(shared_lease("catalog")).lease());
  EXPECT_LT(sim::now() - begin, 100ms);
}

TEST_P(AsyncKinds, OneReleaseReportsAllNames) {
  auto guard = acquire(multi_lease("c", "b", "a")).lease();
  break_lease("b");
  std::optional<ReleaseOutcome> outcome;
  leases.release(std::move(guard).value(), into(outcome));
  EXPECT_EQ(loop.await(outcome), ReleaseOutcome::not_held);
  EXPECT_FALSE(info("a").held || info("c").held || loop.has_work());
}

TEST_P(AsyncKinds, NamesThatTheProgramNeverGetsAreFreedDespiteMinHold) {
  const LeaseGuard holder{other, "c"};
  const LeaseOptions options{.ttl = 3s, .wait = forever, .min_hold = 1h};
  std::optional<BasicAcquireResult<Async<MultiLeaseGuard>>> result;
  for (const bool starts_again : {false, true}) {
    std::stop_source stop;
    leases.try_acquire(multi_lease("a", "b", "c"), options, stop.get_token(), into(result));
    sleep_for(1s);
    const FencingToken first_fence = info("a").fence;
    if (starts_again) break_lease("b");
    sleep_for(5s);
    EXPECT_EQ(info("a").fence > first_fence, starts_again);
    stop.request_stop();
    EXPECT_EQ(testing_support::code_of(loop.await(result)), Errc::cancelled);
    EXPECT_FALSE(info("a").held || info("b").held);
  }
  leases.try_acquire(multi_lease("a", "b"), options, into(result));
  loop.take();
  EXPECT_FALSE(info("a").held || info("b").held);
}

}  // namespace
}  // namespace redlease::each_backend
