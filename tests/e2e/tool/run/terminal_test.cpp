// Tests `redlease run` on a terminal, mostly under a shell with job control.
#include <sys/stat.h>

#include <thread>

#include "framework/contains.hpp"
#include "framework/test_kit.hpp"
#include "framework/tool/job_shell.hpp"
#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// The scripts that these tests stop with Ctrl-Z wait in the builtin `read`, not in a loop with `sleep`. A shell that
// starts a program by vfork cannot be stopped until its child has called exec. If Ctrl-Z stopped the child before that,
// the shell would hang.
constexpr const char* ctrl_c = "\x03";
constexpr const char* ctrl_z = "\x1a";

class ToolRunTerminal : public ToolRun {
 protected:
  JobShell::Job job(const std::string& text, const Words& options = {}, const std::string& stdout_file = {}) const {
    Words argv{REDLEASE_TOOL};
    const Words rest = run_arguments(options, {"sh", "-c", text});
    argv.insert(argv.end(), rest.begin(), rest.end());
    return {argv, {"REDLEASE_URL=" + server_.unix_url(), "D=" + server_.dir()}, stdout_file};
  }
  static bool shows(JobShell& shell, const std::string& text) {
    return eventually([&] { return shell.output().find(text) != std::string::npos; }, 10s);
  }
  static bool has_reported(JobShell& shell, const std::string& text) {
    return eventually([&] { return shell.reports() == text; }, 10s);
  }
  // Returns the process's state letter from /proc, such as 'T' if it is stopped, or '-' if it is gone.
  static char state(pid_t pid) {
    std::ifstream in("/proc/" + std::to_string(pid) + "/stat");
    std::string text((std::istreambuf_iterator<char>(in)), {});
    const auto end = text.rfind(") ");
    return end == text.npos ? '-' : text[end + 2];
  }

  // Runs a script as a job, and lets `suspend` suspend it in such a way that a worker goes on. The script must write
  // its own process id to $D/pid, and the worker's to $D/worker. Expects that the worker ends before the lease does,
  // without any `fg`, and that the run counts as interrupted.
  void expect_end_at_deadline(const std::string& text, const std::function<void(JobShell&)>& suspend) {
    expect_on_time(2s, [&](Millis ttl) -> std::string {
      for (const char* name : {"pid", "worker"}) ::unlink(path_of(name).c_str());
      raw_.command({"FLUSHALL"});
      const Words options{"--ttl", std::to_string(ttl.count()) + "ms", "--period-id", "1"};
      JobShell shell(job(text, options), JobShell::Start::foreground);
      const pid_t worker = pid_in("worker");
      if (worker == 0 || pid_in("pid") == 0) return "no worker: " + shell.output();
      suspend(shell);
      if (!has_reported(shell, "stopped 20 ")) return "not suspended: " + shell.reports();
      const auto has_ended = [&] { return state(worker) == '-' || state(worker) == 'Z'; };
      EXPECT_TRUE(eventually([&] { return !raw_.exists("nightly"); }, ttl + 10s));
      const bool was_in_time = has_ended();
      if (!eventually(has_ended, 10s)) {
        ::kill(worker, SIGKILL);
        ADD_FAILURE() << "the worker lives on";
        return {};
      }
      EXPECT_TRUE(eventually([&] { return state(shell.job()) == 'Z'; }, 10s));
      EXPECT_EQ(shell.foreground_group(), ::getsid(shell.job())) << "the shell must keep the terminal";
      shell.fg();
      EXPECT_TRUE(has_reported(shell, "stopped 20 exited 79 ")) << shell.reports();
      const std::string shown = run_tool({"show", "nightly"}, with_server({})).out;
      EXPECT_TRUE(contains(shown, "last run  interrupted")) << shown;
      return was_in_time ? "" : "the worker has outlived the lease";
    });
  }
};

