// Tests how `redlease run` handles signals to the tool, to the command and to its process group, and what it does about
// processes that outlive the command.
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

constexpr auto until_end = "echo $$ > $D/pid; while ! test -e $D/end; do sleep 0.02; done";

TEST_F(ToolRun, SignalsToTheToolReachTheCommand) {
  const std::vector<int> signals{SIGINT,  SIGTERM, SIGHUP,   SIGQUIT, SIGUSR1,
                                 SIGUSR2, SIGALRM, SIGWINCH, SIGCONT, SIGRTMIN};
  std::string traps;
  for (const int n : signals) traps += "trap 'echo " + std::to_string(n) + " >> $D/got' " + std::to_string(n) + "\n";
  REDLEASE_RUNNING(tool, {}, traps + until_end);
  std::string expected;
  for (const int n : signals) {
    tool.signal(n);
    expected += std::to_string(n) + "\n";
    EXPECT_TRUE(eventually([&] { return file_content("got") == expected; }, 10s))
        << "signal " << n << ": " << file_content("got");
  }
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, 0);
}

TEST_F(ToolRun, TerminationSignalsGoToGroupAndOthersToCommand) {
  REDLEASE_RUNNING(tool, {},
                   "trap 'echo > $D/usr1' USR1; sleep 60 & echo $! > $D/helper; trap 'wait; exit 9' TERM;"
                   "echo $$ > $D/pid; while :; do sleep 0.02; done");
  const pid_t helper = pid_in("helper");
  tool.signal(SIGUSR1);
  EXPECT_TRUE(eventually([&] { return file_exists("usr1"); }, 10s));
  EXPECT_FALSE(is_gone(helper));
  tool.signal(SIGTERM);
  EXPECT_EQ(tool.wait().exit, 9);  // the trap's `wait` returned, so the helper got SIGTERM too
  EXPECT_TRUE(is_gone(helper));
  EXPECT_FALSE(raw_.exists("nightly"));
}

// This script acts like the main process of a task queue. On SIGTERM it waits for its worker to finish. The worker
// itself would die if it got the signal.
constexpr auto service =
    "(while ! test -e $D/end; do sleep 0.02; done; echo > $D/finished) & worker=$!;"
    "trap 'echo > $D/told' TERM; echo $worker > $D/pid; while kill -0 $worker 2> /dev/null; do wait; done; exit 0";

TEST_F(ToolRun, SignalCommandOnlyLetsAServiceFinishItsTask) {
  REDLEASE_RUNNING(tool, Words{"--signal-command-only"}, service);
  tool.signal(SIGTERM);
  ASSERT_TRUE(eventually([&] { return file_exists("told"); }, 10s));
  EXPECT_TRUE(raw_.exists("nightly"));
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, 0);
  EXPECT_TRUE(file_exists("finished"));
}

TEST_F(ToolRun, SignalCommandOnlyAppliesToMaxHold) {
  REDLEASE_RUNNING(tool, (Words{"--signal-command-only", "--max-hold", "2s"}), service);
  ASSERT_TRUE(eventually([&] { return file_exists("told"); }, 10s));
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, 79);
  EXPECT_TRUE(file_exists("finished"));
}

TEST_F(ToolRun, SignalCommandOnlyStopsWhatTheCommandLeavesBehind) {
  // Within the time that we wait, only SIGTERM can end the first worker, and only SIGKILL the second.
  for (const auto& [trap, grace] : {std::pair{"", "5m"}, std::pair{"trap '' TERM;", "100ms"}}) {
    const ToolResult result = script(std::string(trap) + "sleep 60 & echo $! > $D/pid; exit 6",
                                     {"--signal-command-only", "--ttl", "10m", "--grace", grace});
    ASSERT_EQ(result.exit, 6) << trap;
    EXPECT_TRUE(is_gone(pid_in("pid")));
    EXPECT_FALSE(raw_.exists("nightly"));
  }
}

TEST_F(ToolRun, SignalCommandOnlyTellsWorkersBeforeTheGraceOfMaxHoldEnds) {
  const ToolResult result = script("sh -c 'trap \"echo > $D/told; exit\" TERM; while :; do sleep 0.02; done' & wait",
                                   {"--signal-command-only", "--max-hold", "2s", "--grace", "2s"});
  EXPECT_EQ(result.exit, 79);
  EXPECT_TRUE(file_exists("told"));
}

