// Tests the tool's commands, including doctor, with Sentinel URLs.
#include <fstream>
#include <regex>
#include <utility>

#include "framework/contains.hpp"
#include "framework/servers/certificates.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/servers/sentinel_group.hpp"
#include "framework/tool/doctor.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;

const std::string secret = "s3cret&word", secret_in_url = "s3cret%26word";

// Returns the Sentinel group that the tests share. Each test must leave it healthy.
SentinelGroup& group() {
  static SentinelGroup group(1);
  return group;
}

ToolResult run(const Words& arguments) { return run_tool(arguments, {.url = group().url()}); }

Json json_of(const Words& arguments) {
  const auto result = run(arguments);
  EXPECT_EQ(result.exit, 0) << arguments[0] << ": " << result.err;
  return Json::parse(result.out);
}

// A single sentinel that monitors `primary`. Its url() contains no password.
struct Lone {
  explicit Lone(const RedisServer& primary, Words config = {}, const std::string& port = "")
      : sentinel({.config = lines(port.empty() ? std::to_string(primary.port()) : port, std::move(config)),
                  .arguments = {"--sentinel"}}) {}
  static Words lines(const std::string& port, Words config) {
    config.insert(config.begin(), "sentinel monitor mymaster 127.0.0.1 " + port + " 1");
    return config;
  }
  std::string host() const { return "127.0.0.1:" + std::to_string(sentinel.port()); }
  std::string url() const { return "redis+sentinel://" + host() + "/mymaster"; }
  RedisServer sentinel;
};

TEST(ToolSentinel, EveryCommandWorksAtThePrimary) {
  std::string token = run({"acquire", "nightly", "--ttl", "1m"}).out;
  ASSERT_FALSE(token.empty());
  token.pop_back();
  RawClient primary(group().server(group().primary()).unix_url());
  EXPECT_EQ(primary.get("nightly"), token);
  EXPECT_EQ(json_of({"show", "nightly", "--json"}).at("held"), true);
  EXPECT_EQ(json_of({"ls", "--json"}).at(0).at("key"), "nightly");
  EXPECT_TRUE(contains(run({"watch", "--for", "100ms", "--json"}).out, R"("event":"held","key":"nightly")"));
  const Json traced = json_of({"trace", "nightly", "--for", "300ms", "--json", "--output", "/dev/null"});
  EXPECT_EQ(traced.at("keys").at(0).at("spans").at(0).at("what"), "held") << traced;
  EXPECT_EQ(run({"renew", "nightly", "--token", token}).exit, 0);
  EXPECT_EQ(run({"wait", "nightly", "--wait", "100ms"}).exit, 75);
  EXPECT_EQ(run({"release", "nightly", "--token", token}).exit, 0);
  EXPECT_EQ(run({"wait", "nightly"}).exit, 0);
  EXPECT_EQ(run({"acquire", "nightly"}).exit, 0);
  EXPECT_EQ(json_of({"break", "nightly", "--yes", "--json"}).at("broken"), true);
  const Json measured = json_of({"bench", "--for", "2s", "--json"});
  for (const auto* what : {"ping", "cycle", "hand_over"}) EXPECT_GT(measured.at(what).at("count"), 1) << what;
}

