// Tests the tool's commands, including doctor, on a real cluster.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>

#include "framework/servers/test_cluster.hpp"
#include "framework/test_kit.hpp"
#include "framework/tool/doctor.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/detail/route/cluster/slots.hpp"
#include "redlease/redlease.hpp"

namespace redlease {
namespace {

// Returns the cluster that the tests share. They must run in this file's order, because the last ones damage it: the
// first node loses a slot, then its replica, and is finally killed.
TestCluster& cluster() {
  static TestCluster cluster(3, true, nullptr, {"cluster-node-timeout 4000"});
  return cluster;
}

std::string name_of(std::size_t node) { return "127.0.0.1:" + std::to_string(cluster().node(node).port()); }

TEST(ToolOnACluster, ToolRunsAndFindsLeasesOnAllNodes) {
  Client client(cluster().url());
  std::vector<Lease> held;
  std::set<std::string> names;
  for (std::size_t i = 0; i < 3; ++i) {
    held.push_back(client.try_acquire<Lease>(cluster().key_at(i), {.ttl = Millis(600'000)}).lease().value());
    names.insert(held.back().key().str());
  }
  const auto run = [&](const std::vector<std::string>& words) { return run_tool(words, {.url = cluster().url(1)}); };
  const ToolResult listed = run({"ls", "--json"});
  ASSERT_EQ(listed.exit, 0) << listed.err;
  std::set<std::string> found;
  for (const Json& lease : Json::parse(listed.out)) found.insert(lease.at("key").get<std::string>());
  EXPECT_EQ(found, names);
  EXPECT_EQ(run({"run", "job", "--", "true"}).exit, 0);
  EXPECT_EQ(run({"show", *names.begin()}).exit, 0);
  EXPECT_EQ(run({"break", *names.begin(), "--yes"}).exit, 0);
}

TEST(ToolOnACluster, ForeignNonLeaseKeysAreNotListed) {
  const Words keys{"page:{}", "a}b", "plain"};
  for (const std::string& key : keys) {
    RawClient(cluster().node(cluster().owner(key)).unix_url()).command({"SET", key, "x", "PX", "600000"});
  }
  const ToolResult listed = run_tool({"ls", "--all", "--json"}, {.url = cluster().url()});
  EXPECT_EQ(listed.exit, 0) << listed.err;
  EXPECT_NE(listed.out.find("\"plain\""), std::string::npos) << listed.out;
  EXPECT_EQ(run_tool({"ls", "page:{}"}, {.url = cluster().url()}).exit, 65) << "a name that was asked for";
  for (const std::string& key : keys) RawClient(cluster().node(cluster().owner(key)).unix_url()).del(key);
}

TEST(DoctorCluster, HealthyClusterPassesExceptForSingleHost) {
  const auto keys = [] {
    Words all;
    for (std::size_t i = 0; i < 3; ++i) {
      for (const std::string& key : RawClient(cluster().node(i).unix_url()).keys()) all.push_back(key);
    }
    return all;
  };
  const Words before = keys();
  // The default ttl of 30 s is slightly too short for a failover of this cluster.
  const DoctorReport report = run_doctor(cluster().url(), {"--op-timeout", "10s", "--ttl", "40s"});
  for (const Json& check : report.json.at("checks")) {
    EXPECT_EQ(check.at("status"), check.at("id") == "cluster.hosts" ? "warn" : "ok") << check;
  }
  expect_finding(report, "cluster.nodes", "ok", "6 of 6");
  expect_finding(report, "cluster.hosts", "warn", "3 of 3 primaries are on this host");
  ASSERT_EQ(report.json.at("servers").size(), 3U);
  for (const Json& server : report.json.at("servers")) {
    std::map<std::string, std::string> status;
    for (const Json& check : server.at("checks")) status[check.at("id")] = check.at("status");
    for (const auto* id : {"topology.mode", "acl.lease", "acl.cluster", "lease.cycle", "lease.handover", "lease.update",
                           "lease.scratch", "memory.policy", "clock.rate"}) {
      EXPECT_EQ(status[id], "ok") << id << ": " << server;
    }
  }
  EXPECT_EQ(keys(), before) << "the scratch keys are still there";
}

TEST(DoctorCluster, FindingCommonToAllNodesIsReportedOnce) {
  RawClient(cluster().node(1).unix_url()).config_set("maxmemory", "100mb");
  RawClient(cluster().node(1).unix_url()).config_set("maxmemory-policy", "allkeys-lru");
  const auto reported = run_tool({"doctor", "--server-only"}, {.url = cluster().url()}, Millis(120'000));
  EXPECT_EQ(reported.exit, 2) << reported.err;
  const auto count = [&](const std::string& part) {
    int times = 0;
    for (auto at = reported.out.find(part); at != reported.out.npos; at = reported.out.find(part, at + 1)) ++times;
    return times;
  };
  EXPECT_EQ(count("durability.persistence "), 1) << reported.out;
  EXPECT_EQ(count("memory.policy "), 1) << reported.out;
  EXPECT_EQ(count("topology.product"), 0) << reported.out;
  const auto second = reported.out.find("\nredis://" + name_of(1) + "/0\n");
  EXPECT_LT(second, reported.out.find("memory.policy ")) << reported.out;
  RawClient(cluster().node(1).unix_url()).config_set("maxmemory", "0");
}

TEST(DoctorCluster, SeedNodeOutsideClusterIsNamed) {
  const RedisServer plain;
  const std::string url = cluster().url() + ",127.0.0.1:" + std::to_string(plain.port());
  expect_finding(run_doctor(url), "cluster.nodes", "warn", "use a redis:// URL");
  const ToolResult alone = run_tool({"doctor"}, {.url = "redis+cluster://127.0.0.1:" + std::to_string(plain.port())});
  EXPECT_EQ(alone.exit, 65) << alone.err;
  TestCluster other(1);
  const DoctorReport two = run_doctor(cluster().url() + other.url().substr(other.url().find("//")).replace(0, 2, ","));
  expect_finding(two, "cluster.nodes", "fail", "not in the same cluster");
}

TEST(DoctorCluster, DoctorReportsSkippedChecks) {
  const DoctorReport one = run_doctor(cluster().url(), {"--prefix", "{" + cluster().key_at(2) + "}:"});
  EXPECT_EQ(one.json.at("servers").size(), 1U);
  expect_finding(one, "cluster.primaries", "ok", "only on redis://" + name_of(2) + "/0");
  const ToolResult refused = run_tool({"doctor", "--scratch-key", "{a}b"}, {.url = cluster().url()});
  EXPECT_EQ(refused.exit, 64) << refused.err;
}

TEST(DoctorCluster, DefaultTtlIsTooShortForTheDefaultNodeTimeout) {
  const TestCluster slow(1, false, nullptr, {"cluster-node-timeout 15000"});
  expect_finding(run_doctor(slow.url()), "cluster.failover", "warn", "can take 25");
  expect_finding(run_doctor(slow.url(), {"--ttl", "45s"}), "cluster.failover", "ok", "can take 25");
}

TEST(DoctorCluster, ShortNodeTimeoutLeavesTimeForTheElection) {
  const TestCluster quick(1, false, nullptr, {"cluster-node-timeout 2000"});
  expect_finding(run_doctor(quick.url(), {"--ttl", "10s"}), "cluster.failover", "warn", "can take 6");
}

TEST(DoctorCluster, PrimaryWithoutAddressIsNamed) {
  TestCluster two(2);
  const std::string id = RawClient(two.node(0).unix_url()).command({"CLUSTER", "MYID"}).text;
  RawClient(two.node(0).unix_url()).command({"CLUSTER", "RESET", "HARD"});
  RawClient other(two.node(1).unix_url());
  const auto no_address = [&] { return other.command({"CLUSTER", "NODES"}).text.find("noaddr") != std::string::npos; };
  ASSERT_TRUE(eventually(no_address, Millis(30'000)));
  expect_finding(run_doctor(two.url()), "cluster.primaries", "fail", id);
}

TEST(DoctorCluster, SettingsThatMakeAFailoverCostlyAreFound) {
  for (std::size_t i = 0; i < 3; ++i) {
    RawClient(cluster().node(i).unix_url()).config_set("cluster-require-full-coverage", "yes");
  }
  const DoctorReport report = run_doctor(cluster().url(), {"--ttl", "2s"});
  expect_finding(report, "cluster.coverage", "warn", name_of(2));
  expect_finding(report, "cluster.failover", "warn", "the ttl is 2.0 s");
  for (std::size_t i = 0; i < 3; ++i) {
    RawClient node(cluster().node(i).unix_url());
    EXPECT_EQ(apply_advice(report, "cluster.coverage", node, cluster().url()), 1);
  }
  EXPECT_EQ(run_doctor(cluster().url()).status("cluster.coverage"), "ok");
}

TEST(DoctorCluster, DoctorReportsChecksDeniedByLeaseOnlyAcl) {
  for (std::size_t i = 0; i < cluster().size(); ++i) {
    RawClient node(cluster().node(i).unix_url());
    Words rules = lease_rules();
    rules.insert(rules.end(), {"+cluster|slots", "+asking"});
    make_user(node, "~*", rules);
  }
  std::string url = cluster().url();
  url.insert(url.find("//") + 2, "limited:word@");
  const DoctorReport report = run_doctor(url, {"--accept", "cluster.hosts"});
  EXPECT_EQ(report.exit, 3) << report.json;
  expect_finding(report, "cluster.replicas", "unknown", "+cluster|nodes");
  EXPECT_EQ(report.status("cluster.slots"), "ok");
  EXPECT_EQ(report.status("cluster.primaries"), "ok");
}

TEST(ToolOnACluster, ReleaseWorksDuringSlotMigration) {
  const std::string key = cluster().key_at(2);
  const auto run = [&](const std::vector<std::string>& words) { return run_tool(words, {.url = cluster().url()}); };
  const auto token = Json::parse(run({"acquire", key, "--ttl", "10m", "--json"}).out).at("token").get<std::string>();
  cluster().begin_move(key, 1);
  const ToolResult released = run({"release", key, "--token", token});
  cluster().move_keys(key, 1);  // the meta key with the fence remains after the release
  cluster().end_move(key, 1);
  EXPECT_EQ(released.exit, 0) << released.err;
}

TEST(DoctorCluster, MigratingAndUnassignedSlotsAreFound) {
  const std::string key = cluster().key_at(0), slot = std::to_string(detail::slot_of(key));
  cluster().begin_move(key, 1);
  expect_finding(run_doctor(cluster().url()), "cluster.moves", "warn", slot + " at ");
  cluster().end_move(key, 1);
  DoctorReport report;
  // Repeat DELSLOTS until it lasts, because a node may still tell the others that it owns the slot.
  EXPECT_TRUE(eventually(
      [&] {
        for (std::size_t i = 0; i < cluster().size(); ++i) {
          RawClient(cluster().node(i).unix_url()).command({"CLUSTER", "DELSLOTS", slot});
        }
        report = run_doctor(cluster().url());
        return report.status("cluster.slots") == "fail";
      },
      Millis(60'000)));
  expect_finding(report, "cluster.slots", "fail", "1 of 16384 are unassigned: " + slot);
}

TEST(DoctorCluster, AReplicaAndThenItsPrimaryThatAreDownAreNamed) {
  cluster().node(3).kill();
  DoctorReport report;
  EXPECT_TRUE(eventually(
      [&] {
        report = run_doctor(cluster().url());
        return report.finding("cluster.replicas").at("found").get<std::string>().find("; not ") != std::string::npos;
      },
      Millis(60'000)));
  expect_finding(report, "cluster.replicas", "warn", "not " + name_of(3));
  expect_finding(report, "cluster.nodes", "warn", name_of(3));
  EXPECT_EQ(report.status("cluster.primaries"), "ok");
  cluster().node(0).kill();
  report = run_doctor(cluster().url());
  expect_finding(report, "cluster.primaries", "fail", name_of(0));
  EXPECT_EQ(report.json.at("servers").at(0).at("error").at("code"), "connect_failed") << report.json;
}

}  // namespace
}  // namespace redlease
