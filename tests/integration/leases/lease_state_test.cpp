// Tests each row of the table of states in lease.hpp, and what a Lease's accessors return in each state.
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/monitor.hpp"
#include "redlease/metrics.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class LeaseStates : public ::testing::Test {
 protected:
  Lease held() { return acquire_lease(client, key, with_op_timeout(500ms)); }
  void pass_deadline(const Lease& lease) { clock.advance(lease.deadline() - clock.now()); }
  // Returns how many requests the server has received since the last call. Tests also call it to reset the count.
  std::size_t requests() {
    std::size_t count = 0;
    for (const auto& line : monitor.lines()) count += !line.by_script();
    monitor.clear();
    return count;
  }

  RedisServer& server{shared_server()};
  RawClient raw{server.url()};
  const std::string key{fresh_key()};
  ManualClock clock;
  Client client{server.unix_url(), {.clock = &clock}};
  Monitor monitor{server.url()};
};

TEST_F(LeaseStates, HeldLeaseRenewsAndReleases) {
  Lease lease = held();
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(lease.loss(), std::nullopt);
  EXPECT_EQ(lease.key().str(), key);
  EXPECT_FALSE(lease.last_error().code);
  for (int i = 0; i < 10; ++i) {
    clock.advance(1s);
    const Deadline before = lease.deadline();
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
    EXPECT_GT(lease.deadline(), before);
  }
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(LeaseStates, HeldLeaseIsLostAtDeadline) {
  Lease lease = held();
  pass_deadline(lease);
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(lease.loss(), LossCause::deadline);
  requests();
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_EQ(lease.last_error().code, Errc::lost);
  EXPECT_EQ(requests(), 0U);
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  EXPECT_FALSE(raw.exists(key)) << "it is still released on the server";
  EXPECT_EQ(lease.loss(), LossCause::deadline);
  EXPECT_TRUE(contains(lease.last_error().detail, "deadline passed")) << lease.last_error().detail;
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
}

TEST_F(LeaseStates, DestructorReleasesLeasePastItsDeadline) {
  {
    const Lease lease = held();
    pass_deadline(lease);
  }
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(LeaseStates, AdoptedLeaseIsHeldOnlyAfterRenewal) {
  Lease giver = held();
  giver.abandon();
  EXPECT_FALSE(giver.held());
  EXPECT_EQ(giver.release(), ReleaseOutcome::not_held);
  requests();
  Lease lease = client.adopt(key, giver.token(), with_op_timeout(500ms));
  EXPECT_EQ(requests(), 0U) << "adopt sends nothing";
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(lease.loss(), std::nullopt);
  EXPECT_EQ(lease.fencing_token(), std::nullopt);
  EXPECT_EQ(lease.remaining(), 0ms);
  clock.advance(24h);
  EXPECT_EQ(lease.loss(), std::nullopt) << "time does nothing to it";
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(lease.fencing_token(), giver.fencing_token());
  EXPECT_EQ(lease.token(), giver.token());
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
}

TEST_F(LeaseStates, DroppedAdoptedLeaseReleasesNothing) {
  Lease giver = held();
  giver.abandon();
  requests();
  {
    const Lease lease = client.adopt(key, giver.token());
  }
  EXPECT_EQ(requests(), 0U);
  EXPECT_EQ(raw.get(key), giver.token().str());
}

TEST_F(LeaseStates, ReleaseOfAdoptedLeaseReportsServerOutcome) {
  Lease giver = held();
  giver.abandon();
  EXPECT_EQ(client.adopt(key, OwnerToken("another")).release(), ReleaseOutcome::not_held);
  EXPECT_EQ(client.adopt(key, giver.token()).release(), ReleaseOutcome::released);
  EXPECT_EQ(client.adopt(key, giver.token()).release(), ReleaseOutcome::not_held);
}

TEST_F(LeaseStates, LeaseAdoptedWithWrongTokenIsLostAtFirstRenewal) {
  Lease owner = held();
  Lease taken = client.adopt(key, OwnerToken("another"));
  EXPECT_EQ(taken.renew(), RenewOutcome::lost);
  EXPECT_EQ(taken.loss(), LossCause::taken);
  EXPECT_FALSE(taken.held());
  EXPECT_EQ(taken.fencing_token(), std::nullopt);
  Lease gone = client.adopt(key + "free", OwnerToken("another"));
  EXPECT_EQ(gone.renew(), RenewOutcome::lost);
  EXPECT_EQ(gone.loss(), LossCause::gone);
  EXPECT_EQ(owner.renew(), RenewOutcome::renewed);
}

TEST_F(LeaseStates, FailedAdoptionIsNotCountedAsLoss) {
  Lease owner = held();
  const auto metrics = std::make_shared<Metrics>();
  Client other(server.unix_url(), {.observer = metrics});
  EXPECT_EQ(other.adopt(key, OwnerToken("another")).renew(), RenewOutcome::lost);
  EXPECT_EQ(other.adopt(key + "free", OwnerToken("another")).renew(), RenewOutcome::lost);
  const MetricsSnapshot seen = metrics->snapshot();
  EXPECT_EQ(seen.held, 0U);
  EXPECT_EQ(seen.lost_taken + seen.lost_gone, 0U);
}

TEST_F(LeaseStates, LostLeaseSendsNoMoreRequests) {
  Lease lease = held();
  raw.del(key);
  ASSERT_EQ(lease.renew(), RenewOutcome::lost);
  const Lease next = held();
  requests();
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(lease.loss(), LossCause::gone);
  EXPECT_EQ(requests(), 0U);
  EXPECT_TRUE(next.held());
}

TEST_F(LeaseStates, ReleasedLeaseIsNeitherHeldNorLost) {
  Lease lease = held();
  ASSERT_EQ(lease.release(), ReleaseOutcome::released);
  requests();
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(lease.loss(), std::nullopt);
  EXPECT_EQ(lease.remaining(), 0ms);
  pass_deadline(lease);
  EXPECT_EQ(lease.loss(), std::nullopt) << "what was released is not lost";
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(requests(), 0U);
}

TEST_F(LeaseStates, SecondReleaseLeavesNextHolderAlone) {
  Lease lease = held();
  lease.release();
  const Lease next = held();
  EXPECT_FALSE(lease.last_error().code);
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_TRUE(contains(lease.last_error().detail, "was released")) << lease.last_error().detail;
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  EXPECT_TRUE(contains(lease.last_error().detail, "was released")) << lease.last_error().detail;
  lease.abandon();
  EXPECT_EQ(raw.get(key), next.token().str());
}

TEST_F(LeaseStates, MovedFromLeaseIsEmpty) {
  Lease lease = held();
  Lease moved = std::move(lease);
  EXPECT_FALSE(lease.held());  // NOLINT(bugprone-use-after-move): that it is empty is the point
  EXPECT_EQ(lease.remaining(), 0ms);
  EXPECT_EQ(lease.loss(), std::nullopt);
  EXPECT_EQ(lease.fencing_token(), std::nullopt);
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  EXPECT_FALSE(lease.last_error().code);
  lease.abandon();
  EXPECT_TRUE(moved.held());
  EXPECT_THROW((void)LeaseGuard(client, std::move(lease)), LeaseLost);
}

TEST_F(LeaseStates, MoveAssignmentReleasesPreviousLease) {
  Lease lease = held();
  Lease other = acquire_lease(client, key + "other");
  lease = std::move(other);
  EXPECT_FALSE(raw.exists(key));
  EXPECT_EQ(lease.key().str(), key + "other");
  EXPECT_TRUE(lease.held());
  Lease& itself = lease;
  lease = std::move(itself);
  EXPECT_TRUE(lease.held());
  EXPECT_TRUE(raw.exists(key + "other"));
}

TEST_F(LeaseStates, TakingLeaseFromResultLeavesEmptyLease) {
  auto result = client.try_acquire<Lease>(key);
  const std::optional<Lease> first = std::move(result).lease();
  ASSERT_TRUE(first && first->held());
  // NOLINTNEXTLINE(bugprone-use-after-move): that nothing is left is the point
  std::optional<Lease> second = std::move(result).lease();
  ASSERT_TRUE(second);
  EXPECT_FALSE(second->held());
  EXPECT_EQ(second->release(), ReleaseOutcome::not_held);
  EXPECT_TRUE(raw.exists(key));
}

}  // namespace
}  // namespace redlease
