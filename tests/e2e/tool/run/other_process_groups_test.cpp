// Tests how `redlease run` treats processes in the command's session but outside its process group, such as those that
// timeout(1) starts, and processes in other sessions, as under `su -c`. It must leave alone daemons, and processes that
// the command did not start.
#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include <filesystem>

#include "cli/process/process_table.hpp"
#include "framework/contains.hpp"
#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Runs a long sleep under timeout(1), which creates a new process group. The process that sleeps writes its id to
// $D/sleeper.
constexpr auto sleep_under_timeout = "timeout 300 sh -c 'echo $$ > $D/sleeper; exec sleep 300'";

TEST_F(ToolRun, SignalToToolEndsChildOfTimeoutCommand) {
  // This shell runs its trap only when `timeout` has ended.
  Tool tool(run_arguments({"--ttl", "10m"}, {"sh", "-c", std::string("trap 'exit 9' TERM; ") + sleep_under_timeout}),
            with_server({}));
  const pid_t sleeper = pid_in("sleeper");
  ASSERT_GT(sleeper, 0);
  tool.signal(SIGTERM);
  EXPECT_EQ(tool.wait().exit, 9);
  EXPECT_TRUE(is_gone(sleeper));
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolRun, ChildOfTimeoutCommandIsKilledOnLoss) {
  Tool tool(run_arguments({"--ttl", "3s"}, {"sh", "-c", sleep_under_timeout}), with_server({}));
  const pid_t sleeper = pid_in("sleeper");
  ASSERT_GT(sleeper, 0);
  EXPECT_NE(::getpgid(sleeper), ::getpgid(tool.pid()));
  raw_.del("nightly");
  EXPECT_EQ(tool.wait().exit, 79);
  EXPECT_TRUE(is_gone(sleeper));
}

TEST_F(ToolRun, ChildOfTimeoutCommandKeepsLeaseAfterCommandExits) {
  Tool tool(run_arguments(
                {}, {"sh", "-c",
                     std::string(sleep_under_timeout) + " & while ! test -s $D/sleeper; do sleep 0.01; done; exit 6"}),
            with_server({}));
  const pid_t sleeper = pid_in("sleeper");
  ASSERT_GT(sleeper, 0);
  EXPECT_TRUE(eventually([&] { return tool.err().find("processes that it started") != std::string::npos; }, 10s))
      << tool.err();
  EXPECT_TRUE(raw_.exists("nightly"));
  ::kill(sleeper, SIGKILL);
  EXPECT_EQ(tool.wait().exit, 6);
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolRun, ChildrenThatTheToolHadBeforeTheCommandAreLeftAlone) {
  // As in `sleep 300 & exec redlease run …` in a shell with job control.
  const std::string note = path_of("earlier");
  const auto start_another = [&note] {
    const pid_t another = ::fork();
    if (another == 0) {
      ::setpgid(0, 0);
      ::execlp("sleep", "sleep", "300", nullptr);
      ::_exit(1);
    }
    std::ofstream(note) << another << '\n';
  };
  Tool tool(run_arguments({}, {"sh", "-c", "echo $$ > $D/pid; exec sleep 300"}),
            with_server({.before_exec = start_another}));
  const pid_t another = pid_in("earlier");
  ASSERT_GT(pid_in("pid"), 0);
  ASSERT_GT(another, 0);
  tool.signal(SIGTERM);
  EXPECT_EQ(tool.wait().exit, -SIGTERM);
  EXPECT_EQ(::kill(another, 0), 0);
  ::kill(another, SIGKILL);
}

TEST_F(ToolRun, DescendantsOfPreexistingChildrenAreLeftAlone) {
  // A child that the tool inherited starts another process while the command runs, and then exits. The tool adopts that
  // orphan, but must not take it for one of the command's processes.
  const std::string dir = server_.dir();
  const auto start_another = [&dir] {
    if (::fork() != 0) return;
    ::setpgid(0, 0);
    const std::string script =
        "cd '" + dir + "'; while ! test -e pid; do sleep 0.01; done; sleep 300 & echo $! > later";
    ::execlp("sh", "sh", "-c", script.c_str(), nullptr);
    ::_exit(1);
  };
  Tool tool(run_arguments({}, {"sh", "-c", "echo $$ > $D/pid; exec sleep 300"}),
            with_server({.before_exec = start_another}));
  const pid_t later = pid_in("later");
  ASSERT_GT(later, 0);
  EXPECT_TRUE(eventually([&] { return parent_of(later) == tool.pid(); }, 10s));
  tool.signal(SIGTERM);
  EXPECT_EQ(tool.wait().exit, -SIGTERM);
  EXPECT_EQ(::kill(later, 0), 0);
  ::kill(later, SIGKILL);
}

