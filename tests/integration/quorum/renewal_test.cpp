// Tests the quorum backend's renewals as a guard sends them in the background, where a reply still counts if it arrives
// after the request's timeout.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <future>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <variant>

#include "framework/clients/blocking_backend.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/test_kit.hpp"
#include "redlease/detail/backend/backend.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease::inline v0 {
namespace {

using namespace testing_support;

RenewOutcome renew_in_background(BlockingBackend& backend, Millis timeout = Millis(10'000)) {
  detail::Backend& renewals = backend.renewal_backend();
  const detail::RenewRequest request{
      .key = "job", .token = "mine", .ttl = Millis(60'000), .late_until = deadline_in(Millis(30'000))};
  const Cancellation cancellation{deadline_in(timeout), {}};
  return renewals.loop().run([&] { return renewals.renew(request, cancellation); }).outcome;
}

// SetUp() starts a renewal that two of the three servers refuse. Proxies hold their replies back beyond the renewal's
// timeout, until the test calls refusal_arrives().
class QuorumRenewalLateRefusal : public ::testing::Test {
 protected:
  void SetUp() override {
    const Acquisition granted =
        backend.acquire({.key = "job", .token = "mine", .ttl = Millis(60'000)}, {deadline_in(Millis(5'000)), {}});
    ASSERT_TRUE(std::holds_alternative<Granted>(granted));
    // This first renewal needs both servers behind the proxies for its majority, so both are connected afterwards.
    servers_have("other", "mine");
    ASSERT_EQ(renew_in_background(backend), RenewOutcome::renewed);

    servers_have("mine", "other");
    std::array<std::uint64_t, 2> answered{};
    for (std::size_t i = 0; i < 2; ++i) {
      proxies[i].withhold_replies();
      answered[i] = proxies[i].newest().down_received;
    }
    late = std::async(std::launch::async, [this] { return renew_in_background(backend, timeout); });
    for (std::size_t i = 0; i < 2; ++i) {
      ASSERT_TRUE(eventually([&] { return proxies[i].newest().down_received > answered[i]; }));
    }
    ASSERT_EQ(late.wait_for(timeout), std::future_status::timeout);
  }
  void servers_have(const std::string& first, const std::string& others) {
    for (std::size_t i = 0; i < 3; ++i) RawClient(servers[i].unix_url()).set("job", i == 0 ? first : others);
  }
  void refusal_arrives() {
    for (FaultProxy& proxy : proxies) proxy.heal();
    ASSERT_EQ(late.get(), RenewOutcome::lost);
  }

