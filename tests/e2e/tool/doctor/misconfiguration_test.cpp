// Tests that doctor finds each kind of misconfigured server, and that following its advice fixes the problem.
#include <filesystem>
#include <functional>

#include "framework/tool/doctor.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease {
namespace {

using Prepare = std::function<void(RedisServer&, RawClient&)>;

struct Bad {
  std::string name;
  Words config;     ///< lines of redis.conf
  Prepare prepare;  ///< brings the running server into the bad state
  Words options;    ///< further options for doctor
  std::string check, status, found;
  Prepare manual_fix{};     ///< follows the part of the advice that is not a command
  int advised_commands{1};  ///< how many commands the advice contains
};

Prepare nothing() {
  return [](RedisServer&, RawClient&) {};
}

// Fills the server with keys until it refuses a write. If `field` is "evicted_keys", stops once it has evicted some.
Prepare filled(const std::string& field) {
  return [field](RedisServer&, RawClient& raw) {
    const std::string value(1'000, 'v');
    const std::string before = raw.info(field);
    for (int i = 0; i < 20'000; ++i) {
      if (raw.command({"SET", "filler:" + std::to_string(i), value}).kind == RawReply::Kind::error) return;
      if (field == "evicted_keys" && i % 100 == 0 && raw.info(field) != before) return;
    }
    FAIL() << "it would not fill";
  };
}

Prepare failed_snapshot() {
  return [](RedisServer& server, RawClient& raw) {
    const std::string dir = server.dir() + "/gone";
    std::filesystem::create_directory(dir);
    raw.config_set("dir", dir);
    std::filesystem::remove(dir);
    raw.command({"BGSAVE"});
    ASSERT_TRUE(eventually([&] { return raw.info("rdb_last_bgsave_status").find("err") != std::string::npos; }, 10s));
  };
}

Prepare command(Words words) {
  return [words](RedisServer&, RawClient& raw) { ASSERT_NE(raw.command(words).kind, RawReply::Kind::error); };
}

const std::vector<Bad>& bad_deployments() {
  static const std::vector<Bad> rows{
      {"VolatileLru",
       {"maxmemory 100mb", "maxmemory-policy volatile-lru"},
       nothing(),
       {},
       "memory.policy",
       "fail",
       "volatile-lru with a maxmemory of 100.0 MiB"},
      {"VolatileTtl",
       {"maxmemory 100mb", "maxmemory-policy volatile-ttl"},
       nothing(),
       {},
       "memory.policy",
       "fail",
       "volatile-ttl"},
      {"AllkeysLru",
       {"maxmemory 100mb", "maxmemory-policy allkeys-lru"},
       nothing(),
       {},
       "memory.policy",
       "fail",
       "allkeys-lru"},
      {"EvictionsThatHappened",
       {"maxmemory 3mb", "maxmemory-policy allkeys-random"},
       filled("evicted_keys"),
       {},
       "memory.evictions",
       "warn",
       "keys since the server started",
       command({"CONFIG", "SET", "maxmemory-policy", "noeviction"})},
      {"AlmostFull",
       {"maxmemory 3mb"},
       filled("used_memory"),
       {},
       "memory.free",
       "warn",
       "of 3.0 MiB used",
       command({"CONFIG", "SET", "maxmemory", "6mb"}),
       0},
      {"NoPersistence", {}, nothing(), {}, "durability.persistence", "fail", "none"},
      {"EverySecond",
       {"appendonly yes", "appendfsync everysec"},
       nothing(),
       {},
       "durability.persistence",
       "ok",
       "a crash of the server or of its machine loses up to two seconds"},
      {"SnapshotsAlone", {"save 3600 1000"}, nothing(), {}, "durability.persistence", "warn", "save 3600 1000"},
      {"NoFsync",
       {"appendonly yes", "appendfsync no"},
       nothing(),
       {},
       "durability.persistence",
       "warn",
       "appendfsync no"},
      {"NoFsyncWhileItSaves",
       {"appendonly yes", "appendfsync always", "no-appendfsync-on-rewrite yes"},
       nothing(),
       {},
       "durability.persistence",
       "warn",
       "no-appendfsync-on-rewrite yes"},
      {"SnapshotThatFails",
       {"enable-protected-configs yes", "save 3600 100000"},
       failed_snapshot(),
       {},
       "durability.disk",
       "fail",
       "the last snapshot failed",
       [](RedisServer& server, RawClient& raw) { raw.config_set("dir", server.dir()); }},
      {"SnapshotThatFailsAndWritesGoOn",
       {"enable-protected-configs yes", "save 3600 100000", "stop-writes-on-bgsave-error no"},
       failed_snapshot(),
       {},
       "durability.disk",
       "warn",
       "writes are still accepted",
       [](RedisServer& server, RawClient& raw) { raw.config_set("dir", server.dir()); }},
      {"JustRestarted",
       {},
       [](RedisServer& server, RawClient&) { server.restart(); },
       {"--ttl", "8s"},
       "durability.restart",
       "warn",
       "less than the ttl",
       {},
       0},
      {"AKeyThatNeverExpires",
       {},
       command({"SET", "billing:old", "someone"}),
       {"--prefix", "billing:"},
       "keys.expiry",
       "warn",
       "1 key without an expiry: billing:old",
       {},
       2},
      {"AKeyThatNeverExpiresAndIsAShellsLine",
       {},
       command({"SET", "bill ing:x'; touch pwned; '", "someone"}),
       {"--prefix", "bill ing:"},
       "keys.expiry",
       "warn",
       "1 key without an expiry: bill ing:x",
       {},
       2},
      {"ALeaseThatNeverExpires",
       {},
       [](RedisServer& server, RawClient& raw) {
         ASSERT_EQ(run_tool({"acquire", "old"}, {.url = server.unix_url()}).exit, 0);
         raw.command({"SET", "data", "of somebody's"});
         raw.command({"PERSIST", "old"});
       },
       {},
       "keys.expiry",
       "warn",
       "1 key without an expiry: old",
       {},
       2},
      {"AFenceAheadOfTheClock",
       {},
       [](RedisServer&, RawClient& raw) {
         const auto ahead = (std::stoll(raw.command({"TIME"}).elements.at(0).text) + 12) << 20;
         const std::string meta = "v1 " + std::to_string(ahead) + " token 1 host:1 label";
         raw.command({"SET", "a:{a}lease:meta", meta, "PX", "100000"});
         raw.command({"SET", "b:{b}lease:meta", meta, "PX", "100000"});
       },
       {},
       "keys.fences",
       "warn",
       "ahead of the clock: a, b",
       {},
       0},
  };
  return rows;
}

class DoctorDeployment : public ::testing::TestWithParam<Bad> {};

TEST_P(DoctorDeployment, MisconfigurationIsReportedAndAdviceFixesIt) {
  const Bad& bad = GetParam();
  RedisServer server(bad.config);
  {
    RawClient raw(server.unix_url());
    bad.prepare(server, raw);
  }
  RawClient raw(server.unix_url());
  const std::string url = server.unix_url();
  const DoctorReport before = run_doctor(url, bad.options);
  expect_finding(before, bad.check, bad.status, bad.found);
  if (HasFatalFailure()) return;
  // If the server refuses to write doctor's scratch keys, doctor must not warn that they were left behind.
  EXPECT_NE(before.status("lease.scratch"), "warn") << before.finding("lease.scratch");
  if (bad.manual_fix) bad.manual_fix(server, raw);
  EXPECT_EQ(apply_advice(before, bad.check, raw, url), bad.advised_commands);
  expect_fixed(url, bad.check, bad.options);
}

INSTANTIATE_TEST_SUITE_P(Rows, DoctorDeployment, ::testing::ValuesIn(bad_deployments()),
                         [](const auto& row) { return row.param.name; });

void PrintTo(const Bad& bad, std::ostream* out) { *out << bad.name; }

TEST(DoctorDeployments, TooFewReplicasAreReportedUntilOneIsBack) {
  const RedisServer server({"min-replicas-to-write 1", "repl-diskless-sync-delay 0"});
  RawClient raw(server.unix_url());
  const DoctorReport report = run_doctor(server.unix_url());
  expect_finding(report, "replication.replicas", "fail", "0 of the 1");
  EXPECT_NE(report.status("lease.scratch"), "warn") << report.finding("lease.scratch");
  // A primary that has been replaced looks the same, so the advice must not make this server accept writes.
  EXPECT_EQ(apply_advice(report, "replication.replicas", raw, server.unix_url()), 0);
  const RedisServer replica({"replicaof 127.0.0.1 " + std::to_string(server.port())});
  expect_fixed(server.unix_url(), "replication.replicas");
}

TEST(DoctorDeployments, LoadingServerIsReportedAndPassesOnceLoaded) {
  RedisServer server({"key-load-delay 4000", "loading-process-events-interval-bytes 1024", "rdbcompression no"});
  {
    RawClient raw(server.unix_url());
    for (int i = 0; i < 2'000; ++i) raw.set("filler:" + std::to_string(i), std::string(100, 'v'));
  }
  server.restart_with_data(RedisServer::Await::answer);
  const DoctorReport loading = run_doctor(server.unix_url());
  expect_finding(loading, "topology.loading", "fail", "loading its data");
  expect_fixed(server.unix_url(), "topology.loading");
}

TEST(DoctorDeployments, ServerWithIoThreadsIsNotDurable) {
  const RedisServer server({"appendonly yes", "appendfsync everysec", "io-threads 2"});
  const std::string advice = "set \"io-threads 1\" in the configuration file";
  const DoctorReport every_second = run_doctor(server.unix_url());
  expect_finding(every_second, "durability.persistence", "ok", advice);
  RawClient raw(server.unix_url());
  EXPECT_EQ(apply_advice(every_second, "durability.persistence", raw, server.unix_url()), 1);
  const DoctorReport always = run_doctor(server.unix_url());
  expect_finding(always, "durability.persistence", "warn", "appendfsync always, but io-threads 2");
  expect_finding(always, "durability.persistence", "warn", advice);
}

TEST(DoctorDeployments, DurableServerIsDurableWhileItLoads) {
  RedisServer server({"appendonly yes", "appendfsync always", "key-load-delay 50"});
  RawClient(server.unix_url()).command({"EVAL", "for i = 1, 20000 do redis.call('SET', i, i) end", "0"});
  server.restart_with_data(RedisServer::Await::answer);
  const DoctorReport loading =
      run_doctor(server.unix_url(), {"--op-timeout", "8s"});  // a loading server replies only now and then
  if (loading.status("topology.loading") == "ok") GTEST_SKIP() << "the server has loaded already";
  expect_finding(loading, "durability.persistence", "ok", "appendfsync always");
}

TEST(DoctorDeployments, DoctorKeepsTimeLimitOnSlowLink) {
  RedisServer server;
  FaultProxy proxy(server.url());
  Faults slow;
  slow.up.delay = slow.down.delay = Millis(150);
  proxy.on_new(slow);
  const Deadline begun = LeaseClock::now();
  const DoctorReport report = run_doctor(proxy.url(), {"--limit", "2s"});
  EXPECT_LE(LeaseClock::now() - begun, Millis(15'000));
  expect_finding(report, "clock.rate", "unknown", "the --limit of 2.0 s was reached");
  EXPECT_EQ(RawClient(server.unix_url()).keys(), Words{});
}

TEST(DoctorDeployments, SlowLinkIsReportedAndLongerTtlFixesIt) {
  RedisServer server;
  FaultProxy proxy(server.url());
  Faults slow;
  slow.up.delay = slow.down.delay = Millis(50);
  proxy.on_new(slow);
  const DoctorReport report = run_doctor(proxy.url(), {"--ttl", "300ms"});
  // A round trip takes about 100 ms, which is the whole op_timeout for this ttl. Accept a warning or a failure.
  const std::string status = report.status("lease.latency");
  EXPECT_TRUE(status == "warn" || status == "fail") << report.json;
  expect_finding(report, "lease.latency", status, "op_timeout 100 ms");
  expect_finding(report, "lease.latency", status, "a ttl of at least");
  expect_fixed(proxy.url(), "lease.latency", {"--ttl", "1m"});
}

TEST(DoctorDeployments, LatencyIsJudgedByTheOpTimeoutThatLeasesHave) {
  RedisServer server;
  const auto found = [&](const Words& options) {
    return run_doctor(server.unix_url(), options).finding("lease.latency").at("found").get<std::string>();
  };
  EXPECT_NE(found({}).find("op_timeout 1.0 s"), std::string::npos) << found({});
}

}  // namespace
}  // namespace redlease