TEST_F(ToolRunTerminal, CommandOwnsTerminalUntilItExits) {
  JobShell shell(job("echo $$ > $D/pid; read line; echo \"got $line\"; exit 5"), JobShell::Start::foreground);
  const pid_t child = pid_in("pid");
  ASSERT_GT(child, 0);
  EXPECT_EQ(shell.foreground_group(), child);
  shell.type("hello\n");
  EXPECT_TRUE(shows(shell, "got hello")) << shell.output();
  EXPECT_TRUE(has_reported(shell, "exited 5 ")) << shell.reports();
  EXPECT_EQ(shell.foreground_group(), shell.job());
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolRunTerminal, TheTerminalComesBackFromACommandThatCannotBeRun) {
  JobShell::Job missing = job("");
  missing.argv = {REDLEASE_TOOL, "run", "nightly", "--", "/nowhere"};
  JobShell shell(missing, JobShell::Start::foreground);
  EXPECT_TRUE(has_reported(shell, "exited 127 ")) << shell.reports();
  EXPECT_EQ(shell.foreground_group(), shell.job());
}

TEST_F(ToolRunTerminal, CtrlCEndsTheCommand) {
  JobShell shell(job("echo $$ > $D/pid; exec sleep 60"), JobShell::Start::foreground);
  ASSERT_GT(pid_in("pid"), 0);
  shell.type(ctrl_c);
  EXPECT_TRUE(has_reported(shell, "killed 2 ")) << shell.reports();
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolRunTerminal, CtrlCAlsoEndsTheScriptThatTheToolRunsIn) {
  JobShell::Job script = job("echo $$ > $D/pid; exec sleep 60");
  script.argv.insert(script.argv.begin(), {"/bin/sh", "-c", "\"$@\"; touch $D/next", "sh"});
  JobShell shell(script, JobShell::Start::foreground);
  ASSERT_GT(pid_in("pid"), 0);
  shell.type(ctrl_c);
  EXPECT_TRUE(has_reported(shell, "killed 2 ")) << shell.reports();
  EXPECT_FALSE(file_exists("next"));
  EXPECT_TRUE(eventually([&] { return !raw_.exists("nightly"); }, 10s));
}

// A command that exits with 130, instead of dying of SIGINT, has handled Ctrl-C itself. So the calling script goes on.
TEST_F(ToolRunTerminal, ACommandThatExitsWith130EndsNoScript) {
  JobShell::Job script = job("exit 130");
  script.argv.insert(script.argv.begin(), {"/bin/sh", "-c", "\"$@\"; echo $? > $D/next; exit 3", "sh"});
  JobShell shell(script, JobShell::Start::foreground);
  EXPECT_TRUE(has_reported(shell, "exited 3 ")) << shell.reports();
  EXPECT_EQ(file_content("next"), "130\n");
}

TEST_F(ToolRunTerminal, HangUpEndsProcessGroupAndReleasesLease) {
  JobShell shell(job("sleep 300 & echo $! > $D/behind; echo $$ > $D/pid; wait"), JobShell::Start::leader);
  const pid_t child = pid_in("pid"), behind = pid_in("behind");
  ASSERT_GT(child, 0);
  ASSERT_TRUE(raw_.exists("nightly"));
  EXPECT_EQ(shell.hang_up(), 128 + SIGHUP);
  EXPECT_FALSE(raw_.exists("nightly"));
  EXPECT_EQ(state(child), '-');
  EXPECT_EQ(state(behind), '-');
}

TEST_F(ToolRunTerminal, HangUpRemovesWaiterFromQueue) {
  raw_.set("nightly", "another's");
  JobShell::Job waiting;
  waiting.argv = {REDLEASE_TOOL, "run", "nightly", "--wait", "forever", "--", "true"};
  waiting.env = {"REDLEASE_URL=" + server_.unix_url()};
  JobShell shell(waiting, JobShell::Start::leader);
  ASSERT_TRUE(eventually([&] { return raw_.exists("nightly:{nightly}lease:queue"); }, 10s));
  EXPECT_EQ(shell.hang_up(), 128 + SIGHUP);
  EXPECT_FALSE(raw_.exists("nightly:{nightly}lease:queue"));
}

