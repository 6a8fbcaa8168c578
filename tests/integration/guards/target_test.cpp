// Tests that blocking and asynchronous calls accept the same targets (a name, a semaphore, a shared lease or several
// names), and give the same outcomes.
#include <optional>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/each_backend.hpp"
#include "framework/sim/kernel/network.hpp"

namespace redlease::each_backend {
namespace {

// These functions stand for a program's work. They accept guards from blocking and from asynchronous calls without
// being templates, and works_under() accepts every kind of guard.
bool works_under(const Guard& guard) { return guard.held() && guard.key().str() == "job"; }
FencingToken fence_under(const LeaseGuard& guard) { return guard.fencing_token(); }

struct Targets : OneServer {
  template <class Kind>
  BasicAcquireResult<Async<Kind>> acquire_async(const Target<Kind>& target, const LeaseOptions& options = {}) {
    std::optional<BasicAcquireResult<Async<Kind>>> result;
    caller.leases->try_acquire(target, options, testing_support::into(result));
    return caller.loop.await(result);
  }

  template <class Holder>
  void expect(AcquireOutcome outcome, BasicAcquireResult<Holder> result) {
    EXPECT_EQ(result.outcome(), outcome) << result.error().detail;
    EXPECT_EQ(result.busy() != nullptr, outcome == AcquireOutcome::busy);
    EXPECT_EQ(result.unavailable() != nullptr, outcome == AcquireOutcome::unavailable);
    EXPECT_EQ(!result.error().code, outcome == AcquireOutcome::acquired);
    EXPECT_EQ(result && works_under(*result), outcome == AcquireOutcome::acquired);
  }

  // Acquires each kind of target in three ways: with one try, with a wait, and asynchronously. Calls `prepare` before
  // each acquire, and expects `outcome` from all of them.
  void expect_from_all(AcquireOutcome outcome, const std::function<void()>& prepare) {
    const auto from_kind = [&](const auto& target) {
      prepare();
      expect(outcome, client.try_acquire(target));
      prepare();
      expect(outcome, client.try_acquire(target, {.wait = 100ms}));
      prepare();
      expect(outcome, acquire_async(target, {.wait = 100ms}));
    };
    from_kind(Target<LeaseGuard>("job"));
    from_kind(semaphore("job", {.limit = 2}));
    from_kind(shared_lease("job"));
    from_kind(multi_lease("other", "job"));
    from_kind(Target<Guard>(shared_lease("job")));
  }

  testing_support::AsyncCaller caller{client};
};

TEST_F(Targets, EachKindIsAcquiredAndReleasedByItsResult) {
  expect_from_all(AcquireOutcome::acquired, [&] { EXPECT_FALSE(info("job").held); });
}

TEST_F(Targets, EachKindIsBusyWithoutAnException) {
  const LeaseGuard holder{other, "job"};
  expect_from_all(AcquireOutcome::busy, [] {});
}

TEST_F(Targets, EachKindIsUnavailableWithoutAnException) {
  servers.primary().kill();
  expect_from_all(AcquireOutcome::unavailable, [] {});
}

TEST_F(Targets, EachKindIsUnknownWithoutAnExceptionAndIsWithdrawn) {
  const auto recover = [&] {
    sim::unblock(servers.primary().host(), sim::Host::current());
    sleep_for(5s);
    EXPECT_FALSE(info("job").held);
  };
  expect_from_all(AcquireOutcome::unknown, [&] {
    recover();
    EXPECT_TRUE(client.ping().has_value());
    sim::block(servers.primary().host(), sim::Host::current());
  });
  recover();
}

TEST_F(Targets, WorkTakesABlockingOrAnAsynchronousLeaseGuard) {
  FencingToken first{};
  if (const auto blocking = client.try_acquire("job")) first = fence_under(*blocking);
  EXPECT_EQ(first, info("job").fence);
  const AsyncResult async = caller.acquire("job", {});
  EXPECT_GT(fence_under(*async), first);
}

TEST_F(Targets, LeaseOfASemaphoreIsRenewedOnlyOnRequest) {
  const Target<Lease> gpu = semaphore("gpu", {.limit = 2});
  Lease renewed = client.acquire<Lease>(gpu, {.ttl = 3s}), expired = client.acquire<Lease>(gpu, {.ttl = 3s});
  const auto third = client.try_acquire<Lease>(gpu);
  ASSERT_NE(third.busy(), nullptr);
  EXPECT_EQ(third.busy()->shares, 2U);
  sleep_for(2s);
  EXPECT_EQ(renewed.renew(), RenewOutcome::renewed);
  sleep_for(2s);
  EXPECT_TRUE(renewed.held() && !expired.held());
  EXPECT_EQ(info("gpu").holders.size(), 1U);
  EXPECT_THROW((void)LeaseGuard(client, std::move(renewed)), std::invalid_argument);
  EXPECT_FALSE(info("gpu").held);
}
static_assert(!std::is_convertible_v<Target<MultiLeaseGuard>, Target<Lease>> &&
              !std::is_convertible_v<Target<SemaphoreGuard>, Target<LeaseGuard>>);

TEST_F(Targets, CancelFreesAllNamesDespiteMinHold) {
  Guard guard{client, multi_lease("a", "b"), {.min_hold = 20s}};
  EXPECT_EQ(guard.cancel(), ReleaseOutcome::released);
  EXPECT_FALSE(guard.owns() || info("a").held || info("b").held);
  guard = Guard(client, "a", {.min_hold = 20s});
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_EQ(guard.cancel(), ReleaseOutcome::not_held);
  EXPECT_TRUE(info("a").held) << "work that has ended keeps its min_hold";
}

TEST_F(Targets, GrantsTellTheStateOfEachName) {
  const MultiLeaseGuard guard{client, {"b", "a"}, {.ttl = 3s}};
  break_lease("b");
  sleep_for(2s);
  const std::vector<Guard::Grant> grants = guard.grants();
  ASSERT_EQ(grants.size(), 2U);
  EXPECT_EQ(grants[0].key.str() + grants[1].key.str(), "ab");
  EXPECT_EQ(grants[0].token, guard.token());
  EXPECT_NE(grants[1].token, guard.token());
  EXPECT_EQ(FencingToken{grants[1].fence}, guard.fencing_token("b"));
  EXPECT_GT(grants[0].deadline, grants[1].deadline);
  EXPECT_FALSE(grants[0].loss || grants[0].slot);
  EXPECT_EQ(grants[1].loss, LossCause::gone);

  const Guard first{client, semaphore("gpu", {.limit = 2})}, second{client, semaphore("gpu", {.limit = 2})};
  EXPECT_EQ(second.grants().at(0).slot, 1U);
}

}  // namespace
}  // namespace redlease::each_backend
