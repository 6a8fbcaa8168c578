// Tests Lease::renew(ttl), which is for a holder that learns only after the acquire how long it needs the lease.
#include "framework/fixtures/each_backend.hpp"

namespace redlease::each_backend {
namespace {

using RenewWithTtl = EachBackend;
INSTANTIATE_TEST_SUITE_P(, RenewWithTtl, all_backends, backend_name);

TEST_P(RenewWithTtl, LongerTtlAppliesOnceAndKeepsTheFence) {
  auto lease = client.acquire<Lease>("job", {.ttl = 10s});
  ASSERT_EQ(lease.renew(10min), RenewOutcome::renewed);
  EXPECT_LE(lease.remaining(), 594s) << "the margin for drift grows with the ttl";
  sleep_for(593s);
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(info("job").holders.at(0).fence, lease.fencing_token());
  ASSERT_EQ(lease.renew(), RenewOutcome::renewed);
  sleep_for(11s);
  EXPECT_FALSE(lease.held() || info("job").held);
  EXPECT_EQ(lease.renew(10min), RenewOutcome::lost);
}

TEST_P(RenewWithTtl, NoRenewalShortensTheLease) {
  auto lease = client.acquire<Lease>("job");
  ASSERT_EQ(lease.renew(10min), RenewOutcome::renewed);
  const Deadline deadline = lease.deadline();
  EXPECT_EQ(lease.renew(1s), RenewOutcome::renewed);
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  EXPECT_EQ(lease.deadline(), deadline);
  EXPECT_GT(info("job").remaining, 9min);
}

TEST_P(RenewWithTtl, GuardThatTakesOverALongLeaseKeepsItsDeadlineAndNoticesABreakWithinItsOwnTtl) {
  for (const std::optional<Millis> max_hold : {std::optional<Millis>(), std::optional<Millis>(5min)}) {
    auto lease = client.acquire<Lease>("job", {.ttl = 10min});
    const LeaseGuard guard{client, std::move(lease), {.ttl = 3s, .max_hold = max_hold}};
    const Deadline deadline = guard.deadline();
    EXPECT_GT(deadline, LeaseClock::now() + 4min);
    sleep_for(1min);
    EXPECT_EQ(guard.deadline(), deadline);
    EXPECT_GT(info("job").remaining, 8min);
    break_lease("job");
    sleep_for(1500ms);
    EXPECT_EQ(guard.loss(), LossCause::gone);
  }
}

using RenewWithTtlAtServer = OneServer;

TEST_F(RenewWithTtlAtServer, GuardThatTakesOverALongLeaseOutlastsAnOutageOfManyTtls) {
  const LeaseGuard guard{client, client.acquire<Lease>("job", {.ttl = 10min}), {.ttl = 3s}};
  sleep_for(5s);
  servers.primary().host().pause();
  sleep_for(2min);
  servers.primary().host().resume();
  sleep_for(10min);
  EXPECT_TRUE(guard.held());
}

TEST_F(RenewWithTtlAtServer, TtlOutOfBoundsIsRefused) {
  auto lease = client.acquire<Lease>("job");
  for (const Millis ttl : {Millis(9), Millis(25h), Millis::max(), Millis::min()})
    EXPECT_TRUE(
        contains(thrown_by<std::invalid_argument>([&] { (void)lease.renew(ttl); }).what(), "\"job\": ttl must be"));
  EXPECT_TRUE(lease.held());
}

TEST_F(RenewWithTtlAtServer, FailedReleaseIsRepeatedForTheLongerTtl) {
  auto lease = client.acquire<Lease>("job", {.ttl = 3s});
  ASSERT_EQ(lease.renew(10min), RenewOutcome::renewed);
  servers.primary().kill();
  EXPECT_NE(lease.release(), ReleaseOutcome::released);
  sleep_for(1min);
  servers.primary().restart(sim::Node::Data::kept);
  sleep_for(10s);
  EXPECT_FALSE(info("job").held);
  EXPECT_EQ(metrics->snapshot().withdrawn, 1U);
}

// Each server in turn loses the key, and a renewal with a short ttl restores it. So only restored keys are left when
// the holder stops renewing.
TEST(RenewWithTtlAtQuorum, KeyThatAShortRenewalRestoresLastsUntilTheLongDeadline) {
  BackendUnderTest quorum("quorum");
  auto lease = quorum.client.acquire<Lease>("job", {.ttl = 10min});
  for (sim::Node& node : quorum.servers.nodes()) {
    sleep_for(100ms);
    node.redis().command({"DEL", "job"});
    ASSERT_EQ(lease.renew(3s), RenewOutcome::renewed);
  }
  sleep_for(9min);
  ASSERT_TRUE(lease.held());
  EXPECT_EQ(testing_support::outcome_of(quorum.other.try_acquire("job")), AcquireOutcome::busy);
}

TEST(RenewWithTtlAtQuorum, TtlBeyondTheQuarantineIsRefused) {
  const BackendUnderTest quorum("quorum");
  sleep_for(2min);
  auto lease = Client(quorum.url).acquire<Lease>("job");
  EXPECT_EQ(lease.renew(10min), RenewOutcome::unavailable);
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "quarantine", lease.last_error().detail);
  EXPECT_LT(lease.remaining(), 30s);
}

}  // namespace
}  // namespace redlease::each_backend