TEST(ToolSentinel, EachPasswordReachesItsServerAndIsNeverShown) {
  RedisServer primary({"requirepass data"});
  const Lone lone(primary, {"requirepass " + secret, "sentinel auth-pass mymaster data"});
  const auto with = [&](const std::string& url, std::map<std::string, std::string> env, Words arguments) {
    const auto result = run_tool(arguments, {.url = url, .env = std::move(env)});
    for (const std::string& word : {secret, secret_in_url}) {
      EXPECT_FALSE(contains(result.out + result.err, word)) << result.out << result.err;
    }
    return result;
  };
  const std::map<std::string, std::string> data{{"REDLEASE_PASSWORD", "data"}},
      both{{"REDLEASE_PASSWORD", "data"}, {"REDLEASE_SENTINEL_PASSWORD", secret}};
  const std::string whole = lone.url() + "?sentinel_password=" + secret_in_url;
  EXPECT_EQ(with(lone.url(), both, {"run", "nightly", "--", REDLEASE_TOOL, "show", "nightly"}).exit, 0);
  EXPECT_EQ(with(whole, data, {"run", "nightly", "--", REDLEASE_TOOL, "show", "nightly"}).exit, 0);
  // Here --url has no password, as in the command lines that the tool suggests, so the tool takes it from REDLEASE_URL.
  EXPECT_EQ(with(whole, data, {"show", "nightly", "--url", lone.url()}).exit, 0);
  const auto refused = with(lone.url(), data, {"show", "nightly"});
  EXPECT_EQ(refused.exit, 77);
  EXPECT_TRUE(contains(refused.err, "set REDLEASE_SENTINEL_PASSWORD")) << refused.err;
  const auto twice = with(whole, both, {"show", "nightly"});
  EXPECT_EQ(twice.exit, 64);
  EXPECT_TRUE(contains(twice.err, "given twice")) << twice.err;
  const auto suggested = with("", data, {"break", "nightly", "--url", whole + "&sentinel_tls=no"});
  EXPECT_TRUE(contains(suggested.err, lone.url() + "?sentinel_tls=no")) << suggested.err;
  const auto child = with("", data, {"run", "nightly", "--url", whole, "--", "sh", "-c", "echo $REDLEASE_URL"});
  EXPECT_EQ(child.out, lone.url() + "\n") << child.err;

  const ScriptedServer stranger([](const Words&) { return "-NOAUTH Authentication required.\r\n"; });
  const std::string elsewhere = "redis+sentinel://127.0.0.1:" + std::to_string(stranger.port()) + "/mymaster";
  const auto nested = with(lone.url(), both, {"run", "nightly", "--", REDLEASE_TOOL, "show", "a", "--url", elsewhere});
  EXPECT_TRUE(contains(nested.err, "withheld REDLEASE_PASSWORD and REDLEASE_SENTINEL_PASSWORD")) << nested.err;
  for (const Words& command : stranger.commands()) EXPECT_FALSE(std::ranges::contains(command, secret));
}

TEST(ToolSentinel, TheRuleInTheDocsIsEnoughAtASentinel) {
  std::ifstream page(REDLEASE_SOURCE_DIR "/docs/sentinel.md");
  std::string rule;
  while (std::getline(page, rule) && !rule.starts_with("ACL SETUSER redlease ")) {
  }
  const RedisServer primary;
  const Lone lone(primary);
  RawClient sentinel(lone.sentinel.unix_url());
  ASSERT_EQ(sentinel.command(words(rule)).text, "OK") << rule;
  const auto result = run_tool({"acquire", "nightly"}, {.url = lone.url() + "?sentinel_user=redlease",
                                                        .env = {{"REDLEASE_SENTINEL_PASSWORD", "password"}}});
  EXPECT_EQ(result.exit, 0) << result.err;
  EXPECT_TRUE(sentinel.command({"ACL", "LOG"}).elements.empty());
  // doctor needs more permissions at a sentinel than a client does, and its advice names them.
  const std::string url = lone.url() + "?sentinel_user=redlease&sentinel_password=password";
  const DoctorReport report = run_doctor(url);
  for (const auto* id : {"sentinel.count", "sentinel.hosts", "sentinel.majority", "sentinel.replicas"}) {
    expect_finding(report, id, "unknown", "+sentinel|sentinels");
  }
  const std::string fix = report.finding("sentinel.count").at("fix");
  Words grant = words("ACL SETUSER redlease " + fix.substr(fix.find('+')));
  ASSERT_EQ(sentinel.command(grant).text, "OK") << fix;
  expect_finding(run_doctor(url), "sentinel.count", "warn", "1 sentinel");
  expect_finding(run_doctor(url), "sentinel.majority", "ok", "1 usable");
}

