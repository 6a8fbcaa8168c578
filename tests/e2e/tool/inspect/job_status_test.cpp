// Tests what ls, show and the cookbook's monitoring script report about a job that is late. Only the server's clock is
// moved forward here, so these tests would fail if the tool used its own clock.
#include "cli/leases/job_status.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>

#include "framework/servers/wall_clock.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/testing/manual_clock.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;
using ::testing::IsSubstring;

TEST(JobSchedule, AJobIsOverdueBeforeItHasMissedAWholePeriod) {
  ManualClock clock;  // starts at 01:00
  const Client client("memory:", {.clock = &clock});
  const OnceOptions daily{.period = 24h, .offset = 30min};
  const auto run = [&](int exit_code) { (void)run_once(client, "job", daily, [=](auto&&...) { return exit_code; }); };
  const auto status_after = [&](Millis time) {
    clock.advance(time);
    return cli::job_status(last_run(client, "job").value().value());
  };
  run(0);
  EXPECT_FALSE(status_after(26h).overdue);
  EXPECT_TRUE(status_after(1h).overdue);
  EXPECT_EQ(status_after(20h + 30min - 1ms).missed_periods, 0);
  EXPECT_EQ(status_after(1ms).missed_periods, 1);
  run(1);
  EXPECT_TRUE(status_after(0ms).overdue);
  EXPECT_EQ(status_after(24h - 1ms).missed_periods, 1);
  EXPECT_EQ(status_after(1ms).missed_periods, 2);
  run(0);
  EXPECT_FALSE(status_after(0ms).overdue);
}

class ToolJobs : public ::testing::Test {
 protected:
  static RedisServer server_with_own_clock() {
    const ServersWithOwnClocks own_clocks;
    return RedisServer();
  }
  static std::string file_text(const std::string& path) {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  ToolResult tool(const std::vector<std::string>& words) const { return run_tool(words, {.url = server_.unix_url()}); }
  int run_job(const std::string& id, const std::string& command) const {
    return tool({"run", "invoices", "--period-id", id, "--", command}).exit;
  }
  ToolResult check() const { return tool({"show", "invoices", "--max-age", "26h"}); }
  void expect_check_fails(const std::string& reason) const {
    const ToolResult result = check();
    EXPECT_EQ(result.exit, 84);
    EXPECT_PRED_FORMAT2(IsSubstring, reason, result.err);
  }
  nlohmann::json listed() const { return nlohmann::json::parse(tool({"ls", "--json"}).out).at(0); }

  RedisServer server_{server_with_own_clock()};
  WallClock clock_{server_.dir()};
};

TEST_F(ToolJobs, ADailyJobThatStoppedIsOverdue) {
  ASSERT_EQ(run_job("2027-03-25", "true"), 0);
  clock_.set_ahead(25h);
  EXPECT_EQ(check().exit, 0);
  EXPECT_EQ(listed().at("overdue"), false);

  clock_.set_ahead(76h + 1min);
  expect_check_fails("last succeeded 3 d 4 h ago, but --max-age is 1 d 2 h");
  const std::string table = tool({"ls"}).out;
  EXPECT_PRED_FORMAT2(IsSubstring, "invoices  2027-03-25  overdue  ", table);
  EXPECT_PRED_FORMAT2(IsSubstring, "3 d 4 h ago       2\n", table);
  const ToolResult shown = tool({"show", "invoices"});
  EXPECT_EQ(shown.exit, 0);
  EXPECT_PRED_FORMAT2(IsSubstring, "3 d 4 h ago, for period 2027-03-25\nmissed    2 whole days\noverdue ", shown.out);

  const auto json = nlohmann::json::parse(tool({"show", "invoices", "--max-age", "26h", "--json"}).out);
  EXPECT_EQ(json.at("error").at("code"), "no_recent_success");
  EXPECT_EQ(json.at("missed_periods"), 2);
  EXPECT_EQ(Millis(json.at("last_success").at("age_ms").get<Millis::rep>()) / 1h, 76);
}

TEST_F(ToolJobs, OtherIdsHaveAnAgeButNoMissedPeriods) {
  ASSERT_EQ(run_job("2027-W12", "true"), 0);
  clock_.set_ahead(76h + 1min);
  expect_check_fails("3 d 4 h ago");
  EXPECT_EQ(listed().at("missed_periods"), nullptr);
  EXPECT_EQ(listed().at("overdue"), nullptr);
}

TEST_F(ToolJobs, OnlyASuccessSatisfiesMaxAge) {
  expect_check_fails("has no record:");
  ASSERT_EQ(run_job("1", "false"), 1);
  expect_check_fails("has no recorded success");
  EXPECT_EQ(listed().at("last_success"), nullptr);
  ASSERT_EQ(run_job("2", "true"), 0);
  clock_.set_ahead(24h);
  ASSERT_EQ(run_job("3", "false"), 1);
  EXPECT_EQ(check().exit, 0);

  // The job's command is the check itself, so the job is certainly running during the check.
  clock_.set_ahead(48h + 1min);
  const ToolResult running =
      tool({"run", "invoices", "--period-id", "4", "--", REDLEASE_TOOL, "show", "invoices", "--max-age", "26h"});
  EXPECT_EQ(running.exit, 84);
  EXPECT_PRED_FORMAT2(IsSubstring, "last run  running", running.out);
  EXPECT_PRED_FORMAT2(IsSubstring, "2 d ago, for period 2", running.out);
}

TEST_F(ToolJobs, ASuccessInTheFutureIsNotRecent) {
  clock_.set_ahead(100h);
  ASSERT_EQ(run_job("1", "true"), 0);
  clock_.set_ahead(100h - 30s);
  EXPECT_EQ(check().exit, 0);
  clock_.set_ahead(0h);
  expect_check_fails("in the future");
  const std::string table = tool({"ls"}).out;
  EXPECT_EQ(table.find("succeeded"), table.npos) << table;
  EXPECT_PRED_FORMAT2(IsSubstring, "  future  ", table);
}

TEST_F(ToolJobs, TheScriptInTheCookbookExportsEachOutcome) {
  const std::string page = file_text(REDLEASE_SOURCE_DIR "/docs/cookbook/cron-job.md");
  const std::size_t begin = page.find("#!/bin/sh");
  const TempDir folder;
  std::ofstream(folder.path() + "/check-job") << page.substr(begin, page.find("```", begin) - begin);
  const std::string tool_folder = std::filesystem::path(REDLEASE_TOOL).parent_path();
  const auto exports = [&](int status, const std::string& name = "invoices", const std::string& label = "invoices") {
    const std::string command =
        fmt::format("cd '{}' && PATH='{}':$PATH REDLEASE_URL='{}' sh check-job '{}' 26h out.prom", folder.path(),
                    tool_folder, server_.unix_url(), name);
    EXPECT_EQ(std::system(command.c_str()), 0);
    const std::string sample = fmt::format("\nredlease_job_check_status{{name=\"{}\"}} {}\n", label, status);
    return file_text(folder.path() + "/out.prom").find(sample) != std::string::npos;
  };
  EXPECT_TRUE(exports(84));
  EXPECT_TRUE(exports(84, "a\"b\\c\nd", R"(a\"b\\c\nd)"));
  ASSERT_EQ(run_job("2027-03-25", "true"), 0);
  EXPECT_TRUE(exports(0));
  server_.kill();
  EXPECT_TRUE(exports(69));
}

}  // namespace
}  // namespace redlease
