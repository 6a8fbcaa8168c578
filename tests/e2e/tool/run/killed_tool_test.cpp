// Tests what happens to the command when `redlease run` itself is killed or stopped. Its watchdog process must then end
// the command before the lease expires.
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/wait.h>

#include <list>
#include <memory>
#include <random>

#include "framework/contains.hpp"
#include "framework/fixtures/renewal.hpp"
#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Waits until the tool has a child that has named itself "lease-watchdog", and returns its process id. Returns 0 if
// none appears.
pid_t watchdog_of(pid_t tool) {
  pid_t found = 0;
  (void)eventually(
      [&] {
        for (const pid_t process : processes()) {
          if (read_proc_file(process, "comm") == "lease-watchdog\n" && parent_of(process) == tool) found = process;
        }
        return found != 0;
      },
      10s);
  return found;
}

constexpr auto ignores_sigterm =
    "trap '' TERM; (while :; do sleep 0.05; done) & echo $! > $D/helper; echo $$ > $D/pid;"
    "while :; do sleep 0.05; done";

TEST_F(ToolRun, KilledToolsCommandIgnoringSigtermDiesBeforeNextGrant) {
  std::mt19937 random(20);
  for (int i = 0; i < 3; ++i) {
    // Kill the tool at a random moment, before or after some renewals, which move the deadline every 500 ms.
    const useconds_t moment = std::uniform_int_distribution<useconds_t>(0, 2'500'000)(random);
    expect_on_time(1'500ms, [&](Millis ttl) -> std::string {
      for (const char* name : {"pid", "helper"}) ::unlink(path_of(name).c_str());
      raw_.del("nightly");
      Tool tool(run_arguments({"--ttl", std::to_string(ttl.count()) + "ms", "--grace", "400ms"},
                              {"sh", "-c", ignores_sigterm}),
                with_server({}));
      const pid_t child = pid_in("pid"), helper = pid_in("helper");
      if (child == 0 || helper == 0) return "no child: " + tool.err();
      ::usleep(moment);
      tool.signal(SIGKILL);
      const Deadline killed = LeaseClock::now();
      const Deadline end = killed + Millis(raw_.pttl("nightly"));
      if (!eventually([&] { return dead(child) && dead(helper); }, ttl + 10s)) {
        for (const pid_t process : {child, helper}) ::kill(process, SIGKILL);
        ADD_FAILURE() << "they live on";
        return {};
      }
      const Deadline died = LeaseClock::now();
      if (died > end + Millis(1)) return "they died after the server's end";
      if (died < killed + Millis(390)) return "they had no grace";
      return {};
    });
  }
}

TEST_F(ToolRun, KilledToolLeavesNothingThatOutlivesLease) {
  // The argument of sleep is unique to this test, so it identifies our processes in /proc.
  const std::string mark = "86399." + std::to_string(server_.port());
  const auto left = [&] {
    std::vector<pid_t> out;
    for (const pid_t process : processes()) {
      if (read_proc_file(process, "cmdline").find(mark) != std::string::npos) out.push_back(process);
    }
    return out;
  };
  std::vector<std::unique_ptr<Tool>> tools;
  for (int i = 0; i < 30; ++i) {
    const std::string key = "key" + std::to_string(i);
    tools.push_back(std::make_unique<Tool>(
        Words{"run", key, "--ttl", "4s", "--", "sh", "-c", "trap '' TERM; exec sleep " + mark}, with_server({})));
    ASSERT_TRUE(eventually([&] { return raw_.exists(key); }, 10s));
    ::usleep(static_cast<useconds_t>(i * 200));
    tools.back()->signal(SIGKILL);
    EXPECT_EQ(tools.back()->wait().exit, -SIGKILL);
  }
  EXPECT_TRUE(eventually([&] { return left().empty(); }, 10s)) << left().size();
  for (const pid_t process : left()) ::kill(process, SIGKILL);
}

TEST_F(ToolRun, ACommandLearnsThatTheToolWasKilled) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "10m"}),
                   "trap 'echo > $D/told; exit' TERM; echo $$ > $D/pid; while :; do sleep 0.02; done");
  tool.signal(SIGKILL);
  EXPECT_EQ(tool.wait().exit, -SIGKILL);
  EXPECT_TRUE(eventually([&] { return file_exists("told"); }, 10s));
  EXPECT_TRUE(eventually([&] { return dead(child); }, 10s));
  EXPECT_TRUE(raw_.exists("nightly"));  // the key remains until it expires
}

