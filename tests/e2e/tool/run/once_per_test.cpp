// Tests `run --once-per` and `run --period-id`, how show and ls report a job's last run, and the command reset.
#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using ::testing::IsSubstring;

class ToolRunOnce : public ToolRun {
 protected:
  static Words today(Words more = {}) {
    more.insert(more.end(), {"--period-id", "2027-03-28", "--wait", "20s", "--retry-delay", "0"});
    return more;
  }
  ToolResult tool(const Words& words) const { return run_tool(words, with_server({})); }
  long long record_ttl_ms() { return raw_.command({"PTTL", "nightly:{nightly}lease:once"}).integer; }
};

TEST_F(ToolRunOnce, LaterCallersLearnTheResult) {
  EXPECT_EQ(run({"/no/such/program"}, today()).exit, 127);  // does not count as an attempt
  EXPECT_EQ(script("exit 3", today({"--label", "first"})).exit, 3);
  const ToolResult later = script("echo ran", today({"--json"}));
  EXPECT_EQ(later.exit, 80);
  const auto json = nlohmann::json::parse(later.out);
  EXPECT_EQ(json.at("error").at("code"), "failed_earlier");
  EXPECT_PRED_FORMAT2(IsSubstring, "). Check how far it got. To repeat it, follow ", later.err);
  EXPECT_TRUE(later.err.ends_with("just raising --attempts would use up the next one\n")) << later.err;
  EXPECT_EQ(json.at("last_run").at("label"), "first");
  EXPECT_EQ(json.at("last_run"), nlohmann::json::parse(tool({"show", "nightly", "--json"}).out).at("last_run"));
  EXPECT_NE(tool({"show", "nightly"}).out.find("last run  failed with exit code 3"), std::string::npos);

  EXPECT_EQ(script("echo $REDLEASE_PERIOD $REDLEASE_ATTEMPT", today({"--attempts", "2"})).out, "2027-03-28 2\n");
  const ToolResult done = script("exit 3", today());
  EXPECT_EQ(done.exit, 0);
  EXPECT_NE(done.err.find("period 2027-03-28 succeeded (attempt 2"), std::string::npos) << done.err;
  EXPECT_EQ(script("exit 3", today({"-q"})).err, "");
  EXPECT_EQ(script("exit 3", {"--period-id", "2027-03-27"}).exit, 82);

  EXPECT_EQ(tool({"reset", "nightly"}).exit, 64);
  EXPECT_EQ(tool({"reset", "nightly", "--yes"}).exit, 0);
  EXPECT_TRUE(script("echo $REDLEASE_PERIOD", {"--once-per", "1d", "--period-offset", "3h", "--period-tolerance", "0"})
                  .out.ends_with("T03:00:00Z\n"));
}

TEST_F(ToolRunOnce, CrashedRunIsRepeatedOnlyWithAttempts) {
  REDLEASE_RUNNING(first, today(), "echo $$ > $D/pid; exec sleep 60");
  first.signal(SIGKILL);
  (void)first.wait();
  raw_.del("nightly");  // as if the lease had expired
  EXPECT_EQ(script("exit 3", today()).exit, 81);
  EXPECT_EQ(script("exit 3", today({"--attempts", "2"})).exit, 3);
}

TEST_F(ToolRunOnce, BusyExitDoesNotHideAnOverrun) {
  REDLEASE_RUNNING(hung, today(), "echo $$ > $D/pid; exec sleep 60");
  const ToolResult same = script("echo ran", {"--period-id", "2027-03-28", "--busy-exit", "0"});
  EXPECT_EQ(same.exit, 0);
  EXPECT_EQ(same.out + same.err, "");
  const ToolResult next = script("echo ran", {"--period-id", "2027-03-29", "--busy-exit", "0", "-q", "--json"});
  EXPECT_EQ(next.exit, 83);
  EXPECT_PRED_FORMAT2(IsSubstring, "period 2027-03-28 is still running, for ", next.err);
  EXPECT_PRED_FORMAT2(IsSubstring, "; 2027-03-29 was not started", next.err);
  EXPECT_EQ(nlohmann::json::parse(next.out).at("error").at("code"), "overrun");
  const Tool patient(run_arguments({"--period-id", "2027-03-29", "--wait", "forever", "-q"}, {"true"}),
                     with_server({}));
  EXPECT_TRUE(eventually([&] { return patient.err().find("2027-03-28 is still running") != std::string::npos; }, 10s));
}

