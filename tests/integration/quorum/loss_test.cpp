// Tests that a holder learns of its loss while a minority of the servers is down, and that a lease which has ended does
// not come back.
#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "framework/servers/quorum_servers.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;
using std::this_thread::sleep_for;

// Servers that each have a proxy in front of them, and a Client that goes through the proxies.
struct ProxiedQuorum {
  explicit ProxiedQuorum(std::size_t size) : servers(size) {}

  std::string start_proxies() {
    std::vector<std::string> urls;
    for (std::size_t i = 0; i < servers.size(); ++i) urls.push_back(proxies.emplace_back(servers[i].url()).url());
    return quorum_url(urls);
  }
  RawClient raw(std::size_t server) { return RawClient(servers[server].unix_url()); }

  QuorumServers servers;
  std::deque<FaultProxy> proxies;
  const Client client{start_proxies(), without_quarantine()};
  const Client other{servers.url(), without_quarantine()};
};

// As many servers are down as the quorum can bear, and the last one is 2 ms away. So when its reply comes, a majority
// of yes votes is already impossible, but a majority of no votes is not yet complete.
struct QuorumWithMinorityDown : ::testing::TestWithParam<std::size_t>, ProxiedQuorum {
  QuorumWithMinorityDown() : ProxiedQuorum(GetParam()) {
    for (std::size_t i = 0; i < first_live; ++i) {
      proxies[i].refuse();
      servers[i].kill();
    }
    proxies.back().delay(1ms);
  }

  LeaseGuard hold(Millis renew_interval) {
    LeaseGuard guard(client, "job", {.ttl = 30s, .renew_interval = renew_interval});
    sleep_for(1s);
    return guard;
  }
  void delete_keys() {
    for (std::size_t i = first_live; i < servers.size(); ++i) raw(i).del("job");
  }
  static bool is_told_soon(const Guard& guard) {
    return eventually([&] { return guard.stop_token().stop_requested(); }, 150ms);
  }

  const std::size_t first_live{GetParam() / 2};
};
INSTANTIATE_TEST_SUITE_P(, QuorumWithMinorityDown, ::testing::Values(3U, 5U), ::testing::PrintToStringParamName());

TEST_P(QuorumWithMinorityDown, NextRenewalFindsTheRival) {
  const LeaseGuard guard = hold(100ms);
  for (std::size_t i = first_live; i < servers.size(); ++i) raw(i).set("job", "rival");
  EXPECT_TRUE(is_told_soon(guard));
  EXPECT_EQ(guard.loss(), LossCause::taken);
}

TEST_P(QuorumWithMinorityDown, DeletedKeyIsLostAndNotRestored) {
  const LeaseGuard guard = hold(100ms);
  delete_keys();
  EXPECT_TRUE(is_told_soon(guard));
  EXPECT_EQ(guard.loss(), LossCause::gone);
  sleep_for(100ms);
  EXPECT_FALSE(other.inspect("job").value().held);
}

TEST_P(QuorumWithMinorityDown, KeyThatOneServerHasLostIsRestored) {
  const LeaseGuard guard = hold(100ms);
  const Deadline before = guard.deadline();
  raw(first_live).del("job");
  sleep_for(1s);
  EXPECT_EQ(raw(first_live).get("job"), guard.token().str());
  EXPECT_GT(guard.deadline(), before + 500ms);
}

TEST_P(QuorumWithMinorityDown, ReleaseShowsABreak) {
  LeaseGuard guard = hold(10s);
  ASSERT_TRUE(other.break_lease("job").value());
  EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(guard.loss(), LossCause::gone);
}

TEST_P(QuorumWithMinorityDown, ReleaseSucceedsIfOnlyTheSlowestServerHasTheKey) {
  LeaseGuard guard = hold(10s);
  for (std::size_t i = first_live; i + 1 < servers.size(); ++i) raw(i).del("job");
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
}

TEST_P(QuorumWithMinorityDown, AdoptedLeaseIsFoundLost) {
  auto lease = other.acquire<Lease>("job");
  delete_keys();
  EXPECT_EQ(client.adopt("job", lease.token()).renew(), RenewOutcome::lost);
}

TEST_P(QuorumWithMinorityDown, StaleFenceIsRejected) {
  ASSERT_TRUE(fenced_set(other, "value", "new", FencingToken{2}).has_value());
  const Result<Unit> stale = fenced_set(client, "value", "old", FencingToken{1});
  ASSERT_FALSE(stale.has_value());
  EXPECT_EQ(stale.error().code, Errc::lost);
}

TEST_P(QuorumWithMinorityDown, CallFailsAtOnceIfAnotherServerIsDownToo) {
  proxies[first_live].refuse();
  proxies.back().stall();
  const Stopwatch watch;
  EXPECT_FALSE(client.ping().has_value());
  EXPECT_LT(watch.elapsed(), 600ms);
}

// Renewals have their own connections, so a release can overtake them.
struct QuorumLateRenewal : ::testing::Test, ProxiedQuorum {
  QuorumLateRenewal() : ProxiedQuorum(3) {}

