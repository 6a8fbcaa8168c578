// Tests that a Client neither abandons nor repeats a slow TLS handshake, for which an overloaded server would have to
// pay again.
#include <fmt/format.h>

#include <functional>
#include <string>
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/outcome.hpp"
#include "framework/polled_clock.hpp"
#include "framework/servers/certificates.hpp"
#include "framework/servers/test_cluster.hpp"
#include "framework/test_kit.hpp"
#include "proxied_server.hpp"

namespace redlease::testing_support::slow_handshake {
namespace {

// TLS and the login each take one round trip, so a handshake takes 3 s.
void slow_down_new_connections(FaultProxy& proxy) { proxy.on_new({.down = {.delay = 1'500ms}}); }

class SlowHandshake : public ::testing::Test {
 protected:
  Client client_of(const std::string& url) const { return Client(url, {.tls = {.ca_file = certificate.cert_file}}); }
  static bool acquires(const Client& client) {
    return outcome_of(client.try_acquire<Lease>(fresh_key())) == AcquireOutcome::acquired;
  }
  // Keeps calling with the default timeout of 1 s, until a call succeeds or the condition holds.
  static bool calls_until(const Client& client, const std::function<bool()>& condition) {
    return eventually([&] { return acquires(client) || condition(); }, 30s);
  }
  // Returns whether a slow handshake has ended, and the Client has sent a script on that connection.
  static bool has_run_script(const RedisServer& server) {
    return RawClient(server.unix_url()).command({"INFO", "commandstats"}).text.find("cmdstat_eval") !=
           std::string::npos;
  }

  const TempDir dir;
  const TestCertificate certificate{dir.path() + "/server", {.name = "localhost", .san = "IP:127.0.0.1"}};
  ProxiedServer primary{certificate, {}};
};

TEST_F(SlowHandshake, FinishesAfterItsCallHasTimedOut) {
  slow_down_new_connections(primary.proxy);
  const Client client = client_of(primary.proxy.url());
  EXPECT_EQ(error_of(client.try_acquire<Lease>("job")).code, Errc::timed_out);
  ASSERT_TRUE(calls_until(client, [&] { return has_run_script(primary.server); }));
  EXPECT_EQ(primary.proxy.connections(), 1U);

  primary.proxy.heal();
  primary.proxy.cut_all();
  // The pause after a slow handshake ends when the connection is closed, so no call may time out because of the pause.
  const auto acquires_without_pause = [&] {
    const auto result = client.try_acquire<Lease>(fresh_key());
    if (outcome_of(result) == AcquireOutcome::acquired) return true;
    const std::string detail = error_of(result).detail;
    EXPECT_FALSE(contains(detail, "did not reply to earlier requests")) << detail;
    return false;
  };
  EXPECT_TRUE(eventually(acquires_without_pause, 5s));
}

TEST_F(SlowHandshake, IsRepeatedOnlyAfterSomeSecondsIfItsConnectionFallsSilent) {
  slow_down_new_connections(primary.proxy);
  const Client client = client_of(primary.proxy.url());
  const Stopwatch watch;
  std::jthread healer([&] {
    EXPECT_TRUE(eventually([&] { return primary.proxy.connections() > 0; }));
    std::this_thread::sleep_for(2'800ms);
    primary.proxy.heal();
  });
  ASSERT_TRUE(eventually([&] { return acquires(client); }, 30s));
  healer.join();
  primary.proxy.withhold_replies();
  ASSERT_TRUE(calls_until(client, [&] { return primary.proxy.connections() > 1; }));
  EXPECT_GE(watch.elapsed(), 6'500ms) << "the pause after the handshake lasts at least 3.75 s";
  EXPECT_LT(watch.elapsed(), 17s) << "a longer pause would cost guards their leases";
}

TEST_F(SlowHandshake, SuccessorOfAHungServerIsFound) {
  primary.proxy.on_next({.down = {.withhold = true}});
  const Client client = client_of(primary.proxy.url());
  EXPECT_TRUE(eventually([&] { return acquires(client); }, 15s));
}

TEST_F(SlowHandshake, FinishesAtASentinel) {
  ProxiedServer sentinel(certificate, sentinel_of(primary.port));
  slow_down_new_connections(sentinel.proxy);
  const Client client = client_of(url_of(sentinel));
  RawClient raw(sentinel.server.unix_url());
  ASSERT_TRUE(calls_until(client, [&] { return !raw.command({"CLIENT", "LIST", "TYPE", "pubsub"}).text.empty(); }));
  EXPECT_EQ(sentinel.proxy.connections(), 1U);
}

TEST_F(SlowHandshake, TimeoutAsksAboutTheTlsPortOfSilentSentinels) {
  ProxiedServer sentinel(certificate, sentinel_of(primary.port));
  sentinel.proxy.on_new({.down = {.withhold = true}});
  const Client client = client_of(url_of(sentinel));
  // An attempt to connect gets at least 900 ms. If a busy machine starts it late, a call with the default timeout ends
  // before the attempt has found its error. The timeout must still be below the 5 s that the handshake gets.
  const Error error = error_of(client.try_acquire<Lease>("job", with_op_timeout(3s)));
  EXPECT_TRUE(contains(error.detail, "TLS port?")) << error.detail;
}

TEST_F(SlowHandshake, TimeoutNamesTheHungPrimaryInsteadOfTheSentinels) {
  primary.proxy.on_new({.down = {.withhold = true}});
  ProxiedServer sentinel(certificate, sentinel_of(primary.proxy.port()));
  const Client client = client_of(url_of(sentinel));
  std::string detail;
  // On a busy machine, the first calls may time out before the sentinel has named the primary.
  const auto times_out_in_the_handshake = [&] {
    detail = error_of(client.try_acquire<Lease>("job")).detail;
    return contains(detail, "no connection to") && contains(detail, fmt::format(":{}", primary.proxy.port()));
  };
  EXPECT_TRUE(eventually(times_out_in_the_handshake, 15s)) << detail;
}

TEST_F(SlowHandshake, FinishesForTheSlotMap) {
  TestCluster cluster(1, /*replicas=*/false, &certificate, {"cluster-announce-ip 127.0.0.1"});
  FaultProxy proxy(fmt::format("rediss://127.0.0.1:{}", cluster.port(0)));
  slow_down_new_connections(proxy);
  // The node announces its own port, so only the connections for the first map go through the proxy.
  const Client client = client_of(fmt::format("rediss+cluster://127.0.0.1:{}", proxy.port()));
  ASSERT_TRUE(calls_until(client, [&] { return has_run_script(cluster.node(0)); }));
  EXPECT_EQ(proxy.connections(), 1U);
}

TEST_F(SlowHandshake, CallsAndRenewalsTakeTurnsAtAPrimaryThatHasFailed) {
  ProxiedServer sentinel(certificate, sentinel_of(primary.proxy.port()));
  PolledClock clock;
  const Client client(url_of(sentinel), {.clock = &clock, .tls = {.ca_file = certificate.cert_file}});
  const LeaseGuard guard(client, "job", {.ttl = 1min, .wait = 30s, .op_timeout = 10s});
  const Deadline deadline = guard.deadline();
  sentinel.server.kill();  // its connections to the primary would be counted too
  primary.proxy.refuse();
  primary.proxy.cut_all();
  for (int i = 0; i < 2; ++i) EXPECT_FALSE(client.ping().has_value());

  const std::size_t before = primary.proxy.connections();
  primary.proxy.stall();
  primary.proxy.refuse(false);
  clock.advance(30s);
  EXPECT_FALSE(client.ping().has_value());
  EXPECT_EQ(primary.proxy.connections() - before, 1U);
  primary.proxy.heal();
  EXPECT_TRUE(eventually([&] { return guard.deadline() > deadline && acquires(client); }, 15s));
}

}  // namespace
}  // namespace redlease::testing_support::slow_handshake
