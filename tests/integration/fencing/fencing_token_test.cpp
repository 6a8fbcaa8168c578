// Tests that each grant of a name gets a higher fencing token than the one before, and that fenced_set() uses the token
// to reject a former holder.
#include <thread>

#include "framework/fixtures/leases.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class FencingTokens : public EachTransport {
 protected:
  std::uint64_t grant(Client& by) {
    Lease lease = lease_of(by.try_acquire<Lease>(key, {.ttl = 30s, .wait = 10s, .op_timeout = 10s}));
    EXPECT_EQ(lease.release(), ReleaseOutcome::released);
    return fence_of(lease);
  }
};
INSTANTIATE_TEST_SUITE_P(Over, FencingTokens, all_transports, transport_name);

constexpr std::uint64_t highest = (std::uint64_t{1} << 53) - 2;

TEST_P(FencingTokens, FenceGrowsAcrossReleaseExpiryBreakFlushAndHelperLoss) {
  std::uint64_t last = 0;
  const auto expect_grown = [&](const char* through) {
    const std::uint64_t next = grant(client);
    EXPECT_GT(next, last) << through;
    last = next;
  };
  for (int round = 0; round < 3; ++round) {
    expect_grown("release");
    {
      Lease lease = acquire_lease(client, key, with_op_timeout(100ms, 300ms));
      EXPECT_GT(fence_of(lease), last);
      last = fence_of(lease);
      lease.abandon();
    }
    expect_grown("expiry");
    {
      const Lease lease = acquire_lease(client, key);
      last = fence_of(lease);
      EXPECT_TRUE(client.break_lease(key).value());
    }
    expect_grown("break");
    raw.flushall();
    expect_grown("FLUSHALL");
    EXPECT_TRUE(raw.del(meta_key_of(key)));
    expect_grown("deletion of the helper key");
  }
}

TEST_P(FencingTokens, FenceGrowsAcrossRestartWithoutPersistence) {
  RedisServer mortal;
  Client of_mortal(url_of(mortal));
  std::uint64_t last = grant(of_mortal);
  for (int i = 0; i < 3; ++i) {
    mortal.restart();
    const std::uint64_t next = grant(of_mortal);
    EXPECT_GT(next, last);
    last = next;
  }
}

TEST_P(FencingTokens, FenceIsCapturedAtGrantAndNeverReread) {
  Lease lease = acquire_lease(client, key);
  const std::uint64_t fence = fence_of(lease);
  raw.set(meta_key_of(key), "v1 1 nonsense 1 x");
  ASSERT_EQ(lease.renew(), RenewOutcome::renewed);
  EXPECT_EQ(fence_of(lease), fence);
  ASSERT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_EQ(fence_of(lease), fence) << "a late writer must still show the old one";
}

TEST_P(FencingTokens, FenceSurvivesCorruptHelperKey) {
  const std::uint64_t before = grant(client);
  for (const std::string nonsense : {"", "x", "v1 -5 a b", "v1 12", "v1 99999999999999999999 a 1 b", "\xff\xff"}) {
    raw.command({"SET", meta_key_of(key), nonsense, "PX", "100000"});
    const auto result = client.try_acquire<Lease>(key, with_op_timeout(10s));
    if (result.outcome() == AcquireOutcome::unavailable) {
      EXPECT_EQ(error_of(result).code, Errc::server_error) << describe(result);
      EXPECT_TRUE(nonsense.starts_with("v1 999")) << nonsense;
      EXPECT_FALSE(raw.exists(key));
    } else {
      EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
    }
  }
  raw.del(meta_key_of(key));
  EXPECT_GT(grant(client), before);
}

TEST_P(FencingTokens, FloorRaisesFenceAboveWhatResourceHasSeen) {
  const std::uint64_t floor = (std::uint64_t{1} << 52) - 1;
  LeaseOptions raised;
  raised.fence_floor = FencingToken{23};
  Lease lease = acquire_lease(client, key, raised);
  EXPECT_GT(fence_of(lease), std::uint64_t{23});
  const std::uint64_t plain = fence_of(lease);
  lease.release();
  raised.fence_floor = FencingToken{floor};
  lease = acquire_lease(client, key, raised);
  EXPECT_GT(fence_of(lease), floor);
  EXPECT_GT(fence_of(lease), plain);
  const std::uint64_t high = fence_of(lease);
  lease.release();
  EXPECT_GT(grant(client), high) << "without the floor of its own";
}

TEST_P(FencingTokens, FenceStopsAtLargestExactNumber) {
  raw.command({"SET", meta_key_of(key), "v1 " + std::to_string(highest - 1) + " t 1 h", "PX", "100000"});
  EXPECT_EQ(grant(client), highest);
  const Error error = error_of(client.try_acquire<Lease>(key, with_op_timeout(10s)));
  EXPECT_EQ(error.code, Errc::server_error);
  expect_helpful_error(error, key, host_or_path_of(url));
  EXPECT_TRUE(contains(error.detail, "2^53 - 2")) << error.detail;
  EXPECT_FALSE(raw.exists(key));
  EXPECT_TRUE(raw.get(meta_key_of(key))->starts_with("v1 " + std::to_string(highest))) << "regressed or rounded";
}

TEST_P(FencingTokens, FenceRejectsStaleWriter) {
  Lease stale = acquire_lease(client, key, with_op_timeout(100ms, 300ms));
  std::this_thread::sleep_for(310ms);
  const Lease current = lease_of(client.try_acquire<Lease>(key, {.ttl = 30s, .wait = 5s}));
  const std::string resource = key + "-resource";
  EXPECT_TRUE(fenced_set(client, resource, "new", *current.fencing_token()).has_value());
  const Result<Unit> refused = fenced_set(client, resource, "old", *stale.fencing_token());
  EXPECT_THROW((void)refused.value(), std::system_error);
  EXPECT_EQ(refused.error().code, Errc::lost);
  EXPECT_EQ(refused.error().highest_fence, *current.fencing_token());
  EXPECT_TRUE(refused.error().is_final());
  const Error not_read = fenced_get(client, resource, *stale.fencing_token()).error();
  EXPECT_EQ(not_read.highest_fence, *current.fencing_token());
  EXPECT_TRUE(not_read.is_final());
  EXPECT_EQ(raw.command({"HGET", resource, "value"}).text, "new");
  EXPECT_EQ(raw.pttl(resource), -1) << "it is the user's data";
  EXPECT_TRUE(fenced_set(client, resource, "newer", *current.fencing_token()).has_value());
}

}  // namespace
}  // namespace redlease
