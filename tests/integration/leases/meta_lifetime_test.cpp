// Tests that the helper key `meta`, which stores a lease's fence and describes its grant, lasts for as long as the
// lease is held.
#include <optional>

#include "framework/fixtures/each_backend.hpp"
#include "framework/servers/raw_client.hpp"

namespace redlease::each_backend {
namespace {

struct MetaLifetime : OneServer {
  void expect_meta_outlasts_lease() {
    sleep_for(10ms);
    EXPECT_GT(raw.pttl("job"), 0);
    EXPECT_GT(raw.pttl("job:{job}lease:meta"), raw.pttl("job"));
  }

  RawClient raw{url};
  const Client forgetful{url, {.fence_retention = 1s}};
};

TEST_F(MetaLifetime, LeaderStaysKnownAfterTheScriptsWereFlushed) {
  const LeaseGuard leader{client, "job", {.label = "10.0.0.7"}};
  sleep_for(6min);
  raw.command({"SCRIPT", "FLUSH"});
  sleep_for(30min);
  const Leader known = current_leader(other, "job").value().value();
  EXPECT_EQ(known.label, "10.0.0.7");
  EXPECT_EQ(known.term, leader.fencing_token());
}

// After each flush, another Client loads renew.lua again. So the renewal under test gets no NOSCRIPT that would reveal
// the flush, although the script that extends `meta` is still missing.
TEST_F(MetaLifetime, NoRenewalMissesMetaAfterTheScriptsWereFlushed) {
  auto lease = forgetful.acquire<Lease>("job");
  for (int i = 0; i < 2; ++i) {
    sleep_for(20s);
    raw.command({"SCRIPT", "FLUSH"});
    ASSERT_EQ(other.acquire<Lease>("another").renew(), RenewOutcome::renewed);
    ASSERT_EQ(lease.renew(), RenewOutcome::renewed);
    expect_meta_outlasts_lease();
  }
}

TEST_F(MetaLifetime, GuardThatWasHandedOverWithAShorterRetention) {
  const auto stuck = other.acquire<Lease>("job");
  std::optional<LeaseGuard> next;
  auto waiter = start([&] { next.emplace(client.acquire("job", {.wait = 5s})); });
  ASSERT_TRUE(forgetful.break_lease("job").value());
  waiter.join();
  sleep_for(1min);
  expect_meta_outlasts_lease();
}

TEST_F(MetaLifetime, LeaseThatWasHandedOverWithAShorterRetention) {
  auto first = forgetful.acquire<Lease>("job");
  std::optional<Lease> next;
  auto waiter = start([&] { next.emplace(client.acquire<Lease>("job", {.wait = 5s})); });
  first.release();
  waiter.join();
  sleep_for(20s);
  ASSERT_EQ(next->renew(), RenewOutcome::renewed);
  expect_meta_outlasts_lease();
}

TEST_F(MetaLifetime, GuardThatTookOverWithALongerTtl) {
  const LeaseGuard guard{client, client.acquire<Lease>("job"), {.ttl = 24h}};
  expect_meta_outlasts_lease();
}

TEST_F(MetaLifetime, LeaseThatWasRenewedWithALongerTtl) {
  auto lease = client.acquire<Lease>("job");
  ASSERT_EQ(lease.renew(24h), RenewOutcome::renewed);
  expect_meta_outlasts_lease();
}

TEST_F(MetaLifetime, ReaderThatIsJoinedByOneWithAShorterRetention) {
  const SharedLeaseGuard reader{client, "job"};
  forgetful.acquire(shared_lease("job")).release();
  sleep_for(1min);
  expect_meta_outlasts_lease();
}

}  // namespace
}  // namespace redlease::each_backend
