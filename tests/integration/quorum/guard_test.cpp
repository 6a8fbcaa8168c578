// Tests a LeaseGuard at a quorum whose servers restart, forget the lease, or become unreachable.
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "framework/failure_text.hpp"
#include "framework/process/in_child.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/client.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease::inline v0 {
namespace {

constexpr Millis ttl{1'500};

class QuorumGuard : public ::testing::Test {
 protected:
  bool all_hold_it() { return servers.holding("job", guard.token().str()) == servers.size(); }

  void expect_it_stays_gone() {
    const Stopwatch watch;
    ASSERT_TRUE(eventually([&] { return servers.holding("job", "") == servers.size(); }));
    EXPECT_LE(watch.elapsed(), ttl / 4) << "left at a minority";
    // We watch for more than a ttl. In that time, a Client that still renewed the lease would have restored its key.
    const Deadline end = deadline_in(ttl * 5 / 4);
    while (LeaseClock::now() < end) {
      ASSERT_EQ(servers.holding("job", guard.token().str()), 0U);
      std::this_thread::sleep_for(Millis(100));
    }
  }

  QuorumServers servers;
  Client client{servers.url(), without_quarantine()};
  LeaseGuard guard{client, "job", {.ttl = ttl, .wait = Millis(10'000)}};
};

TEST_F(QuorumGuard, GuardSurvivesRollingEmptyRestarts) {
  const Deadline end = deadline_in(3 * ttl);
  for (std::size_t i = 0; i < 2 * servers.size() || LeaseClock::now() < end; ++i) {
    RedisServer& server = servers[i % servers.size()];
    if (i % 2 == 0) {
      server.pause();
      std::this_thread::sleep_for(ttl / 5);
    }
    server.restart();
    ASSERT_TRUE(eventually([&] { return all_hold_it(); }, 2 * ttl)) << "after restart " << i;
    ASSERT_TRUE(guard.held()) << "after restart " << i;
  }
  EXPECT_FALSE(guard.stop_token().stop_requested());
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_TRUE(eventually([&] { return servers.holding("job", "") == servers.size(); }));
}

TEST_F(QuorumGuard, GuardSignalsLossAtDeadlineWhenMajorityIsDown) {
  for (const std::size_t bad : {0U, 1U}) servers[bad].pause();
  servers[4].kill();
  Deadline deadline = guard.deadline();
  ASSERT_TRUE(eventually(
      [&] {
        deadline = std::max(deadline, guard.deadline());
        return guard.stop_token().stop_requested();
      },
      2 * ttl));
  EXPECT_LE(LeaseClock::now() - deadline, Millis(5));
  EXPECT_EQ(guard.loss(), LossCause::deadline);
  EXPECT_FALSE(guard.held());
  for (const std::size_t bad : {0U, 1U}) servers[bad].resume();
}

TEST_F(QuorumGuard, BrokenLeaseIsNotRestored) {
  ASSERT_TRUE(eventually([&] { return all_hold_it(); }));
  Client other(servers.url(), without_quarantine());
  const Result<bool> broken = other.break_lease("job");
  ASSERT_TRUE(broken.has_value()) << text_of(broken.error());
  EXPECT_TRUE(broken.value());
  EXPECT_TRUE(eventually([&] { return guard.stop_token().stop_requested(); }, ttl));
  EXPECT_EQ(guard.loss(), LossCause::gone);
  expect_it_stays_gone();
}

TEST_F(QuorumGuard, LeaseForgottenByMajorityIsLostAndNotRestored) {
  // We wait for the first renewals, so that the next one finds its connections to all five servers open.
  const Deadline first = guard.deadline();
  ASSERT_TRUE(eventually([&] { return guard.deadline() > first + ttl / 2 && all_hold_it(); }, 2 * ttl));
  for (const std::size_t i : {1U, 2U, 4U}) RawClient(servers[i].unix_url()).flushall();
  EXPECT_TRUE(eventually([&] { return guard.stop_token().stop_requested(); }, ttl));
  EXPECT_EQ(guard.loss(), LossCause::gone);
  expect_it_stays_gone();
}

// A flushed server grants the lease to the waiter, which gets no majority and releases it again. That leaves a fence
// there which is higher than the guard's, and the guard's renewals must restore the lease despite that.
TEST_F(QuorumGuard, LeaseIsRestoredDespiteWaiter) {
  ASSERT_TRUE(eventually([&] { return all_hold_it(); }, 2 * ttl));
  std::stop_source stop;
  std::jthread waiter([&] {
    Client other(servers.url(), without_quarantine());
    (void)other.try_acquire<Lease>("job", {.wait = forever}, stop.get_token());
  });
  std::this_thread::sleep_for(Millis(300));
  for (std::size_t i = 0; i < servers.size(); ++i) {
    RawClient(servers[i].unix_url()).flushall();
    EXPECT_TRUE(eventually([&] { return all_hold_it(); }, 2 * ttl)) << "after flush " << i;
    // The restored key has the fence of the waiter's failed attempt, but inspect() must report the majority's fence.
    if (i == 0) {
      EXPECT_EQ(client.inspect("job").value().fence, guard.fencing_token());
    }
  }
  EXPECT_TRUE(guard.held());
  stop.request_stop();
}

TEST(QuorumBareMajorityGuard, FirstRenewalRestoresLeaseHeldAtBareMajority) {
  QuorumServers servers(3);
  RawClient last(servers[2].unix_url());
  last.set("job", "another");
  Client client(servers.url(), without_quarantine());
  const LeaseGuard guard(client, "job", {.ttl = ttl, .wait = Millis(10'000)});
  last.flushall();
  const auto all_have_it = [&] { return servers.holding("job", guard.token().str()) == servers.size(); };
  const Stopwatch watch;
  EXPECT_TRUE(eventually(all_have_it));
  EXPECT_LE(watch.elapsed(), ttl * 5 / 9);
}

TEST(QuorumGuardOfAnotherClient, GuardOfAnotherClientRestoresLease) {
  QuorumServers servers(3);
  ManualClock clock;
  Client first(servers.url(), without_quarantine());
  Client second(servers.url(), without_quarantine({.clock = &clock}));
  Lease lease = acquire(first, "job");
  ASSERT_TRUE(servers.renew_until_all_hold(lease));
  lease.abandon();
  const LeaseGuard guard(second, second.adopt("job", lease.token(), long_lease), long_lease);
  const auto all_have_it = [&] {
    if (guard.deadline() > clock.now() + 2 * long_lease_renewal_time) clock.advance(long_lease_renewal_time);
    return servers.holding("job", guard.token().str()) == servers.size();
  };
  RawClient(servers[0].unix_url()).flushall();
  EXPECT_TRUE(eventually(all_have_it, Millis(20'000)));
  EXPECT_TRUE(guard.held());
}

TEST_F(QuorumGuard, ReleaseIsFinalDespitePendingRenewal) {
  for (int i = 0; i < 100; ++i) {
    const std::string key = "short-" + std::to_string(i);
    LeaseGuard brief(client, key, {.ttl = Millis(60), .op_timeout = Millis(20)});
    const std::string token = brief.token().str();
    // The first renewal is due 18 to 22 ms after the grant, so these sleeps make the release race with it.
    std::this_thread::sleep_for(std::chrono::microseconds(17'000 + i * 60));
    (void)brief.release();
    ASSERT_TRUE(eventually([&] { return servers.holding(key, "") == servers.size(); }));
    std::this_thread::sleep_for(Millis(2));
    ASSERT_EQ(servers.holding(key, token), 0U) << "put back after the release";
  }
}

}  // namespace
}  // namespace redlease::inline v0
