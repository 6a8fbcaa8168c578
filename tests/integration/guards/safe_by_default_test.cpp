// Tests that the shortest and most natural way to write a call is also the safe one. For example, acquire() returns a
// guard that is renewed, and a guard's stop token is stopped when the lease is released.
#include <atomic>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/each_backend.hpp"

namespace redlease::each_backend {
namespace {

using ShortestCall = EachBackend;
INSTANTIATE_TEST_SUITE_P(, ShortestCall, all_backends, backend_name);

TEST_P(ShortestCall, AcquireGivesAGuardThatIsRenewedOrThrows) {
  auto lease = client.acquire("job", {.ttl = 1s});
  sleep_for(5s);
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(thrown_by([&] { (void)other.acquire("job", {.wait = 2s}); }).outcome(), AcquireOutcome::busy);
  EXPECT_EQ(thrown_by([&] { (void)other.acquire<Lease>("job"); }).outcome(), AcquireOutcome::busy);
}

TEST_P(ShortestCall, TryAcquireGivesAGuardThatIsRenewed) {
  auto lease = client.try_acquire("job", {.ttl = 1s});
  ASSERT_TRUE(lease);
  sleep_for(5s);
  EXPECT_TRUE(lease->held());
  EXPECT_TRUE(info("job").held);
}

TEST_P(ShortestCall, ExpectedKeepsTheGuardOfATryAcquire) {
  const auto acquire = [](const Client& at) -> std::expected<LeaseGuard, Error> {
    return at.try_acquire("job", {.ttl = 1s});
  };
  {
    const auto lease = acquire(client);
    sleep_for(5s);
    EXPECT_TRUE(lease.value().held());
    const auto refused = acquire(other);
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, Errc::busy);
  }
  EXPECT_FALSE(info("job").held);
}

TEST_P(ShortestCall, TryAcquireWaitsAndCanBeStopped) {
  const auto expiring = other.acquire<Lease>("job", {.ttl = 2s});
  const auto waited = client.try_acquire("job", {.wait = 10s});
  EXPECT_TRUE(waited) << waited.error().detail;

  std::stop_source stop;
  const auto stopper = start([&] {
    sleep_for(1s);
    stop.request_stop();
  });
  const auto stopped = other.try_acquire("job", {.wait = forever}, stop.get_token());
  EXPECT_EQ(stopped.error().code, Errc::cancelled);
}

using WithoutTheLease = OneServer;

TEST_F(WithoutTheLease, AcquireThrowsIfThereIsNoServer) {
  servers.primary().kill();
  EXPECT_EQ(thrown_by([&] { (void)client.acquire("job"); }).outcome(), AcquireOutcome::unavailable);
}

TEST_F(WithoutTheLease, TokensStopAtTheReleaseButOnLostIsNotCalled) {
  std::atomic<bool> is_lost{false};
  const LeaseOptions options{.on_lost = [&](LossCause) { is_lost = true; }};
  const auto check = [&](auto guard) {
    const std::stop_token earlier = guard.stop_token();
    EXPECT_FALSE(earlier.stop_requested());
    EXPECT_EQ(guard.release(), ReleaseOutcome::released);
    EXPECT_TRUE(earlier.stop_requested());
    EXPECT_TRUE(guard.stop_token().stop_requested());
    EXPECT_EQ(guard.loss(), std::nullopt);
  };
  check(client.acquire("job", options));
  check(client.acquire(multi_lease("a", "b"), options));
  sleep_for(1min);
  EXPECT_FALSE(is_lost);
}

TEST_F(WithoutTheLease, FirstTokenAfterTheReleaseHasStopped) {
  auto guard = client.acquire("job");
  guard.release();
  EXPECT_TRUE(guard.stop_token().stop_requested());
}

TEST_F(WithoutTheLease, TokenStopsWhenItsGuardEndsButNotWhenItMoves) {
  std::optional<LeaseGuard> first = client.acquire("job");
  const std::stop_token token = first->stop_token();
  std::optional<LeaseGuard> second = std::exchange(first, std::nullopt);
  EXPECT_FALSE(token.stop_requested());
  second.reset();
  EXPECT_TRUE(token.stop_requested());
}

TEST_F(WithoutTheLease, TokenStopsAtAnAsynchronousRelease) {
  testing_support::AsyncCaller caller(client);
  AsyncGuard guard = caller.hold("job", {});
  const std::stop_token token = guard.stop_token();
  EXPECT_EQ(caller.release(std::move(guard)), ReleaseOutcome::released);
  EXPECT_TRUE(token.stop_requested());
}

TEST_F(WithoutTheLease, TokenStopsBeforeAnybodyElseCanHaveTheLease) {
  auto guard = client.acquire("job");
  bool was_still_held = false;
  const std::stop_callback look(guard.stop_token(), [&] { was_still_held = info("job").held; });
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_TRUE(was_still_held);
}

TEST_F(WithoutTheLease, StopCallbackMayDestroyTheGuardThatIsReleased) {
  auto guard = std::make_unique<LeaseGuard>(client.acquire("job"));
  const std::stop_callback destroy(guard->stop_token(), [&] { guard.reset(); });
  // The stop callback destroys the guard, which releases the lease first. So this call finds nothing to release.
  EXPECT_EQ(guard->release(), ReleaseOutcome::not_held);
  EXPECT_FALSE(guard);
  EXPECT_FALSE(info("job").held);
}

TEST_F(WithoutTheLease, StopCallbackOfTheOldLeaseDoesNotReleaseTheOneThatIsAssigned) {
  auto guard = client.acquire("old");
  const std::stop_callback release(guard.stop_token(), [&] { guard.release(); });
  guard = client.acquire("new");
  EXPECT_TRUE(guard.held());
  EXPECT_FALSE(info("old").held);
}

using NaturalCall = OneServer;

TEST_F(NaturalCall, GuardKeepsTheTtlOfTheLeaseThatItTakesOver) {
  const LeaseGuard guard{client, client.acquire<Lease>("job", {.ttl = 3s})};
  sleep_for(1min);
  EXPECT_TRUE(guard.held());
  EXPECT_LE(info("job").remaining, 3s);
}

TEST_F(NaturalCall, AsynchronousLabelOutlivesItsText) {
  std::string text = "the order of a customer with a long name";
  const LeaseOptions options{.label = text};
  text.assign(text.size(), '?');
  testing_support::AsyncCaller caller(client);
  const AsyncGuard guard = caller.hold("job", options);
  EXPECT_EQ(info("job").holders.at(0).label, "the order of a customer with a long name");
  EXPECT_THROW((void)caller.acquire("other", {.label = std::string(257, 'x')}), std::invalid_argument);
}

TEST_F(NaturalCall, LeaseOptionsServeAnAsynchronousCall) {
  std::vector<LossCause> losses;
  const LeaseOptions options{
      .ttl = 3s, .renew = false, .label = "nightly", .on_lost = [&](LossCause cause) { losses.push_back(cause); }};
  testing_support::AsyncCaller caller(client);
  const AsyncGuard guard = caller.hold("job", options);
  EXPECT_EQ(info("job").holders.at(0).label, "nightly");
  sleep_for(4s);
  EXPECT_FALSE(guard.held());
  EXPECT_EQ(losses, std::vector{LossCause::deadline});
}

TEST_F(NaturalCall, GuardHoldsAllNamesOfARange) {
  const std::set<std::string> names{"b", "a"};
  const MultiLeaseGuard guard{client, names};
  EXPECT_TRUE(info("a").held && info("b").held);
}

TEST_F(NaturalCall, JobWaitsForever) {
  const auto expiring = other.acquire<Lease>("job", {.ttl = 2s});
  const auto job = [](const LeaseGuard&, const RunRecord&) {};
  EXPECT_EQ(run_once(client, "job", {.period_id = "1"}, {.wait = forever}, job).outcome, OnceOutcome::succeeded);
}

TEST_F(NaturalCall, JobThatReturnsNothingHasSucceeded) {
  int runs = 0;
  const auto job = [&](const LeaseGuard&, const RunRecord&) { ++runs; };
  EXPECT_EQ(run_once(client, "job", {.period_id = "1"}, job).outcome, OnceOutcome::succeeded);
  EXPECT_EQ(run_once(client, "job", {.period_id = "1"}, job).outcome, OnceOutcome::succeeded_earlier);
  EXPECT_EQ(runs, 1);
}

TEST_F(NaturalCall, JobTakesOnlyTheArgumentsThatItNeeds) {
  int period = 0;
  const auto exit_code = [&](auto&& job) {
    return run_once(client, "job", {.period_id = std::to_string(++period)}, job).last_run.value().exit_code;
  };
  EXPECT_EQ(exit_code([] {}), 0);
  EXPECT_EQ(exit_code([](const auto& guard) { return guard.held() ? 1 : 0; }), 1);
  EXPECT_EQ(exit_code([](const auto&... all) { return static_cast<int>(sizeof...(all)); }), 2);
  EXPECT_EQ(exit_code([code = std::make_unique<int>(3)]() mutable { return *code; }), 3);
  EXPECT_EQ(exit_code(std::function<int()>([] { return 4; })), 4);
}

TEST_F(NaturalCall, EmptyJobUsesUpNoAttempt) {
  const std::function<void(const LeaseGuard&, const RunRecord&)> empty;
  int (*const null)(const LeaseGuard&, const RunRecord&) = nullptr;
  EXPECT_THROW((void)run_once(client, "job", {.period_id = "1"}, empty), std::invalid_argument);
  EXPECT_THROW((void)run_once(client, "job", {.period_id = "1"}, null), std::invalid_argument);
  EXPECT_FALSE(last_run(client, "job").value());
}

}  // namespace
}  // namespace redlease::each_backend
