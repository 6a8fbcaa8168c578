// Tests what becomes of a command's other sessions if something other than the tool interrupts that command. Its work
// must end before the release, and its daemons must run on.
#include <fmt/format.h>

#include <chrono>
#include <thread>

#include "framework/contains.hpp"
#include "framework/tool/job_shell.hpp"
#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class InterruptedCommand : public ToolRun {
 protected:
  InterruptedCommand() {
    std::ofstream(path_of("work")) << "echo $$ > $D/pid; exec sleep 60\n";
    std::ofstream(path_of("daemon")) << "echo $$ > $D/daemon_pid; exec sleep 60\n";
  }

  JobShell::Job job(const Words& command) const {
    Words argv = run_arguments({"--op-timeout=3s"}, command);
    argv.insert(argv.begin(), REDLEASE_TOOL);
    return {argv, {"REDLEASE_URL=" + server_.unix_url(), "D=" + server_.dir()}};
  }
  // Waits until the tool has a process in the group of this member, through which it sees that group's signals.
  static bool is_witnessed(pid_t member) {
    const auto is_witness = [group = ::getpgid(member)](pid_t process) {
      return ::getpgid(process) == group && read_proc_file(process, "comm") == "lease-witness\n";
    };
    return eventually([&] { return std::ranges::any_of(processes(), is_witness); }, 10s);
  }
  // Makes timeout(1) act as if its time were up. It is ready for that only once it waits for its child.
  static void expire(pid_t timeout) {
    EXPECT_TRUE(eventually([&] { return read_proc_file(timeout, "status").contains("State:\tS"); }, 10s));
    ::kill(timeout, SIGALRM);
  }
  bool is_released() {
    return eventually([&] { return !raw_.exists("nightly"); }, 20s);
  }
  // Expects that the daemon outlives a script that starts it. There, $moment is the time that the tool may need to see
  // it.
  void expect_daemon_to_survive(const std::string& start, const std::string& rest, int status) {
    expect_on_time(200ms, [&](Millis moment) -> std::string {
      ::unlink(path_of("daemon_pid").c_str());
      const std::string text = fmt::format("moment={}; {}\nuntil test -s $D/daemon_pid; do sleep 0.01; done; {}",
                                           std::chrono::duration<double>(moment).count(), start, rest);
      Tool tool(run_arguments({}, {"sh", "-c", text}), with_server({}));
      const pid_t daemon = pid_in("daemon_pid");
      EXPECT_EQ(tool.wait(2min).exit, status);
      if (daemon == 0 || dead(daemon)) return "the daemon was ended: " + text;
      ::kill(daemon, SIGKILL);
      return "";
    });
  }
};

TEST_F(InterruptedCommand, CtrlCEndsWorkInAnotherSession) {
  JobShell shell(job({"sh", "-c", "setsid sh $D/work & wait"}), JobShell::Start::foreground);
  const pid_t work = pid_in("pid");
  ASSERT_GT(work, 0) << shell.output();
  shell.type("\x03");
  EXPECT_TRUE(is_released());
  EXPECT_TRUE(is_gone(work));
}

// The work is an orphan while the command cleans up, and the command's exit code does not show the interruption.
TEST_F(InterruptedCommand, WorkEndsAlsoIfTheCommandCatchesCtrlC) {
  const std::string text = "trap 'sleep 1; exit 1' INT; echo $$ > $D/first; sh -c 'setsid sh $D/work & wait'";
  JobShell shell(job({"sh", "-c", text}), JobShell::Start::foreground);
  const pid_t work = pid_in("pid");
  ASSERT_GT(work, 0) << shell.output();
  EXPECT_TRUE(is_witnessed(pid_in("first")));
  shell.type("\x03");
  EXPECT_TRUE(is_released());
  EXPECT_TRUE(is_gone(work));
  EXPECT_TRUE(eventually([&] { return shell.reports() == "exited 1 "; }, 10s)) << shell.reports();
}