TEST_F(ToolRunTerminal, CtrlZStopsToolAndCommandAndFgContinuesBoth) {
  JobShell shell(job("echo $$ > $D/pid; read line; echo \"got $line\""), JobShell::Start::foreground);
  const pid_t child = pid_in("pid");
  ASSERT_GT(child, 0);
  for (int round = 0; round < 3; ++round) {
    shell.type(ctrl_z);
    std::string reports;
    for (int i = 0; i <= round; ++i) reports += "stopped 20 ";
    ASSERT_TRUE(has_reported(shell, reports)) << shell.reports();
    EXPECT_EQ(state(child), 'T');
    EXPECT_EQ(state(shell.job()), 'T');
    shell.fg();
    ASSERT_TRUE(eventually([&] { return shell.foreground_group() == child && state(child) != 'T'; }, 10s));
  }
  shell.type("hello\n");
  EXPECT_TRUE(shows(shell, "got hello")) << shell.output();
  EXPECT_TRUE(eventually([&] { return shell.reports().ends_with("exited 0 "); }, 10s)) << shell.reports();
}

// Some programs, such as mutt, catch SIGTSTP and then stop themselves with SIGSTOP.
TEST_F(ToolRunTerminal, CtrlZStopsToolIfCommandSendsItselfSigstop) {
  JobShell shell(job("trap 'kill -STOP $$' TSTP; echo $$ > $D/pid; while :; do read x && exit 3; done"),
                 JobShell::Start::foreground);
  const pid_t child = pid_in("pid");
  ASSERT_GT(child, 0);
  shell.type(ctrl_z);
  ASSERT_TRUE(has_reported(shell, "stopped 20 ")) << shell.reports();
  EXPECT_EQ(state(child), 'T');
  shell.fg();
  ASSERT_TRUE(eventually([&] { return shell.foreground_group() == child && state(child) != 'T'; }, 10s));
  shell.type("\n");
  EXPECT_TRUE(has_reported(shell, "stopped 20 exited 3 ")) << shell.reports();
}

// runuser does the same. With redirected output, the command does not have the terminal, and the tool forwards Ctrl-Z.
TEST_F(ToolRunTerminal, CtrlZStopsToolIfRedirectedCommandSendsItselfSigstop) {
  ASSERT_EQ(::mkfifo(path_of("go").c_str(), 0600), 0);
  const std::string text =
      "trap 'kill -STOP $$' TSTP; exec 3<> $D/go; echo $$ > $D/pid; while :; do read x <&3 && exit 3; done";
  JobShell shell(job(text, {"--ttl", "9s"}, path_of("log")), JobShell::Start::foreground);
  const pid_t child = pid_in("pid");
  ASSERT_GT(child, 0);
  ASSERT_TRUE(eventually([&] { return state(child) == 'S'; }, 10s));
  shell.type(ctrl_z);
  ASSERT_TRUE(has_reported(shell, "stopped 20 ")) << shell.reports();
  shell.fg();
  ASSERT_TRUE(eventually([&] { return state(child) != 'T'; }, 10s));
  // A later SIGSTOP is no answer to Ctrl-Z, so the tool must go on renewing.
  ::kill(child, SIGSTOP);
  EXPECT_TRUE(is_renewed());
  ::kill(child, SIGCONT);
  std::ofstream(path_of("go")) << "\n";
  EXPECT_TRUE(has_reported(shell, "stopped 20 exited 3 ")) << shell.reports();
}