  static constexpr Millis timeout{1'000};
  QuorumServers servers{3};
  std::array<FaultProxy, 2> proxies{FaultProxy(servers[1].unix_url()), FaultProxy(servers[2].unix_url())};
  BlockingBackend backend{quorum_url({servers[0].unix_url(), proxies[0].url(), proxies[1].url()}),
                          without_quarantine()};
  std::future<RenewOutcome> late;
};

TEST_F(QuorumRenewalLateRefusal, LateRefusalWithdrawsLeaseFromMinority) {
  refusal_arrives();
  EXPECT_TRUE(eventually([&] { return servers.holding("job", "mine") == 0; }));
}

// A later renewal has succeeded before the refusal arrives, so the refusal must not make the Client delete its keys.
TEST_F(QuorumRenewalLateRefusal, LateRefusalWithdrawsNothingAfterLaterRenewal) {
  servers_have("mine", "mine");
  ASSERT_EQ(renew_in_background(backend), RenewOutcome::renewed);
  refusal_arrives();
  EXPECT_FALSE(eventually([&] { return servers.holding("job", "mine") < 3; }, Millis(200)));
}

TEST(QuorumRenewal, LeaseIsRenewedAtAMajorityAndLostAtAMinority) {
  QuorumServers servers(3);
  BlockingBackend backend(servers.url(), without_quarantine());
  const auto renew_if_held_at = [&](std::size_t count) {
    for (std::size_t i = 0; i < servers.size(); ++i) {
      RawClient(servers[i].unix_url()).command({"SET", "job", i < count ? "mine" : "other", "PX", "20000"});
    }
    return renew_in_background(backend);
  };
  EXPECT_EQ(renew_if_held_at(2), RenewOutcome::renewed);
  EXPECT_GT(RawClient(servers[1].unix_url()).pttl("job"), 20'000);
  EXPECT_EQ(renew_if_held_at(1), RenewOutcome::lost);
}

TEST(QuorumRenewal, ATaskThatNoServerCanDecideIsUnavailable) {
  QuorumServers servers(2);
  const std::string gone = servers[1].unix_url();
  servers[1].kill();
  BlockingBackend backend(quorum_url({servers[0].unix_url(), servers[0].url(), gone}), without_quarantine());
  EXPECT_EQ(renew_in_background(backend), RenewOutcome::unavailable);
}

// When the majority has replied, the slow server's request is still waiting for a connection. If the Client dropped the
// request then, that server would never get the lease.
TEST(QuorumRenewal, SlowServerGetsRenewalsAfterMajorityReplied) {
  QuorumServers servers(3);
  FaultProxy slow(servers[2].unix_url());
  slow.stall();
  BlockingBackend backend(quorum_url({servers[0].unix_url(), servers[1].unix_url(), slow.url()}), without_quarantine());
  const Cancellation cancellation{deadline_in(Millis(30'000)), {}};
  ASSERT_TRUE(std::holds_alternative<Granted>(
      backend.acquire({.key = "job", .token = "mine", .ttl = Millis(60'000)}, cancellation)));

  detail::Backend& renewals = backend.renewal_backend();
  const auto on_majority = [&](const Renewal&) { slow.heal(); };
  const detail::RenewRequest request{.key = "job", .token = "mine", .ttl = Millis(60'000), .on_majority = on_majority};
  EXPECT_EQ(renewals.loop().run([&] { return renewals.renew(request, cancellation); }).outcome, RenewOutcome::renewed);
  EXPECT_EQ(servers.holding("job", "mine"), 3U);
}

// The third server has lost our key and granted the lease to a rival since, so the renewal would need a second request
// to restore the key there. We stop the renewal, as a release would, after that server's reply has arrived but before
// the Client has read it. The second request must then not be sent.
TEST(QuorumRenewal, StoppedRenewalRestoresNoKey) {
  QuorumServers servers(3);
  BlockingBackend backend(servers.url(), without_quarantine());
  ASSERT_TRUE(std::holds_alternative<Granted>(
      backend.acquire({.key = "job", .token = "mine", .ttl = Millis(60'000)}, {deadline_in(Millis(5'000)), {}})));
  ASSERT_EQ(renew_in_background(backend), RenewOutcome::renewed);
  ASSERT_TRUE(eventually([&] { return servers.holding("job", "mine") == 3; }));
  RawClient third(servers[2].unix_url());
  third.del("job");
  std::this_thread::sleep_for(Millis(100));  // The rival's fence comes from the clock, and must be the higher one.
  (void)Client(servers[2].unix_url()).acquire<Lease>("job");

  detail::Backend& renewals = backend.renewal_backend();
  std::stop_source stop;
  const auto on_majority = [](const Renewal&) {};  // With this callback, the renewal waits for the slower servers too.
  const detail::RenewRequest request{.key = "job", .token = "mine", .ttl = Millis(60'000), .on_majority = on_majority};
  const Cancellation cancellation{deadline_in(Millis(10'000)), stop.get_token()};
  servers[2].pause();
  std::jthread renewing([&] { renewals.loop().run([&] { return renewals.renew(request, cancellation); }); });
  std::this_thread::sleep_for(Millis(10));
  {
    // The loop cannot read the reply while we hold its lock.
    const std::scoped_lock lock(renewals.loop());
    servers[2].resume();
    std::this_thread::sleep_for(Millis(10));
    stop.request_stop();
  }
  renewing.join();
  EXPECT_FALSE(eventually([&] { return third.exists("job"); }, Millis(200)));
}

// A call waits briefly for the connections to all servers. The first server's handshake uses up most of that time, and
// the second server's takes longer still. The Client must not conclude that the second connection hangs.
TEST(QuorumRenewal, SlowHandshakeCausesNoSecondConnection) {
  QuorumServers servers(3);
  FaultProxy slow(servers[0].unix_url()), slower(servers[1].unix_url());
  slow.delay(Millis(15));
  slower.delay(Millis(100));
  BlockingBackend backend(quorum_url({slow.url(), slower.url(), servers[2].unix_url()}), without_quarantine());
  EXPECT_EQ(renew_in_background(backend), RenewOutcome::lost);
  EXPECT_TRUE(eventually([&] { return slower.connections() > 0 && slower.stats(0).down > 0; }));
  EXPECT_EQ(slower.connections(), 1U);
}

}  // namespace
}  // namespace redlease::inline v0
