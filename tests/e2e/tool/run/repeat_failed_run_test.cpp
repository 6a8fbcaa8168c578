// Follows "Repeating a failed run" in docs/incidents.md. A shell runs the lines of that page, and those of the
// cookbook's schedulers, while the test moves the server's clock and the output of `date` from day to day.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/wait.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <stdexcept>
#include <string>

#include "framework/contains.hpp"
#include "framework/servers/wall_clock.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/detail/lease/once_rules.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using ::testing::IsSubstring;

class RepeatFailedRun : public ::testing::Test {
 protected:
  RepeatFailedRun() {
    // The default timeout is too short for a busy machine, so the tool gets a longer one, as it does from run_tool().
    install("redlease", "command=$1; shift; exec '" REDLEASE_TOOL "' $command --op-timeout=3s \"$@\"");
    install("send-invoices", R"(eval "$BEFORE_WORK"; echo $REDLEASE_PERIOD >> sent; eval "$AFTER_WORK")");
  }

  static std::string text_of_file(const std::string& path) {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  static std::string page(const std::string& name) { return text_of_file(REDLEASE_SOURCE_DIR "/docs/" + name); }
  static std::string replaced(std::string text, const std::string& part, const std::string& replacement) {
    return text.replace(text.find(part), part.size(), replacement);  // throws if the part is missing
  }
  // Returns the rest of the line that follows the first `marker` after `section`.
  static std::string line_after(const std::string& text, const std::string& section, const std::string& marker) {
    const std::size_t found = text.find(marker, text.find(section));
    if (found == std::string::npos) throw std::runtime_error("the page has no command in: " + section);
    const std::size_t begin = found + marker.size();
    return text.substr(begin, text.find('\n', begin) - begin);
  }
  static std::string way(const std::string& ordinal) {
    return line_after(page("incidents.md"), "\n**The " + ordinal + " way", "```sh\n");
  }
  static std::string crontab_line() {
    return replaced(line_after(page("cookbook/cron-job.md"), "PATH=", "* * *  "), "\\%", "%");
  }
  static std::string kubernetes_line() {
    return line_after(page("cookbook/kubernetes.md"), "pod's command", "```sh\n");
  }
  // Makes the line's job catch up: it writes each day after its last success, up to its own, into the file `days`.
  static std::string catching_up(const std::string& line) {
    const std::string days = "$(seq $((${REDLEASE_PREVIOUS_SUCCESS##*-} + 1)) ${REDLEASE_PERIOD##*-})";
    return fmt::format("BEFORE_WORK='for day in {}; do echo $day >> days; done' {}", days, line);
  }

  static detail::ServerTime december(int day, Millis time) {
    return std::chrono::sys_days(std::chrono::year(2026) / 12 / day) + time;
  }
  void set_time(int day, Millis time) {
    clock_.set_ahead(december(day, time) - std::chrono::floor<Millis>(std::chrono::system_clock::now()));
    install("date", fmt::format("echo 2026-12-{}", day));
  }

  // Runs a command line, and returns its exit status.
  int shell(const std::string& line) const {
    const std::string command = fmt::format("cd '{0}' && export PATH='{0}':$PATH REDLEASE_URL='{1}' && {2} </dev/null",
                                            folder_.path(), server_.unix_url(), line);
    const int status = std::system(command.c_str());
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
  }
  int start_at_night(int day, const std::string& line) {
    set_time(day, 23h);
    return shell(line);
  }
  // Lets the job succeed on the 26th, and fail on the 27th.
  void fail_once(const std::string& line) {
    ASSERT_EQ(start_at_night(26, line), 0);
    ASSERT_EQ(start_at_night(27, "BEFORE_WORK='exit 3' " + line), 3);
  }

  void lose_data() const { RawClient(server_.unix_url()).command({"FLUSHALL"}); }

  std::string shown() const { return run_tool({"show", "invoices"}, {.url = server_.unix_url()}).out; }
  std::string output(const std::string& file) const { return text_of_file(folder_.path() + "/" + file); }

 private:
  static RedisServer server_with_own_clock() {
    const ServersWithOwnClocks own_clocks;
    return RedisServer();
  }
  void install(const std::string& program, const std::string& script) const {
    const std::string path = folder_.path() + "/" + program;
    std::ofstream(path) << "#!/bin/sh\n" << script << '\n';
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  }

  TempDir folder_;
  RedisServer server_{server_with_own_clock()};
  WallClock clock_{server_.dir()};
};

TEST_F(RepeatFailedRun, EachWayKeepsTheOtherOptionsOfItsScheduler) {
  const std::string id = "--period-id \"$(date +%F)\" ";
  EXPECT_EQ(way("first"), replaced(crontab_line(), id, "--period-id 2026-12-27 --attempts 2 "));
  EXPECT_EQ(way("second"), replaced(kubernetes_line(), "--ttl", "--attempts 2 --ttl"));
  EXPECT_EQ(way("third"), "REDLEASE_PERIOD=2026-12-27 " + replaced(crontab_line(), id, ""));
}

TEST_F(RepeatFailedRun, FirstWayRepeatsTheFailedIdOnTheNextMorning) {
  fail_once(crontab_line());
  set_time(28, 8h);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nperiod    2026-12-27, attempt 1\n", shown());
  EXPECT_EQ(shell(way("first")), 0);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nlast run  succeeded", shown());
  EXPECT_EQ(start_at_night(28, crontab_line()), 0);
  EXPECT_EQ(output("sent"), "2026-12-26\n2026-12-27\n2026-12-28\n");
}

TEST_F(RepeatFailedRun, SecondWayRepeatsThePeriodWhileItLasts) {
  fail_once(kubernetes_line());
  set_time(27, 23h + 50min);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nperiod    2026-12-27T00:00:00Z, attempt 1\n", shown());
  EXPECT_EQ(shell(way("second")), 0);
  EXPECT_EQ(start_at_night(28, kubernetes_line()), 0);
  EXPECT_EQ(output("sent"), "2026-12-26T00:00:00Z\n2026-12-27T00:00:00Z\n2026-12-28T00:00:00Z\n");
}

TEST_F(RepeatFailedRun, PeriodLastsAsLongAsThePageSays) {
  EXPECT_TRUE(contains(page("incidents.md"), "`2026-12-27T00:00:00Z` lasts until 23:55:30 UTC"));
  const detail::ServerTime end = december(27, 23h + 55min + 30s);
  EXPECT_EQ(detail::period_at(end - 1ms, {.period = 24h}).name, "2026-12-27T00:00:00Z");
  EXPECT_EQ(detail::period_at(end, {.period = 24h}).name, "2026-12-28T00:00:00Z");
}

TEST_F(RepeatFailedRun, ThirdWayRepeatsAPeriodThatIsOverAndLeavesTheRecord) {
  fail_once(kubernetes_line());
  set_time(28, 8h);
  EXPECT_EQ(shell(replaced(way("third"), "2026-12-27", "2026-12-27T00:00:00Z")), 0);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nlast run  failed with exit code 3", shown());
  EXPECT_EQ(start_at_night(28, "BEFORE_WORK='echo $REDLEASE_PREVIOUS_SUCCESS > previous' " + kubernetes_line()), 0);
  EXPECT_EQ(output("sent"), "2026-12-26T00:00:00Z\n2026-12-27T00:00:00Z\n2026-12-28T00:00:00Z\n");
  EXPECT_EQ(output("previous"), "2026-12-26T00:00:00Z\n");  // So a job that catches up would repeat the 27th.
}

TEST_F(RepeatFailedRun, ThirdWayRepeatsAnIdAfterALaterOneHasRun) {
  fail_once(crontab_line());
  EXPECT_EQ(start_at_night(28, crontab_line()), 0);
  set_time(29, 8h);
  EXPECT_EQ(shell(way("first")), 82);
  EXPECT_EQ(shell(way("third")), 0);
  EXPECT_EQ(start_at_night(29, crontab_line()), 0);
  EXPECT_EQ(output("sent"), "2026-12-26\n2026-12-28\n2026-12-27\n2026-12-29\n");
}

TEST_F(RepeatFailedRun, JobThatCatchesUpNeedsNoRepeat) {
  fail_once(crontab_line());
  EXPECT_EQ(start_at_night(28, catching_up(crontab_line())), 0);
  EXPECT_EQ(output("days"), "27\n28\n");
}

TEST_F(RepeatFailedRun, JobCannotCatchUpAfterALossOfDataAndShowSaysSo) {
  fail_once(crontab_line());
  EXPECT_PRED_FORMAT2(IsSubstring, " ago, for period 2026-12-26\n", shown());
  lose_data();
  EXPECT_FALSE(contains(shown(), "success"));
  EXPECT_EQ(start_at_night(28, "BEFORE_WORK='echo $REDLEASE_PREVIOUS_SUCCESS > previous; exit 3' " + crontab_line()),
            3);
  EXPECT_EQ(output("previous"), "\n");
  EXPECT_PRED_FORMAT2(IsSubstring, "\nsuccess   none recorded\n", shown());
  // The line `success` names no period, so the row for a job that catches up does not fit, and the third way remains.
  EXPECT_TRUE(contains(page("incidents.md"), "the line `success` of `show` names a period before the failed one"));
  EXPECT_EQ(shell("REDLEASE_PREVIOUS_SUCCESS=2026-12-26 " + catching_up(way("third"))), 0);
  EXPECT_EQ(output("days"), "27\n");
}

// This is why step 2 looks at the job's own data: `show` cannot tell this run from one that did nothing.
TEST_F(RepeatFailedRun, RunThatFailsAfterItsWorkLooksLikeAnyFailedRun) {
  EXPECT_TRUE(contains(page("incidents.md"), "whatever `show` says. If it is complete, do nothing."));
  EXPECT_EQ(start_at_night(27, "AFTER_WORK='exit 3' " + crontab_line()), 3);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nlast run  failed with exit code 3", shown());
  EXPECT_EQ(start_at_night(28, crontab_line()), 0);
  EXPECT_EQ(output("sent"), "2026-12-27\n2026-12-28\n");
}

TEST_F(RepeatFailedRun, JobThatCatchesUpMustSkipAPeriodThatFailedAfterItsWork) {
  EXPECT_TRUE(
      contains(page("cookbook/cron-job.md"), "A job that catches up must [skip the work that is already done]"));
  ASSERT_EQ(start_at_night(26, crontab_line()), 0);
  EXPECT_EQ(start_at_night(27, "AFTER_WORK='exit 3' " + catching_up(crontab_line())), 3);
  EXPECT_EQ(output("days"), "27\n");
  EXPECT_EQ(start_at_night(28, catching_up(crontab_line())), 0);
  EXPECT_EQ(output("days"), "27\n27\n28\n");  // This job does not skip, so it has done the 27th twice.
}

// A command that was stopped by a signal may exit with 0. More attempts do not repeat such a run.
TEST_F(RepeatFailedRun, OnlyTheThirdWayRepeatsARunThatSucceededWithoutItsWork) {
  EXPECT_TRUE(contains(page("incidents.md"), "as failed or interrupted, and the job has `--period-id`"));
  EXPECT_TRUE(contains(page("incidents.md"), "as failed or interrupted, the job has `--once-per`"));
  EXPECT_EQ(start_at_night(27, "BEFORE_WORK='exit 0' " + crontab_line()), 0);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nlast run  succeeded", shown());
  EXPECT_EQ(shell(way("first")), 0);
  EXPECT_EQ(output("sent"), "");
  EXPECT_EQ(shell(way("third")), 0);
  EXPECT_EQ(output("sent"), "2026-12-27\n");
}

// If a colleague repeats the run while you look at the job's data, only the third way fits, and it would do the work
// twice. So the page asks `show` again before the table.
TEST_F(RepeatFailedRun, ShowRevealsARepeatThatStartedDuringStepTwo) {
  EXPECT_TRUE(contains(page("incidents.md"), "ask `show` again, and go back to step 1 if another run has started"));
  fail_once(crontab_line());
  set_time(28, 8h);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nperiod    2026-12-27, attempt 1\n", shown());
  EXPECT_EQ(shell("BEFORE_WORK='redlease show invoices > during' " + way("first")), 0);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nlast run  running", output("during"));
  EXPECT_PRED_FORMAT2(IsSubstring, "\nperiod    2026-12-27, attempt 2\n", shown());
}

TEST_F(RepeatFailedRun, ColleaguesThirdWayShowsOnlyAsAHeldLease) {
  EXPECT_TRUE(contains(page("incidents.md"), "or that its lease is held, wait until that run has ended"));
  fail_once(crontab_line());
  EXPECT_EQ(shell("BEFORE_WORK='redlease show invoices > during' " + way("third")), 0);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nstate     held", output("during"));
  EXPECT_PRED_FORMAT2(IsSubstring, "\nlast run  failed with exit code 3", output("during"));
}

TEST_F(RepeatFailedRun, SchedulersLineDoesAPeriodThatNeverStartedOnlyOnce) {
  ASSERT_EQ(start_at_night(26, kubernetes_line()), 0);
  set_time(27, 8h);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nperiod    2026-12-26T00:00:00Z, attempt 1\n", shown());
  EXPECT_TRUE(contains(page("incidents.md"), "Run the scheduler's line as it is"));
  EXPECT_EQ(shell(kubernetes_line()), 0);
  EXPECT_EQ(start_at_night(27, kubernetes_line()), 0);  // a timer's second start
  EXPECT_EQ(output("sent"), "2026-12-26T00:00:00Z\n2026-12-27T00:00:00Z\n");
}

TEST_F(RepeatFailedRun, RunOfAKilledToolLooksAliveUntilItsTtlEnds) {
  EXPECT_EQ(start_at_night(27, "BEFORE_WORK='kill -KILL $PPID; exit' " + crontab_line() + "; exit $?;"), 128 + SIGKILL);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nlast run  running", shown());
  EXPECT_TRUE(contains(page("incidents.md"), "A run whose tool was killed"));
  set_time(27, 23h + 3min);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nlast run  interrupted", shown());
  EXPECT_EQ(shell(way("first")), 0);
  EXPECT_EQ(output("sent"), "2026-12-27\n");
}

TEST_F(RepeatFailedRun, ScheduledStartWithoutAWaitGivesUpDuringARepeat) {
  fail_once(crontab_line());
  set_time(28, 23h);
  const std::string start = replaced(crontab_line(), "--wait 1h ", "");
  const std::string with_start = fmt::format("BEFORE_WORK='BEFORE_WORK= {}; echo $? >> statuses' ", start);
  EXPECT_EQ(shell(with_start + way("third")), 0);
  EXPECT_EQ(shell(with_start + way("first")), 0);
  EXPECT_EQ(output("statuses"), "75\n83\n");
}

// This is the mistake of which the page and the message warn.
TEST_F(RepeatFailedRun, MoreAttemptsAloneUseUpTheNextPeriod) {
  fail_once(kubernetes_line());
  EXPECT_EQ(shell(kubernetes_line() + " 2>message"), 80);
  EXPECT_PRED_FORMAT2(IsSubstring, "\"Repeating a failed run\" in redlease's docs/incidents.md", output("message"));
  EXPECT_TRUE(contains(page("incidents.md"), "# Repeating a failed run\n"));
  set_time(28, 8h);
  EXPECT_EQ(shell(way("second")), 0);
  EXPECT_EQ(start_at_night(28, "BEFORE_WORK='exit 3' " + kubernetes_line()), 0);
  EXPECT_EQ(output("sent"), "2026-12-26T00:00:00Z\n2026-12-28T00:00:00Z\n");
}

}  // namespace
}  // namespace redlease
