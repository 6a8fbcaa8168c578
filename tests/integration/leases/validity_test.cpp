// Tests that a holder never believes in a lease that may have ended on the server. Its deadline counts from before the
// request, and includes a margin for clock drift.
#include <thread>

#include "framework/clients/spy.hpp"
#include "framework/fixtures/leases.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class LeaseValidity : public EachTransport {
 protected:
  ManualClock clock;
  Spy spy;
  Client spied{spy.client(url, {.clock = &clock})};
};
INSTANTIATE_TEST_SUITE_P(Over, LeaseValidity, all_transports, transport_name);

TEST_P(LeaseValidity, ValidityCountsFromRequestNotReply) {
  FaultProxy proxy(url);
  Client slow(proxy.url());
  ASSERT_TRUE(reachable(slow));
  Faults late;
  late.down.delay = 150ms;
  proxy.on_newest(late);
  const Deadline before = LeaseClock::now();
  const Lease lease = acquire_lease(slow, key, with_op_timeout(3s));
  const Deadline after = LeaseClock::now();
  const Deadline counted_from = lease.deadline() - (30s - 300ms - 2ms);
  EXPECT_GE(counted_from, before);
  EXPECT_LE(counted_from, after - 150ms) << "counted from the reply";
}

TEST_P(LeaseValidity, RenewedValidityCountsFromRequest) {
  FaultProxy proxy(url);
  Client slow(proxy.url());
  Lease lease = acquire_lease(slow, key, with_op_timeout(3s));
  Faults late;
  late.down.delay = 150ms;
  proxy.on_newest(late);
  const Deadline before = LeaseClock::now();
  ASSERT_EQ(lease.renew(), RenewOutcome::renewed);
  const Deadline counted_from = lease.deadline() - (30s - 300ms - 2ms);
  EXPECT_GE(counted_from, before);
  EXPECT_LE(counted_from, LeaseClock::now() - 150ms);
}

TEST_P(LeaseValidity, TheHolderCountsLessThanTheServerByTheDriftMargin) {
  for (const double drift : {0.0, 0.01, 0.4}) {
    Client drifting(url, {.drift = drift});
    const Deadline before = LeaseClock::now();
    Lease lease = acquire_lease(drifting, key, with_op_timeout(1s, 10s));
    const auto margin = std::chrono::nanoseconds(static_cast<long long>(10e9 * drift)) + 2ms;
    EXPECT_GE(lease.deadline(), before + 10s - margin);
    EXPECT_LE(lease.deadline(), LeaseClock::now() + 10s - margin);
    const Millis mine = lease.remaining();
    const Millis theirs(raw.pttl(key));
    // Allow for some slack, because the server rounds the remaining time and was asked after the holder.
    EXPECT_LT(mine + std::chrono::duration_cast<Millis>(margin) - 1s, theirs);
    EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  }
}

TEST_P(LeaseValidity, LeaseWithNoTimeRemainingIsNotHeld) {
  Lease lease = acquire_lease(spied, key, with_op_timeout(1s, 10s));
  clock.advance(lease.deadline() - clock.now() - 1ns);
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(lease.loss(), std::nullopt);
  EXPECT_EQ(lease.remaining(), 0ms) << "rounded down";
  clock.advance(1ns);
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(lease.remaining(), 0ms);
  EXPECT_EQ(lease.loss(), LossCause::deadline);
}

TEST_P(LeaseValidity, RemainingOnlyFallsAndIsZeroAfterTheLoss) {
  Lease lease = acquire_lease(spied, key, with_op_timeout(1s, 10s));
  Millis last = lease.remaining();
  EXPECT_EQ(last, 10s - 100ms - 2ms);
  for (int i = 0; i < 120; ++i) {
    clock.advance(100ms);
    EXPECT_LE(lease.remaining(), last);
    last = lease.remaining();
  }
  EXPECT_EQ(last, 0ms);
}

TEST_P(LeaseValidity, HeldIsFalseBeforeTheFirstByteOfAReleaseLeaves) {
  Lease lease = acquire_lease(spied, key, with_op_timeout(1s));
  int releases = 0;
  spy.before = [&](std::string_view verb) {
    if (verb != "release") return;
    ++releases;
    EXPECT_FALSE(lease.held());
    EXPECT_EQ(lease.remaining(), 0ms);
  };
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_EQ(releases, 1);
  LeaseGuard guard(spied, key);
  spy.before = [&](std::string_view verb) {
    if (verb != "release") return;
    ++releases;
    EXPECT_FALSE(guard.held());
    EXPECT_FALSE(guard.owns());
  };
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_EQ(releases, 2);
}

TEST_P(LeaseValidity, GrantExpiredOnArrivalIsReleasedAndNotReturned) {
  spy.after = [&](std::string_view verb) {
    if (verb == "acquire") clock.advance(30s);
  };
  const Error error = error_of(spied.try_acquire<Lease>(key, with_op_timeout(1s)));
  EXPECT_EQ(error.code, Errc::timed_out);
  expect_helpful_error(error, key, spied.server());
  EXPECT_FALSE(raw.exists(key));
}

TEST_P(LeaseValidity, LateGrantThatCannotBeReleasedIsUnknown) {
  ASSERT_TRUE(reachable(spied));
  std::optional<ServerPause> stopped;
  spy.after = [&](std::string_view verb) {
    if (verb != "acquire") return;
    clock.advance(30s);
    stopped.emplace(server);
  };
  const Error error = unknown_of(spied.try_acquire<Lease>(key, with_op_timeout(500ms)));
  expect_helpful_error(error, key, spied.server());
  EXPECT_EQ(error.code, Errc::unknown_outcome);
  stopped.reset();
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }));
}

}  // namespace
}  // namespace redlease
