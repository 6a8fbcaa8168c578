// Tests doctor with badly configured clusters and sentinels. They are scripted fakes, because real ones take long to
// start.
#include <algorithm>

#include "fake_product.hpp"
#include "framework/servers/cluster_node.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/tool/doctor.hpp"

namespace redlease {
namespace {

using Command = ScriptedServer::Command;

std::string list(const Words& items) {
  std::string all = "*" + std::to_string(items.size()) + "\r\n";
  for (const std::string& item : items) all += item;
  return all;
}

// Fakes the only primary of a cluster. It reports the given cluster state, and lists `replicas` in CLUSTER NODES. It
// refuses ASKING, so a client could not follow a slot that is migrating.
class FakePrimary {
 public:
  FakePrimary(std::string state, std::string replicas) : state_(std::move(state)), replicas_(std::move(replicas)) {}
  std::string host() const { return "127.0.0.1:" + std::to_string(server_.port()); }
  std::string url() const { return "redis+cluster://" + host(); }

 private:
  std::string response(const Command& command) const {
    if (command[0] == "ASKING") return "-NOPERM this user has no permissions\r\n";
    if (command[0] != "CLUSTER") return "-ERR no such thing here\r\n";
    if (command[1] == "INFO") return bulk_string("cluster_state:" + state_ + "\r\n");
    if (command[1] == "NODES")
      return bulk_string("id " + host() + "@1 myself,master - 0 0 1 connected 0-16383\n" + replicas_);
    const std::string port = ":" + std::to_string(server_.port()) + "\r\n";
    return list({list({":0\r\n", ":16383\r\n", list({bulk_string("127.0.0.1"), port})})});
  }