// Like `su -c`, this command waits for a child that has a session of its own.
constexpr auto sleep_in_own_session = "setsid sh -c 'echo $$ > $D/pid; exec sleep 60' & wait";

TEST_F(ToolRun, ProcessInAnotherSessionEndsWithAStoppedCommand) {
  struct Stop {
    Words options;
    std::function<void(Tool&)> cause;
    int exit;
  };
  const auto terminate = [](Tool& tool) { tool.signal(SIGTERM); };
  for (const Stop& stop : std::vector<Stop>{{{"--ttl", "3s"}, [&](Tool&) { raw_.del("nightly"); }, 79},
                                            {{"--max-hold", "2s"}, [](Tool&) {}, 79},
                                            {{}, terminate, -SIGTERM},
                                            {{"--signal-command-only"}, terminate, -SIGTERM}}) {
    SCOPED_TRACE(::testing::PrintToString(stop.options));
    ::unlink(path_of("pid").c_str());
    REDLEASE_RUNNING(tool, stop.options, sleep_in_own_session);
    stop.cause(tool);
    EXPECT_EQ(tool.wait().exit, stop.exit);
    EXPECT_TRUE(is_gone(child));
    EXPECT_FALSE(raw_.exists("nightly"));
  }
}

TEST_F(ToolRun, SessionWhoseMainThreadHasExitedEndsWithAStoppedCommand) {
  for (const bool is_lost : {true, false}) {
    ::unlink(path_of("pid").c_str());
    REDLEASE_RUNNING(tool, {}, "setsid '" REDLEASE_WITHOUT_MAIN_THREAD "' $D/pid & wait");
    if (is_lost) {
      raw_.del("nightly");
    } else {
      tool.signal(SIGTERM);
    }
    EXPECT_EQ(tool.wait().exit, is_lost ? 79 : -SIGTERM);
    EXPECT_TRUE(is_gone(child));
  }
}

TEST_F(ToolRun, ProcessWithoutItsMainThreadHasTheStateOfItsOtherThreads) {
  REDLEASE_RUNNING(tool, {}, "exec '" REDLEASE_WITHOUT_MAIN_THREAD "' $D/pid");
  ::kill(child, SIGSTOP);
  EXPECT_TRUE(eventually([&] { return cli::read_process(child).value_or(cli::Process{}).is_stopped(); }, 10s));
  ::kill(child, SIGKILL);
}

// The work here is an orphan in the other session, and outlives both the command and that session's leader.
TEST_F(ToolRun, LeaseIsHeldUntilWorkInAnotherSessionHasEnded) {
  std::ofstream(path_of("work")) << "trap 'echo > $D/told' TERM; echo $$ > $D/pid\n"
                                    "while ! test -e $D/end; do sleep 0.02; done\n";
  REDLEASE_RUNNING(tool, {}, "echo $$ > $D/first; setsid sh -c '(sh $D/work &); exec sleep 60' & wait");
  tool.signal(SIGTERM);
  EXPECT_TRUE(eventually([&] { return file_exists("told") && is_gone(pid_in("first")); }, 10s));
  EXPECT_TRUE(eventually([&] { return contains(tool.err(), "stays held until"); }, 10s)) << tool.err();
  EXPECT_TRUE(raw_.exists("nightly"));
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, -SIGTERM);
  EXPECT_TRUE(is_gone(child));
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolRun, DetachedDaemonOutlivesAStoppedCommand) {
  for (const bool is_lost : {true, false}) {
    ::unlink(path_of("pid").c_str());
    REDLEASE_RUNNING(tool, (Words{"--ttl", is_lost ? "3s" : "10m"}),
                     "(setsid sh -c 'echo $$ > $D/pid; exec sleep 60' &); exec sleep 60");
    ASSERT_TRUE(eventually([&] { return parent_of(child) == tool.pid(); }, 10s));
    if (is_lost) {
      raw_.del("nightly");
    } else {
      tool.signal(SIGTERM);
    }
    EXPECT_EQ(tool.wait().exit, is_lost ? 79 : -SIGTERM);
    EXPECT_FALSE(raw_.exists("nightly"));
    ASSERT_FALSE(dead(child));
    ::kill(child, SIGKILL);
  }
}

TEST_F(ToolRun, HelperOutlivesACommandThatSucceedsAfterAReload) {
  REDLEASE_RUNNING(
      tool, {},
      "trap 'exit 0' HUP; setsid sh -c 'trap \"\" HUP; echo $$ > $D/pid; exec sleep 600' >/dev/null 2>&1 & wait");
  tool.signal(SIGHUP);
  EXPECT_TRUE(eventually([&] { return !raw_.exists("nightly"); }, 10s));
  ASSERT_FALSE(dead(child));
  ::kill(child, SIGKILL);
}

