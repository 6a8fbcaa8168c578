// doctor on a quorum: what concerns its servers together.
#include "quorum/quorum_servers.hpp"
#include "redlease/endpoint.hpp"
#include "tool/doctor.hpp"
#include "tool/played.hpp"

namespace redlease {
namespace {

const Words forgets_nothing{"appendonly yes", "appendfsync always"};

std::string quorum_of(const Words& urls) {
  std::string out = "quorum:";
  for (const std::string& url : urls) out += (url == urls.front() ? "" : ",") + url;
  return out;
}

TEST(DoctorQuorum, HealthyQuorumPasses) {
  QuorumServers servers(3, forgets_nothing);
  const Examined examined = examine(servers.url(), {"--accept", "quorum.hosts"});
  EXPECT_EQ(examined.exit, 0) << examined.json;
  for (const Json& check : examined.json.at("checks")) {
    EXPECT_EQ(check.at("status"), check.at("id") == "quorum.hosts" ? "warn" : "ok") << check;
  }
  EXPECT_EQ(examined.json.at("quarantine_ms"), 60'000);
  ASSERT_EQ(examined.json.at("servers").size(), 3U);
  for (std::size_t i = 0; i < 3; ++i) {
    const Json& server = examined.json.at("servers").at(i);
    EXPECT_EQ(server.at("server"), parse_endpoint(servers[i].unix_url()).display);
    EXPECT_GT(server.at("checks").size(), 10U);
    EXPECT_EQ(server.at("exit"), 0) << server;
    EXPECT_EQ(RawClient(servers[i].unix_url()).keys(), Words{});
  }
}

TEST(DoctorQuorum, ServersOnOneHostAreWarnedOf) {
  QuorumServers servers(3, forgets_nothing);
  const std::string url = quorum_of({servers[0].unix_url(), servers[1].url(), servers[2].url()});
  expect_found(examine(url), "quorum.hosts", "warn", "3 of 3 are on this host");
}

TEST(DoctorQuorum, OneServerTwiceIsAFailure) {
  QuorumServers servers(2, forgets_nothing);
  const Examined examined = examine(quorum_of({servers[0].unix_url(), servers[1].unix_url(), servers[1].url()}));
  expect_found(examined, "quorum.independence", "fail", "are one server");
  expect_found(examined, "quorum.majority", "fail", "1 of 3 servers grant leases now");
}

TEST(DoctorQuorum, AReplicaIsAFailure) {
  QuorumServers servers(2, forgets_nothing);
  RedisServer replica({"replicaof 127.0.0.1 " + std::to_string(servers[0].port())});
  const Examined examined = examine(quorum_of({replica.unix_url(), servers[0].unix_url(), servers[1].unix_url()}));
  expect_found(examined, "quorum.independence", "fail", "is a replica");
  EXPECT_EQ(examined.status("quorum.majority"), "ok");
}

TEST(DoctorQuorum, ClocksThatDifferAreMeasured) {
  QuorumServers servers(2, forgets_nothing);
  Played third(well + "run_id:x\r\nmaster_replid:x\r\n");
  third.offset = 5'500'000;
  const std::string url = quorum_of({servers[0].unix_url(), third.url(), servers[1].unix_url()});
  expect_found(examine(url), "quorum.clocks", "warn", "5.");
  expect_found(examine(url, {"--fence-retention", "3s"}), "quorum.clocks", "fail", "5.");
  third.offset = 0;
  EXPECT_EQ(examine(url).status("quorum.clocks"), "ok");
}

TEST(DoctorQuorum, ServersThatStartedLatelyGrantNothing) {
  QuorumServers servers(3);
  const Examined fresh = examine(servers.url());
  expect_found(fresh, "quorum.quarantine", "warn", "wait another ");
  expect_found(fresh, "quorum.majority", "fail", "0 of 3 servers grant leases now");
  EXPECT_EQ(fresh.status("quorum.persistence"), "ok");
  expect_found(examine(servers.url(), {"--quarantine", "20s"}), "quorum.quarantine", "fail", "the ttl is 30 s");
}

class DoctorNonDurableQuorum : public ::testing::TestWithParam<Words> {};

TEST_P(DoctorNonDurableQuorum, NonDurableQuorumWithoutQuarantineFails) {
  QuorumServers servers(3, GetParam());
  const Words options{"--quarantine", "0"};
  const Examined before = examine(servers.url(), options);
  expect_found(before, "quorum.persistence", "fail", "appendfsync always");
  for (std::size_t i = 0; i < 3; ++i) {
    RawClient raw(servers[i].unix_url());
    EXPECT_EQ(apply_advice(before, "quorum.persistence", raw, servers[i].unix_url()), 3);
  }
  expect_fixed(servers.url(), "quorum.persistence", options);
}

INSTANTIATE_TEST_SUITE_P(Settings, DoctorNonDurableQuorum,
                         ::testing::Values(Words{}, Words{"appendonly yes", "appendfsync always",
                                                          "no-appendfsync-on-rewrite yes"}));

TEST(DoctorQuorum, AServerThatIsDownOrHungIsNamedAndTheOthersAreExamined) {
  QuorumServers servers(5, forgets_nothing);
  servers[1].kill();
  servers[3].pause();
  const Examined examined = examine(servers.url(), {"--accept", "quorum.hosts"});
  EXPECT_EQ(examined.exit, 1) << examined.json;
  expect_found(examined, "quorum.servers", "warn", "2 of 5 cannot be reached");
  EXPECT_EQ(examined.json.at("servers").at(1).at("error").at("code"), "connect_failed");
  EXPECT_EQ(examined.json.at("servers").at(2).at("exit"), 0);
  servers[0].kill();
  expect_found(examine(servers.url()), "quorum.majority", "fail", "2 of 5 servers grant leases now");
  for (const std::size_t last : {2U, 4U}) servers[last].kill();
  EXPECT_EQ(run_tool({"doctor"}, {.url = servers.url()}).exit, 69);
}

TEST(DoctorQuorum, AServerThatRefusesInfoHasNoVote) {
  QuorumServers servers(3, forgets_nothing);
  RawClient raw(servers[1].unix_url());
  make_user(raw, "~*", lease_rules());
  const std::string url = quorum_of({servers[0].unix_url(), url_as_limited(servers[1]), servers[2].unix_url()});
  const Examined before = examine(url);
  expect_found(before, "quorum.info", "warn", "INFO was refused (NOPERM)");
  expect_found(before, "quorum.majority", "ok", "2 of 3 servers grant leases now");
  EXPECT_EQ(apply_advice(before, "quorum.info", raw, url), 1);
  expect_fixed(url, "quorum.info");
}

TEST(DoctorQuorum, HiddenServerSettingsAreUnknown) {
  QuorumServers servers(3, forgets_nothing);
  RawClient raw(servers[1].unix_url());
  Words rules = lease_rules();
  rules.emplace_back("+info");
  make_user(raw, "~*", rules);
  const std::string url = quorum_of({servers[0].unix_url(), url_as_limited(servers[1]), servers[2].unix_url()});
  const Words options{"--quarantine", "0"};
  const Examined before = examine(url, options);
  expect_found(before, "quorum.persistence", "unknown", "CONFIG was refused (NOPERM)");
  EXPECT_EQ(apply_advice(before, "quorum.persistence", raw, url), 1);
  expect_fixed(url, "quorum.persistence", options);
}

TEST(DoctorQuorum, ServersThatRefuseLeasesAreNotCountedAsGranting) {
  QuorumServers servers(2, forgets_nothing);
  RawClient(servers[0].unix_url()).config_set("maxmemory", "1");
  RawClient raw(servers[1].unix_url());
  Words rules = lease_rules();
  std::erase(rules, "+eval");
  rules.emplace_back("+info");
  make_user(raw, "~*", rules);
  const Played node("redis_mode:cluster\r\nrole:master\r\nmaxmemory:0\r\nrun_id:x\r\nmaster_replid:x\r\n");
  expect_found(
      examine(quorum_of({servers[0].unix_url(), url_as_limited(servers[1]), node.url()}), {"--quarantine", "0"}),
      "quorum.majority", "fail", "0 of 3 servers grant leases now");
}

TEST(DoctorQuorum, TextReportLocatesFault) {
  QuorumServers servers(3, forgets_nothing);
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
