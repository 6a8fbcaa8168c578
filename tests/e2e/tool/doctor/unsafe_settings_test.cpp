// Tests the checks replication.settings and memory.policy. `scripts/compat servers` runs these tests on several
// versions of Redis and Valkey, which differ in their settings.
#include <map>

#include "framework/contains.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/servers/test_cluster.hpp"
#include "framework/tool/doctor.hpp"

namespace redlease {
namespace {

// A TestCluster has the unsafe factor 0 unless it is given this line.
constexpr const char* default_validity_factor = "cluster-replica-validity-factor 10";

class DoctorUnsafeSettings : public ::testing::Test {
 protected:
  // Runs doctor at a server, or at a cluster with one primary, and returns the findings of that server.
  static DoctorReport examine(const std::string& url) {
    DoctorReport report = run_doctor(url);
    if (report.json.contains("servers")) report.json = Json(report.json.at("servers").at(0));
    return report;
  }

  // Expects a warning that names exactly these settings, and that its advice ends it.
  void expect_warning_until_fixed(const std::string& url, const RedisServer& server, const std::string& settings,
                                  const std::string& risk) const {
    const DoctorReport report = examine(url);
    expect_finding(report, id_, "warn", "at the primary and at every replica");
    if (HasFatalFailure()) return;
    EXPECT_EQ(report.finding(id_).at("found"), settings);
    EXPECT_TRUE(contains(report.finding(id_).at("risk").get<std::string>(), risk)) << report.finding(id_);
    RawClient raw(server.unix_url());
    apply_advice(report, id_, raw, url);
    EXPECT_EQ(examine(url).status(id_), "ok");
  }

  const std::string id_{"replication.settings"};
};

TEST_F(DoctorUnsafeSettings, EvictionIsOnlyAWarningIfLeasesCanBeBlessed) {
  const RedisServer server({"maxmemory 100mb", "maxmemory-policy volatile-lru"});
  RawClient raw(server.unix_url());
  if (!contains(raw.command({"INFO", "stats"}).text, "blessed_keys")) {
    expect_finding(examine(server.unix_url()), "memory.policy", "fail", "volatile-lru");
    return;
  }
  expect_finding(examine(server.unix_url()), "memory.policy", "warn", "leases are protected by BLESS");
  raw.command({"ACL", "SETUSER", "default", "-bless"});
  expect_finding(examine(server.unix_url()), "memory.policy", "fail", "+bless|set");
  raw.command({"ACL", "SETUSER", "default", "+bless|set"});
  EXPECT_EQ(examine(server.unix_url()).status("memory.policy"), "warn");
}

TEST_F(DoctorUnsafeSettings, WritableReplicas) {
  const RedisServer server({"replica-read-only no"});
  expect_warning_until_fixed(server.unix_url(), server, "replica-read-only no", "grants and renews leases by itself");
}

TEST_F(DoctorUnsafeSettings, ReplicasThatObeyMaxmemory) {
  const RedisServer server({"replica-ignore-maxmemory no"});
  expect_warning_until_fixed(server.unix_url(), server, "replica-ignore-maxmemory no", "can drop a lease");
}

TEST_F(DoctorUnsafeSettings, ReplicasThatFlushBeforeACopy) {
  const RedisServer server;
  RawClient raw(server.unix_url());
  for (const std::string value : {"flushdb", "flush-before-load"}) {
    if (raw.command({"CONFIG", "SET", "repl-diskless-load", value}).text != "OK") continue;
    expect_warning_until_fixed(server.unix_url(), server, "repl-diskless-load " + value, "deletes its data");
    return;
  }
  GTEST_SKIP() << "this version of the server has no such value";
}

TEST_F(DoctorUnsafeSettings, ClusterThatPromotesAnyReplica) {
  TestCluster cluster(1, false, nullptr, {"cluster-replica-validity-factor 0"});
  expect_warning_until_fixed(cluster.url(), cluster.node(0), "cluster-replica-validity-factor 0", "can be promoted");
}

TEST_F(DoctorUnsafeSettings, ClusterThatReadsWhileItIsDown) {
  TestCluster cluster(1, false, nullptr, {default_validity_factor, "cluster-allow-reads-when-down yes"});
  expect_warning_until_fixed(cluster.url(), cluster.node(0), "cluster-allow-reads-when-down yes", "can look free");
}

TEST_F(DoctorUnsafeSettings, SeveralAreReportedTogetherUnderTheirCurrentNames) {
  const RedisServer server({"slave-read-only no", "slave-ignore-maxmemory no"});
  expect_warning_until_fixed(server.unix_url(), server, "replica-read-only no, replica-ignore-maxmemory no",
                             "two holders; a full replica");
}

TEST_F(DoctorUnsafeSettings, DefaultsGetNoWarning) {
  const RedisServer server;
  EXPECT_EQ(examine(server.unix_url()).status(id_), "ok");
  const TestCluster cluster(1, false, nullptr, {default_validity_factor});
  EXPECT_EQ(examine(cluster.url()).status(id_), "ok");
}

TEST_F(DoctorUnsafeSettings, HarmlessValuesGetNoWarning) {
  const RedisServer outside_a_cluster(
      {"cluster-replica-validity-factor 0", "cluster-allow-reads-when-down yes", "repl-diskless-load swapdb"});
  EXPECT_EQ(examine(outside_a_cluster.unix_url()).status(id_), "ok");
}

TEST_F(DoctorUnsafeSettings, ServerThatLacksSettingsIsJudgedByTheOthers) {
  const std::map<std::string, std::string> statuses{
      {"disabled", "ok"}, {"flushdb", "warn"}, {"flush-before-load", "warn"}};
  for (const auto& [value, status] : statuses) {
    const std::string setting = "*2\r\n" + bulk_string("repl-diskless-load") + bulk_string(value);
    const ScriptedServer server([&setting](const ScriptedServer::Command& command) -> std::string {
      if (command[0] != "CONFIG") return "-ERR no such thing here\r\n";
      return command[2] == "repl-diskless-load" ? setting : "*0\r\n";
    });
    EXPECT_EQ(examine(server.url()).status(id_), status) << value;
  }
}

// Managed services hide their settings. Their customers can do nothing about that, so the exit code must not change.
TEST_F(DoctorUnsafeSettings, HiddenSettingsGiveAnUnknownThatIsNotEssential) {
  for (const std::string hidden : {"rename-command CONFIG \"\"", "user default on nopass ~* +@all -config"}) {
    const RedisServer server({"replica-read-only no", hidden});
    const DoctorReport report = examine(server.unix_url());
    expect_finding(report, id_, "unknown", "CONFIG");
    EXPECT_EQ(report.finding(id_)["essential"], false);
  }
}

}  // namespace
}  // namespace redlease