// The inner tool adopts the daemon, which therefore still descends from the outer command. The name under which
// the inner tool is started must not matter.
TEST_F(ToolRun, DaemonOfANestedRunOutlivesTheOuterCommand) {
  const std::string link = path_of("with-lock");
  std::filesystem::create_symlink(REDLEASE_TOOL, link);
  for (const int signal : {SIGTERM, SIGKILL}) {
    ::unlink(path_of("pid").c_str());
    raw_.flushall();
    const std::string inner =
        "echo $PPID > $D/inner; (setsid sh -c 'echo $$ > $D/pid; exec sleep 60' &); exec sleep 60";
    Tool tool(run_arguments({}, {link, "run", "inner", "--op-timeout=3s", "--", "sh", "-c", inner}), with_server({}));
    const pid_t daemon = pid_in("pid");
    ASSERT_GT(daemon, 0) << tool.err();
    ASSERT_TRUE(eventually([&] { return parent_of(daemon) == pid_in("inner"); }, 10s));
    tool.signal(signal);
    EXPECT_EQ(tool.wait().exit, -signal);
    EXPECT_TRUE(eventually([&] { return dead(pid_in("inner")); }, 10s));
    ASSERT_FALSE(dead(daemon));
    ::kill(daemon, SIGKILL);
  }
}

TEST_F(ToolRun, OtherSessionEndsIfTheToolIsStoppedUntilTheDeadline) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "3s"}), sleep_in_own_session);
  tool.signal(SIGSTOP);
  EXPECT_EQ(tool.wait().exit, 79);
  EXPECT_TRUE(eventually([&] { return dead(child); }, 10s));
}

// As after `su -c ./backup &`, the command's first process has ended, and the tool kills the one that it left behind.
TEST_F(ToolRun, OtherSessionEndsWithTheLeftovers) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "3s"}), std::string("echo $$ > $D/first; (") + sleep_in_own_session + ") &");
  EXPECT_TRUE(eventually([&] { return is_gone(pid_in("first")); }, 10s));
  raw_.del("nightly");
  EXPECT_EQ(tool.wait().exit, 79);
  EXPECT_TRUE(is_gone(child));
}

// The first process of a container adopts all orphans, and the kernel kills all others when it ends.
TEST_F(ToolRun, Pid1StopsAnotherSessionToo) {
  constexpr int no_namespace = 98;
  const auto become_pid_1 = [] {
    if (::unshare(CLONE_NEWPID | CLONE_NEWNS | (::geteuid() == 0 ? 0 : CLONE_NEWUSER)) != 0) ::_exit(no_namespace);
    if (const pid_t first = ::fork(); first != 0) {
      int status = 0;
      ::waitpid(first, &status, 0);
      ::_exit(WEXITSTATUS(status));
    }
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    const bool has_own_proc = ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
                              ::mount("proc", "/proc", "proc", 0, nullptr) == 0;
    if (!has_own_proc) ::_exit(no_namespace);
  };
  const ToolResult result =
      script("setsid sh -c \"kill $PPID; exec sleep 60\" & wait", {}, {.before_exec = become_pid_1});
  if (result.exit == no_namespace) GTEST_SKIP() << "this user cannot make a PID namespace";
  EXPECT_EQ(result.exit, 128 + SIGTERM);
  EXPECT_EQ(result.err, "");
}

TEST_F(ToolRun, EarlierChildInAnotherSessionIsLeftAlone) {
  // As in `setsid sleep 60 & exec redlease run …`.
  const std::string note = path_of("earlier");
  const auto start_daemon = [&note] {
    const pid_t daemon = ::fork();
    if (daemon == 0) {
      ::setsid();
      ::execlp("sleep", "sleep", "60", nullptr);
      ::_exit(1);
    }
    while (::getsid(daemon) == ::getsid(0)) ::usleep(1'000);
    std::ofstream(note) << daemon << '\n';
  };
  Tool tool(run_arguments({}, {"sh", "-c", "echo $$ > $D/pid; exec sleep 60"}),
            with_server({.before_exec = start_daemon}));
  const pid_t daemon = pid_in("earlier");
  ASSERT_GT(daemon, 0);
  EXPECT_GT(pid_in("pid"), 0);
  tool.signal(SIGTERM);
  EXPECT_EQ(tool.wait().err, "");
  EXPECT_FALSE(dead(daemon));
  ::kill(daemon, SIGKILL);
}

}  // namespace
}  // namespace redlease