TEST_F(ToolRunOnce, BusyExitDoesNotHideAPeriodThatNobodyRuns) {
  const LeaseGuard other(Client(server_.unix_url()), "database");
  const auto skipped = [&] {
    return script("echo ran", {"--period-id", "1", "--also", "database", "--busy-exit", "0", "-q"});
  };
  ToolResult result;
  EXPECT_EQ(exit_code_retrying_unknown([&] { return result = skipped(); }), 75);
  EXPECT_PRED_FORMAT2(IsSubstring, "period 1 was not started", result.err);
}

TEST_F(ToolRunOnce, WaiterAtAFullServerLearnsOfTheSuccess) {
  REDLEASE_RUNNING(first, today(), "echo $$ > $D/pid; while ! test -e $D/end; do sleep 0.02; done");
  raw_.config_set("maxmemory", "1");
  Tool waiter(run_arguments(today(), {"false"}), with_server({}));
  // The server is out of memory, so the waiter cannot join the queue. Only its subscription shows that it waits.
  ASSERT_TRUE(eventually([&] { return !raw_.command({"PUBSUB", "CHANNELS"}).elements.empty(); }, 10s)) << waiter.err();
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(first.wait().exit, 0);
  const ToolResult result = waiter.wait();
  EXPECT_EQ(result.exit, 0) << result.err;
}

TEST_F(ToolRunOnce, NewerRecordThatAppearsDuringTheWaitIsBusy) {
  const Client client(server_.unix_url());
  const LeaseGuard holder(client, "nightly");
  Tool waiter(run_arguments(today(), {"true"}), with_server({}));
  ASSERT_TRUE(eventually([&] { return raw_.exists("nightly:{nightly}lease:queue"); }, 10s));
  raw_.set("nightly:{nightly}lease:once", "v2 anything");
  const ToolResult result = waiter.wait();
  EXPECT_EQ(result.exit, 75);
  EXPECT_PRED_FORMAT2(IsSubstring, "a newer version of redlease", result.err);
}

TEST_F(ToolRunOnce, CommandThatExitsWithZeroAfterSigtermIsInterrupted) {
  REDLEASE_RUNNING(first, today(), "trap 'exit 0' TERM; echo $$ > $D/pid; while :; do sleep 1; done");
  first.signal(SIGTERM);
  const ToolResult result = first.wait();
  EXPECT_EQ(result.exit, -SIGTERM);
  EXPECT_PRED_FORMAT2(IsSubstring, "period 2027-03-28 was interrupted", result.err);
  EXPECT_EQ(script("exit 3", today()).exit, 81);
}

// The job in these tests succeeds at once, but leaves a helper process behind. On SIGTERM, the helper creates $D/told
// and exits.
class ToolRunOnceWithHelper : public ToolRunOnce {
 protected:
  static constexpr auto leave_helper = "(trap 'echo > $D/told; exit' TERM; while :; do sleep 0.02; done) &";
  static Words job(const Words& options) { return run_arguments(today(options), {"sh", "-c", leave_helper}); }
  static bool reports_helper(const Tool& tool) {
    return eventually([&] { return tool.err().find("processes that it started") != std::string::npos; }, 10s);
  }
  void expect_no_second_run() {
    EXPECT_FALSE(raw_.exists("nightly"));
    const ToolResult later = script("echo again", today({"--attempts", "2"}));
    EXPECT_EQ(later.exit, 0);
    EXPECT_EQ(later.out, "");
  }
};

