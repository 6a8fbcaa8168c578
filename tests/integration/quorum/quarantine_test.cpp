// Tests the quarantine, which is the time after a server's start in which Clients acquire nothing from it, because it
// may have forgotten leases. It also tests what happens to a held lease when its servers restart.
#include <gtest/gtest.h>

#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "framework/contains.hpp"
#include "framework/failure_text.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/client.hpp"
#include "redlease/detail/backend/engine.hpp"
#include "redlease/detail/backend/quorum/quorum_backend.hpp"

namespace redlease::inline v0 {
namespace {

const ClientOptions quarantine_of_2s{.quarantine = Millis(2'000)};
constexpr Millis longest_ttl{2'000};

TEST(QuorumQuarantine, RestartedServerGrantsNothingAndReportsQuarantine) {
  QuorumServers servers;
  Client client(servers.url(), quarantine_of_2s);
  ASSERT_EQ(failure_of(client.try_acquire<Lease>("job", {.ttl = longest_ttl, .wait = Millis(5'000)})), "");
  // Wait until all five servers have left the quarantine that followed their first start.
  ASSERT_TRUE(eventually([&] {
    auto lease = client.try_acquire<Lease>("job", {.ttl = longest_ttl}).lease();
    return lease && eventually([&] { return servers.holding("job", lease->token().str()) == 5; }, Millis(100));
  }));

  // A restarted server must not be given a new lease until its quarantine is over.
  const Stopwatch since_restart;
  servers[0].restart();
  ASSERT_TRUE(eventually([&] {
    auto lease = client.try_acquire<Lease>("job", {.ttl = longest_ttl}).lease();
    if (!lease) return false;
    std::this_thread::sleep_for(Millis(20));
    return servers.values("job")[0] == lease->token().str();
  }));
  EXPECT_GE(since_restart.elapsed(), Millis(2'000));

  const Stopwatch again;
  for (const std::size_t i : {1U, 2U, 3U}) servers[i].restart();
  std::string failure;
  EXPECT_TRUE(eventually(
      [&] {
        failure = failure_of(client.try_acquire<Lease>("job", {.ttl = longest_ttl}));
        return std::ranges::all_of(std::array{1U, 2U, 3U}, [&](std::size_t i) {
          return contains(failure, servers[i].socket_path() + "?db=0 grants nothing for another");
        });
      },
      Millis(900)))
      << failure;
  EXPECT_TRUE(contains(failure, "ClientOptions::quarantine")) << failure;
  ASSERT_EQ(failure_of(client.try_acquire<Lease>("job", {.ttl = longest_ttl, .wait = Millis(5'000)})), "");
  EXPECT_GE(again.elapsed(), Millis(2'000));
}

TEST(QuorumQuarantine, TtlLongerThanQuarantineIsRejectedImmediately) {
  QuorumServers servers(3);
  Client client(servers.url(), quarantine_of_2s);
  const std::string failure = failure_of(client.try_acquire<Lease>("job", {.ttl = longest_ttl + Millis(1)}));
  EXPECT_TRUE(contains(failure, "ClientOptions::quarantine")) << failure;
  EXPECT_TRUE(contains(failure, "nothing was sent")) << failure;
}

// A client cannot see whether a server has really started with all its data, so even a server with durable settings is
// quarantined.
TEST(QuorumQuarantine, DurableServerThatRestartsEmptyGrantsNoHeldLease) {
  QuorumServers servers(3, {"appendonly yes", "appendfsync always"});
  const Client holder(servers.url(), without_quarantine());
  const auto lease = holder.acquire<Lease>("job", {.op_timeout = Millis(10'000)});
  for (std::size_t i = 0; i < servers.size(); ++i) servers[i].restart();
  const std::string failure =
      failure_of(Client(servers.url()).try_acquire<Lease>("job", {.op_timeout = Millis(10'000)}));
  EXPECT_TRUE(contains(failure, "grants nothing for another")) << failure;
}

TEST(QuorumQuarantine, DurableServersNeedNoQuarantineIfTheyKeepTheirData) {
  QuorumServers servers(3, {"appendonly yes", "appendfsync always"});
  const LeaseOptions patient{.wait = Millis(10'000), .op_timeout = Millis(10'000)};
  const Client holder(servers.url(), without_quarantine());
  const auto lease = holder.acquire<Lease>("job", patient);
  for (std::size_t i = 0; i < servers.size(); ++i) {
    servers[i].kill();
    servers[i].restart_with_data();
  }
  const Client other(servers.url(), without_quarantine());
  EXPECT_EQ(failure_of(other.try_acquire<Lease>("next", patient)), "");
  const auto second = other.try_acquire<Lease>("job", {.op_timeout = Millis(10'000)});
  EXPECT_EQ(second.outcome(), AcquireOutcome::busy);
}

// These tests pretend that the first server has restarted and that its clock was then set forward, so that it reports
// an uptime of an hour. The Client can then tell how young the server is only from the last reply before the restart.
class QuorumWrongUptime : public ::testing::Test {
 protected:
  void SetUp() override {
    {
      const std::scoped_lock lock(engine.call_loop);
      engine.calls = std::make_unique<detail::QuorumBackend>(engine.call_loop, quorum, detail::NodeConfig(), "quorum");
    }
    call_all();
    // Wait for the end of the quarantine that follows the servers' first start.
    std::this_thread::sleep_for(quarantine);
  }
  void call_all() {
    auto& backend = static_cast<detail::QuorumBackend&>(*engine.calls);
    const detail::Cancellation cancellation{deadline_in(Millis(10'000)), {}};
    backend.loop().run([&] { return backend.inspect_each("job", cancellation, detail::VoteCount::Until::all); });
  }
  bool quarantined_after_a_restart() {
    const Deadline now = LeaseClock::now();
    EXPECT_TRUE(
        quorum->nodes.admit(0, {.run_id = "next", .primary = {}, .uptime = Millis(3'600'000)}, now).has_value());
    return quorum->nodes.quarantined(0, now).has_value();
  }

  static constexpr Millis quarantine{1'000};
  QuorumServers servers{3};
  const std::shared_ptr<detail::Quorum> quorum{
      std::make_shared<detail::Quorum>(detail::parse_quorum(servers.url()), quarantine)};
  detail::Engine engine;
};

TEST_F(QuorumWrongUptime, RecentReplyOverridesWrongUptimeAfterRestart) {
  call_all();
  EXPECT_TRUE(quarantined_after_a_restart());
}

TEST_F(QuorumWrongUptime, ServerMayHaveRestartedSinceReplyThatIsReadLate) {
  servers[0].pause();
  const std::jthread later([&] {
    std::this_thread::sleep_for(2 * quarantine);
    servers[0].resume();
  });
  call_all();
  EXPECT_FALSE(quarantined_after_a_restart());
}

// These tests need no server. They call QuorumNodes, the Client's record of its servers, directly with the run_id and
// the uptime that a new connection would have read from INFO.
class QuorumUptime : public ::testing::Test {
 protected:
  void connect(const std::string& run_id, Millis uptime, Millis at) {
    EXPECT_TRUE(nodes.admit(0, {.run_id = run_id, .primary = {}, .uptime = uptime}, start + at).has_value());
  }
  bool is_quarantined(Millis at) const { return nodes.quarantined(0, start + at).has_value(); }

  static constexpr Millis quarantine{60'000};
  const Deadline start{LeaseClock::now()};
  detail::QuorumNodes nodes{detail::parse_quorum("quorum:redis://a,redis://b,redis://c"), quarantine};
};

// A server computes its uptime from timestamps in whole seconds. So it reports an uptime of one second as soon as its
// clock reaches the next second, which may be just after its start.
TEST_F(QuorumUptime, ServerThatReportsOneSecondGetsTheWholeQuarantine) {
  connect("first", /*uptime=*/Millis(1'000), /*at=*/Millis(0));
  EXPECT_TRUE(is_quarantined(quarantine - Millis(1)));
  EXPECT_FALSE(is_quarantined(quarantine));
}

// The second reply has no run_id, so the Client forgets which server process it has seen. The third reply was delayed,
// and comes from the process that ran before the restart.
TEST_F(QuorumUptime, ReplyOfAnEarlierProcessDoesNotShortenTheQuarantine) {
  connect("restarted", /*uptime=*/Millis(0), /*at=*/Millis(0));
  connect("", /*uptime=*/Millis(0), /*at=*/Millis(1'000));
  connect("earlier", /*uptime=*/Millis(50'000), /*at=*/Millis(2'000));
  EXPECT_TRUE(is_quarantined(quarantine - Millis(1)));
}

// The Client's two event loops may report the old process's replies in any order. The restarted server reports too long
// an uptime, so only the time of the latest of those replies shows how recently it has started.
TEST_F(QuorumUptime, OlderReplyDoesNotMakeARestartedServerSeemOlder) {
  const Millis hour{3'600'000};
  connect("first", /*uptime=*/hour, /*at=*/Millis(0));
  nodes.on_alive(0, start + Millis(50'000));
  nodes.on_alive(0, start + Millis(10'000));
  connect("restarted", /*uptime=*/hour, /*at=*/Millis(51'000));
  EXPECT_TRUE(is_quarantined(Millis(49'000) + quarantine));
}

// In these tests, only two of three servers grant the lease, because the third has another holder's key. Then one or
// two servers restart without their data.
class QuorumBareMajorityLease : public ::testing::Test {
 protected:
  void SetUp() override {
    RawClient(servers[2].unix_url()).set("job", "another");
    // This acquire waits until the quarantine after the servers' first start is over.
    ASSERT_EQ(failure_of(client.try_acquire<Lease>("other", {.ttl = ttl, .wait = Millis(20'000)})), "");
  }

  static constexpr Millis ttl{3'000};
  QuorumServers servers{3};
  Client client{servers.url(), {.quarantine = ttl}};
};

TEST_F(QuorumBareMajorityLease, LeaseIsRenewedAfterEmptyRestart) {
  auto lease = client.try_acquire<Lease>("job", {.ttl = ttl, .wait = Millis(20'000)}).lease();
  ASSERT_TRUE(lease);
  servers[0].restart();
  EXPECT_TRUE(eventually([&] { return lease->renew() == RenewOutcome::renewed; }, ttl));
  EXPECT_EQ(servers.holding("job", lease->token().str()), 2U);
}

// The server seems to restart from an old copy of its data, in which a former holder still has the lease.
TEST_F(QuorumBareMajorityLease, LeaseIsRenewedAfterRestartWithStaleData) {
  auto lease = client.try_acquire<Lease>("job", {.ttl = ttl, .wait = Millis(20'000)}).lease();
  ASSERT_TRUE(lease);
  servers[0].restart();
  RawClient(servers[0].unix_url()).command({"SET", "job", "former", "PX", "500"});
  EXPECT_FALSE(eventually([&] { return lease->renew() == RenewOutcome::lost; }, Millis(200)));
  EXPECT_TRUE(eventually([&] { return lease->renew() == RenewOutcome::renewed; }, ttl));
}

TEST_F(QuorumBareMajorityLease, LeaseIsReleasedAfterEmptyRestart) {
  auto lease = client.try_acquire<Lease>("job", {.ttl = ttl, .wait = Millis(20'000)}).lease();
  ASSERT_TRUE(lease);
  servers[0].restart();
  (void)client.ping();  // This makes the Client reconnect to the restarted server.
  EXPECT_EQ(lease->release(), ReleaseOutcome::released);
}

// The commands `redlease renew` and `redlease release` adopt a lease by its owner token, as this test does. A server
// that has restarted empty must not make the adopted lease count as lost.
TEST_F(QuorumBareMajorityLease, LeaseIsNotLostForAdoptingClient) {
  auto lease = client.try_acquire<Lease>("job", {.ttl = ttl, .wait = Millis(20'000)}).lease();
  ASSERT_TRUE(lease);
  const Client other(servers.url(), {.quarantine = ttl});
  Lease adopted = other.adopt("job", lease->token(), {.ttl = ttl});
  servers[0].restart();
  EXPECT_FALSE(eventually([&] { return adopted.renew() == RenewOutcome::lost; }, Millis(200)));
  EXPECT_EQ(adopted.release(), ReleaseOutcome::released);
}

// The only server that still has the lease replies last, after the two restarted servers have said that they lack it.
TEST_F(QuorumBareMajorityLease, LeaseIsReleasedAfterMajorityRestarts) {
  auto lease = client.try_acquire<Lease>("job", {.ttl = ttl, .wait = Millis(20'000)}).lease();
  ASSERT_TRUE(lease);
  for (const std::size_t i : {0U, 2U}) servers[i].restart();
  (void)client.ping();
  servers[1].pause();
  std::jthread later([&] {
    std::this_thread::sleep_for(Millis(50));
    servers[1].resume();
  });
  EXPECT_EQ(lease->release(), ReleaseOutcome::released);
}

TEST_F(QuorumBareMajorityLease, LeaseIsNotReportedLostIfItsServerHangs) {
  auto lease = client.try_acquire<Lease>("job", {.ttl = ttl, .wait = Millis(20'000)}).lease();
  ASSERT_TRUE(lease);
  for (const std::size_t i : {0U, 2U}) servers[i].restart();
  (void)client.ping();
  servers[1].pause();
  EXPECT_NE(lease->release(), ReleaseOutcome::not_held);
  servers[1].resume();
}

TEST_F(QuorumBareMajorityLease, LeaseIsRenewedAfterMajorityRestarts) {
  auto lease = client.try_acquire<Lease>("job", {.ttl = ttl, .wait = Millis(20'000)}).lease();
  ASSERT_TRUE(lease);
  for (const std::size_t i : {0U, 1U}) servers[i].restart();
  EXPECT_TRUE(eventually([&] { return lease->renew() == RenewOutcome::renewed; }, ttl));
}

TEST_F(QuorumBareMajorityLease, GuardKeepsLeaseAfterEmptyRestart) {
  LeaseGuard guard(client, "job", {.ttl = ttl, .wait = Millis(20'000)});
  const auto ends_later = [&, before = guard.deadline()](int times) {
    return eventually([&] { return guard.deadline() > before + times * ttl / 4 || !guard.held(); }, 2 * ttl);
  };
  // We wait for the first renewal, so that the connections for renewals are open before the restart.
  ASSERT_TRUE(ends_later(1));
  servers[0].restart();
  EXPECT_TRUE(ends_later(3));
  EXPECT_TRUE(guard.held());
}

TEST(QuorumQuarantine, MissingInfoPermissionIsReported) {
  QuorumServers servers(3);
  std::vector<std::string> urls;
  for (std::size_t i = 0; i < 3; ++i) {
    RawClient(servers[i].unix_url()).command({"ACL", "SETUSER", "app", "on", ">pw", "~*", "&*", "+@all", "-info"});
    urls.push_back("redis://app:pw@127.0.0.1:" + std::to_string(servers[i].port()));
  }
  const std::string failure =
      failure_of(Client(quorum_url(urls), quarantine_of_2s).try_acquire<Lease>("job", {.ttl = longest_ttl}));
  EXPECT_TRUE(contains(failure, "does not answer INFO")) << failure;
  EXPECT_TRUE(contains(failure, "Allow +info")) << failure;
  EXPECT_EQ(failure_of(Client(quorum_url(urls), without_quarantine()).try_acquire<Lease>("job", {.ttl = longest_ttl})),
            "");
}

}  // namespace
}  // namespace redlease::inline v0