TEST(ToolSentinel, TheCertificateOfTheSentinelsIsCheckedByTheSameOptions) {
  const TempDir dir;
  const TestCertificate certificate(dir.path() + "/server", {.name = "localhost", .san = "IP:127.0.0.1"});
  const Words tls{"tls-cert-file " + certificate.cert_file, "tls-key-file " + certificate.key_file,
                  "tls-ca-cert-file " + certificate.cert_file, "tls-auth-clients no"};
  const auto with_port = [&](std::uint16_t port) {
    Words lines = tls;
    lines.push_back("tls-port " + std::to_string(port));
    return lines;
  };
  const std::uint16_t data = free_port(), watch = free_port();
  const RedisServer primary(with_port(data));
  Words lines = with_port(watch);
  lines.emplace_back("tls-replication yes");  // makes the sentinel use TLS to reach the primary
  const Lone lone(primary, lines, std::to_string(data));
  const std::string url = "rediss+sentinel://127.0.0.1:" + std::to_string(watch) + "/mymaster";
  const auto result = run_tool({"acquire", "nightly", "--tls-ca", certificate.cert_file}, {.url = url});
  EXPECT_EQ(result.exit, 0) << result.err;
  EXPECT_EQ(run_tool({"acquire", "other"}, {.url = url}).exit, 69);

  Words wrong_name{"acquire", "other", "--tls-ca", certificate.cert_file, "--tls-name", "elsewhere.example"};
  const auto refused = run_tool(wrong_name, {.url = url});
  EXPECT_TRUE(contains(refused.err, "use --tls-any-name")) << refused.err;
  wrong_name.emplace_back("--tls-any-name");
  EXPECT_EQ(run_tool(wrong_name, {.url = url}).exit, 0);
}

TEST(DoctorSentinel, HealthyGroupPassesExceptForSingleHost) {
  const DoctorReport report = run_doctor(group().url());
  for (const Json& check : report.json.at("checks")) {
    if (!check.at("id").get<std::string>().starts_with("sentinel.")) continue;
    EXPECT_EQ(check.at("status"), check.at("id") == "sentinel.hosts" ? "warn" : "ok") << check;
  }
  const std::string port = std::to_string(group().server(group().primary()).port());
  expect_finding(report, "sentinel.servers", "ok", "3 of 3");
  expect_finding(report, "sentinel.primary", "ok", "127.0.0.1:" + port);
  expect_finding(report, "sentinel.hosts", "warn", "3 of 3 are on this host");
  expect_finding(report, "replication.replicas", "warn", "ClientOptions::acks");
  const auto text = run({"doctor", "--server-only"});
  EXPECT_TRUE(contains(text.out, "`redis-cli -h 127.0.0.1 -p " + port + "`")) << text.out;
}

TEST(DoctorSentinel, DoctorWarnsIfUrlReachesOnlySomeSentinels) {
  const FaultProxy balancer(group().sentinel(0).url());
  const std::string hosts =
      "127.0.0.1:" + std::to_string(balancer.port()) + ",127.0.0.1:" + std::to_string(group().sentinel(0).port());
  expect_finding(run_doctor("redis+sentinel://" + hosts + "/mymaster"), "sentinel.servers", "warn", "1 of 3 sentinels");
}

TEST(DoctorSentinel, SentinelsThatHangAreNamedAndWithoutAMajorityThereIsNoFailover) {
  group().set_down_after(2s);
  for (const std::size_t hung : {1U, 2U}) group().sentinel(hung).pause();
  const std::string name = "127.0.0.1:" + std::to_string(group().sentinel(1).port());
  DoctorReport report;
  EXPECT_TRUE(eventually(
      [&] {
        report = run_doctor(group().url());
        return report.status("sentinel.majority") == "fail";
      },
      60s))
      << report.json;
  expect_finding(report, "sentinel.servers", "warn", name);
  expect_finding(report, "sentinel.majority", "fail", "1 usable");
  for (const std::size_t hung : {1U, 2U}) group().sentinel(hung).resume();
  group().set_down_after(60s);
  group().settle();
}

TEST(DoctorSentinel, ALoneSentinelWithoutReplicasIsWarnedOf) {
  const RedisServer primary, other;
  const Lone lone(primary), elsewhere(other);
  const DoctorReport report = run_doctor(lone.url());
  expect_finding(report, "sentinel.count", "warn", "1 sentinel");
  expect_finding(report, "sentinel.replicas", "warn", "none");
  const std::string both = "redis+sentinel://" + lone.host() + "," + elsewhere.host() + "/mymaster";
  expect_finding(run_doctor(both), "sentinel.primary", "fail", "127.0.0.1:" + std::to_string(other.port()));
}

