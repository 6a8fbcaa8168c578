// Tests that a release and a renewal compare the owner token on the server. They must neither change another holder's
// key nor bring back a key that is gone.
#include <thread>

#include "framework/fixtures/leases.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class TokenComparison : public EachTransport {};
INSTANTIATE_TEST_SUITE_P(Over, TokenComparison, all_transports, transport_name);

TEST_P(TokenComparison, DestructorLeavesNextHolderAlone) {
  {
    const Lease replaced = acquire_lease(client, key);
    raw.command({"SET", key, "another", "PX", "60000"});
  }
  EXPECT_EQ(raw.get(key), "another");
}

TEST_P(TokenComparison, RenewalDistinguishesGoneFromTaken) {
  Lease gone = acquire_lease(client, key);
  raw.del(key);
  EXPECT_EQ(gone.renew(), RenewOutcome::lost);
  EXPECT_EQ(gone.loss(), LossCause::gone);
  EXPECT_FALSE(gone.held());
  EXPECT_FALSE(raw.exists(key)) << "resurrected";
  EXPECT_EQ(gone.last_error().code, Errc::lost);
  expect_helpful_error(gone.last_error(), key, "");

  Lease replaced = acquire_lease(client, key);
  // A renewal never shortens a key's life, so only an expiry below our ttl of 30 s can show a wrong one.
  raw.command({"SET", key, "another", "PX", "20000"});
  EXPECT_EQ(replaced.renew(), RenewOutcome::lost);
  EXPECT_EQ(replaced.loss(), LossCause::taken);
  EXPECT_FALSE(replaced.held());
  EXPECT_EQ(raw.get(key), "another");
  EXPECT_LE(raw.pttl(key), 20'000);
  EXPECT_EQ(replaced.renew(), RenewOutcome::lost) << "lost once, lost for good";
  EXPECT_EQ(replaced.loss(), LossCause::taken);
}

TEST_P(TokenComparison, ReleaseDistinguishesGoneFromTaken) {
  Lease gone = acquire_lease(client, key);
  raw.del(key);
  EXPECT_EQ(gone.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(gone.loss(), LossCause::gone);
  EXPECT_EQ(gone.last_error().code, Errc::lost);
  EXPECT_TRUE(contains(gone.last_error().detail, "no longer has it")) << gone.last_error().detail;
  expect_helpful_error(gone.last_error(), key, "");
  Lease replaced = acquire_lease(client, key);
  raw.command({"SET", key, "another", "PX", "60000"});
  EXPECT_EQ(replaced.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(replaced.loss(), LossCause::taken);
  EXPECT_TRUE(contains(replaced.last_error().detail, "another holds it")) << replaced.last_error().detail;
  EXPECT_EQ(raw.get(key), "another");
}

TEST_P(TokenComparison, AnotherTypeOfKeyCountsAsTaken) {
  for (const bool by_renewal : {true, false}) {
    Lease lease = acquire_lease(client, key);
    raw.del(key);
    raw.command({"HSET", key, "field", "value"});
    if (by_renewal) {
      EXPECT_EQ(lease.renew(), RenewOutcome::lost);
    } else {
      EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
    }
    EXPECT_EQ(lease.loss(), LossCause::taken);
    EXPECT_FALSE(lease.held());
    EXPECT_EQ(raw.command({"HGET", key, "field"}).text, "value");
    raw.del(key);
  }
}

TEST_P(TokenComparison, PersistedKeyRegainsExpiry) {
  Lease lease = acquire_lease(client, key, with_op_timeout(500ms, 10s));
  raw.command({"PERSIST", key});
  ASSERT_EQ(raw.pttl(key), -1);
  ASSERT_EQ(lease.renew(), RenewOutcome::renewed);
  EXPECT_GT(raw.pttl(key), 0);
  EXPECT_LE(raw.pttl(key), 10'000);
}

TEST_P(TokenComparison, EarlyExpiryByServerClockIsALoss) {
  Lease lease = acquire_lease(client, key, with_op_timeout(10s));
  raw.command({"PEXPIREAT", key, "1"});
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_EQ(lease.loss(), LossCause::gone);
}

TEST_P(TokenComparison, ScriptsMayBeFlushedBetweenAnyTwoCalls) {
  const auto flush = [&] { raw.command({"SCRIPT", "FLUSH"}); };
  for (int i = 0; i < 5; ++i) {
    flush();
    Lease lease = acquire_lease(client, key, with_op_timeout(10s));
    flush();
    EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key, with_op_timeout(10s))), AcquireOutcome::busy);
    flush();
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
    flush();
    EXPECT_TRUE(client.inspect(key).value().held);
    flush();
    Lease adopted = client.adopt(key, lease.token(), with_op_timeout(10s));
    EXPECT_EQ(adopted.renew(), RenewOutcome::renewed);
    EXPECT_EQ(adopted.fencing_token(), lease.fencing_token());
    flush();
    EXPECT_EQ(lease.release(), ReleaseOutcome::released) << lease.last_error().detail;
    flush();
    EXPECT_EQ(adopted.release(), ReleaseOutcome::not_held);
    flush();
    EXPECT_FALSE(client.break_lease(key).value());
    flush();
    EXPECT_TRUE(fenced_set(client, key + "-resource", "v", FencingToken{1}).has_value());
  }
}

}  // namespace
}  // namespace redlease