TEST_F(ToolRunOnceWithHelper, MaxHoldStopsTheHelperAndKeepsTheSuccess) {
  const ToolResult result = tool(job({"--max-hold", "2s"}));
  EXPECT_EQ(result.exit, 0) << result.err;
  EXPECT_PRED_FORMAT2(IsSubstring, "what the command left behind was sent SIGTERM", result.err);
  EXPECT_TRUE(file_exists("told"));
  expect_no_second_run();
}

TEST_F(ToolRunOnceWithHelper, MaxHoldTellsTheHelperDespiteSignalCommandOnly) {
  // The grace period must end before the helper is stopped anyway, 2 s after the command. If the machine stalls, that
  // is too short for the helper, so try again.
  const Words options{"--max-hold", "1s", "--grace", "900ms", "--signal-command-only"};
  EXPECT_TRUE(
      eventually([&] { return script(leave_helper, options).exit == 0 && file_exists("told"); }, Millis(20'000)));
}

TEST_F(ToolRunOnceWithHelper, SignalThatEndsTheHelperKeepsTheSuccess) {
  Tool first(job({}), with_server({}));
  ASSERT_TRUE(reports_helper(first));
  first.signal(SIGTERM);
  EXPECT_EQ(first.wait().exit, 0);
  expect_no_second_run();
}

TEST_F(ToolRunOnceWithHelper, LaterLossIsReportedAndKeepsTheSuccess) {
  Tool first(job({"--ttl", "6s"}), with_server({}));
  ASSERT_TRUE(reports_helper(first));
  raw_.del("nightly");
  EXPECT_EQ(first.wait().exit, 79);
  expect_no_second_run();
}

TEST_F(ToolRunOnce, CommandThatExitsWithZeroAfterMaxHoldIsInterrupted) {
  EXPECT_EQ(script("trap 'exit 0' TERM; while :; do sleep 1; done", today({"--max-hold", "500ms"})).exit, 79);
  EXPECT_EQ(script("exit 3", today()).exit, 81);
}

TEST_F(ToolRunOnce, EachWaitSaysWhatItIsForAndEndsOnASignal) {
  ASSERT_EQ(script("exit 3", today()).exit, 3);
  // Choose the offset so that the next yearly period begins at the second midnight from now. That is within the
  // tolerance, so the tool waits for it.
  const auto day = std::chrono::floor<std::chrono::days>(std::chrono::system_clock::now()).time_since_epoch().count();
  Tool early({"run", "yearly", "--once-per", "365d", "--period-offset", std::to_string((day + 2) % 365) + "d",
              "--period-tolerance", "3d", "--", "true"},
             with_server({}));
  Tool retry(run_arguments({"--period-id", "2027-03-28", "--attempts", "2", "--retry-delay", "1h"}, {"true"}),
             with_server({}));
  Tool cut_off(run_arguments({"--period-id", "1", "--wait", "1h"}, {"true"}), {.url = "unix:///no/such/socket"});
  for (const auto& wait :
       {std::pair{&early, "yearly is waiting for period "}, std::pair{&retry, "nightly is waiting for attempt 2 at "},
        std::pair{&cut_off, "nightly is waiting for the server: "}}) {
    Tool& waiter = *wait.first;
    EXPECT_TRUE(eventually([&] { return waiter.err().find(wait.second) != std::string::npos; }, 10s)) << waiter.err();
    waiter.signal(SIGTERM);
    EXPECT_EQ(waiter.wait().exit, -SIGTERM);
  }
  EXPECT_EQ(script("echo $REDLEASE_ATTEMPT", today({"--attempts", "2"})).out, "2\n");
}

TEST_F(ToolRunOnce, LsListsJobsWhoseLeaseIsForgotten) {
  EXPECT_EQ(script("echo \"[$REDLEASE_PREVIOUS_SUCCESS]\"", {"--period-id", "2027-03-26"}).out, "[]\n");
  EXPECT_EQ(script("echo $REDLEASE_PREVIOUS_SUCCESS; exit 3", today()).out, "2027-03-26\n");
  raw_.del("nightly:{nightly}lease:meta");
  ASSERT_EQ(tool({"run", "no job", "--", "true"}).exit, 0);
  for (const Words& words : {Words{"ls"}, Words{"ls", "n*y"}, Words{"ls", "nightly"}, Words{"ls", "--all", "ni*"}}) {
    const std::string text = tool(words).out;
    EXPECT_TRUE(text.starts_with("JOB ")) << text;
    EXPECT_PRED_FORMAT2(IsSubstring, "\nnightly  2027-03-28  failed (3)  ", text);
    EXPECT_TRUE(text.ends_with(" ago       0\n")) << text;
  }
  const LeaseGuard lease(Client(server_.unix_url()), "lease");
  raw_.set("odd:{odd}lease:once", "something else");
  const ToolResult both = tool({"ls"});
  EXPECT_TRUE(both.out.starts_with("KEY ") && both.out.find("\n\nJOB ") != std::string::npos) << both.out;
  EXPECT_PRED_FORMAT2(IsSubstring, "malformed", both.err);
  const auto json = nlohmann::json::parse(tool({"ls", "--json"}).out);
  ASSERT_EQ(json.size(), 2U);
  EXPECT_FALSE(json.at(0).contains("last_run"));
  EXPECT_EQ(json.at(1).at("held"), false);
  EXPECT_EQ(json.at(1).at("last_run").at("previous_success"), "2027-03-26");
}

TEST_F(ToolRunOnce, InvalidOptionsAreUsageErrors) {
  for (const Words& options : {Words{"--attempts", "2"}, Words{"--period-id", ""},
                               Words{"--period-id", "1", "--retry-delay", "2d"}, today({"--min-hold", "1m"})}) {
    const ToolResult result = run({"true"}, options);
    EXPECT_EQ(result.exit, 64);
    EXPECT_EQ(result.err.find("Options::"), std::string::npos) << result.err;
  }
  EXPECT_TRUE(raw_.keys().empty());
}

TEST_F(ToolRunOnce, PeriodIdThatWasNotExpandedIsAUsageError) {
  const auto expect_refused = [&](const Words& ids, const std::string& advice) {
    for (const std::string& id : ids) {
      SCOPED_TRACE(id);
      const ToolResult result = script("echo ran", {"-q", "--period-id", id});
      EXPECT_EQ(result.exit, 64);
      EXPECT_EQ(result.out, "");
      EXPECT_PRED_FORMAT2(IsSubstring, "--period-id: '" + id + "'", result.err);
      EXPECT_PRED_FORMAT2(IsSubstring, advice, result.err);
    }
  };
  expect_refused({"$TODAY", "${TODAY}", "$(TODAY)", "%Y-%m-%d", "`date`", "day-$N", "$(date +%F)"},
                 "--period-id \"$(date +%F)\"");
  expect_refused({"{{ds}}", "{{ ds }}", "day-{date}", "{date:%F}", "{{", "ds}}", "v1.2_(a){b}#@"}, "template");
  EXPECT_TRUE(raw_.keys().empty());
}

TEST_F(ToolRunOnce, PeriodIdWithoutADigitIsAUsageError) {
  for (const std::string id : {"today", "YYYY-MM-DD", "invoices-"}) {
    const ToolResult result = script("echo ran", {"-q", "--period-id", id});
    EXPECT_EQ(result.exit, 64);
    EXPECT_PRED_FORMAT2(IsSubstring, "'" + id + "' has no digit", result.err);
    EXPECT_PRED_FORMAT2(IsSubstring, "--one-time", result.err);
  }
  EXPECT_EQ(script("echo ran", {"--one-time"}).exit, 64);
  EXPECT_EQ(script("echo ran", {"--one-time", "--period-id", "$DAY"}).exit, 64);
  EXPECT_TRUE(raw_.keys().empty());
}

TEST_F(ToolRunOnce, OneTimeJobRunsOnlyOnce) {
  EXPECT_EQ(script("echo ran", {"--period-id", "migrate", "--one-time"}).out, "ran\n");
  EXPECT_EQ(record_ttl_ms(), -1);
  const ToolResult again = script("echo ran", {"--period-id", "migrate", "--one-time"});
  EXPECT_EQ(again.exit, 0);
  EXPECT_EQ(again.out, "");
}

TEST_F(ToolRunOnce, OneTimeJobKeepsTheRecordThatWasStoredWithoutThatOption) {
  ASSERT_TRUE(run_once(Client(server_.unix_url()), "nightly", {.period_id = "migrate"}, [] {}).done());
  ASSERT_GT(record_ttl_ms(), 0);
  raw_.config_set("maxmemory", "1");  // Not even a full server keeps the expiry.
  const ToolResult result = script("echo ran", {"--period-id", "migrate", "--one-time"});
  EXPECT_EQ(result.exit, 0);
  EXPECT_EQ(result.out, "");
  EXPECT_EQ(record_ttl_ms(), -1);
}

TEST_F(ToolRunOnce, OneTimeJobIsSkippedAtAServerThatRefusesWrites) {
  ASSERT_TRUE(run_once(Client(server_.unix_url()), "nightly", {.period_id = "migrate"}, [] {}).done());
  raw_.config_set("min-replicas-to-write", "1");
  const ToolResult result = script("echo ran", {"--period-id", "migrate", "--one-time"});
  EXPECT_EQ(result.exit, 0) << result.err;
  EXPECT_EQ(result.out, "");
}

TEST_F(ToolRunOnce, OneTimeJobObeysARetention) {
  EXPECT_EQ(script("true", {"--period-id", "migrate", "--one-time", "--period-retention", "1h"}).exit, 0);
  EXPECT_GT(record_ttl_ms(), 0);
  EXPECT_LE(record_ttl_ms(), 3'600'000);
}

// These are the changelog's steps from an id that never changes to one for each day.
TEST_F(ToolRunOnce, NewKindOfIdNeedsAResetOnlyIfItIsSuperseded) {
  ASSERT_EQ(script("true", {"--period-id", "invoices-", "--one-time"}).exit, 0);
  EXPECT_EQ(script("echo ran", {"--period-id", "invoices-2027-01-09"}).out, "ran\n");
  EXPECT_GT(record_ttl_ms(), 0);

  ASSERT_EQ(script("true", {"--period-id", "today", "--one-time"}).exit, 0);
  const ToolResult superseded = script("echo ran", {"--period-id", "2027-01-10"});
  EXPECT_EQ(superseded.exit, 82);
  EXPECT_PRED_FORMAT2(IsSubstring, "period today succeeded", superseded.err);
  ASSERT_EQ(tool({"reset", "nightly", "--yes"}).exit, 0);
  EXPECT_EQ(script("echo ran", {"--period-id", "2027-01-10"}).out, "ran\n");
}

TEST_F(ToolRunOnce, PeriodIdMayHaveOtherPunctuation) {
  EXPECT_EQ(script("echo ran", {"--period-id", "2027-03-28T05:00+01:00/v1.2_(a)[b]#@"}).out, "ran\n");
}

TEST_F(ToolRunOnce, LibraryAcceptsAPeriodIdThatTheToolRefuses) {
  const OnceResult result = run_once(Client(server_.unix_url()), "report", {.period_id = "$%`{}"}, [] {});
  EXPECT_EQ(result.outcome, OnceOutcome::succeeded);
  EXPECT_PRED_FORMAT2(IsSubstring, "$%`{}", tool({"show", "report"}).out);
}

}  // namespace
}  // namespace redlease
