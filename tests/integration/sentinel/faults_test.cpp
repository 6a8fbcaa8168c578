// Tests finding the primary when sentinels hang, are unreachable, require a password, or name the wrong server.
#include <atomic>
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/process/children.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/servers/listener.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/servers/sentinel_group.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// A scripted sentinel which reports that the primary is at `port`, with the configuration epoch `epoch`. If `port` is
// 0, it reports that it does not know the primary.
struct FakeSentinel {
  explicit FakeSentinel(std::uint16_t primary_port, int config_epoch = 1) : port(primary_port), epoch(config_epoch) {}
  std::atomic<std::uint16_t> port;
  std::atomic<int> epoch;
  ScriptedServer server{[this](const ScriptedServer::Command& words) -> std::string {
    if (words[0] == "SUBSCRIBE") return "*3\r\n" + bulk_string("subscribe") + bulk_string(words[1]) + ":1\r\n";
    if (words[0] != "SENTINEL") return "+OK\r\n";
    if (words[1] == "MASTER") return "*2\r\n" + bulk_string("config-epoch") + bulk_string(std::to_string(epoch));
    return port == 0 ? "*-1\r\n" : "*2\r\n" + bulk_string("127.0.0.1") + bulk_string(std::to_string(port));
  }};
};

std::string url_of(const std::vector<std::uint16_t>& ports, const std::string& name = "mymaster") {
  std::string hosts;
  for (const std::uint16_t port : ports) hosts += (hosts.empty() ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(port);
  return "redis+sentinel://" + hosts + "/" + name;
}

TEST(SentinelFaults, AHungAndAMissingSentinelDelayNobody) {
  RedisServer primary;
  const FakeSentinel healthy(primary.port());
  const ScriptedServer hung([](const auto&) { return std::string(); });
  const ClosedPort closed;
  Client client(url_of({closed.port(), hung.port(), healthy.server.port()}));
  const Stopwatch watch;
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job")), AcquireOutcome::acquired);
  EXPECT_LE(watch.elapsed(), 500ms);
}

TEST(SentinelFaults, TheKnownPrimaryIsUsedWhenAllSentinelsAreGone) {
  RedisServer primary;
  auto sentinel = std::make_unique<FakeSentinel>(primary.port());
  Client client(url_of({sentinel->server.port()}));
  Lease lease = acquire_lease(client, "job");
  sentinel.reset();
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  RawClient(primary.unix_url()).command({"CLIENT", "KILL", "TYPE", "normal"});
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
}

TEST(SentinelFaults, WithoutAnySentinelTheErrorNamesThemAll) {
  const ClosedPort one, other;
  Client client(url_of({one.port(), other.port()}));
  const Error error = error_of(client.try_acquire<Lease>("job"));
  EXPECT_EQ(error.code, Errc::connect_failed) << error.detail;
  expect_helpful_error(error, "job", "127.0.0.1:" + std::to_string(one.port()));
  EXPECT_TRUE(contains(error.detail, "127.0.0.1:" + std::to_string(other.port()))) << error.detail;
}

TEST(SentinelFaults, WaitContinuesIfOneSentinelMayRecover) {
  const ScriptedServer denies([](const auto&) { return "-NOAUTH Authentication required.\r\n"; });
  const ClosedPort closed;
  Client client(url_of({denies.port(), closed.port()}));
  const Stopwatch watch;
  EXPECT_EQ(error_of(client.try_acquire<Lease>("job", {.wait = 300ms})).code, Errc::connect_failed);
  EXPECT_GE(watch.elapsed(), 200ms);
}

TEST(SentinelFaults, UnmonitoredPrimaryNameIsReported) {
  const FakeSentinel ignorant(0);
  Client client(url_of({ignorant.server.port()}, "other"));
  const Error error = error_of(client.try_acquire<Lease>("job"));
  EXPECT_EQ(error.code, Errc::resolve_failed) << error.detail;
  EXPECT_TRUE(contains(error.detail, "\"other\"")) << error.detail;
}

TEST(SentinelFaults, HigherEpochWinsRegardlessOfReplyOrder) {
  RedisServer former, primary;
  for (const bool cut_off_is_first : {true, false}) {
    FakeSentinel cut_off(cut_off_is_first ? former.port() : 0, 3);
    FakeSentinel informed(cut_off_is_first ? 0 : primary.port(), 4);
    Client client(url_of({cut_off.server.port(), informed.server.port()}));
    (void)acquire_lease(client, "first");
    cut_off.port = former.port();
    informed.port = primary.port();
    std::this_thread::sleep_for(200ms);
    EXPECT_TRUE(eventually([&] {
      const std::string key = fresh_key();
      const Lease lease = acquire_lease(client, key);
      return RawClient(primary.unix_url()).exists(key);
    }));
  }
}

// The sentinel that replies first may be cut off from the others and still name a former primary. So a new Client
// briefly waits for the other sentinels.
TEST(SentinelFaults, NewProcessWaitsForOtherSentinelsAfterFirstReply) {
  RedisServer primary;
  const FakeSentinel nearest(primary.port());
  const ScriptedServer silent([](const auto&) { return std::string(); });
  Client client(url_of({nearest.server.port(), silent.port()}));
  const Stopwatch watch;
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job")), AcquireOutcome::acquired);
  EXPECT_GE(watch.elapsed(), 50ms);
  EXPECT_LE(watch.elapsed(), 500ms);
}

TEST(SentinelFaults, AReplicaIsNotTakenForThePrimaryThoughSentinelsNameIt) {
  RedisServer primary;
  RedisServer replica({"replicaof 127.0.0.1 " + std::to_string(primary.port())});
  FakeSentinel sentinel(replica.port());
  Client client(url_of({sentinel.server.port()}));
  const Error error = error_of(client.try_acquire<Lease>("job", with_op_timeout(1s)));
  EXPECT_EQ(error.code, Errc::not_ready) << error.detail;
  expect_helpful_error(error, "job", std::to_string(replica.port()));
  EXPECT_TRUE(contains(error.detail, "replica")) << error.detail;
  // If the sentinel starts to name the real primary during a call, that same call succeeds.
  std::jthread later([&] {
    std::this_thread::sleep_for(300ms);
    sentinel.epoch = 2;
    sentinel.port = primary.port();
  });
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", with_op_timeout(5s))), AcquireOutcome::acquired);
}

// When a primary is demoted by hand with REPLICAOF, its clients' connections stay open.
TEST(SentinelFaults, APrimaryThatBecomesAReplicaIsLeftWithinTheCall) {
  RedisServer former, next;
  FakeSentinel sentinel(former.port());
  Client client(url_of({sentinel.server.port()}));
  LeaseGuard guard(client, "kept", {.ttl = 3s});
  Lease lease = acquire_lease(client, "job", {.ttl = 20s});
  replace_primary(former, next, "job", [&] {
    sentinel.epoch = 2;
    sentinel.port = next.port();
  });
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("another")), AcquireOutcome::acquired);
  std::this_thread::sleep_for(3s);
  EXPECT_TRUE(guard.held());
}

