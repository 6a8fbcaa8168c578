// Tests three rules of the quorum backend. No ttl may exceed the quarantine, the Client's table of grants must not grow
// without limit, and a waiter must not reuse an owner token.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>

#include "framework/clients/blocking_waiter.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "redlease/detail/backend/quorum/quorum_grants.hpp"

namespace redlease {
namespace {

using namespace testing_support;

Cancellation soon() { return {LeaseClock::now() + std::chrono::seconds(5), {}}; }

AcquireRequest request(std::string_view token, Millis ttl) {
  return {.key = "job", .token = token, .ttl = ttl, .holder = "host:1"};
}

TEST(QuorumLimits, NoLeaseIsLengthenedBeyondTheQuarantine) {
  QuorumServers servers(3);
  BlockingBackend backend(servers.url(), without_quarantine());
  ASSERT_TRUE(std::holds_alternative<Granted>(backend.acquire(request("mine", Millis(10'000)), soon())));

  BlockingBackend careful(servers.url(), {.quarantine = Millis(20'000)});
  EXPECT_EQ(careful.renew("job", "mine", Millis(20'000), soon()).outcome, RenewOutcome::renewed);
  const std::string too_long = "ClientOptions::quarantine";
  for (const Renewal& renewal :
       {careful.renew("job", "mine", Millis(20'001), soon()), careful.adopt("job", "mine", Millis(20'001), soon())}) {
    EXPECT_EQ(renewal.outcome, RenewOutcome::unavailable);
    EXPECT_EQ(renewal.error.code, Errc::unsupported);
    EXPECT_NE(renewal.error.detail.find(too_long), std::string::npos) << renewal.error.detail;
  }
}

// An abandoned lease is never released, so QuorumGrants itself has to remove the entries of leases that have ended.
TEST(QuorumLimits, OnlyLeasesThatMayBeHeldAreRemembered) {
  detail::QuorumGrants grants;
  const Deadline now = LeaseClock::now();
  for (int i = 0; i < 1'000; ++i) {
    grants.put("ended-" + std::to_string(i), {.until = now}, now);
    if (i % 100 == 0) grants.put("held-" + std::to_string(i), {.until = now + std::chrono::hours(1)}, now);
  }
  int ended = 0;
  for (int i = 0; i < 1'000; ++i) {
    ended += grants.take("ended-" + std::to_string(i)).until == now;
    if (i % 100 == 0) {
      EXPECT_GT(grants.take("held-" + std::to_string(i)).until, now) << i;
    }
  }
  EXPECT_LE(ended, 64);
}

// The release that cleans up after a failed request may reach a server after the waiter's next request was granted. If
// both requests had the same owner token, that release would delete the new grant.
TEST(QuorumLimits, WaiterUsesFreshTokenForEachRequest) {
  QuorumServers servers(3);
  BlockingBackend backend(servers.url(), without_quarantine());
  ASSERT_TRUE(std::holds_alternative<Granted>(backend.acquire(request("another's", Millis(10'000)), soon())));
  BlockingWaiter waiter(backend, request({}, Millis(10'000)));
  const std::string first(waiter.token().str());
  ASSERT_TRUE(std::holds_alternative<Busy>(waiter.request(detail::QueueMode::once, {}, soon()).outcome));
  EXPECT_EQ(waiter.token().str(), first);
  ASSERT_EQ(backend.release("job", "another's", soon()).outcome, ReleaseOutcome::released);
  ASSERT_TRUE(std::holds_alternative<Granted>(waiter.request(detail::QueueMode::once, {}, soon()).outcome));
  EXPECT_NE(waiter.token().str(), first);
  EXPECT_GE(servers.holding("job", std::string(waiter.token().str())), 2U) << "the waiter tells the one that it holds";
}

}  // namespace
}  // namespace redlease