TEST_F(ToolRunTerminal, CtrlZAlsoStopsTheToolIfTheCommandIsAWatch) {
  JobShell::Job watch = job("");
  watch.argv = {REDLEASE_TOOL, "run", "nightly", "--", REDLEASE_TOOL, "watch", "--interval", "20ms"};
  watch.env.emplace_back("TERM=xterm");
  JobShell shell(watch, JobShell::Start::foreground);
  ASSERT_TRUE(shows(shell, "1 held")) << shell.output();
  const pid_t child = shell.foreground_group();
  shell.type(ctrl_z);
  ASSERT_TRUE(has_reported(shell, "stopped 20 ")) << shell.reports();
  EXPECT_TRUE(shows(shell, "\x1b[?25h\x1b[?1049l")) << shell.output();
  shell.fg();
  ASSERT_TRUE(eventually([&] { return shell.foreground_group() == child && state(child) != 'T'; }, 10s));
  shell.type(ctrl_c);
  EXPECT_TRUE(has_reported(shell, "stopped 20 killed 2 ")) << shell.reports();
}

TEST_F(ToolRunTerminal, CtrlZStopsChildOfTimeoutCommand) {
  ASSERT_EQ(::mkfifo(path_of("go").c_str(), 0600), 0);
  JobShell shell(job("timeout 300 sh -c 'echo $$ > $D/pid; read x < $D/go; exit 4'"), JobShell::Start::foreground);
  const pid_t child_of_timeout = pid_in("pid");
  ASSERT_GT(child_of_timeout, 0);
  shell.type(ctrl_z);
  ASSERT_TRUE(has_reported(shell, "stopped 20 ")) << shell.reports();
  EXPECT_TRUE(eventually([&] { return state(child_of_timeout) == 'T'; }, 10s));
  shell.fg();
  EXPECT_TRUE(eventually([&] { return state(child_of_timeout) != 'T'; }, 10s));
  std::ofstream(path_of("go")) << "\n";
  EXPECT_TRUE(has_reported(shell, "stopped 20 exited 4 ")) << shell.reports();
}

TEST_F(ToolRunTerminal, AJobThatWasStoppedForLongerThanItsTtlIsKilledBeforeItRunsOn) {
  JobShell shell(job("trap 'touch $D/ran' CONT; echo $$ > $D/pid; while :; do read x; done", {"--ttl", "3s"}),
                 JobShell::Start::foreground);
  const pid_t child = pid_in("pid");
  ASSERT_GT(child, 0);
  shell.type(ctrl_z);
  ASSERT_TRUE(has_reported(shell, "stopped 20 ")) << shell.reports();
  ASSERT_TRUE(eventually([&] { return !raw_.exists("nightly"); }, 10s));
  shell.fg();
  EXPECT_TRUE(has_reported(shell, "stopped 20 exited 79 ")) << shell.reports();
  EXPECT_FALSE(file_exists("ran"));
  EXPECT_TRUE(is_gone(child));
  EXPECT_EQ(shell.foreground_group(), shell.job());
}

TEST_F(ToolRunTerminal, ChildOfAStoppedScriptEndsAtTheDeadline) {
  expect_end_at_deadline("sleep 300 & echo $! > $D/worker; echo $$ > $D/pid; wait",
                         [&](JobShell&) { ::kill(pid_in("pid"), SIGSTOP); });
}

TEST_F(ToolRunTerminal, ChildInAnotherGroupThatIgnoresCtrlZEndsAtTheDeadline) {
  expect_end_at_deadline(
      R"(timeout 300 sh -c "trap '' TSTP; echo \$\$ > $D/worker; exec sleep 300" & echo $$ > $D/pid; wait)",
      [](JobShell& shell) { shell.type(ctrl_z); });
}

// Here the first process runs too, so the watchdog and the tool both kill it. Either of them may be first.
TEST_F(ToolRunTerminal, CommandThatWasContinuedWithoutTheToolEndsAtTheDeadline) {
  expect_end_at_deadline("timeout 300 sh -c 'echo $$ > $D/worker; exec sleep 300' & echo $$ > $D/pid; wait",
                         [&](JobShell& shell) {
                           shell.type(ctrl_z);
                           EXPECT_TRUE(has_reported(shell, "stopped 20 "));
                           for (const char* name : {"pid", "worker"}) ::kill(pid_in(name), SIGCONT);
                         });
}