TEST_F(ToolRun, SignalCommandOnlyLetsAHelperLeaveTheSession) {
  const ToolResult result =
      script("(sleep 0.1; exec setsid touch $D/detached) > /dev/null 2>&1 &", {"--signal-command-only"});
  ASSERT_EQ(result.exit, 0);
  EXPECT_TRUE(eventually([&] { return file_exists("detached"); }, 10s));
}

TEST_F(ToolRun, SignalCommandOnlyDoesNotShieldWorkersFromAnEndingLease) {
  REDLEASE_RUNNING(
      tool, (Words{"--signal-command-only", "--ttl", "4s", "--grace", "2s"}),
      "sh -c 'trap \"echo > $D/told\" TERM; echo $$ > $D/pid; while :; do sleep 0.02; done' & trap '' TERM; wait");
  server_.pause();
  EXPECT_TRUE(eventually([&] { return is_gone(child); }, 10s));
  EXPECT_TRUE(file_exists("told"));
  server_.resume();
  EXPECT_EQ(tool.wait().exit, 79);
}

TEST_F(ToolRun, TerminatedToolReleasesAfterCommandExits) {
  for (const int signal : {SIGTERM, SIGINT, SIGHUP}) {
    ::unlink(path_of("pid").c_str());
    REDLEASE_RUNNING(tool, (Words{"--ttl", "10m"}), "echo $$ > $D/pid; exec sleep 60");
    tool.signal(signal);
    EXPECT_EQ(tool.wait().exit, exit_after(signal));
    EXPECT_TRUE(is_gone(child));
    EXPECT_FALSE(raw_.exists("nightly"));
  }
}

// The SIGHUP must not affect the outcome, because a service may treat it as a request to reload. A JVM exits with 143
// on SIGTERM.
TEST_F(ToolRun, ToolDiesOfSigtermIfTheCommandAnswersItWith143) {
  REDLEASE_RUNNING(tool, {}, std::string("trap 'echo > $D/hup' HUP; trap 'exit 143' TERM; ") + until_end);
  tool.signal(SIGHUP);
  ASSERT_TRUE(eventually([&] { return file_exists("hup"); }, 10s));
  tool.signal(SIGTERM);
  EXPECT_EQ(tool.wait().exit, -SIGTERM);
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolRun, CommandMayIgnoreForwardedSignals) {
  REDLEASE_RUNNING(tool, {},
                   std::string("trap 'echo > $D/term' TERM; trap 'echo > $D/int' INT; ") + until_end + "; exit 4");
  tool.signal(SIGTERM);
  EXPECT_TRUE(eventually([&] { return file_exists("term"); }, 10s));
  tool.signal(SIGINT);
  EXPECT_TRUE(eventually([&] { return file_exists("int"); }, 10s));
  EXPECT_FALSE(is_gone(child));
  EXPECT_TRUE(raw_.exists("nightly"));
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, 4);
}

TEST_F(ToolRun, SignalsToTheCommandOrItsGroupEndTheTool) {
  for (const bool group : {false, true}) {
    for (const int signal : {SIGTERM, SIGKILL}) {
      ::unlink(path_of("pid").c_str());
      REDLEASE_RUNNING(tool, {}, "echo $$ > $D/pid; exec sleep 60");
      EXPECT_EQ(::getpgid(child), child);
      ::kill(group ? -child : child, signal);
      EXPECT_EQ(tool.wait().exit, 128 + signal);
      EXPECT_FALSE(raw_.exists("nightly"));
    }
  }
}

TEST_F(ToolRun, DaemonEscapesAndLeaseIsReleased) {
  const auto result = script(
      "setsid sh -c 'echo $$ > $D/daemon; exec sleep 60' > /dev/null 2>&1 &"
      "while ! test -s $D/daemon; do sleep 0.01; done; exit 6");
  const pid_t daemon = pid_in("daemon");
  EXPECT_EQ(result.exit, 6);
  EXPECT_EQ(result.err, "");
  EXPECT_FALSE(raw_.exists("nightly"));
  ASSERT_GT(daemon, 0);
  EXPECT_FALSE(is_gone(daemon));
  ::kill(daemon, SIGKILL);
}