TEST_F(ToolRun, KillingToolSignalsWholeGroupAndWarnsImmediately) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "10m"}),
                   "trap 'echo >> $D/told; exit' TERM; sleep 300 & echo $! > $D/helper; echo $$ > $D/pid; wait");
  const pid_t helper = pid_in("helper"), watchdog = watchdog_of(tool.pid());
  ASSERT_GT(helper, 0);
  ASSERT_GT(watchdog, 0);
  // The watchdog stays until the command's process group is empty, and zombies count as members. A container may have
  // no init process that reaps them, so this test adopts and reaps them itself.
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  const auto reaped = [](pid_t process) { return ::waitpid(process, nullptr, WNOHANG) == process || is_gone(process); };
  tool.signal(SIGKILL);
  EXPECT_EQ(tool.wait().exit, -SIGKILL);
  const auto is_group_empty = [&] { return ::waitpid(-child, nullptr, WNOHANG) < 0 && is_gone(-child); };
  EXPECT_TRUE(eventually([&] { return reaped(child) && reaped(helper) && is_group_empty(); }, 10s));
  EXPECT_EQ(file_content("told"), "\n") << "once";
  EXPECT_TRUE(eventually([&] { return reaped(watchdog); }, 10s)) << "it has nothing left to do";
  EXPECT_NE(tool.err().find("process " + std::to_string(tool.pid()) + " has died"), std::string::npos) << tool.err();
  EXPECT_TRUE(eventually([&] { return !tool_is_connected(raw_); }, 10s))
      << "nobody keeps a copy of the tool's connections";
  ::prctl(PR_SET_CHILD_SUBREAPER, 0);
}

// The work notes its SIGTERM and goes on, so the watchdog must find it again when its parents have ended.
class KilledTool : public ToolRun, public ::testing::WithParamInterface<std::pair<const char*, const char*>> {};

TEST_P(KilledTool, WatchdogEndsWorkOutsideTheCommandsGroup) {
  std::ofstream(path_of("work")) << "trap 'echo > $D/told' TERM; echo $$ > $D/pid\n"
                                    "while test -e $D/work; do sleep 0.02; done\n";
  REDLEASE_RUNNING(tool, (Words{"--ttl", "4s"}), GetParam().second);
  tool.signal(SIGKILL);
  EXPECT_TRUE(eventually([&] { return dead(child); }, 15s));
  EXPECT_TRUE(file_exists("told"));
}

INSTANTIATE_TEST_SUITE_P(
    Shape, KilledTool,
    ::testing::Values(std::pair{"timeout", "env -u REDLEASE_RUN_ID timeout 60 sh $D/work; true"},
                      std::pair{"nested_run", "'" REDLEASE_TOOL "' run inner --ttl 10m --op-timeout 3s -- sh $D/work"},
                      std::pair{"other_session", "setsid sh $D/work & wait"},
                      std::pair{"orphan", "(timeout 60 sh $D/work &); exec sleep 60"}),
    [](const auto& shape) { return shape.param.first; });

TEST_F(ToolRun, WatchdogEndsWorkWhoseMainThreadHasExited) {
  // The watchdog finds the first by its session, and the second, an orphan with its own group, by its environment.
  for (const char* text : {"setsid '" REDLEASE_WITHOUT_MAIN_THREAD "' $D/pid & wait",
                           "bash -mc '\"$0\" $D/pid &' '" REDLEASE_WITHOUT_MAIN_THREAD "'; exec sleep 60"}) {
    ::unlink(path_of("pid").c_str());
    raw_.flushall();
    REDLEASE_RUNNING(tool, {}, text);
    tool.signal(SIGKILL);
    EXPECT_TRUE(eventually([&] { return dead(child); }, 15s)) << text;
  }
}