  // Holds the lease for a while, and releases it while a renewal is on its way to each server. heal() delivers those.
  void release_ahead_of_renewal(Millis op_timeout, const std::function<void()>& before_renewal = [] {}) {
    LeaseGuard guard(client, "job", {.ttl = 30s, .op_timeout = op_timeout, .renew_interval = 100ms});
    sleep_for(250ms);
    before_renewal();
    for (FaultProxy& proxy : proxies) proxy.on_newest({.up = {.withhold = true}});
    ASSERT_TRUE(eventually([&] { return proxies[0].newest().up_received > proxies[0].newest().up; }));
    ASSERT_EQ(guard.release(), ReleaseOutcome::released);
    sleep_for(10ms);  // lets the release end at all servers
  }
  // The first server lacks the lease until the renewal is sent, so that renewal may restore the key there.
  void release_ahead_of_repair(Millis op_timeout) {
    raw(0).set("job", "rival");
    release_ahead_of_renewal(op_timeout, [&] { raw(0).del("job"); });
  }
  void heal() {
    for (FaultProxy& proxy : proxies) proxy.heal();
    sleep_for(10ms);
  }
};

// A server remembers only the token that was revoked last, so the former holder's release replaces that of the guard.
TEST_F(QuorumLateRenewal, ReleasedLeaseStaysFreeAfterTheReleaseOfAFormerHolder) {
  auto former = other.acquire<Lease>("job");
  ASSERT_EQ(former.renew(), RenewOutcome::renewed);
  ASSERT_TRUE(other.break_lease("job").value());
  release_ahead_of_renewal(5s);
  EXPECT_EQ(former.release(), ReleaseOutcome::not_held);
  heal();
  EXPECT_EQ(servers.holding("job", ""), 3U);
}

TEST_F(QuorumLateRenewal, RepeatedReleaseOfTheHolderBeforeLetsNoRepairThrough) {
  release_ahead_of_repair(1s);
  heal();
  release_ahead_of_repair(5s);
  sleep_for(1s);  // The first release is repeated meanwhile.
  heal();
  EXPECT_EQ(servers.holding("job", ""), 3U);
}

TEST_F(QuorumLateRenewal, ReleaseIsNotRepeatedForARenewalThatCannotRestoreTheKey) {
  release_ahead_of_renewal(1s);
  const std::uint64_t sent = proxies[0].stats(0).up;
  sleep_for(2s);
  EXPECT_EQ(proxies[0].stats(0).up, sent);
}

TEST_F(QuorumLateRenewal, LostRepliesDoNotHideTheLossOfAMajority) {
  const LeaseGuard guard(client, "job", {.ttl = 30s, .renew_interval = 100ms});
  sleep_for(250ms);
  for (std::size_t i = 0; i < 3; ++i) {
    proxies[i].withhold_replies();
    raw(i).del("job");
  }
  // Only a regular renewal leaves the silent connections.
  EXPECT_TRUE(eventually([&] { return guard.loss() == LossCause::gone; }, 15s));
}

// Two servers lack the key, so a rival may have held the lease. It does not help that the renewal restores it at one.
TEST_F(QuorumLateRenewal, RestoredKeyDoesNotConfirmTheLease) {
  raw(0).set("job", "rival");
  const LeaseGuard guard(client, "job", {.ttl = 30s, .renew_interval = 100ms});
  sleep_for(2s);
  for (const std::size_t server : {0U, 1U}) raw(server).del("job");
  EXPECT_TRUE(eventually([&] { return guard.loss() == LossCause::gone; }, 1s));
}

// No reply tells the Client that the key is gone, so the renewals themselves must restore it.
TEST_F(QuorumLateRenewal, KeyIsRestoredAtAServerWhoseRepliesAreLost) {
  const LeaseGuard guard(client, "job", {.ttl = 30s, .op_timeout = 5s, .renew_interval = 100ms});
  sleep_for(250ms);
  proxies[2].withhold_replies();
  sleep_for(250ms);
  raw(2).del("job");
  sleep_for(250ms);
  EXPECT_EQ(servers.holding("job", guard.token().str()), 3U);
}

// A Lease's renewal returns before the slowest server has replied.
struct QuorumRepairByHand : QuorumLateRenewal {
  void SetUp() override {
    proxies[2].delay(5ms);
    ASSERT_TRUE(servers.renew_until_all_hold(lease));
    ASSERT_EQ(lease.renew(), RenewOutcome::renewed);
    sleep_for(20ms);
  }
  bool one_renewal_repairs() {
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
    sleep_for(20ms);
    return servers.holding("job", lease.token().str()) == 3;
  }
  Lease lease{client.acquire<Lease>("job")};
};

TEST_F(QuorumRepairByHand, OneRenewalRestoresTheKeyAtAnyServer) {
  for (const std::size_t server : {2U, 0U, 2U}) {
    ASSERT_TRUE(one_renewal_repairs());
    raw(server).del("job");
    EXPECT_TRUE(one_renewal_repairs()) << server;
  }
}

TEST_F(QuorumRepairByHand, OneRenewalRestoresTheKeyAfterARivalsGrant) {
  raw(0).del("job");
  (void)Client(servers[0].unix_url()).acquire<Lease>("job");
  EXPECT_TRUE(one_renewal_repairs());
}

}  // namespace
}  // namespace redlease
