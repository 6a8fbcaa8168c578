// Tests that doctor recognizes what kind of server a URL leads to. The first tests use real replicas, cluster nodes and
// sentinels, and the later ones use fakes of other products.
#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>

#include "fake_product.hpp"
#include "framework/servers/cluster_node.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/tool/doctor.hpp"

namespace redlease {
namespace {

Words replica_of(const RedisServer& primary) { return {"replicaof 127.0.0.1 " + std::to_string(primary.port())}; }

bool linked(const RedisServer& replica) {
  return eventually(
      [&] { return RawClient(replica.unix_url()).info("master_link_status").find("up") != std::string::npos; },
      Millis(60'000));
}

// Expects that the check `wrong` fails and that only topology checks are reported. The URL leads to the wrong server,
// so other advice about that server would be useless.
void expect_nothing_else(const DoctorReport& report, const std::string& wrong) {
  EXPECT_EQ(report.exit, 2);
  EXPECT_EQ(report.json.at("wrong_server"), wrong);
  for (const Json& check : report.json.at("checks")) {
    EXPECT_TRUE(check.at("id").get<std::string>().starts_with("topology.")) << check;
    EXPECT_EQ(check.at("status"), check.at("id") == wrong ? "fail" : "ok") << check;
  }
}

class DoctorReplication : public ::testing::Test {
 protected:
  RedisServer primary_;
  RedisServer replica_{replica_of(primary_)};
};

TEST_F(DoctorReplication, AReplicaAtTheUrlIsAFailureThatNamesItsPrimary) {
  ASSERT_TRUE(linked(replica_));
  RawClient raw(replica_.unix_url());
  const DoctorReport before = run_doctor(replica_.unix_url());
  expect_finding(before, "topology.role", "fail", "127.0.0.1:" + std::to_string(primary_.port()));
  expect_nothing_else(before, "topology.role");
  EXPECT_EQ(run_doctor(primary_.unix_url()).status("topology.role"), "ok");
  EXPECT_EQ(apply_advice(before, "topology.role", raw, replica_.unix_url()), 1);
  expect_fixed(replica_.unix_url(), "topology.role");
}

TEST_F(DoctorReplication, MinReplicasCheckIsUnknownWithoutReply) {
  ASSERT_TRUE(linked(replica_));
  RawClient raw(primary_.unix_url());
  raw.config_set("min-replicas-to-write", "1");
  raw.command({"CLIENT", "PAUSE", "100000", "WRITE"});
  EXPECT_EQ(run_doctor(primary_.unix_url()).status("replication.replicas"), "unknown");
}

TEST_F(DoctorReplication, APrimaryThatNeedsNoneOfItsReplicasIsWarnedOf) {
  ASSERT_TRUE(linked(replica_));
  RawClient raw(primary_.unix_url());
  const DoctorReport before = run_doctor(primary_.unix_url());
  expect_finding(before, "replication.replicas", "warn", "min-replicas-to-write is 0");
  EXPECT_EQ(apply_advice(before, "replication.replicas", raw, primary_.unix_url()), 2);
  expect_fixed(primary_.unix_url(), "replication.replicas");
}

TEST_F(DoctorReplication, VotesThatAreNotIndependentAreNamed) {
  ASSERT_TRUE(linked(replica_));
  RedisServer other;
  const std::string url = primary_.unix_url();
  expect_finding(run_doctor(url, {"--node", primary_.url()}), "quorum.independence", "fail", "are one server");
  expect_finding(run_doctor(url, {"--node", replica_.url()}), "quorum.independence", "fail", "is a replica");
  expect_finding(run_doctor(url, {"--node", "redis://127.0.0.1:1"}), "quorum.independence", "unknown", "127.0.0.1:1");
  expect_finding(run_doctor(url, {"--node", other.url()}), "quorum.independence", "ok", "2 servers");
  EXPECT_EQ(run_doctor(url).finding("quorum.independence"), Json());
}

TEST(DoctorTopology, AClusterNodeAtAPlainUrlIsAFailureAndAPlainServerIsNot) {
  RedisServer node(cluster_node());
  const DoctorReport report = run_doctor(node.unix_url());
  expect_finding(report, "topology.mode", "fail", "redis+cluster://");
  expect_nothing_else(report, "topology.mode");
  RedisServer plain;
  EXPECT_EQ(run_doctor(plain.unix_url()).status("topology.mode"), "ok");
}

TEST(DoctorTopology, ASentinelIsAFailure) {
  const TempDir dir;
  const std::string wrapper = dir.path() + "/sentinel";
  const char* named = std::getenv("REDLEASE_TEST_SERVER");
  const std::string usual = named != nullptr ? named : "redis-server";
  std::ofstream(wrapper) << "#!/bin/sh\nexec " << usual << " \"$1\" --sentinel\n";
  std::filesystem::permissions(wrapper, std::filesystem::perms::owner_all);
  ::setenv("REDLEASE_TEST_SERVER", wrapper.c_str(), 1);
  RedisServer sentinel;
  ::setenv("REDLEASE_TEST_SERVER", usual.c_str(), 1);
  const DoctorReport report = run_doctor(sentinel.unix_url());
  expect_finding(report, "topology.mode", "fail", "redis+sentinel://host,host,host/name");
  expect_nothing_else(report, "topology.mode");
  RedisServer primary;
  const std::string port = std::to_string(primary.port());
  ASSERT_EQ(RawClient(sentinel.unix_url()).command({"SENTINEL", "MONITOR", "main", "127.0.0.1", port, "1"}).text, "OK");
  expect_finding(run_doctor(sentinel.unix_url()), "topology.mode", "fail",
                 "redis+sentinel://127.0.0.1:" + std::to_string(sentinel.port()) + "/main");
}

TEST(DoctorTopology, UnreachableServerReportsOnlyLibraryError) {
  RedisServer plain;
  const std::vector<std::pair<std::string, std::string>> refused{
      {"unix:///nowhere/redis.sock", "unix:///nowhere/redis.sock"},
      {"redis://127.0.0.1:1", "127.0.0.1:1"},
      {"rediss://127.0.0.1:" + std::to_string(plain.port()), "TLS"},
  };
  for (const auto& [url, said] : refused) {
    const auto result = run_tool({"doctor", "--json"}, {.url = url});
    EXPECT_EQ(result.exit, 69) << url << result.err;
    EXPECT_NE(result.err.find(said), std::string::npos) << result.err;
    EXPECT_TRUE(Json::parse(result.out).contains("error")) << result.out;
  }
  EXPECT_EQ(run_tool({"doctor"}, {.url = "memory:"}).exit, 64);
  EXPECT_EQ(run_tool({"doctor"}, {.url = "redis://nobody:wrong@127.0.0.1:" + std::to_string(plain.port())}).exit, 77);
}

TEST(DoctorProducts, MultiMasterAndStrangeProductsAreNamed) {
  const std::vector<std::tuple<std::string, std::string, std::string>> products{
      {"redis_version:6.3.4\r\nrole:active-replica\r\n", "fail", "multi-master"},
      {"redis_version:6.3.4\r\nrole:master\r\nexecutable:/usr/bin/keydb-server\r\n", "fail", "active-replica no"},
      {"redis_version:7.2.0\r\nrole:master\r\n# Modules\r\nmodule:name=bf,ver=1\r\nmodule:name=crdt,ver=1\r\n", "fail",
       "active-active"},
      {"redis_version:7.2.0\r\ndragonfly_version:df-v1.21.0\r\nrole:master\r\n", "warn", "dragonfly df-v1.21.0"},
      {"redis_version:7.2.5\r\ngarnet_version:1.0.60\r\nrole:master\r\n", "fail", "not atomic"},
      {"redis_version:5.0.14\r\nrole:master\r\n", "warn", "Redis 5.0.14"},
      {"redis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:8.0.1\r\nrole:master\r\n", "ok", "Valkey 8.0.1"},
      {"redis_version:eight\r\n", "unknown", ""},
      {"role:master\r\n", "unknown", "redis_version"},
  };
  for (const auto& [info, status, found] : products) {
    expect_finding(run_doctor(FakeProduct(info).url()), "topology.product", status, found);
  }
}

TEST(DoctorProducts, FindingsClaimNoMoreThanInfoFieldsShow) {
  const std::vector<std::tuple<std::string, std::string, std::string>> fields{
      {"rdb_last_bgsave_status:ok\r\naof_last_write_status:err\r\n", "durability.disk", "fail"},
      {"rdb_last_bgsave_status:err\r\n", "durability.disk", "warn"},  // without CONFIG, writes may or may not stop
      {"maxmemory:100\r\nmaxmemory_policy:strange\r\n", "memory.policy", "unknown"},
      {"maxmemory:100\r\n", "memory.policy", "unknown"},
      {"maxmemory:lots\r\nmaxmemory_policy:allkeys-lru\r\n", "memory.policy", "unknown"},
      {"maxmemory:100\r\nmaxmemory_policy:allkeys-lfu\r\n", "memory.policy", "fail"},
      {"aof_enabled:2\r\n", "durability.persistence", "unknown"},
      {"aof_enabled:0\r\n", "durability.persistence", "warn"},  // without CONFIG, it may or may not have snapshots
      {"aof_enabled:1\r\n", "durability.persistence", "unknown"},
      {"uptime_in_seconds:-\r\n", "durability.restart", "unknown"},
      {"role:queen\r\n", "topology.role", "unknown"},
      {"loading:0\r\nasync_loading:1\r\n", "topology.loading", "fail"},
      {"role:master\r\nconnected_slaves:2\r\n", "replication.replicas", "unknown"},
      {"role:master\r\nconnected_slaves:2\r\nmin_slaves_good_slaves:1\r\n", "replication.replicas", "ok"},
      {"redis_mode:cluster\r\n", "topology.mode", "fail"},
      {"server_mode:sentinel\r\n", "topology.mode", "fail"},
      {"server_mode:standalone\r\n", "topology.mode", "ok"},
  };
  for (const auto& [info, check, status] : fields) {
    const DoctorReport report = run_doctor(FakeProduct(info).url());
    EXPECT_EQ(report.status(check), status) << info << report.finding(check);
  }
}

// Before Redis 7.0, scripts can write even if min-replicas-to-write is not met. That matters because scripts acquire
// the leases.
TEST(DoctorProducts, ServerIgnoringMinReplicasInScriptsIsNotReportedSafe) {
  const std::string some = "role:master\r\nconnected_slaves:2\r\nmin_slaves_good_slaves:2\r\n";
  expect_finding(run_doctor(FakeProduct(some, ":0\r\n").url()), "replication.replicas", "warn", "upgrade to Redis 7.0");
  expect_finding(run_doctor(FakeProduct(some, ":1\r\n").url()), "replication.replicas", "ok",
                 "writes need some of them");
}

TEST(DoctorProducts, PrimariesOfOneHistoryAreNotIndependent) {
  const FakeProduct one("role:master\r\nrun_id:a\r\nmaster_replid:x\r\n"),
      other("role:master\r\nrun_id:b\r\nmaster_replid:x\r\n"), silent("role:master\r\n");
  const auto expect = [](const FakeProduct& first, const FakeProduct& second, const char* status, const char* found) {
    expect_finding(run_doctor(first.url(), {"--node", second.url()}), "quorum.independence", status, found);
  };
  expect(one, other, "fail", "replicate each other");
  expect(silent, one, "unknown", "the first server does not report its run id");
  expect(one, silent, "unknown", silent.url().c_str());
}

TEST(DoctorProducts, AdviceAtSentinelNamesSentinelPasswordVariable) {
  const ScriptedServer sentinel([](const ScriptedServer::Command& command) {
    return command[0] == "INFO" ? bulk_string("redis_mode:sentinel\r\n") : "+OK\r\n";
  });
  const std::string url = "redis://:word@127.0.0.1:" + std::to_string(sentinel.port());
  expect_finding(run_doctor(url), "topology.mode", "fail", "put it in REDLEASE_SENTINEL_PASSWORD");
}

TEST(DoctorProducts, ReportFormatsSingularsAndZeroUptime) {
  const DoctorReport report = run_doctor(FakeProduct("role:master\r\nconnected_slaves:1\r\nmin_slaves_good_slaves:1\r\n"
                                                     "uptime_in_seconds:0\r\nevicted_keys:1\r\n")
                                             .url());
  expect_finding(report, "replication.replicas", "ok", "1 replica,");
  expect_finding(report, "durability.restart", "warn", "up for less than 1 s");
  expect_finding(report, "memory.evictions", "warn", "1 key since");
}

TEST(DoctorProducts, ClockOffsetIsReportedUntilCorrected) {
  FakeProduct server(healthy_info);
  for (const std::int64_t hours : {-1, 1}) {
    server.offset = hours * 3'600'000'000;
    expect_finding(run_doctor(server.url()), "clock.offset", "warn", hours < 0 ? "1 h behind" : "1 h ahead");
  }
  server.offset = 0;
  expect_fixed(server.url(), "clock.offset");
}

TEST(DoctorProducts, ClockDriftIsReportedUntilCorrected) {
  FakeProduct server(healthy_info);
  for (const double rate : {1.055, 0.945}) {
    server.rate = rate;
    expect_finding(run_doctor(server.url()), "clock.rate", "fail", rate > 1 ? "+5." : "-5.");
  }
  server.rate = 1;
  expect_fixed(server.url(), "clock.rate");
}

TEST(DoctorProducts, InvalidRepliesAreUnknownAndExit3) {
  for (const auto* reply : {":7\r\n", "*1\r\n+x\r\n", "$-1\r\n"}) {
    ScriptedServer server([reply](const ScriptedServer::Command&) { return reply; });
    const DoctorReport report = run_doctor(server.url());
    EXPECT_EQ(report.exit, 3) << reply << report.json;
    for (const Json& check : report.json.at("checks")) {
      EXPECT_EQ(check.at("status"), "unknown") << reply << check;
    }
  }
}

}  // namespace
}  // namespace redlease