  const std::string state_, replicas_;
  ScriptedServer server_{[this](const Command& command) { return response(command); }};
};

const std::string elsewhere = "a 10.0.0.1:7001@1 slave id 0 0 1 connected\n",
                  failed = "b 10.0.0.2:7002@1 slave,fail id 0 0 1 disconnected\n",
                  here = "c 127.0.0.1:7003@1 slave id 0 0 1 connected\n";

TEST(DoctorScriptedCluster, AReplicaThatIsMissingBesideAnotherIsNamed) {
  const FakePrimary primary("ok", elsewhere + failed);
  const DoctorReport report = run_doctor(primary.url());
  expect_finding(report, "cluster.replicas", "warn",
                 "some are missing: redis://" + primary.host() + "/0 (1 of 2 connected; not 10.0.0.2:7002)");
  expect_finding(report, "cluster.hosts", "ok", "no host has");
  expect_finding(report, "cluster.primaries", "warn", "run three primaries or more");
}

TEST(DoctorScriptedCluster, APrimaryOnOneHostWithAllItsReplicasIsWarnedOf) {
  const FakePrimary primary("fail", here);
  const DoctorReport report = run_doctor(primary.url());
  expect_finding(report, "cluster.hosts", "warn", "on one host with all their replicas: redis://" + primary.host());
  expect_finding(report, "cluster.replicas", "ok", "has a connected replica");
  expect_finding(report, "cluster.state", "fail", "not ok at redis://" + primary.host());
}

// Runs doctor on a cluster with a primary at each of these addresses, which must lead to this machine. The primaries
// are down, since the check of their hosts needs only the slot map.
DoctorReport report_on_primaries_at(const Words& addresses) {
  const auto integer = [](std::size_t number) { return ":" + std::to_string(number) + "\r\n"; };
  const auto first_slot = [&](std::size_t primary) { return primary * 16384 / addresses.size(); };
  Words ranges;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    const std::size_t closed_port = i + 1;
    const std::string primary = list({bulk_string(addresses[i]), integer(closed_port)});
    ranges.push_back(list({integer(first_slot(i)), integer(first_slot(i + 1) - 1), primary}));
  }
  const ScriptedServer seed([&](const Command& command) { return command[0] == "CLUSTER" ? list(ranges) : "+OK\r\n"; });
  return run_doctor("redis+cluster://127.0.0.1:" + std::to_string(seed.port()));
}

TEST(DoctorScriptedCluster, TwoPrimariesOnTwoHostsNeedAThird) {
  // doctor takes IPv6's spelling of the loopback address for another host.
  const std::string one = "127.0.0.1", another = "::ffff:127.0.0.1";
  expect_finding(report_on_primaries_at({one, another}), "cluster.hosts", "warn", "add a third primary");
  expect_finding(report_on_primaries_at({one, one}), "cluster.hosts", "warn", "each primary on its own host");
  expect_finding(report_on_primaries_at({one, one, another}), "cluster.hosts", "warn", "each primary on its own host");
}

TEST(DoctorScriptedCluster, RepairNamesAnIpv6NodeAsRedisCliReadsIt) {
  const RedisServer node(cluster_node({"cluster-announce-ip 127.0.0.1"}));
  RawClient(node.unix_url()).command({"CLUSTER", "ADDSLOTS", "0"});
  const std::string port = std::to_string(node.port());
  expect_finding(run_doctor("redis+cluster://[::ffff:127.0.0.1]:" + port), "cluster.slots", "fail",
                 "redis-cli --cluster fix ::ffff:127.0.0.1:" + port + ",");
}

TEST(DoctorScriptedCluster, UserUnableToFollowSlotMigrationIsReported) {
  const Json server = run_doctor(FakePrimary("ok", elsewhere).url()).json.at("servers").at(0);
  const auto check =
      std::ranges::find(server.at("checks"), "acl.cluster", [](const Json& each) { return each.at("id"); });
  ASSERT_NE(check, server.at("checks").end()) << server;
  EXPECT_EQ(check->at("status"), "warn") << *check;
  EXPECT_EQ(check->at("risk"), "a lease can be lost while its slot moves to another node");
  EXPECT_NE(check->at("fix").get<std::string>().find("+asking"), std::string::npos) << *check;
}

TEST(DoctorScriptedCluster, ANodeOfTheUrlThatKnowsNoSlotsIsNamed) {
  const FakePrimary primary("ok", elsewhere);
  const ScriptedServer fresh([](const Command&) { return "*0\r\n"; });
  const std::string host = "127.0.0.1:" + std::to_string(fresh.port());
  expect_finding(run_doctor(primary.url() + "," + host), "cluster.nodes", "warn",
                 host + "/0 reports no assigned slots");
}

TEST(DoctorScriptedCluster, FailedSlotQueryIsAnErrorWithReason) {
  const std::vector<std::tuple<std::string, int, std::string>> replies{
      {"-NOPERM this user has no permissions\r\n", 77, "allow +cluster|slots"},
      {"-LOADING Redis is loading the dataset in memory\r\n", 69, "answered CLUSTER SLOTS with LOADING"},
      {"+OK\r\n", 69, "did not answer CLUSTER SLOTS with slots"},
      {"", 69, "did not reply in time"}};
  for (const auto& [response, exit, said] : replies) {
    const ScriptedServer node(
        [reply = response](const Command& command) { return command[0] == "CLUSTER" ? reply : "+OK\r\n"; });
    const auto result =
        run_tool({"doctor", "--limit", "1s"}, {.url = "redis+cluster://127.0.0.1:" + std::to_string(node.port())});
    EXPECT_EQ(result.exit, exit) << result.err;
    EXPECT_NE(result.err.find(said), std::string::npos) << result.err;
  }
}

// Fakes a sentinel that knows the given primary, three other sentinels and no replica. `quorum` is its reply to
// SENTINEL CKQUORUM.
class FakeSentinel {
 public:
  FakeSentinel(const RedisServer& primary, std::string quorum)
      : primary_(std::to_string(primary.port())), quorum_(std::move(quorum)) {}
  std::string host() const { return "127.0.0.1:" + std::to_string(server_.port()); }

 private:
  std::string response(const Command& command) const {
    if (command[0] != "SENTINEL") return "+OK\r\n";
    if (command[1] == "GET-MASTER-ADDR-BY-NAME") return list({bulk_string("127.0.0.1"), bulk_string(primary_)});
    if (command[1] == "CKQUORUM") return quorum_;
    Words others;
    for (const auto* ip : {"10.0.0.1", "10.0.0.2", "10.0.0.3"}) {
      others.push_back(list({bulk_string("ip"), bulk_string(ip), bulk_string("port"), bulk_string("26379")}));
    }
    return list(command[1] == "SENTINELS" ? others : Words{});
  }

  const std::string primary_, quorum_;
  ScriptedServer server_{[this](const Command& command) { return response(command); }};
};

TEST(DoctorScriptedSentinels, DoctorWarnsOfEvenSentinelCountAndMissingMajority) {
  const RedisServer primary;
  const FakeSentinel healthy(primary, "+OK 4 usable Sentinels.\r\n"),
      cut_off(primary, "-NOQUORUM 1 usable Sentinels.\r\n");
  const DoctorReport report = run_doctor("redis+sentinel://" + healthy.host() + "," + cut_off.host() + "/mymaster");
  expect_finding(report, "sentinel.count", "warn", "run 3 or 5");
  expect_finding(report, "sentinel.hosts", "ok", "its own address");
  expect_finding(report, "sentinel.majority", "warn", cut_off.host() + ": 1 usable");
}

}  // namespace
}  // namespace redlease
