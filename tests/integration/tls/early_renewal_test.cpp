// Tests that a holder soon learns of a loss over TLS too, and that its early renewals cause few handshakes. After a
// restart, the handshakes of a large fleet slow down the server's loading.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "framework/servers/certificates.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/servers/test_cluster.hpp"
#include "framework/test_kit.hpp"
#include "proxied_server.hpp"
#include "redlease/redlease.hpp"

namespace redlease::testing_support::early_renewal {
namespace {

using namespace std::chrono_literals;

// No regular renewal is due during a test.
const LeaseOptions plain{.ttl = 1h, .wait = 30s};
const LeaseOptions frequent{.ttl = 1h, .wait = 30s, .renew_interval = 500ms};

struct WithCertificate {
  Client client_of(const std::string& url) const {
    return Client(url, {.quarantine = 0ms, .tls = {.ca_file = certificate.cert_file}});
  }
  static void await_renewal(const LeaseGuard& guard) {
    const Deadline before = guard.deadline();
    ASSERT_TRUE(eventually([&] { return guard.deadline() > before; }, 30s));
  }

  const TempDir dir;
  const TestCertificate certificate{dir.path() + "/server", {.name = "localhost", .san = "IP:127.0.0.1"}};
};

struct EarlyRenewalOverTls : ::testing::TestWithParam<std::string>, WithCertificate {
  void SetUp() override {
    if (GetParam() == "cluster") {
      cluster.emplace(1, /*replicas=*/false, &certificate, std::vector<std::string>{"cluster-announce-ip 127.0.0.1"});
      primaries.push_back(&cluster->node(0));
      url = fmt::format("rediss+cluster://127.0.0.1:{}", cluster->port(0));
    } else if (GetParam() == "sentinel") {
      start_primary();
      url = url_of(servers.emplace_back(certificate, sentinel_of(servers.front().port)));
    } else if (GetParam() == "quorum") {
      url = fmt::format("quorum:{},{},{}", start_primary(), start_primary(), start_primary());
    } else {
      url = start_primary();
    }
  }
  std::string start_primary() {
    ProxiedServer& started = servers.emplace_back(certificate, RedisServerOptions{});
    primaries.push_back(&started.server);
    return fmt::format("rediss://127.0.0.1:{}", started.port);
  }
  void disconnect_and_flush() const {
    for (const RedisServer* const primary : primaries)
      RawClient(primary->unix_url()).command({"CLIENT", "KILL", "TYPE", "normal"});
    for (const RedisServer* const primary : primaries) RawClient(primary->unix_url()).flushall();
  }

