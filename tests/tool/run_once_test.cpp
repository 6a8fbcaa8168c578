// run --once-per and --period-id, the last run in show, and reset.
#include <nlohmann/json.hpp>

#include "run_support.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ToolRunOnce : public ToolRun {
 protected:
  static Words today(Words more = {}) {
    more.insert(more.end(), {"--period-id", "2027-03-28", "--wait", "20s"});
    return more;
  }
  ToolResult tool(const Words& words) const { return run_tool(words, with({})); }
};

TEST_F(ToolRunOnce, LaterCallersLearnTheResult) {
  EXPECT_EQ(run({"/no/such/program"}, today()).exit, 127);  // uses up no attempt
  EXPECT_EQ(script("exit 3", today({"--label", "first"})).exit, 3);
  const ToolResult later = script("echo ran", today({"--json"}));
  EXPECT_EQ(later.exit, 80);
  const auto json = nlohmann::json::parse(later.out);
  EXPECT_EQ(json.at("error").at("code"), "failed_earlier");
  EXPECT_EQ(json.at("last_run").at("label"), "first");
  EXPECT_EQ(json.at("last_run"), nlohmann::json::parse(tool({"show", "nightly", "--json"}).out).at("last_run"));
  EXPECT_NE(tool({"show", "nightly"}).out.find("last run  failed with exit code 3"), std::string::npos);

  EXPECT_EQ(script("echo $REDLEASE_PERIOD $REDLEASE_ATTEMPT", today({"--attempts", "2"})).out, "2027-03-28 2\n");
  const ToolResult done = script("exit 3", today());
  EXPECT_EQ(done.exit, 0);
  EXPECT_NE(done.err.find("period 2027-03-28 succeeded (attempt 2"), std::string::npos) << done.err;
  EXPECT_EQ(script("exit 3", today({"-q"})).err, "");
  EXPECT_EQ(script("exit 3", {"--period-id", "2027-03-27"}).exit, 82);

  raw_.del("nightly:{nightly}lease:meta");
  EXPECT_EQ(tool({"ls", "--all", "--json"}).out, "[]\n") << "the record is no lease";
  EXPECT_EQ(tool({"reset", "nightly"}).exit, 64);
  EXPECT_EQ(tool({"reset", "nightly", "--yes"}).exit, 0);
  EXPECT_TRUE(script("echo $REDLEASE_PERIOD", {"--once-per", "1d", "--period-offset", "3h", "--period-tolerance", "0"})
                  .out.ends_with("T03:00:00Z\n"));
}

TEST_F(ToolRunOnce, CrashedRunIsRepeatedOnlyWithAttempts) {
  REDLEASE_RUNNING(first, today(), "echo $$ > $D/pid; exec sleep 60");
  first.signal(SIGKILL);
  (void)first.wait();
  raw_.del("nightly");  // its ttl has passed
  EXPECT_EQ(script("exit 3", today()).exit, 81);
  EXPECT_EQ(script("exit 3", today({"--attempts", "2"})).exit, 3);
}

TEST_F(ToolRunOnce, InvalidOptionsAreUsageErrors) {
  for (const Words& options : {Words{"--attempts", "2"}, Words{"--period-id", ""}, today({"--min-hold", "1m"})}) {
    const ToolResult result = run({"true"}, options);
    EXPECT_EQ(result.exit, 64);
    EXPECT_EQ(result.err.find("Options::"), std::string::npos) << result.err;
  }
  EXPECT_TRUE(raw_.keys().empty());
}

}  // namespace
}  // namespace redlease
