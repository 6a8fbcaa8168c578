// Tests doctor with servers that are configured like managed services: CONFIG is removed or denied, and keys with a ttl
// are evicted.
#include <gtest/gtest.h>

#include "framework/servers/cluster_node.hpp"
#include "framework/tool/doctor.hpp"
#include "framework/tool/tool.hpp"

namespace redlease {
namespace {

class DoctorWithoutConfig : public ::testing::TestWithParam<const char*> {
 protected:
  const Words settings_{"maxmemory 4mb", "maxmemory-policy volatile-lru", GetParam()};
};

TEST_P(DoctorWithoutConfig, FindingsComeFromInfoAndAdviceNamesTheProvider) {
  const RedisServer server(settings_);
  RawClient raw(server.unix_url());
  const std::string value(100'000, 'x');
  for (int i = 0; i < 60; ++i) raw.command({"SET", "cached:" + std::to_string(i), value, "EX", "600"});
  const DoctorReport report = run_doctor(server.unix_url());
  expect_finding(report, "memory.policy", "fail", "volatile-lru with a maxmemory of 4.0 MiB");
  expect_finding(report, "memory.policy", "fail", "set \"maxmemory-policy noeviction\" in your provider's settings");
  expect_finding(report, "memory.evictions", "warn", "--accept memory.evictions");
  expect_finding(report, "durability.persistence", "warn", "automatic failover, and use --acks 1");
  expect_finding(report, "durability.persistence", "warn", "On your own server, `CONFIG SET appendonly yes`");
  expect_finding(report, "memory.free", "warn", "on a managed service, choose a larger node or plan");
  // The append-only file has no other safe way than CONFIG SET. All other advice must work without CONFIG.
  for (const Json& check : report.json.at("checks")) {
    if (check.at("id") == "durability.persistence") continue;
    for (const char* command : {"CONFIG SET", "CONFIG REWRITE", "CONFIG RESETSTAT"})
      EXPECT_EQ(check.dump().find(command), std::string::npos) << check;
  }
}

TEST_P(DoctorWithoutConfig, QuorumAdviceIsOnlyTheQuarantine) {
  const RedisServer with_config, one(settings_), other(settings_);
  const DoctorReport report =
      run_doctor("quorum:" + with_config.url() + "," + one.url() + "," + other.url(), {"--quarantine", "0"});
  expect_finding(report, "quorum.persistence", "fail", "use a --quarantine");
  const std::string fix = report.finding("quorum.persistence").at("fix");
  EXPECT_EQ(fix.find("appendonly"), fix.npos) << fix;
}

TEST_P(DoctorWithoutConfig, AdviceAtAReplicaNamesThePrimaryEndpoint) {
  const RedisServer replica({"replicaof 127.0.0.1 1", GetParam()});
  expect_finding(run_doctor(replica.unix_url()), "topology.role", "fail",
                 "on a managed service, use the primary endpoint");
}

TEST_P(DoctorWithoutConfig, ClusterAdviceNamesTheProvider) {
  const RedisServer node(cluster_node({"cluster-announce-ip 127.0.0.1", GetParam()}));
  RawClient(node.unix_url()).command({"CLUSTER", "ADDSLOTS", "0"});
  const DoctorReport report = run_doctor("redis+cluster://127.0.0.1:" + std::to_string(node.port()));
  expect_finding(report, "cluster.slots", "fail", "report it to your provider");
  expect_finding(report, "cluster.primaries", "warn", "--accept cluster.primaries");
  expect_finding(report, "cluster.replicas", "warn", "give each shard a replica");
}

TEST_P(DoctorWithoutConfig, AclAdviceNamesTheProvider) {
  const RedisServer server(settings_);
  RawClient(server.unix_url()).command({"ACL", "SETUSER", "default", "-zadd"});
  const std::string out = run_tool({"doctor", "--server-only"}, {.url = server.unix_url()}).out;
  EXPECT_NE(out.find("add ACL rules to the user in your provider's console"), out.npos) << out;
}

TEST(DoctorWithConfig, AdviceLeavesManagedServicesOut) {
  const RedisServer replica({"replicaof 127.0.0.1 1"});
  const std::string out = run_tool({"doctor", "--server-only"}, {.url = replica.unix_url()}).out;
  EXPECT_NE(out.find("REPLICAOF NO ONE"), out.npos) << out;
  EXPECT_EQ(out.find("managed service"), out.npos) << out;
}

INSTANTIATE_TEST_SUITE_P(Config, DoctorWithoutConfig,
                         ::testing::Values("rename-command CONFIG \"\"", "user default on nopass ~* +@all -config"),
                         [](const auto& row) { return row.index == 0 ? "Removed" : "Denied"; });

}  // namespace
}  // namespace redlease