  std::deque<ProxiedServer> servers;
  std::optional<TestCluster> cluster;
  std::vector<const RedisServer*> primaries;
  std::string url;
};
INSTANTIATE_TEST_SUITE_P(, EarlyRenewalOverTls, ::testing::Values("server", "sentinel", "cluster", "quorum"),
                         [](const auto& topology) { return topology.param; });

TEST_P(EarlyRenewalOverTls, GuardConnectsAgainAndSeesTheLoss) {
  const Client client = client_of(url);
  const LeaseGuard guard = client.acquire("job", plain);
  const LeaseGuard with_interval = client_of(url).acquire("other", frequent);
  // If a quorum's grant was partial, the first renewals are regular ones, which restore the key.
  for (int i = 0; i < 4; ++i) await_renewal(guard);
  await_renewal(with_interval);

  disconnect_and_flush();
  EXPECT_TRUE(eventually([&] { return !with_interval.held() && !guard.held(); }, 30s));
}

struct EarlyRenewalAtTlsServer : ::testing::Test, WithCertificate {
  ProxiedServer primary{certificate, RedisServerOptions{}};
  const std::string url{fmt::format("rediss://127.0.0.1:{}", primary.port)};
};

TEST_F(EarlyRenewalAtTlsServer, StandbyStartsOnlyAfterTheLeaderKnowsOfACrash) {
  const LeaseGuard leader = client_of(url).acquire("job", plain);
  const std::jthread standby([&] {
    const LeaseGuard next = client_of(url).acquire("job", plain);
    EXPECT_FALSE(leader.held());
  });
  RawClient raw(primary.server.unix_url());
  ASSERT_TRUE(eventually([&] { return raw.exists("job:{job}lease:queue"); }, 30s));
  primary.server.restart();
}

TEST_F(EarlyRenewalAtTlsServer, ClientsConnectOnceAndAtDifferentTimes) {
  std::deque<LeaseGuard> guards;
  for (int i = 0; i < 30; ++i) guards.push_back(client_of(url).acquire(std::to_string(i), plain));
  RawClient raw(primary.server.unix_url());
  const auto connections = [&] { return std::stoll(raw.info("total_connections_received")); };
  const long long before = connections();
  raw.command({"CLIENT", "KILL", "TYPE", "normal"});
  const Deadline killed_at = LeaseClock::now();

  ASSERT_TRUE(eventually([&] { return connections() - before >= 30; }, 30s));
  EXPECT_GT(LeaseClock::now() - killed_at, 1'250ms);
  for (const LeaseGuard& guard : guards) await_renewal(guard);
  EXPECT_EQ(connections() - before, 30);
}

struct EarlyRenewalAtHungTlsServer : EarlyRenewalAtTlsServer {
  // Cuts the Client's connections, and lets the server get nothing on the next one.
  void hang_next_handshake() {
    primary.proxy.on_next({.up = {.withhold = true}});
    connections_before = primary.proxy.connections();
    primary.proxy.cut_all();
    ASSERT_TRUE(eventually([&] { return primary.proxy.connections() > connections_before; }, 30s));
  }

  const Client client{client_of(primary.proxy.url())};
  std::size_t connections_before{};
};

TEST_F(EarlyRenewalAtHungTlsServer, HolderIsToldWhenTheServerGoesOn) {
  const LeaseGuard guard = client.acquire("job", plain);
  hang_next_handshake();
  RawClient(primary.server.unix_url()).flushall();
  std::this_thread::sleep_for(6s);  // longer than a request would wait for a handshake

  primary.proxy.heal();
  EXPECT_TRUE(eventually([&] { return !guard.held(); }, 30s));
  EXPECT_EQ(primary.proxy.connections(), connections_before + 1);
}

TEST_F(EarlyRenewalAtHungTlsServer, RegularRenewalDoesNotWaitForTheEarlyHandshake) {
  // The first regular renewal comes after 10 s, which is within the handshake's first 5 s.
  const auto metrics = std::make_shared<Metrics>();
  const Client observed(primary.proxy.url(), {.observer = metrics, .tls = {.ca_file = certificate.cert_file}});
  const LeaseGuard guard = observed.acquire("job", {.wait = 30s, .op_timeout = 10s, .renew_interval = 500ms});
  std::this_thread::sleep_for(5'500ms);
  hang_next_handshake();
  await_renewal(guard);
  EXPECT_EQ(metrics->snapshot().renew_failed, 0U);
}

TEST_F(EarlyRenewalAtHungTlsServer, CallsOnOtherConnectionsGoOn) {
  const LeaseGuard guard = client.acquire("job", plain);
  hang_next_handshake();
  std::this_thread::sleep_for(5'500ms);

  std::array<std::jthread, 16> readers;
  for (std::jthread& reader : readers) {
    reader =
        std::jthread([this] { EXPECT_TRUE(eventually([&] { return fenced_get(client, "k").has_value(); }, 20s)); });
  }
}

TEST(EarlyRenewalAtLoadingTlsServer, RegularRenewalKeepsTheEarlyConnection) {
  const WithCertificate tls;
  ProxiedServer primary(tls.certificate, {.config = {"loading-process-events-interval-bytes 1024", "rdbcompression no",
                                                     "key-load-delay 50000"}});
  {
    RawClient raw(primary.server.unix_url());
    for (int i = 0; i < 1'000; ++i) raw.command({"SET", std::to_string(i), std::string(1'024, 'x')});
  }
  const auto metrics = std::make_shared<Metrics>();
  const Client client(fmt::format("rediss://127.0.0.1:{}", primary.port),
                      {.observer = metrics, .tls = {.ca_file = tls.certificate.cert_file}});
  // The first regular renewal comes after 10 s, and may stay with the server for as long again.
  const LeaseGuard guard = client.acquire("job", {.wait = 30s});
  std::this_thread::sleep_for(3'500ms);  // Shortly after an acquire, a Client would connect for its calls too.
  primary.server.restart_with_data(RedisServer::Await::answer);
  RawClient raw(primary.server.unix_url());
  const auto connections = [&] { return std::stoll(raw.info("total_connections_received")); };
  const long long before = connections();

  ASSERT_TRUE(eventually([&] { return metrics->snapshot().renew_failed >= 2; }, 30s));
  EXPECT_LE(connections() - before, 1);
}

struct EarlyRenewalInTlsCluster : ::testing::Test, WithCertificate {};

TEST_F(EarlyRenewalInTlsCluster, HungNodeCausesFewHandshakes) {
  TestCluster cluster(2, /*replicas=*/false, &certificate,
                      {"cluster-announce-ip 127.0.0.1", "cluster-node-timeout 60000"});
  const Client client = client_of(fmt::format("rediss+cluster://127.0.0.1:{}", cluster.port(0)));
  const LeaseGuard guard = client.acquire(cluster.key_at(0), plain);
  await_renewal(guard);
  RawClient other_node(cluster.node(1).unix_url());
  const long long before = std::stoll(other_node.info("total_connections_received"));

  cluster.node(0).pause();
  std::this_thread::sleep_for(6s);
  EXPECT_LE(std::stoll(other_node.info("total_connections_received")) - before, 2) << "one for each loop";
  cluster.node(0).resume();
}

}  // namespace
}  // namespace redlease::testing_support::early_renewal
