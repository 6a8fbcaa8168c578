// Tests the tool's commands on a quorum of servers.
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>

#include "framework/contains.hpp"
#include "framework/servers/past_quarantine.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/redlease.hpp"

namespace redlease {
namespace {

using Json = nlohmann::json;
using Words = std::vector<std::string>;

class ToolQuorum : public ::testing::Test {
 protected:
  // The servers have just started, so with a quarantine they would grant nothing.
  ToolSetup setup() const { return {.url = servers_.url(), .env = {{"REDLEASE_QUARANTINE", "0"}}}; }
  ToolResult run(const Words& arguments) const { return run_tool(arguments, setup()); }
  Json json_of(const Words& arguments) const {
    const auto result = run(arguments);
    EXPECT_EQ(result.exit, 0) << result.err;
    return Json::parse(result.out);
  }
  Lease acquire_everywhere(const std::string& key) {
    Lease lease = client_.try_acquire<Lease>(key, {.ttl = Millis(60'000), .wait = Millis(10'000), .label = "report"})
                      .lease()
                      .value();
    EXPECT_TRUE(servers_.renew_until_all_hold(lease));
    return lease;
  }

  QuorumServers servers_;
  Client client_{servers_.url(), without_quarantine()};
};

TEST_F(ToolQuorum, RunSurvivesLossOfTwoOfFiveServers) {
  Tool tool({"run", "nightly", "--ttl", "6s", "--", "sh", "-c", "echo $REDLEASE_FENCE; sleep 7"}, setup());
  ASSERT_TRUE(eventually([&] { return tool.out().ends_with('\n'); }, 10s)) << tool.err();
  ASSERT_TRUE(eventually([&] { return servers_.holding("nightly", "") == 0; }, 10s));
  servers_[0].kill();
  servers_[3].pause();
  const auto result = tool.wait();
  EXPECT_EQ(result.exit, 0) << result.err;
  EXPECT_GT(std::stoull(result.out), 0U);
  EXPECT_EQ(run({"run", "nightly", "--", "true"}).exit, 0);
  servers_[1].kill();
  EXPECT_EQ(run({"run", "nightly", "--", "true"}).exit, 69);
}

TEST_F(ToolQuorum, TheCommandOfRunFindsTheSameQuorum) {
  const std::string script = "'" REDLEASE_TOOL "' show nightly --json && '" REDLEASE_TOOL "' acquire other >/dev/null";
  const auto result = run_tool(
      {"run", "nightly", "--url", servers_.url(), "--quarantine", "0", "--prefix", "x:", "--", "sh", "-c", script});
  ASSERT_EQ(result.exit, 0) << result.err;
  const Json json = Json::parse(result.out);
  EXPECT_EQ(json.at("held"), true);
  EXPECT_EQ(json.at("servers").size(), 5U);
  const auto others = servers_.values("x:other");
  EXPECT_GE(std::ranges::count_if(others, [](const auto& value) { return !value.empty(); }), 3);
}

TEST_F(ToolQuorum, ScriptsHoldALeaseFromOneCommandToAnother) {
  std::string token = run({"acquire", "nightly"}).out;
  token.pop_back();
  EXPECT_GE(servers_.holding("nightly", token), 3U);
  EXPECT_EQ(run({"acquire", "nightly"}).exit, 75);
  EXPECT_EQ(run({"wait", "nightly", "--wait", "100ms"}).exit, 75);
  EXPECT_EQ(run({"renew", "nightly", "--token", token}).exit, 0);
  EXPECT_EQ(run({"release", "nightly", "--token", token}).exit, 0);
  EXPECT_EQ(run({"wait", "nightly"}).exit, 0);
  EXPECT_EQ(run({"acquire", "nightly"}).exit, 0);
  EXPECT_EQ(json_of({"break", "nightly", "--yes", "--json"}).at("broken"), true);
  EXPECT_EQ(json_of({"show", "nightly", "--json"}).at("held"), false);
}

TEST_F(ToolQuorum, BreakSuggestsNoFenceAndSaysWhomItSawLast) {
  const Lease lease = acquire_everywhere("nightly");
  const std::string holder = client_.inspect("nightly").value().holders.at(0).holder;
  EXPECT_PRED_FORMAT2(::testing::IsNotSubstring, "--fence", run({"break", "nightly"}).err);
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "from any holder (last seen: " + holder + " (report)",
                      run({"break", "nightly", "--yes"}).err);
}

TEST_F(ToolQuorum, TtlAboveQuarantineIsRejectedNamingOption) {
  const auto result = run({"acquire", "nightly", "--ttl", "10s", "--quarantine", "5s"});
  EXPECT_EQ(result.exit, 65);
  EXPECT_TRUE(contains(result.err, "--quarantine (5000 ms)")) << result.err;
}

TEST(ToolQuorumWithAShortQuarantine, ReleaseNotifiesWaiters) {
  QuorumServers servers = servers_past_quarantine(3);
  const ToolSetup setup{.url = servers.url(), .env = {{"REDLEASE_QUARANTINE", "20s"}}};
  std::string token = run_tool({"acquire", "nightly", "--ttl", "20s"}, setup).out;
  ASSERT_FALSE(token.empty());
  token.pop_back();
  const Tool waiter({"acquire", "nightly", "--ttl", "20s", "--wait", "20s"}, setup);
  const auto one_replies = [&](const Words& command, const std::string& part) {
    return eventually(
        [&] {
          for (std::size_t i = 0; i < servers.size(); ++i) {
            if (contains(RawClient(servers[i].unix_url()).command(command).text, part)) return true;
          }
          return false;
        },
        10s);
  };
  ASSERT_TRUE(one_replies({"CLIENT", "LIST"}, " sub=1 ")) << waiter.err();  // it has subscribed at one server
  EXPECT_EQ(run_tool({"release", "nightly", "--token", token}, setup).exit, 0);
  EXPECT_TRUE(one_replies({"INFO", "commandstats"}, "cmdstat_publish:"));
}

TEST_F(ToolQuorum, ShowReportsEachServersState) {
  const Lease lease = acquire_everywhere("nightly");
  RawClient(servers_[1].unix_url()).command({"DEL", "nightly"});
  servers_[2].pause();
  servers_[4].kill();
  const auto text = run({"show", "nightly"});
  EXPECT_EQ(text.exit, 0) << text.err;
  EXPECT_TRUE(contains(text.out, "state     held\n")) << text.out;
  const auto line_of = [&](int server) {
    const auto at = text.out.find(parse_endpoint(servers_[static_cast<std::size_t>(server)].unix_url()).display);
    return at == text.out.npos ? "" : text.out.substr(at, text.out.find('\n', at) - at);
  };
  // A server outside the majority may have a lower fence than the lease.
  const auto fence_at = [&](std::size_t server) {
    return "fence " + std::to_string(to_integer(Client(servers_[server].unix_url()).inspect("nightly").value().fence));
  };
  EXPECT_TRUE(contains(line_of(0), ": held by ")) << text.out;
  EXPECT_TRUE(contains(line_of(0), "(report), for another ")) << text.out;
  EXPECT_TRUE(contains(line_of(0), fence_at(0))) << text.out;
  EXPECT_TRUE(contains(line_of(1), ": free, " + fence_at(1))) << text.out;
  EXPECT_TRUE(contains(line_of(2), ": no reply: ")) << text.out;
  EXPECT_TRUE(contains(line_of(4), ": no reply: ")) << text.out;

  const Json json = json_of({"show", "nightly", "--json"});
  EXPECT_EQ(json.at("held"), true);
  const Json& servers = json.at("servers");
  ASSERT_EQ(servers.size(), 5U);
  EXPECT_EQ(servers[0].at("server"), parse_endpoint(servers_[0].unix_url()).display);
  EXPECT_EQ(servers[0].at("held"), true);
  EXPECT_EQ(servers[0].at("error"), nullptr);
  EXPECT_GT(servers[0].at("remaining_ms"), 10'000);
  EXPECT_EQ(servers[1].at("held"), false);
  EXPECT_EQ(servers[2].at("error").at("code"), "timed_out");
  EXPECT_EQ(servers[4].at("error").at("code"), "connect_failed");
  EXPECT_FALSE(servers[4].contains("held"));
}

TEST_F(ToolQuorum, ShowWithoutMajorityReportsReachableServersAndFails) {
  const Lease lease = acquire_everywhere("nightly");
  for (const std::size_t down : {0U, 1U, 2U}) servers_[down].kill();
  const auto text = run({"show", "nightly"});
  EXPECT_EQ(text.exit, 69);
  EXPECT_TRUE(contains(text.out, ": held by ")) << text.out;
  EXPECT_TRUE(contains(text.err, "2 of 5 servers answered")) << text.err;
  EXPECT_EQ(Json::parse(run({"show", "nightly", "--json"}).out).at("error").at("code"), "no_quorum");
}

TEST_F(ToolQuorum, ShowTellsTheLastHolderButChecksNoJob) {
  acquire_everywhere("nightly").release();
  EXPECT_EQ(json_of({"show", "nightly", "--json"}).at("last_holder").at("label"), "report");
  EXPECT_EQ(run({"show", "nightly", "--max-age", "1h"}).exit, 64);
}

TEST_F(ToolQuorum, LsSkipsUnresponsiveServers) {
  const Lease lease = acquire_everywhere("billing:one"), other = acquire_everywhere("other");
  servers_[0].pause();
  servers_[1].kill();
  const Json leases = json_of({"ls", "billing:*", "--json"});
  ASSERT_EQ(leases.size(), 1U) << leases;
  EXPECT_EQ(leases[0].at("key"), "billing:one");
  const auto watched = run({"watch", "billing:*", "--for", "100ms", "--json"});
  EXPECT_TRUE(contains(watched.out, R"("event":"held","key":"billing:one")")) << watched.out << watched.err;
  const Json traced = json_of({"trace", "--pattern", "billing:*", "--for", "300ms", "--json", "--output", "/dev/null"});
  EXPECT_EQ(traced.at("keys").at(0).at("spans").at(0).at("what"), "held") << traced;
  servers_[2].kill();
  EXPECT_EQ(run({"ls"}).exit, 69);
}

TEST_F(ToolQuorum, BenchMeasuresAndLeavesNothingBehind) {
  const Json json = json_of({"bench", "--for", "2s", "--json"});
  for (const auto* what : {"ping", "cycle", "hand_over"}) EXPECT_GT(json.at(what).at("count"), 1) << what;
  // If bench did not release its lease, each server would keep a key for 12 s, which is longer than this wait.
  EXPECT_TRUE(eventually([&] { return servers_.count_empty() > servers_.size() / 2; }, Millis(10'000)));
  // The tool exits as soon as a majority has confirmed its last release. If a slower server then finds the connection
  // closed, it drops the requests that it has not read yet. The release may be among them, so this wait is long enough
  // for that server's keys to expire.
  EXPECT_TRUE(eventually([&] { return servers_.count_empty() == servers_.size(); }, Millis(30'000)));
}

TEST_F(ToolQuorum, OnePasswordIsForAllServersThatHaveNoneInTheirUrl) {
  const std::string own = "one,two", common = "s3cret, redis://word";
  std::string url = "quorum:", plain = url;
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    RawClient(servers_[i].unix_url()).config_set("requirepass", i == 1 ? own : common);
    const std::string comma = i == 0 ? "" : ",", path = servers_[i].socket_path();
    url += comma + "unix://" + (i == 1 ? ":" + own + "@" : i == 2 ? "default@" : "") + path;
    plain += comma + "unix://" + (i == 2 ? "default@" : "") + path;
  }
  const TempDir dir;
  std::ofstream(dir.path() + "/password") << common << "\n";
  const ToolSetup by_variable{.url = url, .env = {{"REDLEASE_PASSWORD", common}, {"REDLEASE_QUARANTINE", "0"}}};
  const ToolSetup by_file{.url = url,
                          .env = {{"REDLEASE_PASSWORD_FILE", dir.path() + "/password"}, {"REDLEASE_QUARANTINE", "0"}}};
  for (const ToolSetup& setup : {by_variable, by_file}) {
    std::string said;
    // The second URL has no passwords, like the URLs in the command lines that the tool suggests.
    for (const Words& show : {Words{"show", "nightly", "--json"}, Words{"show", "nightly", "--json", "--url", plain}}) {
      const auto shown = run_tool(show, setup);
      ASSERT_EQ(shown.exit, 0) << shown.err;
      const Json document = Json::parse(shown.out);
      ASSERT_EQ(document.at("servers").size(), servers_.size());
      for (const Json& server : document.at("servers")) EXPECT_EQ(server.at("error"), nullptr) << server;
      said += shown.out;
    }
    EXPECT_EQ(run_tool({"run", "nightly", "--", REDLEASE_TOOL, "show", "nightly"}, setup).exit, 0);
    const auto refused = run_tool({"break", "nightly"}, setup);
    EXPECT_EQ(refused.exit, 64);
    EXPECT_TRUE(contains(refused.err, plain)) << refused.err;
    for (const std::string& secret : {own, std::string("s3cret")}) {
      EXPECT_FALSE(contains(said + refused.err, secret)) << said << refused.err;
    }
  }
}

TEST_F(ToolQuorum, InvalidQuorumUrlErrorNamesItsSource) {
  const std::string two = "quorum:redis://a,redis://b", twice = "quorum:redis://a,redis://b,redis://a";
  const auto in_variable = run_tool({"show", "nightly"}, {.url = two});
  EXPECT_EQ(in_variable.exit, 64);
  EXPECT_TRUE(contains(in_variable.err, "REDLEASE_URL: a quorum needs at least 3 servers")) << in_variable.err;
  const auto in_option = run_tool({"acquire", "nightly", "--url", twice});
  EXPECT_EQ(in_option.exit, 64);
  EXPECT_TRUE(contains(in_option.err, "--url: a quorum names redis://a:6379/0 twice")) << in_option.err;
  const auto given_twice = run_tool({"show", "nightly", "--url", "quorum:redis://:x@a,redis://:x@b,redis://:x@c"},
                                    {.env = {{"REDLEASE_PASSWORD", "y"}}});
  EXPECT_EQ(given_twice.exit, 64);
  EXPECT_TRUE(contains(given_twice.err, "given twice")) << given_twice.err;
  EXPECT_EQ(run_tool({"doctor", "--node", "redis://d"}, {.url = servers_.url()}).exit, 64);
}

}  // namespace
}  // namespace redlease