TEST_F(ToolRun, DaemonDetachingJustAfterExitCausesNoWarning) {
  const Stopwatch watch;
  const auto result =
      script("(sleep 0.1; exec setsid sh -c 'echo $$ > $D/daemon; exec sleep 60') > /dev/null 2>&1 & exit 6",
             {"--ttl", "10m"});
  EXPECT_EQ(result.exit, 6);
  EXPECT_EQ(result.err, "");
  EXPECT_LE(watch.elapsed_ms(), Millis(25'000));  // the tool must not wait until the next renewal
  EXPECT_FALSE(raw_.exists("nightly"));
  const pid_t daemon = pid_in("daemon");
  ASSERT_GT(daemon, 0);
  ::kill(daemon, SIGKILL);
}

TEST_F(ToolRun, RemainingProcessesKeepLeaseUntilTheyExit) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "6s", "--quiet"}),
                   "(while ! test -e $D/end; do sleep 0.02; done) & echo $! > $D/pid; exit 6");
  ASSERT_TRUE(eventually([&] { return tool.err().find("processes that it started") != std::string::npos; }, 10s))
      << tool.err();
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, ": sh (pid " + std::to_string(child) + ").", tool.err());
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "setsid", tool.err());
  EXPECT_TRUE(is_renewed());
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, 6);
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolRun, SignalEndsRemainingProcessesByForceIfNeeded) {
  for (const std::string trap : {"", "trap '' TERM;"}) {
    ::unlink(path_of("rest").c_str());
    Tool tool(
        run_arguments({"--ttl", "10s", "--grace", "300ms"},
                      {"sh", "-c", "(" + trap + "trap '' INT; while :; do sleep 1; done) & echo $! > $D/rest; exit 6"}),
        with_server({}));
    const pid_t rest = pid_in("rest");
    ASSERT_GT(rest, 0);
    ASSERT_TRUE(eventually([&] { return tool.err().find("processes that it started") != std::string::npos; }, 10s))
        << tool.err();
    tool.signal(SIGINT);
    EXPECT_EQ(tool.wait().exit, 6) << trap;
    EXPECT_TRUE(is_gone(rest));
    EXPECT_FALSE(raw_.exists("nightly"));
  }
}

TEST_F(ToolRun, SignalsIgnoredAtStartupStayIgnored) {
  // The inner tool starts with SIGHUP ignored, as under nohup. Otherwise SIGHUP would make it end the processes that
  // its command has left behind.
  Tool tool(
      {"run", "outer", "--", "sh", "-c",
       std::string("trap '' HUP; exec '") + REDLEASE_TOOL +
           "' run nightly -- sh -c '(while ! test -e $D/end; do sleep 0.02; done) & echo $PPID > $D/tool; exit 6'"},
      with_server({}));
  const pid_t inner = pid_in("tool");
  ASSERT_GT(inner, 0);
  ASSERT_TRUE(eventually([&] { return tool.err().find("processes that it started") != std::string::npos; }, 10s));
  ::kill(inner, SIGHUP);
  ::kill(inner, SIGCONT);  // the tool handles this signal after the SIGHUP
  ::usleep(100'000);
  EXPECT_TRUE(raw_.exists("nightly"));
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, 6);
}