// After a failover, the first primary is such a replica if only the others were given masterauth.
TEST(DoctorSentinel, ReplicaThatCannotLogInMayBePromotedWithStaleData) {
  const RedisServer primary({"requirepass word", "repl-diskless-sync-delay 0"});
  const RedisServer replica(
      {"requirepass word", "masterauth word", "replicaof 127.0.0.1 " + std::to_string(primary.port())});
  RawClient at_primary(primary.unix_url()), at_replica(replica.unix_url());
  for (RawClient* raw : {&at_primary, &at_replica}) raw->command({"AUTH", "word"});
  ASSERT_TRUE(eventually([&] { return at_replica.info("master_link_status") == "up"; }, 60s));
  const Lone lone(primary, {"sentinel auth-pass mymaster word"});
  const std::string url = "redis+sentinel://:word@" + lone.host() + "/mymaster";
  expect_fixed(url, "sentinel.replicas");

  at_replica.config_set("masterauth", "");
  at_primary.command({"CLIENT", "KILL", "TYPE", "replica"});
  DoctorReport report;
  const auto is_noticed = [&] {
    report = run_doctor(url);
    return report.status("sentinel.replicas") == "warn";
  };
  ASSERT_TRUE(eventually(is_noticed, 60s)) << report.json;
  expect_finding(report, "sentinel.replicas", "warn", "set masterauth on all of them");
  const Json finding = report.finding("sentinel.replicas");
  EXPECT_EQ(finding.at("found"),
            "1 replica; not connected to the primary: 127.0.0.1:" + std::to_string(replica.port()));
  EXPECT_TRUE(contains(finding.at("risk").get<std::string>(), "a lease can have two holders")) << finding;
  // The priority must not hide the broken connection, or the advice would make the stale replica eligible.
  at_replica.config_set("replica-priority", "0");
  const auto has_priority_0 = [&] {
    report = run_doctor(url);
    return contains(report.finding("sentinel.replicas").at("found").get<std::string>(), "(replica-priority 0)");
  };
  ASSERT_TRUE(eventually(has_priority_0, 60s)) << report.json;
  expect_finding(report, "sentinel.replicas", "warn", "not connected to the primary");
}

TEST(DoctorSentinel, PlainUrlToSentinelSuggestsSentinelUrl) {
  const auto& sentinel = group().sentinel(0);
  for (const std::string& url : {sentinel.url(), sentinel.unix_url()}) {
    const std::string fix = run_doctor(url).finding("topology.mode").at("fix");
    const std::regex right(R"(redis\+sentinel://127\.0\.0\.1:\d+,127\.0\.0\.1:\d+,127\.0\.0\.1:\d+/mymaster)");
    std::smatch found;
    ASSERT_TRUE(std::regex_search(fix, found, right)) << fix;
    EXPECT_EQ(run_tool({"show", "nightly"}, {.url = found.str()}).exit, 0);
  }
}

// This test comes last, because the former primary becomes a replica only ten seconds later.
TEST(ToolSentinelFailover, CommandSurvivesFailoverAndFindsNewPrimary) {
  const TempDir dir;
  ASSERT_EQ(std::system(("mkfifo " + dir.path() + "/go").c_str()), 0);
  Tool tool({"run", "nightly", "--ttl", "12s", "--url", group().url(), "--", "sh", "-c",
             "echo begun; read line < " + dir.path() + "/go; '" REDLEASE_TOOL "' show nightly --json"});
  Tool watch({"watch", "nightly", "--interval", "50ms", "--json"}, {.url = group().url()});
  ASSERT_TRUE(eventually([&] { return contains(tool.out(), "begun"); }, 10s)) << tool.err();
  group().fail_over();
  // Wait for the first renewal at the new primary. An earlier release could still go to the former primary, where it
  // would be lost.
  RawClient primary(group().server(group().primary()).unix_url());
  auto before = primary.pttl("nightly");
  ASSERT_TRUE(eventually(
      [&] {
        const auto now = primary.pttl("nightly");
        return now > std::exchange(before, now);
      },
      10s))
      << tool.err();
  ASSERT_EQ(std::system(("echo > " + dir.path() + "/go").c_str()), 0);
  const auto result = tool.wait();
  EXPECT_EQ(result.exit, 0) << result.err;
  EXPECT_TRUE(contains(result.out, R"("held": true)")) << result.out;
  EXPECT_TRUE(eventually([&] { return contains(watch.out(), R"("event":"released")"); }, 10s)) << watch.out();
}

}  // namespace
}  // namespace redlease
