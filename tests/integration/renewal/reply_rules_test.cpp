// What a reply means to a lease, and what happens to leases that are past their deadlines. The test says when the
// backend replies, and what time it is.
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

  std::atomic<int> begun{0}, executed{0};  // renewals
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

// The holder may have seen the deadline pass since the Renewer last read the clock.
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

// More leases than one step can signal. Their renewals are stalled until all deadlines have passed.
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

}  // namespace
}  // namespace redlease