TEST_F(InterruptedCommand, LeaseIsHeldUntilTheWorkOfAKilledCommandHasEnded) {
  std::ofstream(path_of("work")) << "trap 'echo > $D/told' TERM; echo $$ > $D/pid\n"
                                    "while test -e $D/work; do sleep 0.02; done\n";
  REDLEASE_RUNNING(tool, {}, "echo $$ > $D/first; setsid sh $D/work & wait");
  ::kill(pid_in("first"), SIGKILL);
  EXPECT_TRUE(eventually([&] { return file_exists("told") && contains(tool.err(), "stays held until"); }, 10s));
  EXPECT_TRUE(raw_.exists("nightly"));
  ::unlink(path_of("work").c_str());
  EXPECT_EQ(tool.wait().exit, 128 + SIGKILL);
  EXPECT_TRUE(is_gone(child));
  EXPECT_FALSE(raw_.exists("nightly"));
}

// When su gets SIGTERM, it kills the leader of the other session, sleeps without reaping it, and then dies.
TEST_F(InterruptedCommand, WorkEndsIfItsSessionsLeaderWasKilledFirst) {
  REDLEASE_RUNNING(tool, {}, "echo $$ > $D/first; setsid sh -c 'sh $D/work; true' & exec sleep 60");
  ::kill(::getsid(child), SIGTERM);
  ASSERT_TRUE(eventually([&] { return parent_of(child) == tool.pid(); }, 10s));
  std::this_thread::sleep_for(1s);
  ::kill(pid_in("first"), SIGTERM);
  EXPECT_EQ(tool.wait().exit, 128 + SIGTERM);
  EXPECT_TRUE(is_gone(child));
}

TEST_F(InterruptedCommand, DaemonOutlivesCtrlC) {
  const std::string text = "setsid -f sh $D/daemon; setsid sh $D/work & wait";
  for (const Words& command :
       {Words{"sh", "-c", text}, Words{REDLEASE_TOOL, "run", "inner", "--op-timeout=3s", "--", "sh", "-c", text}}) {
    // The tool needs a moment to notice the daemon, and more on a busy machine.
    expect_on_time(500ms, [&](Millis moment) -> std::string {
      for (const char* name : {"pid", "daemon_pid"}) ::unlink(path_of(name).c_str());
      JobShell shell(job(command), JobShell::Start::foreground);
      const pid_t work = pid_in("pid"), daemon = pid_in("daemon_pid");
      if (work == 0 || daemon == 0) return "not started: " + shell.output();
      std::this_thread::sleep_for(moment);
      shell.type("\x03");
      EXPECT_TRUE(is_released());
      EXPECT_TRUE(is_gone(work));
      if (dead(daemon)) return "the daemon was ended";
      ::kill(daemon, SIGKILL);
      return "";
    });
  }
}

TEST_F(InterruptedCommand, CommandThatEndsByItselfLeavesItsDaemonRunning) {
  for (const int status : {0, 1, 129, 141, 150, 255}) {
    ::unlink(path_of("pid").c_str());
    REDLEASE_RUNNING(tool, {},
                     "setsid -f sh $D/work; until test -s $D/pid; do sleep 0.01; done; exit " + std::to_string(status));
    EXPECT_EQ(tool.wait().exit, status);
    ASSERT_FALSE(dead(child));
    ::kill(child, SIGKILL);
  }
}

// Like su, the trap kills only the leader of the other session.
TEST_F(InterruptedCommand, WorkEndsAlsoIfTheCommandSucceedsAfterCtrlC) {
  const std::string text =
      "trap 'kill $!; wait $!; exit 0' INT; echo $$ > $D/first; setsid sh -c 'sh $D/work; true' & wait";
  JobShell shell(job({"sh", "-c", text}), JobShell::Start::foreground);
  const pid_t work = pid_in("pid");
  ASSERT_GT(work, 0) << shell.output();
  EXPECT_TRUE(is_witnessed(pid_in("first")));
  shell.type("\x03");
  EXPECT_TRUE(is_released());
  EXPECT_TRUE(is_gone(work));
}

TEST_F(InterruptedCommand, ServiceOutlivesAScriptThatSucceedsAfterCtrlC) {
  JobShell shell(job({"sh", "-c", "trap 'exit 0' INT; echo $$ > $D/first; setsid sh $D/daemon & wait"}),
                 JobShell::Start::foreground);
  const pid_t daemon = pid_in("daemon_pid");
  ASSERT_GT(daemon, 0) << shell.output();
  EXPECT_TRUE(is_witnessed(pid_in("first")));
  shell.type("\x03");
  EXPECT_TRUE(is_released());
  ASSERT_FALSE(dead(daemon));
  ::kill(daemon, SIGKILL);
}