// A supervisor sends SIGTERM, and SIGKILL if that takes too long. By then the work's parent has ended.
TEST_F(ToolRun, WatchdogEndsTheSessionThatAKilledToolWasWaitingFor) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "4s"}),
                   "setsid sh -c 'trap \"\" TERM; echo $$ > $D/pid; exec sleep 60' & wait");
  tool.signal(SIGTERM);
  ASSERT_TRUE(eventually([&] { return parent_of(child) == tool.pid(); }, 10s));
  tool.signal(SIGKILL);
  EXPECT_TRUE(eventually([&] { return dead(child); }, 15s));
}

TEST_F(ToolRun, WatchdogLeavesAStrangerWithTheOwnerTokenAlone) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "3s"}), "echo $$ > $D/pid; exec sleep 60");
  const std::string variable = "REDLEASE_TOKEN=" + raw_.get("nightly").value();
  const pid_t stranger = ::fork();
  if (stranger == 0) {
    ::setpgid(0, 0);
    ::execl("/usr/bin/env", "env", variable.c_str(), "sleep", "60", nullptr);
    ::_exit(1);
  }
  const std::string name_file = "/proc/" + std::to_string(stranger) + "/comm";
  const auto is_sleeping = [&] {
    std::string name;
    std::ifstream(name_file) >> name;
    return name == "sleep";
  };
  EXPECT_TRUE(eventually(is_sleeping, 10s));
  const pid_t watchdog = watchdog_of(tool.pid());
  tool.signal(SIGKILL);
  EXPECT_TRUE(eventually([&] { return dead(child) && dead(watchdog); }, 15s));
  EXPECT_FALSE(dead(stranger));
  ::kill(stranger, SIGKILL);
  ::waitpid(stranger, nullptr, 0);
}

TEST_F(ToolRun, WatchdogLeavesADetachedDaemonAlone) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "3s"}), "(setsid sh -c 'echo $$ > $D/pid; exec sleep 60' &); exec sleep 60");
  const pid_t watchdog = watchdog_of(tool.pid());
  ASSERT_TRUE(eventually([&] { return parent_of(child) == tool.pid(); }, 10s));
  tool.signal(SIGKILL);
  EXPECT_TRUE(eventually([&] { return dead(watchdog); }, 15s));
  ASSERT_FALSE(dead(child));
  ::kill(child, SIGKILL);
}

TEST_F(ToolRun, TheWatchdogHoldsNothingIsNotKilledWithTheToolAndEndsWithIt) {
  REDLEASE_RUNNING(tool, {}, "echo $$ > $D/pid; while ! test -e $D/end; do sleep 0.02; done");
  const pid_t watchdog = watchdog_of(tool.pid());
  ASSERT_GT(watchdog, 0);
  // The watchdog must survive `pkill redlease`, `pkill -f 'redlease run'`, and a signal to the tool's process group.
  EXPECT_EQ(read_proc_file(watchdog, "comm").find("redlease"), std::string::npos);
  EXPECT_EQ(read_proc_file(watchdog, "cmdline").find("redlease"), std::string::npos);
  EXPECT_TRUE(read_proc_file(watchdog, "cmdline").starts_with("lease-watchdog"));
  EXPECT_NE(::getpgid(watchdog), ::getpgid(tool.pid()));
  EXPECT_NE(::getpgid(watchdog), child) << "the command may end its own group";
  const auto descriptors = [&] { return count_entries(("/proc/" + std::to_string(watchdog) + "/fd").c_str()); };
  EXPECT_TRUE(eventually([&] { return descriptors() == 2; }, 10s))
      << descriptors();  // the pipe from the tool, and stderr
  for (const int signal : {SIGTERM, SIGINT, SIGHUP}) ::kill(watchdog, signal);
  ::usleep(50'000);
  EXPECT_FALSE(is_gone(watchdog));
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, 0);
  EXPECT_TRUE(is_gone(watchdog));
}

TEST_F(ToolRun, ToolContinuesWithoutWatchdog) {
  REDLEASE_RUNNING(tool, {}, "echo $$ > $D/pid; while ! test -e $D/end; do sleep 0.02; done; exit 6");
  const pid_t watchdog = watchdog_of(tool.pid());
  ASSERT_GT(watchdog, 0);
  ::kill(watchdog, SIGKILL);
  EXPECT_TRUE(eventually([&] { return is_gone(watchdog); }, 10s));
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, 6);
}

