// Tests `run --min-hold`, which makes a short job run only once when cron starts it on several machines.
#include <sys/resource.h>

#include <chrono>
#include <nlohmann/json.hpp>

#include "framework/stopwatch.hpp"
#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using Json = nlohmann::json;
using namespace std::chrono_literals;

class ToolRunMinHold : public ToolRun {
 protected:
  // Runs the job as cron would on one of the machines. Each run appends a line to $D/log.
  ToolResult cron(const std::string& job, const Words& options = {"--min-hold", "1m", "--busy-exit", "0"}) const {
    return script("echo ran >> $D/log; " + job, options);
  }
  std::size_t runs() const {
    const std::string log = file_content("log");
    return static_cast<std::size_t>(std::count(log.begin(), log.end(), '\n'));
  }
  Json run_json(const Words& words) const {
    Words all = words;
    all.emplace_back("--json");
    return Json::parse(run_tool(all, with_server({})).out);
  }
};

TEST_F(ToolRunMinHold, AShortJobRunsOnceThoughTheOtherClockIsLate) {
  for (const std::string end : {"exit 0", "exit 3", "kill -9 $$"}) {
    const auto first = cron(end);
    EXPECT_EQ(first.err, "");
    const auto late = cron(end);
    EXPECT_EQ(late.exit, 0) << end;
    EXPECT_EQ(late.err, "") << "cron would mail it";
    EXPECT_EQ(runs(), 1U) << end;
    raw_.del("nightly");
    ::unlink(path_of("log").c_str());
  }
}

TEST_F(ToolRunMinHold, MinHoldAppearsInShowAndBusyMessage) {
  EXPECT_EQ(cron("exit 0", {"--min-hold", "1m", "--label", "invoices"}).exit, 0);
  for (const Json& lease : {run_json({"show", "nightly"}), run_json({"ls"}).at(0)}) {
    EXPECT_EQ(lease.at("held"), true);
    EXPECT_EQ(lease.at("released"), true);
    EXPECT_EQ(lease.at("label"), "invoices");
    EXPECT_GT(lease.at("remaining_ms"), 20'000);
    EXPECT_LE(lease.at("remaining_ms"), 60'000);
  }
  EXPECT_NE(run_tool({"show", "nightly"}, with_server({})).out.find("released, busy until"), std::string::npos);
  EXPECT_NE(run_tool({"ls"}, with_server({})).out.find("(released)"), std::string::npos);
  const auto late = cron("exit 0", {});
  EXPECT_EQ(late.exit, 75);
  EXPECT_NE(late.err.find("nightly was released by "), std::string::npos) << late.err;
  EXPECT_NE(late.err.find("its min-hold"), std::string::npos) << late.err;
}

TEST_F(ToolRunMinHold, WaiterIsServedAfterMinHold) {
  EXPECT_EQ(cron("exit 0", {"--min-hold", "1500ms"}).exit, 0);
  const Stopwatch watch;
  EXPECT_EQ(cron("exit 0", {"--wait", "30s"}).exit, 0);
  EXPECT_LE(watch.elapsed_ms(), 20s);
  EXPECT_EQ(runs(), 2U);
}

TEST_F(ToolRunMinHold, UnrunnableCommandSkipsMinHold) {
  const auto absent = run({"/no/such/command"}, {"--min-hold", "1m"});
  EXPECT_EQ(absent.exit, 127);
  EXPECT_NE(absent.err.find("; the lease was released"), std::string::npos) << absent.err;
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolRunMinHold, DescriptorShortageSkipsMinHold) {
#if __has_feature(undefined_behavior_sanitizer)
  GTEST_SKIP() << "The sanitizer needs a pipe to inspect an object, and reports an invalid vptr if it gets none";
#endif
  unsigned failed = 0;
  for (rlim_t maximum = 4; maximum <= 40; ++maximum) {
    const auto few = [maximum] {
      const rlimit limit{maximum, maximum};
      ::setrlimit(RLIMIT_NOFILE, &limit);
    };
    const auto result = run({"true"}, {"--min-hold", "1m"}, {.before_exec = few});
    EXPECT_EQ(raw_.exists("nightly"), result.exit == 0) << maximum << result.err;
    failed += result.exit == 0 ? 0 : 1;
    raw_.del("nightly");
  }
  EXPECT_GT(failed, 0U);
}

TEST_F(ToolRunMinHold, UnrunnableCommandDoesNotReportFailedReleaseAsDone) {
  raw_.command({"ACL", "SETUSER", "default", "-del"});
  const auto absent = run({"/no/such/command"}, {"--min-hold", "1m"});
  EXPECT_EQ(absent.exit, 127);
  EXPECT_NE(absent.err.find("could not be released"), std::string::npos) << absent.err;
  EXPECT_EQ(absent.err.find("was released"), std::string::npos) << absent.err;
  EXPECT_TRUE(raw_.exists("nightly"));
}

}  // namespace
}  // namespace redlease