TEST(SentinelFaults, SentinelsHaveALoginOfTheirOwn) {
  const SentinelGroup::Lines lines{
      .data = {"requirepass data-" + test_password, "masterauth data-" + test_password},
      .sentinel = {"requirepass " + test_password, "sentinel auth-pass mymaster data-" + test_password}};
  RedisServer primary(lines.data);
  const std::string watch = "sentinel monitor mymaster 127.0.0.1 " + std::to_string(primary.port()) + " 1";
  RedisServer sentinel({.config = {watch, lines.sentinel[0], lines.sentinel[1]}, .arguments = {"--sentinel"}});
  const std::string host = "127.0.0.1:" + std::to_string(sentinel.port()) + "/mymaster";
  Client client("redis+sentinel://:data-" + test_password + "@" + host + "?sentinel_password=" + test_password);
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", with_op_timeout(10s))), AcquireOutcome::acquired);
  Client without("redis+sentinel://:data-" + test_password + "@" + host);
  const Error error = error_of(without.try_acquire<Lease>("job", with_op_timeout(10s)));
  EXPECT_EQ(error.code, Errc::denied);
  EXPECT_TRUE(contains(error.detail, "sentinel_password")) << error.detail;
  EXPECT_FALSE(contains(error.detail, test_password)) << error.detail;
}

// ThreadSanitizer does not allow starting threads in the child of a multi-threaded process.
#ifndef REDLEASE_THREAD_SANITIZED
TEST(SentinelFaults, ForkedChildRunsItsOwnDiscovery) {
  RedisServer primary;
  const FakeSentinel sentinel(primary.port());
  const auto ends = run_children(1, [&](int) {
    // This child creates the Client and then forks again. The grandchild inherits the Client, but none of its threads,
    // so it has to ask the sentinel itself.
    Client client(url_of({sentinel.server.port()}));
    Lease lease = acquire_lease(client, "parent", with_op_timeout(10s));
    const auto inner = run_children(1, [&](int) {
      if (outcome_of(client.try_acquire<Lease>("child", with_op_timeout(10s))) != AcquireOutcome::acquired)
        throw std::runtime_error("no lease");
    });
    if (inner[0] != 0 || lease.renew() != RenewOutcome::renewed) throw std::runtime_error("not both work");
  });
  EXPECT_EQ(ends[0], 0);
}
#endif

}  // namespace
}  // namespace redlease