// The inner tool wakes first, and has exited with 79 when the outer one wakes.
TEST_F(ToolRunTerminal, JobWhoseNestedRunEndsAtAnEarlierDeadlineCountsAsInterrupted) {
  expect_end_at_deadline("echo $$ > $D/pid; exec '" REDLEASE_TOOL
                         "' run inner --ttl 1200ms -- sh -c 'echo $$ > $D/worker; exec sleep 300'",
                         [](JobShell& shell) { shell.type(ctrl_z); });
}

TEST_F(ToolRunTerminal, JobThatIsResumedInTimeOutlastsItsFormerDeadline) {
  expect_on_time(3s, [&](Millis ttl) -> std::string {
    ::unlink(path_of("pid").c_str());
    raw_.del("nightly");
    JobShell shell(job("echo $$ > $D/pid; read x; exit 3", {"--ttl", std::to_string(ttl.count()) + "ms"}),
                   JobShell::Start::foreground);
    if (pid_in("pid") == 0) return "no child: " + shell.output();
    const Deadline former_deadline = deadline_in(ttl);
    shell.type(ctrl_z);
    if (!has_reported(shell, "stopped 20 ")) return "not suspended: " + shell.reports();
    std::this_thread::sleep_for(ttl / 2);
    shell.fg();
    EXPECT_TRUE(eventually([&] { return LeaseClock::now() > former_deadline; }, ttl));
    shell.type("\n");
    return has_reported(shell, "stopped 20 exited 3 ") ? "" : shell.reports() + shell.output();
  });
}

TEST_F(ToolRunTerminal, BackgroundJobRunsUntilItReadsThenWaitsForFg) {
  ASSERT_EQ(::mkfifo(path_of("go").c_str(), 0600), 0);
  for (const auto start : {JobShell::Start::foreground, JobShell::Start::background}) {
    ::unlink(path_of("pid").c_str());
    JobShell shell(job("echo $$ > $D/pid; read x < $D/go; echo work; read x; echo \"got $x\""), start);
    const pid_t child = pid_in("pid");
    ASSERT_GT(child, 0);
    std::string reports;
    if (start == JobShell::Start::foreground) {
      shell.type(ctrl_z);
      ASSERT_TRUE(has_reported(shell, reports = "stopped 20 ")) << shell.reports();
      shell.bg();
    }
    std::ofstream(path_of("go")) << "\n";
    EXPECT_TRUE(shows(shell, "work")) << shell.output();
    EXPECT_TRUE(has_reported(shell, reports + "stopped " + std::to_string(SIGTTIN) + " ")) << shell.reports();
    EXPECT_NE(shell.foreground_group(), child);
    shell.fg();
    shell.type("hello\n");
    EXPECT_TRUE(shows(shell, "got hello")) << shell.output();
    EXPECT_TRUE(eventually([&] { return shell.reports().ends_with("exited 0 "); }, 10s)) << shell.reports();
  }
}

TEST_F(ToolRunTerminal, InAPipelineTheTerminalStaysWithTheJobUntilTheCommandNeedsIt) {
  const std::string out = path_of("out");
  JobShell shell(
      job("echo $$ > $D/pid; while ! test -e $D/go; do sleep 0.02; done; read x; echo \"got $x\"; exec sleep 60", {},
          out),
      JobShell::Start::foreground);
  const pid_t child = pid_in("pid");
  ASSERT_GT(child, 0);
  EXPECT_EQ(shell.foreground_group(), shell.job());  // so a pager such as `less` could still read keys
  std::ofstream(path_of("go")) << "";
  EXPECT_TRUE(eventually([&] { return shell.foreground_group() == child; }, 10s));
  shell.type("hello\n");
  EXPECT_TRUE(eventually([&] { return file_content("out") == "got hello\n"; }, 10s)) << file_content("out");
  shell.type(ctrl_z);
  ASSERT_TRUE(has_reported(shell, "stopped 20 ")) << shell.reports();
  shell.fg();
  ASSERT_TRUE(eventually([&] { return state(child) != 'T' && state(shell.job()) != 'T'; }, 10s));
  shell.type(ctrl_c);  // reaches the tool, which forwards it to the command
  EXPECT_TRUE(has_reported(shell, "stopped 20 killed 2 ")) << shell.reports();
}

