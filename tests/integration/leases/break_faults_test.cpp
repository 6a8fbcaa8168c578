// Tests break_lease() with real servers that stall, are full, or have data of a newer version. A break
// must happen in time or not at all, and must say which.
#include <deque>
#include <string>
#include <vector>

#include "framework/fixtures/leases.hpp"

namespace redlease {
namespace {

using namespace testing_support;

const LeaseOptions patient{.ttl = 1min, .op_timeout = 20s};

// The parameter is the number of servers. Several form a quorum.
class BreakFaults : public ::testing::TestWithParam<int> {
 protected:
  BreakFaults() {
    for (int i = 0; i < GetParam(); ++i) {
      const RedisServer& server = servers.emplace_back();
      proxies.emplace_back(server.url());
      raw.emplace_back(server.url());
    }
  }
  template <class Servers>
  static Client client_of(const Servers& all, Millis call_timeout = 20s) {
    std::string url = all.size() > 1 ? "quorum:" : "";
    for (const auto& each : all) url += each.url() + ',';
    url.pop_back();
    return Client(url, {.quarantine = 0ms, .call_timeout = call_timeout});
  }
  void at_each(const std::vector<std::string>& command) {
    for (RawClient& each : raw) ASSERT_NE(each.command(command).kind, RawReply::Kind::error);
  }

  std::deque<RedisServer> servers;
  std::deque<FaultProxy> proxies;
  std::deque<RawClient> raw;
};
INSTANTIATE_TEST_SUITE_P(, BreakFaults, ::testing::Values(1, 3));

TEST_P(BreakFaults, BreakThatHasTimedOutDoesNotRunLater) {
  const Client hasty = client_of(proxies, 500ms);
  ASSERT_TRUE(eventually([&] { return hasty.break_lease("lock").has_value(); }, 20s));  // so the script is cached
  const auto lease = client_of(servers).acquire<Lease>("lock", patient);
  for (FaultProxy& proxy : proxies) proxy.stall();
  ASSERT_FALSE(hasty.break_lease("lock").has_value());
  for (FaultProxy& proxy : proxies) proxy.heal();
  ASSERT_TRUE(eventually([&] { return hasty.ping().has_value(); }, 20s));
  for (FaultProxy& proxy : proxies) ASSERT_TRUE(proxy.settled());
  EXPECT_TRUE(client_of(servers).inspect("lock").value().held);
}

TEST_P(BreakFaults, FullServersRecordABreak) {
  const Client client = client_of(servers);
  auto lease = client.acquire<Lease>("lock", patient);
  at_each({"CONFIG", "SET", "maxmemory", "1"});
  ASSERT_TRUE(client.break_lease("lock").value());
  at_each({"CONFIG", "SET", "maxmemory", "0"});
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
}

TEST_P(BreakFaults, NewerFormatIsShownAndOnlyAForcedBreakClearsIt) {
  const Client client = client_of(servers);
  at_each({"SET", meta_key_of("lock"), "v2 of a later release", "PX", "5000000"});
  const LeaseInfo info = client.inspect("lock").value();
  ASSERT_TRUE(info.held);
  EXPECT_EQ(info.holders.at(0).holder, "newer-redlease-version");
  EXPECT_GT(info.remaining, 1h);

  const Error refusal = client.break_lease("lock").error();
  EXPECT_EQ(refusal.code, Errc::not_a_lease);
  EXPECT_TRUE(contains(refusal.detail, "a newer version of redlease")) << refusal.detail;
  EXPECT_TRUE(client.break_lease("lock", BreakMode::force).value());
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("lock", patient)), AcquireOutcome::acquired);
}

}  // namespace
}  // namespace redlease
