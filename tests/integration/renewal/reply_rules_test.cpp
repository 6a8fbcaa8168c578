// Tests how the Renewer handles late replies, and leases whose deadlines have passed. The tests decide when the backend
// replies, and most of them also control the clock.
#include "framework/clients/spy.hpp"
#include "framework/fixtures/renewal.hpp"
#include "framework/polled_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class RenewerRules : public ::testing::Test {
 protected:
  RenewerRules() {
    spy.stalls_renewals = true;
    spy.before = [this](std::string_view verb) { begun += verb == "renew"; };
    spy.after = [this](std::string_view verb) { executed += verb == "renew"; };
  }

  std::atomic<int> begun{0}, executed{0};  // how many renewals the backend has begun, and has executed
  PolledClock clock;
  Spy spy;
  const std::shared_ptr<RenewerEvents> events{std::make_shared<RenewerEvents>()};
  Client client{spy.client("memory:", {.observer = events, .clock = &clock})};
  const LeaseOptions options{.ttl = 100s, .op_timeout = 20s};
};

TEST_F(RenewerRules, ReplyForEndedLeaseIsNotAppliedToNext) {
  std::optional<LeaseGuard> former(acquire_guard(client, "former", options));
  clock.advance(40s);
  ASSERT_TRUE(eventually([&] { return begun == 1; }));
  former.reset();
  const LeaseGuard next = acquire_guard(client, "next", options);
  spy.stalls_renewals = false;
  clock.advance(40s);
  EXPECT_TRUE(eventually([&] { return events->renewals == 1; }));
  EXPECT_TRUE(next.held());
}

TEST_F(RenewerRules, ReleaseCancelsQueuedRenewal) {
  LeaseGuard first = acquire_guard(client, "first", options), second = acquire_guard(client, "second", options);
  clock.advance(40s);
  ASSERT_TRUE(eventually([&] { return begun == 2; }));
  for (LeaseGuard* guard : {&first, &second}) ASSERT_EQ(guard->release(), ReleaseOutcome::released);
  const LeaseGuard next = acquire_guard(client, "next", options);
  spy.stalls_renewals = false;
  clock.advance(40s);
  ASSERT_TRUE(eventually([&] { return events->renewals == 1; }));
  // A stalled renewal takes a few milliseconds to notice that it may go on, so the new one may have overtaken it.
  EXPECT_FALSE(eventually([&] { return executed > 1; }, 200ms));
}

// The deadline passes while the renewal is in flight. The Renewer must read the clock again when it gets the reply,
// because the holder may already have seen that the lease is lost.
TEST_F(RenewerRules, ReplyNearDeadlineIsJudgedWhenRead) {
  spy.stalls_renewals = false;
  spy.after = [this](std::string_view verb) {
    if (verb == "renew") clock.advance(60s);
  };
  const LeaseGuard guard = acquire_guard(client, "lease", options);
  clock.advance(40s);
  EXPECT_TRUE(eventually([&] { return events->losses == 1; }));
  EXPECT_EQ(events->renewals, 0);
}

// There are more leases here than the Renewer can declare lost in one step of its loop. Their renewals are stalled
// until all deadlines have passed.
TEST_F(RenewerRules, NothingIsRenewedPastItsDeadlineWhileLossesAreSignalled) {
  std::vector<LeaseGuard> guards;
  for (int i = 0; i < 600; ++i) guards.push_back(acquire_guard(client, "lease " + std::to_string(i), options));
  clock.advance(40s);
  ASSERT_TRUE(eventually([&] { return begun > 0; }));
  clock.advance(60s);
  ASSERT_TRUE(eventually([&] { return events->losses == 600; }));
  spy.stalls_renewals = false;
  ASSERT_TRUE(eventually([&] { return events->withdrawn > 0; }, 30s));
  EXPECT_EQ(executed, 0);
}

// These tests run in virtual time, where a sleep ends at a known point between two steps of the Renewer.
using RenewerSteps = RenewerRules;

// Most of the leases are still waiting for their turn to be renewed when all deadlines pass. The Renewer needs several
// steps to declare so many leases lost, and must not renew any of them in between.
TEST_F(RenewerSteps, NoRenewalBeginsPastItsDeadlineWhenAStepReachesItsWorkLimit) {
  std::vector<LeaseGuard> guards;
  for (int i = 0; i < 500; ++i) guards.push_back(acquire_guard(client, "lease " + std::to_string(i), options));
  clock.advance(40s);
  ASSERT_TRUE(eventually([&] { return begun > 0; }));
  // Let the Renewer finish the step that has begun these renewals. Its next step is not due yet.
  sleep_for(1ms);
  const int begun_in_time = begun;
  ASSERT_LT(begun_in_time, 200);
  clock.advance(60s);
  ASSERT_TRUE(eventually([&] { return events->losses == 500; }));
  EXPECT_EQ(begun, begun_in_time);
}

// A guard takes over a lease that is so old that its first renewal is due at once. These tests use the real Clock,
// because only then does the Renewer work with its loop's cached time.
class RenewalThread : public ::testing::Test {
 protected:
  LeaseGuard guard_with_time_left(Millis left) {
    Lease lease = acquire_lease(client, "lease", {.ttl = 10s});
    sleep_for(lease.deadline() - LeaseClock::now() - left);
    return {client, std::move(lease)};
  }
  // Delays the renewal thread after it has got a reply, and before it has applied that reply to the lease.
  void delay_after_reply(Millis delay) {
    spy.after = [delay](std::string_view verb) {
      if (verb == "renew") sleep_for(delay);
    };
  }

  Spy spy;
  Client client{spy.client("memory:")};
};

// A thread of the program may have a low priority, and would hold up all renewals while it did the Renewer's work.
TEST_F(RenewalThread, ThreadThatCreatesAGuardSendsNoRenewal) {
  std::atomic<std::thread::id> sender{};
  spy.before = [&](std::string_view verb) {
    if (verb == "renew") sender = std::this_thread::get_id();
  };
  const LeaseGuard keeps_the_renewer_running = acquire_guard(client, "other", {.ttl = 1h});
  const LeaseGuard guard = guard_with_time_left(2s);
  ASSERT_TRUE(eventually([&] { return sender.load() != std::thread::id{}; }));
  EXPECT_NE(sender.load(), std::this_thread::get_id());
}

TEST_F(RenewalThread, ReplyThatIsAppliedJustAfterTheDeadlineExtendsNothing) {
  delay_after_reply(40ms);
  const LeaseGuard guard = guard_with_time_left(20ms);
  sleep_for(100ms);
  EXPECT_EQ(guard.loss(), LossCause::deadline);
}

// The reply to a renewal arrives well before the deadline, but is applied only after it. In between, the holder calls
// held(), and the late reply must not change that answer.
TEST_F(RenewalThread, LeaseThatWasSeenAsLostIsNeverHeldAgain) {
  delay_after_reply(3s);
  const LeaseGuard guard = guard_with_time_left(1s);
  sleep_for(2s);
  const bool was_held = guard.held();
  sleep_for(2s);
  EXPECT_EQ(guard.held(), was_held);
}

}  // namespace
}  // namespace redlease
