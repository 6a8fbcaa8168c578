// Tests that a guard keeps its lease through faults of the server or the network that end before the lease's deadline.
#include <random>

#include "framework/fixtures/renewal.hpp"
#include "framework/polled_clock.hpp"
#include "framework/process/in_child.hpp"
#include "framework/servers/client_list.hpp"

namespace redlease {
namespace {

using namespace testing_support;

TEST_F(KeptLease, LeaseSurvivesServerPauseOfOverHalfItsTtl) {
  Client client(server.url());
  const LeaseGuard guard(client, key, with_ttl(1s));
  for (Millis gap = 400ms; gap < 800ms; gap += 20ms) {
    expect_renewed_for(guard, 1s, gap);
    const ServerPause stopped(server);
    sleep_for(550ms);
  }
}

TEST_F(KeptLease, LeaseSurvivesServerBlockedByScript) {
  raw.config_set("busy-reply-threshold", "10");
  PolledClock clock;
  Client client(server.url(), {.observer = events, .clock = &clock});
  const LeaseGuard guard(client, key, long_lease);
  RawClient endless(server.unix_url());
  endless.send({"EVAL", "while true do end", "0"});
  ASSERT_TRUE(eventually([&] { return raw.command({"GET", key}).text.starts_with("BUSY"); }));
  clock.advance(long_lease_renewal_time);
  EXPECT_TRUE(eventually([&] { return events->failed_renewals > 0; }));
  (void)raw.command({"SCRIPT", "KILL"});
  (void)endless.receive();
  clock.advance(long_lease_renewal_time);
  EXPECT_TRUE(eventually([&] { return events->renewals > 0; }));
  EXPECT_TRUE(guard.held());
}

TEST_F(KeptLease, LeaseSurvivesNetworkStallEndingInDisconnect) {
  constexpr Millis ttl = 1s;
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  LeaseGuard guard = acquire_guard(client, key, with_ttl(ttl));
  ASSERT_TRUE(eventually([&] { return events->renewals > 0; }));
  proxy.refuse();
  proxy.cut_all();
  sleep_for(ttl / 2);
  proxy.refuse(false);
  expect_renewed_for(guard, ttl, 2 * ttl);
}

TEST_F(KeptLease, LeaseSurvivesRepeatedConnectionKills) {
  Client client(server.url(), {.observer = events});
  LeaseGuard guard = acquire_guard(client, key, with_ttl(600ms));
  const std::jthread killer([&](const std::stop_token& stop) {
    RawClient admin(server.unix_url());
    while (!stop.stop_requested()) {
      (void)kill_clients(admin, [](const std::string& line) { return contains(line, " name=redlease"); });
      sleep_for(50ms);
    }
  });
  expect_renewed_for(guard, 600ms, 4s);
  EXPECT_GT(events->connections, 4) << "the test killed none";
}

TEST_F(KeptLease, LeaseSurvivesRepeatedScriptFlushes) {
  Client client(server.url(), {.observer = events});
  LeaseGuard guard = acquire_guard(client, key, with_ttl(500ms));
  const std::jthread forgetter([&](const std::stop_token& stop) {
    RawClient admin(server.unix_url());
    while (!stop.stop_requested()) {
      (void)admin.command({"SCRIPT", "FLUSH"});
      sleep_for(5ms);
    }
  });
  expect_renewed_for(guard, 500ms, 3s);
}

TEST_F(KeptLease, LeaseSurvivesVaryingLatency) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  LeaseGuard guard(client, key, {.ttl = 1s, .op_timeout = 330ms});
  ASSERT_TRUE(eventually([&] { return events->renewals > 0; }));
  const std::jthread weather([&](const std::stop_token& stop) {
    std::mt19937 random(std::random_device{}());
    while (!stop.stop_requested()) {
      Faults faults;
      faults.up.delay = Millis(random() % 130);
      faults.down.delay = Millis(random() % 130);
      proxy.on_newest(faults);
      sleep_for(100ms);
    }
  });
  expect_renewed_for(guard, 1s, 4s);
}

TEST_F(KeptLease, LeaseSurvivesServerRestartWithData) {
  Client client(server.url());
  const LeaseGuard guard(client, key, with_ttl(6s));
  sleep_for(3s);
  server.restart_with_data();
  raw = RawClient(server.unix_url());
  expect_renewed_for(guard, 6s, 12s);
  EXPECT_EQ(raw.get(key), guard.token().str());
}

TEST_F(KeptLease, ManyLeasesShareOneConnection) {
  constexpr int count = 500;
  Client client(server.url(), {.observer = events});
  std::vector<LeaseGuard> guards;
  for (int i = 0; i < count; ++i) guards.emplace_back(client, key + std::to_string(i), with_ttl(1s));
  sleep_for(3s);
  EXPECT_EQ(events->connections, 2) << "one for calls, one for renewals";
  EXPECT_EQ(events->losses, 0);
  EXPECT_NEAR(events->renewals, 9 * count, count) << "three times per ttl";
}

}  // namespace
}  // namespace redlease
