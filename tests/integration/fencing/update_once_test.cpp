// Follows "Applying an update only once" in docs/protecting-data.md. A worker's write gets no reply in an outage that
// outlasts its lease, and another holder comes. The worker cannot tell whether its write was stored, yet it must count
// once.
#include <gtest/gtest.h>

#include <string>

#include "framework/fixtures/leases.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// The value is a count, followed by the ids of the operations that it includes, as in "2,order:17,order:18,".
void add_one(const redlease::Client& redis, const redlease::Client& store, const std::string& id) {
  const auto lease = redis.acquire("lock:orders", {.wait = 1min});
  const std::string old = redlease::fenced_get(store, "orders", lease.fencing_token()).value().value_or("0,");
  if (old.find(',' + id + ',') != std::string::npos) return;  // An earlier attempt was stored.
  const std::string updated = std::to_string(std::stoi(old) + 1) + old.substr(old.find(',')) + id + ',';
  redlease::fenced_set(store, "orders", updated, lease.fencing_token()).value();
}

class UpdateOnce : public ::testing::Test {
 protected:
  // Makes the worker's first attempt to add "order:1" to the value "1,order:17,". The outage begins between its read
  // and its write, and `lose` decides whether it loses the request or only the reply.
  void fail_first_attempt(void (FaultProxy::*lose)(bool)) {
    add_one(other, other, "order:17");
    const Lease lease = acquire_lease(worker, "lock:orders", {.ttl = 3s});
    const FencingToken fence = lease.fencing_token().value();
    ASSERT_EQ(fenced_get(worker, "orders", fence).value(), "1,order:17,");
    const auto write = [&] { return fenced_set(worker, "orders", "2,order:17,order:1,", fence); };

    (proxy.*lose)(true);
    ASSERT_EQ(write().error().code, Errc::unknown_outcome);
    add_one(other, other, "order:18");
    proxy.heal();
    ASSERT_FALSE(lease.held());
    ASSERT_EQ(write().error().code, Errc::lost) << "the repeat is refused, whether or not the first attempt was stored";
  }
  std::string stored() const { return fenced_get(other, "orders").value().value(); }

  RedisServer server;
  FaultProxy proxy{server.url()};
  const Client worker{proxy.url()};
  const Client other{server.url()};
};

TEST_F(UpdateOnce, UpdateCountsOnceIfItsFirstAttemptWasStored) {
  ASSERT_NO_FATAL_FAILURE(fail_first_attempt(&FaultProxy::withhold_replies));
  ASSERT_EQ(stored(), "3,order:17,order:1,order:18,");
  add_one(worker, worker, "order:1");
  EXPECT_EQ(stored(), "3,order:17,order:1,order:18,");
}

TEST_F(UpdateOnce, UpdateCountsOnceIfItsFirstAttemptWasNotStored) {
  ASSERT_NO_FATAL_FAILURE(fail_first_attempt(&FaultProxy::withhold_requests));
  ASSERT_EQ(stored(), "2,order:17,order:18,");
  add_one(worker, worker, "order:1");
  EXPECT_EQ(stored(), "3,order:17,order:18,order:1,");
}

}  // namespace
}  // namespace redlease