TEST_F(ToolRunTerminal, CtrlZIsIgnoredWithoutJobControl) {
  JobShell shell(job("echo $$ > $D/pid; read x; echo \"got $x\"; touch $D/end"), JobShell::Start::leader);
  const pid_t child = pid_in("pid");
  ASSERT_GT(child, 0);
  shell.type(ctrl_z);
  shell.type("hello\n");
  EXPECT_TRUE(shows(shell, "got hello")) << shell.output();
  EXPECT_TRUE(eventually([&] { return file_exists("end"); }, 10s));
}

// Ctrl-Z may stop the tool's child between fork and exec. If the tool blocked until the exec, it would then hang.
TEST_F(ToolRunTerminal, CtrlZAtAnyTimeLeavesAJobThatCanBeContinued) {
  for (int i = 0; i < 30; ++i) {
    ::unlink(path_of("pid").c_str());
    JobShell shell(job("echo $$ > $D/pid; read x"), JobShell::Start::foreground);
    ASSERT_TRUE(eventually([&] { return shell.foreground_group() != shell.job() || file_exists("pid"); }, 10s));
    ::usleep(static_cast<useconds_t>(i * 50));
    shell.type(ctrl_z);
    ASSERT_TRUE(has_reported(shell, "stopped 20 ")) << i << shell.reports();
    shell.fg();
    ASSERT_GT(pid_in("pid"), 0);
    shell.type("\n");
    ASSERT_TRUE(eventually([&] { return shell.reports().ends_with("exited 0 "); }, 10s)) << i << shell.reports();
  }
}

TEST_F(ToolRunTerminal, ASigstopToACommandInTheBackgroundDoesNotStopTheTool) {
  ASSERT_EQ(::mkfifo(path_of("go").c_str(), 0600), 0);
  JobShell shell(job("echo $$ > $D/pid; read x < $D/go; exit 3", {"--ttl", "6s"}), JobShell::Start::background);
  const pid_t child = pid_in("pid");
  ASSERT_GT(child, 0);
  ::kill(child, SIGSTOP);
  ASSERT_TRUE(eventually([&] { return state(child) == 'T'; }, 10s));
  EXPECT_TRUE(is_renewed());
  ::kill(child, SIGCONT);
  std::ofstream(path_of("go")) << "\n";
  EXPECT_TRUE(has_reported(shell, "exited 3 ")) << shell.reports();
}

TEST_F(ToolRunTerminal, CommandIsNotifiedOfTerminalResize) {
  JobShell shell(job("trap 'stty size; exit 0' WINCH; echo $$ > $D/pid; while :; do sleep 0.02; done"),
                 JobShell::Start::foreground);
  ASSERT_GT(pid_in("pid"), 0);
  shell.resize(33, 111);
  EXPECT_TRUE(shows(shell, "33 111")) << shell.output();
  EXPECT_TRUE(has_reported(shell, "exited 0 ")) << shell.reports();
}

TEST_F(ToolRunTerminal, WaitOnTerminalShowsHolderAndCtrlCEndsIt) {
  raw_.command({"SET", "nightly", "someone", "PX", "600000"});
  JobShell shell(job("touch $D/ran", {"--wait", "forever"}), JobShell::Start::foreground);
  EXPECT_TRUE(shows(shell, "waiting for nightly: held by another")) << shell.output();
  shell.type(ctrl_c);
  EXPECT_TRUE(has_reported(shell, "killed 2 ")) << shell.reports();
  EXPECT_FALSE(file_exists("ran"));
}

}  // namespace
}  // namespace redlease
