// Tests requests that get no reply. Such a request is in doubt only until a known time, and the Client withdraws the
// owner token that it may have left on the server.
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/monitor.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class UnknownOutcomes : public EachTransport {
 protected:
  void expect_gone_within_a_second(const std::string& name) {
    EXPECT_TRUE(eventually([&] { return !raw.exists(name); }, 1s)) << raw.get(name).value_or("");
  }
};
INSTANTIATE_TEST_SUITE_P(Over, UnknownOutcomes, all_transports, transport_name);

TEST_P(UnknownOutcomes, HungServerYieldsUnknownWithinTimeoutAndLeavesNoKey) {
  EXPECT_TRUE(reachable(client));
  ServerPause stopped(server);
  const Stopwatch watch;
  (void)unknown_of(client.try_acquire<Lease>(key, with_op_timeout(300ms)));
  EXPECT_LE(watch.elapsed_ms(), 350ms);
  EXPECT_GE(watch.elapsed_ms(), 299ms);
  stopped.resume();
  expect_gone_within_a_second(key);
  // A withdrawal removes only its own owner token, so one that is still in flight must not harm the next holder.
  const Lease next = lease_of(client.try_acquire<Lease>(key, {.ttl = 30s, .wait = 5s}));
  std::this_thread::sleep_for(500ms);
  EXPECT_EQ(raw.get(key), next.token().str());
}

TEST_P(UnknownOutcomes, WithdrawalFollowsPendingRequestOnSameConnection) {
  FaultProxy proxy(url);
  Client proxied(proxy.url());
  ASSERT_TRUE(reachable(proxied));
  Monitor monitor(server.url());
  proxy.withhold_replies();
  (void)unknown_of(proxied.try_acquire<Lease>(key, with_op_timeout(1s)));
  std::string token;
  for (const auto& line : monitor.lines()) {
    if (line.by_script() && line.name() == "SET" && line.argv[1] == key) token = line.argv[2];
  }
  ASSERT_NE(token, "") << "no token to withdraw";
  expect_gone_within_a_second(key);
  std::vector<MonitorLine> ours;
  for (const auto& line : monitor.lines()) {
    if (!line.by_script() && contains(line.line, token)) ours.push_back(line);
  }
  ASSERT_GE(ours.size(), 2U);
  EXPECT_EQ(ours[1].name(), "EVAL") << "with the text, since nobody reads a NOSCRIPT";
  EXPECT_EQ(ours[1].client, ours[0].client) << "on another connection it might have overtaken the acquire";
}

TEST_P(UnknownOutcomes, ARequestThatArrivesAfterItsNotAfterIsRefused) {
  FaultProxy proxy(url);
  Client proxied(proxy.url());
  ASSERT_TRUE(reachable(proxied));
  proxy.withhold_requests();
  (void)unknown_of(proxied.try_acquire<Lease>(key, with_op_timeout(150ms)));
  std::this_thread::sleep_for(300ms);
  Monitor monitor(server.url());
  const auto before = proxy.stats(0).down;
  proxy.heal();
  ASSERT_TRUE(eventually([&] { return proxy.stats(0).down > before; }));
  std::size_t writes = 0;
  bool arrived = false;
  for (const auto& line : monitor.lines()) {
    arrived = arrived || line.name().starts_with("EVAL");
    writes += line.by_script() && line.name() == "SET";
  }
  EXPECT_TRUE(arrived);
  EXPECT_EQ(writes, 0U) << "an acquire from the past was carried out";
  EXPECT_FALSE(raw.exists(key));
}

TEST_P(UnknownOutcomes, WaitAcrossServerPauseGetsOneFence) {
  ASSERT_TRUE(reachable(client));
  Monitor monitor(server.url());
  ServerPause stopped(server);
  const std::jthread resumer([&] {
    std::this_thread::sleep_for(400ms);  // by then, the server must refuse the first request as too late
    stopped.resume();
  });
  Lease lease = lease_of(client.try_acquire<Lease>(key, {.wait = 5s, .op_timeout = 150ms}));
  EXPECT_EQ(raw.get(key), lease.token().str());
  const auto is_grant = [&](const MonitorLine& line) { return line.name() == "SET" && line.argv[1] == key; };
  EXPECT_EQ(std::ranges::count_if(monitor.lines(), is_grant), 1);
  const std::string remembered = raw.get(meta_key_of(key)).value();
  EXPECT_TRUE(remembered.starts_with("v1 " + std::to_string(fence_of(lease)) + " ")) << remembered;
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
}

TEST_P(UnknownOutcomes, AWithdrawalOnAnotherConnectionWaitsUntilTheServerWouldRefuse) {
  FaultProxy proxy(url);
  const auto metrics = std::make_shared<Metrics>();
  Client proxied(proxy.url(), {.observer = metrics});
  ASSERT_TRUE(reachable(proxied));
  proxy.withhold_requests();
  const Deadline begun = LeaseClock::now();
  (void)unknown_of(proxied.try_acquire<Lease>(key, with_op_timeout(300ms)));
  proxy.cut_all();  // the request is lost, but the Client cannot know that
  proxy.heal();
  EXPECT_TRUE(eventually([&] { return metrics->snapshot().withdrawn == 1; }));
  EXPECT_GE(LeaseClock::now() - begun, 350ms) << "told before the doubt was over";
}

TEST_P(UnknownOutcomes, UnknownRenewalKeepsDeadlineAndCanBeRetried) {
  FaultProxy proxy(url);
  Client proxied(proxy.url());
  Lease lease = acquire_lease(proxied, key, with_op_timeout(1s));
  const Deadline before = lease.deadline();
  proxy.withhold_replies();
  EXPECT_EQ(lease.renew(), RenewOutcome::unknown);
  expect_helpful_error(lease.last_error(), key, "");
  EXPECT_EQ(lease.deadline(), before);
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(lease.loss(), std::nullopt);
  proxy.heal();
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
  EXPECT_GT(lease.deadline(), before);
  EXPECT_FALSE(lease.last_error().code);
}

TEST_P(UnknownOutcomes, UnknownReleaseIsExecutedWhenServerResumes) {
  Lease lease = acquire_lease(client, key, with_op_timeout(200ms));
  ServerPause stopped(server);
  const Stopwatch watch;
  EXPECT_EQ(lease.release(), ReleaseOutcome::unknown);
  EXPECT_LE(watch.elapsed_ms(), 250ms);
  EXPECT_FALSE(lease.held());
  expect_helpful_error(lease.last_error(), key, "");
  stopped.resume();
  expect_gone_within_a_second(key);
}

TEST_P(UnknownOutcomes, FirstConnectToHungServerIsUnavailable) {
  const ServerPause stopped(server);
  Client fresh(url);
  const Stopwatch watch;
  const Error error = error_of(fresh.try_acquire<Lease>(key, with_op_timeout(200ms)));
  EXPECT_LE(watch.elapsed_ms(), 250ms);
  EXPECT_EQ(error.code, Errc::timed_out);
  expect_helpful_error(error, key, host_or_path_of(url));
}

}  // namespace
}  // namespace redlease