TEST_F(ToolRun, CommandOfStoppedToolDiesBeforeNextGrant) {
  expect_on_time(1'500ms, [&](Millis ttl) -> std::string {
    for (const char* name : {"pid", "helper"}) ::unlink(path_of(name).c_str());
    raw_.del("nightly");
    Tool tool(
        run_arguments({"--ttl", std::to_string(ttl.count()) + "ms", "--grace", "400ms"}, {"sh", "-c", ignores_sigterm}),
        with_server({}));
    const pid_t child = pid_in("pid"), helper = pid_in("helper");
    if (child == 0 || helper == 0) return "no child: " + tool.err();
    tool.signal(SIGSTOP);
    const Deadline end = LeaseClock::now() + Millis(raw_.pttl("nightly"));
    EXPECT_TRUE(eventually([&] { return dead(child) && dead(helper); }, ttl + 10s)) << "they live on";
    const Deadline died = LeaseClock::now();
    const ToolResult result = tool.wait();  // The watchdog has continued the tool.
    EXPECT_EQ(result.exit, 79);
    // The watchdog and the tool both kill the command, and whichever is first says why.
    const bool says_why = contains(result.err, "did not renew nightly in time, since it was stopped") ||
                          contains(result.err, "this process was paused and did not renew it");
    if (!says_why) return "it was told: " + result.err;
    if (contains(result.err, "SIGTERM")) return "nobody sent SIGTERM: " + result.err;
    return died <= end ? "" : "they died after the lease had ended";
  });
}

// SIGCONT does not continue a process that a debugger holds, so here the watchdog alone kills the command.
TEST_F(ToolRun, JobThatTheWatchdogHasKilledCountsAsInterrupted) {
  for (const Words& limit : {Words{"--ttl", "3s"}, Words{"--ttl", "10m", "--max-hold", "2s", "--grace", "1s"}}) {
    ::unlink(path_of("pid").c_str());
    raw_.command({"FLUSHALL"});
    Words options{"--period-id", "1"};
    options.insert(options.end(), limit.begin(), limit.end());
    REDLEASE_RUNNING(tool, options, "trap '' TERM; echo $$ > $D/pid; exec sleep 300");
    tool.signal(SIGSTOP);
    ASSERT_TRUE(eventually([&] { return contains(read_proc_file(tool.pid(), "stat"), ") T "); }, 10s));
    if (::ptrace(PTRACE_SEIZE, tool.pid(), nullptr, nullptr) != 0) GTEST_SKIP() << "this user may not trace processes";
    EXPECT_TRUE(eventually([&] { return dead(child); }, 20s));
    EXPECT_TRUE(contains(tool.err(), "did not renew nightly in time, since it was stopped")) << tool.err();
    ASSERT_EQ(::ptrace(PTRACE_DETACH, tool.pid(), nullptr, nullptr), 0);
    tool.signal(SIGCONT);
    EXPECT_EQ(tool.wait().exit, 79);
    const std::string shown = run_tool({"show", "nightly"}, with_server({})).out;
    EXPECT_TRUE(contains(shown, "last run  interrupted")) << shown;
  }
}

// The tool may be stopped before it has sent its watchdog any message. That is a race which a single command seldom
// wins, so the test starts many.
TEST_F(ToolRun, MaxHoldEndsACommandThatStopsTheToolAtOnce) {
  std::list<Tool> tools;
  for (int i = 0; i < 24; ++i) {
    tools.emplace_back(Words{"run", "job" + std::to_string(i), "--ttl", "10m", "--max-hold", "1s", "--grace", "0", "--",
                             "sh", "-c", "kill -STOP $PPID; exec sleep 60"},
                       with_server({}));
  }
  for (Tool& tool : tools) ASSERT_EQ(tool.wait().exit, 79) << tool.err();
}

TEST_F(ToolRun, ToolThatTheWatchdogHasContinuedBlamesThePauseEvenWithoutGrace) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "3s", "--grace", "0"}), "echo $$ > $D/pid; exec sleep 300");
  ::kill(child, SIGSTOP);
  tool.signal(SIGSTOP);
  const ToolResult result = tool.wait();
  EXPECT_EQ(result.exit, 79);
  EXPECT_TRUE(contains(result.err, "this process was paused and did not renew it")) << result.err;
}

}  // namespace
}  // namespace redlease