TEST_F(InterruptedCommand, ServiceOutlivesAScriptWhoseHealthCheckTimesOut) {
  expect_daemon_to_survive("setsid sh $D/daemon &", "timeout $moment sleep 600; exit $?", 124);
}

TEST_F(InterruptedCommand, ServiceOutlivesAScriptThatEndsWithKill0) {
  for (const char* start : {"setsid sh $D/daemon &", "setsid -f sh $D/daemon"})
    expect_daemon_to_survive(start, "trap 'kill 0' EXIT", 128 + SIGTERM);
}

TEST_F(InterruptedCommand, WorkEndsIfAnotherProcessSendsSigtermToTheGroup) {
  REDLEASE_RUNNING(tool, {}, "echo $$ > $D/first; setsid sh $D/work & wait");
  EXPECT_TRUE(is_witnessed(pid_in("first")));
  ::kill(-pid_in("first"), SIGTERM);
  EXPECT_EQ(tool.wait().exit, 128 + SIGTERM);
  EXPECT_TRUE(is_gone(child));
}

// Like su, the work's parent is still there when the script has died of its own signal.
TEST_F(InterruptedCommand, WorkThatHangsOnAnotherProcessEndsWithKill0) {
  std::ofstream(path_of("parent")) << "trap : TERM; setsid sh $D/work & wait; wait\n";
  REDLEASE_RUNNING(tool, {}, "sh $D/parent & until test -s $D/pid; do sleep 0.01; done; kill 0");
  EXPECT_EQ(tool.wait().exit, 128 + SIGTERM);
  EXPECT_TRUE(is_gone(child));
}

// Here timeout is the first process. It has started the session itself, signals its own group, and exits with 124.
TEST_F(InterruptedCommand, WorkEndsIfTimeoutEndsItsSessionsLeader) {
  REDLEASE_RUNNING(tool, {}, "echo $$ > $D/first; exec timeout 60 setsid sh -c 'sh $D/work; true'");
  expire(pid_in("first"));
  EXPECT_EQ(tool.wait().exit, 124);
  EXPECT_TRUE(is_gone(child));
}

TEST_F(InterruptedCommand, WorkEndsIfTimeoutEndsItsParent) {
  REDLEASE_RUNNING(tool, {}, "timeout 60 sh -c 'echo $PPID > $D/timeout; setsid sh $D/work & wait'; exit $?");
  expire(pid_in("timeout"));
  EXPECT_EQ(tool.wait().exit, 124);
  EXPECT_TRUE(is_gone(child));
  EXPECT_TRUE(contains(tool.err(), "its work in other sessions was sent SIGTERM")) << tool.err();
}

TEST_F(InterruptedCommand, HelperOutlivesAScriptThatCleansUpItsGroupAndSucceeds) {
  REDLEASE_RUNNING(tool, {}, "setsid sh $D/work & until test -s $D/pid; do sleep 0.01; done; trap : TERM; kill 0");
  EXPECT_EQ(tool.wait().exit, 0);
  ASSERT_FALSE(dead(child));
  ::kill(child, SIGKILL);
}

TEST_F(InterruptedCommand, ServiceThatATrapStartsRunsOn) {
  // The tool needs a moment to notice the interruption, and more on a busy machine.
  expect_on_time(200ms, [&](Millis moment) -> std::string {
    for (const char* name : {"first", "daemon_pid"}) ::unlink(path_of(name).c_str());
    const std::string restart =
        fmt::format("sleep {}; setsid -f sh $D/daemon; until test -s $D/daemon_pid; do sleep 0.01; done",
                    std::chrono::duration<double>(moment).count());
    const std::string text = "trap '" + restart + "; exit 130' INT; echo $$ > $D/first; while :; do sleep 0.05; done";
    JobShell shell(job({"sh", "-c", text}), JobShell::Start::foreground);
    EXPECT_TRUE(is_witnessed(pid_in("first")));
    shell.type("\x03");
    const pid_t daemon = pid_in("daemon_pid");
    EXPECT_TRUE(is_released());
    if (daemon == 0 || dead(daemon)) return "the daemon was ended";
    ::kill(daemon, SIGKILL);
    return "";
  });
}

}  // namespace
}  // namespace redlease
