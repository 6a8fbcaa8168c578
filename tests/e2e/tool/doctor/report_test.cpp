// Tests that doctor passes a healthy server, how it formats its report, and that it leaves no keys behind. Also tests
// its checks of the local host.
#include <signal.h>

#include <deque>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "cli/doctor/host_facts.hpp"
#include "framework/servers/monitor.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/tool/doctor.hpp"

namespace redlease {
namespace {

class DoctorHealthyServer : public ::testing::TestWithParam<const char*> {
 protected:
  // Waits until the server's uptime reaches the ttl of 12 s. Before that, doctor rightly warns of a recent restart.
  void wait_for_uptime() {
    ASSERT_TRUE(eventually([&] { return std::stoi(raw_.info("uptime_in_seconds")) >= 12; }, Millis(60'000)));
  }
  const Words options_{"--prefix", "billing:", "--ttl", "12s", "--op-timeout", "4s"};
  RedisServer server_{
      {"maxmemory 100mb", "maxmemory-policy noeviction", "appendonly yes", "appendfsync " + std::string(GetParam())}};
  RawClient raw_{server_.unix_url()};
};

TEST_P(DoctorHealthyServer, HealthyServerPassesAndDoctorCleansUp) {
  Words rules = lease_rules();
  rules.insert(rules.end(), doctor_rules().begin(), doctor_rules().end());
  make_user(raw_, "~billing:*", rules);
  ASSERT_EQ(run_tool({"acquire", "held", "--prefix", "billing:", "--ttl", "1h"}, {.url = server_.unix_url()}).exit, 0);
  const auto before = raw_.keys();
  wait_for_uptime();
  raw_.command({"ACL", "LOG", "RESET"});
  const DoctorReport report = run_doctor(limited_user_url(server_), options_);
  EXPECT_TRUE(report.exit == 0 || report.status("clock.rate") == "unknown") << report.json;
  for (const Json& check : report.json.at("checks")) {
    // On a very busy machine doctor cannot measure the clock's rate, so that check may be "unknown".
    const bool succeeded =
        check.at("status") == "ok" || (check.at("id") == "clock.rate" && check.at("status") == "unknown");
    EXPECT_TRUE(succeeded) << check;
    EXPECT_NE(check.at("found"), "");
  }
  EXPECT_GE(report.json.at("checks").size(), 24U);
  EXPECT_EQ(raw_.keys(), before);
  const RawReply log = raw_.command({"ACL", "LOG"});
  EXPECT_TRUE(log.elements.empty()) << to_string(log);
}

INSTANTIATE_TEST_SUITE_P(Fsync, DoctorHealthyServer, ::testing::Values("always", "everysec"),
                         [](const auto& row) { return row.param; });

class Doctor : public ::testing::Test {
 protected:
  ToolResult run(Words options) {
    options.insert(options.begin(), {"doctor", "--server-only"});
    return run_tool(options, {.url = server_.unix_url()}, Millis(60'000));
  }
  RedisServer server_;
  RawClient raw_{server_.unix_url()};
};

TEST_F(Doctor, NearlyFullServerIsAWarning) {
  raw_.config_set("maxclients", "50");
  EXPECT_EQ(run_doctor(server_.unix_url()).status("topology.connections"), "ok");
  std::deque<RawClient> others;
  for (int i = 0; i < 44; ++i) others.emplace_back(server_.unix_url()).command({"PING"});
  EXPECT_EQ(run_doctor(server_.unix_url()).status("topology.connections"), "warn");
}

TEST_F(Doctor, DoctorWritesOnlyScratchKeyAndChangesNoSetting) {
  Monitor monitor(server_.unix_url());
  EXPECT_EQ(run({"--scratch-key", "tried", "--prefix", "billing:"}).exit, 2);
  std::set<std::string> asked;
  for (const MonitorLine& line : monitor.lines()) {
    const std::string name = line.name();
    asked.insert(name == "CONFIG" || name == "CLIENT" || name == "PUBSUB" ? name + " " + line.argv.at(1) : name);
    const bool writes =
        std::set<std::string>{"SET", "DEL", "PEXPIRE", "PEXPIREAT", "ZADD", "ZREM", "ZPOPMIN", "HSET", "HDEL"}.contains(
            name);
    if (!writes) continue;
    EXPECT_TRUE(line.argv.at(1) == "billing:tried" || line.argv.at(1).starts_with("billing:tried:{billing:tried}"))
        << line.line;
  }
  const std::set<std::string> known{
      "CLIENT SETNAME", "CONFIG GET", "DEL",       "EVAL",    "EVALSHA",     "EXISTS", "GET",       "HDEL",
      "HGET",           "HSET",       "INFO",      "PEXPIRE", "PING",        "PTTL",   "PUBLISH",   "PUBSUB NUMSUB",
      "SCAN",           "SET",        "SUBSCRIBE", "TIME",    "UNSUBSCRIBE", "ZADD",   "ZCARD",     "ZPOPMIN",
      "ZRANGE",         "ZRANK",      "ZREM",      "ZSCORE",  "HGETALL",     "HMGET",  "PEXPIREAT", "GETRANGE"};
  for (const std::string& name : asked) EXPECT_TRUE(known.contains(name)) << name;
  EXPECT_TRUE(asked.contains("SCAN"));
  EXPECT_EQ(raw_.keys(), Words{});
}

TEST_F(Doctor, ServerThatRefusesGuardedWritesIsAWarning) {
  expect_finding(run_doctor(server_.unix_url()), "lease.update", "ok", "wrote a key");
  // This user may use all keys of the test lease, except the record of a write.
  Words rules = lease_rules();
  rules.emplace_back("~tried:{tried}lease:*");
  make_user(raw_, "~tried", rules);
  const DoctorReport report = run_doctor(limited_user_url(server_), {"--scratch-key", "tried"});
  EXPECT_EQ(report.status("lease.cycle"), "ok") << report.json;
  expect_finding(report, "lease.update", "warn", "--accept lease.update");
}

TEST_F(Doctor, ReportListsWorstLastAndQuietShortensIt) {
  const auto whole = run({});
  EXPECT_EQ(whole.exit, 2);
  EXPECT_EQ(whole.err, "");
  const auto at = [&](const std::string& part) { return whole.out.find(part); };
  EXPECT_TRUE(whole.out.starts_with(server_.unix_url().substr(0, 7))) << whole.out;
  EXPECT_GT(at("\nfail     durability.persistence"), at("\nwarn     durability.restart")) << whole.out;
  EXPECT_GT(at("\nwarn     durability.restart"), at("\nok       topology.product")) << whole.out;
  EXPECT_NE(at("risk: a restart"), std::string::npos);
  EXPECT_NE(at("fix: `CONFIG SET appendonly yes`"), std::string::npos);
  EXPECT_NE(at("\n1 failure, 1 warning, "), std::string::npos) << whole.out;
  const auto quiet = run({"--quiet"});
  EXPECT_EQ(quiet.exit, 2);
  EXPECT_TRUE(quiet.out.starts_with("warn ")) << quiet.out;
  EXPECT_NE(quiet.out.find("\nfail     durability.persistence"), std::string::npos) << quiet.out;
  EXPECT_EQ(quiet.out.find("ok  "), std::string::npos) << quiet.out;
  EXPECT_EQ(quiet.out.find("1 failure"), std::string::npos) << quiet.out;
}

TEST_F(Doctor, WarningsAloneAreExit1) {
  raw_.config_set("appendonly", "yes");
  EXPECT_EQ(run({"--ttl", "20h"}).exit, 1);
}

TEST_F(Doctor, DoctorRefusesScratchKeyInUse) {
  ASSERT_EQ(run_tool({"acquire", "nightly", "--ttl", "1h"}, {.url = server_.unix_url()}).exit, 0);
  const auto before = raw_.keys();
  EXPECT_EQ(run({"--scratch-key", "nightly"}).exit, 64);
  raw_.del("nightly");
  const auto of_its_fence = run({"--scratch-key", "nightly"});
  EXPECT_EQ(of_its_fence.exit, 64) << "its fence would be forgotten";
  EXPECT_NE(of_its_fence.err.find("lease:meta exists"), std::string::npos) << of_its_fence.err;
  EXPECT_EQ(raw_.keys().size() + 1, before.size());
}

TEST_F(Doctor, InvalidArgumentsAreAUsageError) {
  for (const Words& invalid : std::vector<Words>{{"--ttl", "0"},
                                                 {"--ttl", "30"},
                                                 {"--op-timeout", "20s"},
                                                 {"--scratch-key", "xlease:meta"},
                                                 {"--node", "http://x"},
                                                 {"extra"}}) {
    EXPECT_EQ(run(invalid).exit, 64) << ::testing::PrintToString(invalid);
  }
  EXPECT_EQ(raw_.keys(), Words{});
}

TEST_F(Doctor, DoctorEscapesUntrustedText) {
  raw_.set("billing:\x1b[31m", "x");
  const auto result = run({"--prefix", "billing:"});
  EXPECT_NE(result.out.find("billing:\\x1b[31m"), std::string::npos) << result.out;
  EXPECT_EQ(result.out.find('\x1b'), std::string::npos);
}

TEST_F(Doctor, InterruptedDoctorExitsPromptlyAndCleansUp) {
  for (const auto& [signal, exit] : {std::pair{SIGINT, 130}, std::pair{SIGTERM, -SIGTERM}}) {
    Tool tool({"doctor", "--scratch-key", "tried"}, {.url = server_.unix_url()});
    ASSERT_TRUE(eventually([&] { return raw_.exists("tried:{tried}lease:meta"); }, 10s));
    tool.signal(signal);
    EXPECT_EQ(tool.wait(Millis(10'000)).exit, exit);
    EXPECT_EQ(raw_.keys(), Words{});
  }
}

TEST_F(Doctor, KilledDoctorsKeysExpireWithinAMinute) {
  Tool tool({"doctor", "--scratch-key", "tried"}, {.url = server_.unix_url()});
  ASSERT_TRUE(eventually(
      [&] {
        const auto left = raw_.pttl("tried:{tried}lease:meta");
        return left > 0 && left <= 60'000;
      },
      10s));
  tool.signal(SIGSTOP);
  const bool held = raw_.exists("tried");
  tool.signal(SIGKILL);
  EXPECT_EQ(tool.wait().exit, -SIGKILL);
  for (const std::string& key : raw_.keys()) {
    const auto left = raw_.pttl(key);
    EXPECT_TRUE(left == -2 || (left > 0 && left <= 60'000)) << key << " " << left << " " << held;
  }
}

TEST_F(Doctor, UnresponsiveServerDoesNotCostTimeoutPerRequest) {
  server_.pause();
  const Deadline begun = LeaseClock::now();
  EXPECT_EQ(run({}).exit, 69);
  EXPECT_LE(LeaseClock::now() - begun, Millis(10'000));
  server_.resume();
  // This server answers the first two requests, and then stops replying.
  int answered = 0;
  ScriptedServer mute([&](const ScriptedServer::Command& command) -> std::string {
    return ++answered > 2 ? "" : command[0] == "TIME" ? "*2\r\n$1\r\n1\r\n$1\r\n1\r\n" : "+OK\r\n";
  });
  const DoctorReport report = run_doctor(mute.url());
  EXPECT_EQ(report.exit, 3) << report.json;
  EXPECT_LE(LeaseClock::now() - begun, Millis(30'000));
}

TEST(DoctorHost, DoctorWarnsOfSuspendAndThrottledCgroup) {
  using namespace cli::doctor;
  using namespace std::chrono_literals;
  const auto stat = [](const std::string& text) {
    std::istringstream in(text);
    return throttled(cpu_stat(in));
  };
  EXPECT_EQ(suspended(0ns).status, Status::ok);
  EXPECT_EQ(suspended(-600ns).status, Status::ok);
  EXPECT_EQ(suspended(90min).status, Status::warn);
  EXPECT_EQ(suspended(90min).found, "for 1 h 30 min since it started");
  EXPECT_EQ(stat("usage_usec 5\nnr_periods 1000\nnr_throttled 10\nthrottled_usec 7\n").status, Status::warn);
  EXPECT_EQ(stat("nr_periods 1000\nnr_throttled 9\n").status, Status::ok);
  EXPECT_EQ(stat("nr_periods 0\nnr_throttled 0\n").status, Status::ok);
  EXPECT_EQ(stat("usage_usec 5\n").status, Status::unknown);
  EXPECT_EQ(stat("").status, Status::unknown);
  EXPECT_EQ(stat("nr_periods x\n").status, Status::unknown);
}

TEST(DoctorHost, ParentCgroupQuotaCounts) {
  for (const auto& [mount, line] : {std::pair{"", "0::/jobs.slice/nightly.service"},
                                    {"/cpu", "5:memory:/x\n4:cpu,cpuacct:/jobs.slice/nightly.service"}}) {
    const TempDir root;
    const std::string above = root.path() + mount + "/jobs.slice", own = above + "/nightly.service";
    std::filesystem::create_directories(own);
    std::ofstream(own + "/cpu.stat") << "nr_periods 1000\nnr_throttled 0\n";
    std::istringstream before(line), after(line);
    EXPECT_EQ(cli::doctor::throttled(before, root.path()).found, "never");
    std::ofstream(above + "/cpu.stat") << "nr_periods 1000\nnr_throttled 500\n";
    EXPECT_EQ(cli::doctor::throttled(after, root.path()).found, "in 500 of 1000 periods (50.0 %)");
  }
}

TEST(DoctorHost, HostIsCheckedByDefault) {
  RedisServer server;
  const auto with = run_tool({"doctor", "--json"}, {.url = server.unix_url()});
  EXPECT_NE(with.out.find("\"host.suspended\""), std::string::npos) << with.out;
  EXPECT_NE(with.out.find("\"host.throttled\""), std::string::npos) << with.out;
}

}  // namespace
}  // namespace redlease
