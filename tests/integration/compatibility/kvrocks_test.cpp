// Kvrocks words the error for a key of another type differently from Redis. The scripts meet that error whenever a name
// has shares, since those are stored in a hash.
#include "framework/fixtures/each_backend.hpp"

namespace redlease::each_backend {
namespace {

struct KvrocksErrors : OneServer {
  KvrocksErrors() { redis.command({"CONFIG", "SET", "wrongtype-prefix", "ERR Invalid argument: "}); }
  sim::Redis& redis{servers.primary().redis()};
};

TEST_F(KvrocksErrors, NameWithSharesIsBusyAndCanBeInspected) {
  SemaphoreGuard permit{client, "gpu", {.limit = 2}};
  const auto exclusive = other.try_acquire<Lease>("gpu");
  EXPECT_EQ(exclusive.outcome(), AcquireOutcome::busy) << exclusive.error().detail;
  EXPECT_EQ(info("gpu").holders.size(), 1U);
  EXPECT_EQ(permit.release(), ReleaseOutcome::released) << permit.last_error().detail;
}

TEST_F(KvrocksErrors, HashOfAnApplicationIsNoLease) {
  redis.command({"HSET", "user:1", "name", "x"});
  for (const bool fenced : {true, false}) {
    const auto result = client.try_acquire<Lease>("user:1", {.fenced = fenced});
    EXPECT_EQ(result.error().code, Errc::not_a_lease) << result.error().detail;
  }
}

}  // namespace
}  // namespace redlease::each_backend