TEST_F(ToolRun, SignalsThatWereBlockedWhenTheToolBeganEndItAndItsCommand) {
  const auto block_all = [] {
    sigset_t all;
    sigfillset(&all);
    ::sigprocmask(SIG_BLOCK, &all, nullptr);
  };
  for (const int signal : {SIGTERM, SIGINT, SIGHUP}) {
    ::unlink(path_of("pid").c_str());
    Tool tool(run_arguments({}, {"sh", "-c", "echo $$ > $D/pid; exec sleep 60"}),
              with_server({.before_exec = block_all}));
    ASSERT_GT(pid_in("pid"), 0);
    tool.signal(signal);
    EXPECT_EQ(tool.wait(Millis(10'000)).exit, exit_after(signal));
  }
  server_.pause();
  Tool waiting({"show", "nightly"}, with_server({.before_exec = block_all}));
  waiting.signal(SIGTERM);
  EXPECT_EQ(waiting.wait().exit, -SIGTERM);
  server_.resume();
}

TEST_F(ToolRun, ToolPausedBeyondTtlKillsCommandAndReportsLoss) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "3s", "--grace", "100ms"}),
                   "trap 'echo > $D/told' TERM; echo $$ > $D/pid; while :; do sleep 0.02; done");
  tool.signal(SIGSTOP);
  ASSERT_TRUE(eventually([&] { return !raw_.exists("nightly"); }, 10s));
  tool.signal(SIGCONT);
  EXPECT_TRUE(eventually([&] { return is_gone(child); }, 10s));
  EXPECT_EQ(tool.wait().exit, 79);
  EXPECT_FALSE(file_exists("told"));
}

TEST_F(ToolRun, CommandExitDuringToolPauseDoesNotCountAsInTime) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "3s"}), until_end);
  tool.signal(SIGSTOP);
  std::ofstream(path_of("end")) << "";
  ASSERT_TRUE(eventually([&] { return !raw_.exists("nightly"); }, 10s));
  tool.signal(SIGCONT);
  const auto result = tool.wait();
  EXPECT_EQ(result.exit, 79);
  EXPECT_NE(result.err.find("exit code 0"), std::string::npos) << result.err;
}

// The tool stays paused beyond the deadline of the acquire. The watchdog must know the deadline of the last renewal, or
// it would kill the command.
TEST_F(ToolRun, ToolMayPauseUntilRenewedDeadline) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "6s", "--grace", "100ms"}), std::string(until_end) + "; exit 2");
  ASSERT_TRUE(is_renewed() && is_renewed());
  ::usleep(100'000);  // lets the reply to the renewal reach the tool
  tool.signal(SIGSTOP);
  ::usleep(2'300'000);
  tool.signal(SIGCONT);
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, 2);
}

TEST_F(ToolRun, ToolResumedBeforeDeadlineRenewsWithoutStoppingCommand) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "12s", "--grace", "6s", "--op-timeout", "4s"}),
                   std::string("trap 'echo > $D/told' TERM; ") + until_end + "; exit 2");
  tool.signal(SIGSTOP);
  ASSERT_TRUE(eventually([&] { return raw_.pttl("nightly") < 5'800; }, 10s));  // SIGTERM was due 200 ms ago
  tool.signal(SIGCONT);
  EXPECT_TRUE(eventually([&] { return raw_.pttl("nightly") > 6'000; }, 10s));
  std::ofstream(path_of("end")) << "";
  const auto result = tool.wait();
  EXPECT_EQ(result.exit, 2);
  EXPECT_EQ(result.err, "");
  EXPECT_FALSE(file_exists("told"));
}

TEST_F(ToolRun, SigtermRacingWithCommandExitEndsRemainingProcesses) {
  REDLEASE_RUNNING(
      tool, (Words{"--grace", "300ms"}),
      std::string("(trap '' TERM; echo > $D/ignores_sigterm; exec sleep 300) & ") + until_end + "; exit 2");
  ASSERT_TRUE(eventually([&] { return file_exists("ignores_sigterm"); }, 10s));
  tool.signal(SIGSTOP);
  ASSERT_TRUE(eventually([&] { return read_proc_file(tool.pid(), "stat").find(") T ") != std::string::npos; }, 10s));
  std::ofstream(path_of("end")) << "";
  ASSERT_TRUE(eventually([&] { return read_proc_file(child, "stat").find(") Z ") != std::string::npos; }, 10s));
  tool.signal(SIGTERM);
  tool.signal(SIGCONT);
  EXPECT_EQ(tool.wait().exit, 2) << tool.err();
}

TEST_F(ToolRun, ACommandThatIsStoppedKeepsItsLease) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "6s"}), std::string(until_end) + "; exit 2");
  ::kill(child, SIGSTOP);
  EXPECT_TRUE(is_renewed());
  std::ofstream(path_of("end")) << "";
  ::kill(child, SIGCONT);
  EXPECT_EQ(tool.wait().exit, 2);
}

}  // namespace
}  // namespace redlease
