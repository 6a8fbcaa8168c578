// Tests the checks of doctor that concern a quorum as a whole.
#include "fake_product.hpp"
#include "framework/servers/past_quarantine.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/tool/doctor.hpp"
#include "redlease/endpoint.hpp"

namespace redlease {
namespace {

const Words durable{"appendonly yes", "appendfsync always"};

TEST(DoctorQuorum, HealthyQuorumPasses) {
  QuorumServers servers = servers_past_quarantine(3);
  const DoctorReport report = run_doctor(servers.url(), {"--accept", "quorum.hosts"});
  EXPECT_EQ(report.exit, 0) << report.json;
  for (const Json& check : report.json.at("checks")) {
    EXPECT_EQ(check.at("status"), check.at("id") == "quorum.hosts" ? "warn" : "ok") << check;
  }
  EXPECT_EQ(report.json.at("quarantine_ms"), 60'000);
  ASSERT_EQ(report.json.at("servers").size(), 3U);
  for (std::size_t i = 0; i < 3; ++i) {
    const Json& server = report.json.at("servers").at(i);
    EXPECT_EQ(server.at("server"), parse_endpoint(servers[i].unix_url()).display);
    EXPECT_GT(server.at("checks").size(), 10U);
    EXPECT_EQ(server.at("exit"), 0) << server;
    EXPECT_EQ(RawClient(servers[i].unix_url()).keys(), Words{});
  }
}

TEST(DoctorQuorum, ServersOnOneHostAreWarnedOf) {
  QuorumServers servers = servers_past_quarantine(3);
  const std::string url = quorum_url({servers[0].unix_url(), servers[1].url(), servers[2].url()});
  expect_finding(run_doctor(url), "quorum.hosts", "warn", "3 of 3 are on this host");
}

TEST(DoctorQuorum, OneServerTwiceIsAFailure) {
  QuorumServers servers = servers_past_quarantine(2);
  const DoctorReport report = run_doctor(quorum_url({servers[0].unix_url(), servers[1].unix_url(), servers[1].url()}));
  expect_finding(report, "quorum.independence", "fail", "are one server");
  expect_finding(report, "quorum.majority", "fail", "1 of 3 servers grant leases now");
}

TEST(DoctorQuorum, AReplicaIsAFailure) {
  QuorumServers servers = servers_past_quarantine(2);
  RedisServer replica({"replicaof 127.0.0.1 " + std::to_string(servers[0].port())});
  const DoctorReport report =
      run_doctor(quorum_url({replica.unix_url(), servers[0].unix_url(), servers[1].unix_url()}));
  expect_finding(report, "quorum.independence", "fail", "is a replica");
  EXPECT_EQ(report.status("quorum.majority"), "ok");
}

TEST(DoctorQuorum, ClocksThatDifferAreMeasured) {
  QuorumServers servers = servers_past_quarantine(2);
  FakeProduct third(healthy_info + "run_id:x\r\nmaster_replid:x\r\n");
  third.offset = 5'500'000;
  const std::string url = quorum_url({servers[0].unix_url(), third.url(), servers[1].unix_url()});
  expect_finding(run_doctor(url), "quorum.clocks", "warn", "5.");
  expect_finding(run_doctor(url, {"--fence-retention", "3s"}), "quorum.clocks", "fail", "5.");
  third.offset = 0;
  EXPECT_EQ(run_doctor(url).status("quorum.clocks"), "ok");
}

TEST(DoctorQuorum, ServersThatStartedLatelyGrantNothing) {
  QuorumServers servers(3, durable);
  const DoctorReport fresh = run_doctor(servers.url());
  expect_finding(fresh, "quorum.quarantine", "warn", "wait another ");
  expect_finding(fresh, "quorum.majority", "fail", "0 of 3 servers grant leases now");
  EXPECT_EQ(fresh.status("quorum.persistence"), "ok");
  expect_finding(run_doctor(servers.url(), {"--quarantine", "20s"}), "quorum.quarantine", "fail", "the ttl is 30 s");
}

TEST(DoctorQuorum, DurableQuorumWithoutQuarantinePassesOnACondition) {
  QuorumServers servers(3, durable);
  const DoctorReport report = run_doctor(servers.url(), {"--quarantine", "0"});
  expect_finding(report, "quorum.persistence", "ok", "as long as each restarts with its data");
  expect_finding(report, "quorum.majority", "ok", "all 3 servers grant leases");
}

TEST(DoctorQuorum, ServerWithIoThreadsNeedsAQuarantine) {
  QuorumServers servers(2, durable);
  const RedisServer threaded({"appendonly yes", "appendfsync always", "io-threads 2"});
  const std::string url = quorum_url({servers[0].unix_url(), threaded.unix_url(), servers[1].unix_url()});
  const DoctorReport report = run_doctor(url, {"--quarantine", "0"});
  expect_finding(report, "quorum.persistence", "fail",
                 "leases at " + parse_endpoint(threaded.unix_url()).display + ",");
  expect_finding(report, "quorum.persistence", "fail", "set \"io-threads 1\" in the configuration file");
  EXPECT_EQ(run_doctor(url).status("quorum.persistence"), "ok");
}

// The parameter holds the servers' settings, and the number of commands that doctor suggests to fix them.
class DoctorNonDurableQuorum : public ::testing::TestWithParam<std::pair<Words, int>> {};

TEST_P(DoctorNonDurableQuorum, NonDurableQuorumWithoutQuarantineFails) {
  const auto& [settings, changes] = GetParam();
  QuorumServers servers(3, settings);
  const Words options{"--quarantine", "0"};
  const DoctorReport before = run_doctor(servers.url(), options);
  expect_finding(before, "quorum.persistence", "fail", "use a --quarantine");
  for (std::size_t i = 0; i < 3; ++i) {
    RawClient raw(servers[i].unix_url());
    EXPECT_EQ(apply_advice(before, "quorum.persistence", raw, servers[i].unix_url()), changes);
  }
  expect_fixed(servers.url(), "quorum.persistence", options);
}

INSTANTIATE_TEST_SUITE_P(
    Settings, DoctorNonDurableQuorum,
    ::testing::Values(std::pair(Words{}, 2),
                      std::pair(Words{"appendonly yes", "appendfsync always", "no-appendfsync-on-rewrite yes"}, 1)));

TEST(DoctorQuorum, AServerThatIsDownOrHungIsNamedAndTheOthersAreExamined) {
  QuorumServers servers = servers_past_quarantine(5);
  servers[1].kill();
  servers[3].pause();
  const DoctorReport report = run_doctor(servers.url(), {"--accept", "quorum.hosts"});
  EXPECT_EQ(report.exit, 1) << report.json;
  expect_finding(report, "quorum.servers", "warn", "2 of 5 cannot be reached");
  EXPECT_EQ(report.json.at("servers").at(1).at("error").at("code"), "connect_failed");
  EXPECT_EQ(report.json.at("servers").at(2).at("exit"), 0);
  servers[0].kill();
  expect_finding(run_doctor(servers.url()), "quorum.majority", "fail", "2 of 5 servers grant leases now");
  for (const std::size_t last : {2U, 4U}) servers[last].kill();
  EXPECT_EQ(run_tool({"doctor"}, {.url = servers.url()}).exit, 69);
}

TEST(DoctorQuorum, AServerThatRefusesInfoHasNoVote) {
  QuorumServers servers = servers_past_quarantine(3);
  RawClient raw(servers[1].unix_url());
  make_user(raw, "~*", lease_rules());
  const std::string url = quorum_url({servers[0].unix_url(), limited_user_url(servers[1]), servers[2].unix_url()});
  const DoctorReport before = run_doctor(url);
  expect_finding(before, "quorum.info", "warn", "INFO was refused (NOPERM)");
  expect_finding(before, "quorum.majority", "ok", "2 of 3 servers grant leases now");
  EXPECT_EQ(apply_advice(before, "quorum.info", raw, url), 1);
  expect_fixed(url, "quorum.info");
}

TEST(DoctorQuorum, HiddenServerSettingsAreUnknown) {
  QuorumServers servers(3, durable);
  RawClient raw(servers[1].unix_url());
  Words rules = lease_rules();
  rules.emplace_back("+info");
  make_user(raw, "~*", rules);
  const std::string url = quorum_url({servers[0].unix_url(), limited_user_url(servers[1]), servers[2].unix_url()});
  const Words options{"--quarantine", "0"};
  const DoctorReport before = run_doctor(url, options);
  expect_finding(before, "quorum.persistence", "unknown", "CONFIG was refused (NOPERM)");
  expect_finding(before, "quorum.persistence", "unknown", "for operators, with this user's rules and +config|get");
  raw.command({"ACL", "SETUSER", "limited", "+config|get"});
  expect_fixed(url, "quorum.persistence", options);
}

TEST(DoctorQuorum, ServersThatRefuseLeasesAreNotCountedAsGranting) {
  QuorumServers servers(2);
  RawClient(servers[0].unix_url()).config_set("maxmemory", "1");
  RawClient raw(servers[1].unix_url());
  Words rules = lease_rules();
  std::erase(rules, "+eval");
  rules.emplace_back("+info");
  make_user(raw, "~*", rules);
  const FakeProduct node("redis_mode:cluster\r\nrole:master\r\nmaxmemory:0\r\nrun_id:x\r\nmaster_replid:x\r\n");
  expect_finding(
      run_doctor(quorum_url({servers[0].unix_url(), limited_user_url(servers[1]), node.url()}), {"--quarantine", "0"}),
      "quorum.majority", "fail", "0 of 3 servers grant leases now");
}

TEST(DoctorQuorum, TextReportLocatesFault) {
  QuorumServers servers = servers_past_quarantine(3);
  RawClient(servers[2].unix_url()).config_set("maxmemory", "100mb");
  RawClient(servers[2].unix_url()).config_set("maxmemory-policy", "allkeys-lru");
  const auto result = run_tool({"doctor", "--server-only"}, {.url = servers.url()});
  EXPECT_EQ(result.exit, 2);
  const auto name = [&](std::size_t i) { return parse_endpoint(servers[i].unix_url()).display; };
  EXPECT_NE(result.out.find("\n" + name(0) + ", " + name(1) + ": ok\n"), std::string::npos) << result.out;
  const auto third = result.out.find("\n" + name(2) + "\n");
  ASSERT_NE(third, std::string::npos) << result.out;
  EXPECT_GT(result.out.find("memory.policy"), third) << result.out;
}

}  // namespace
}  // namespace redlease
