// Tests what `redlease run` does when its lease is lost or at risk, and when the release fails.
#include <fcntl.h>

#include <memory>
#include <stdexcept>
#include <thread>
#include <utility>

#include "framework/fixtures/renewal.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

constexpr auto for_ever = "echo $$ > $D/pid; while :; do sleep 0.02; done";

class ToolRunLost : public ToolRun {
 protected:
  // Starts the script under `redlease run`, which connects through the proxy. Waits until the script has written its
  // process id, and stores that in child_.
  std::unique_ptr<Tool> through_proxy(const Words& options, const std::string& text, ToolSetup setup = {}) {
    for (const char* name : {"pid", "told"}) ::unlink(path_of(name).c_str());
    Words all = options;
    all.insert(all.end(), {"--url", proxy_.url()});
    auto tool = std::make_unique<Tool>(run_arguments(all, {"sh", "-c", text}), with_server(std::move(setup)));
    child_ = pid_in("pid");
    return tool;
  }
  // Makes the server unreachable for the tool, and returns the time at which the lease expires on the server.
  Deadline cut_off() {
    proxy_.refuse();
    proxy_.cut_all();
    if (!proxy_.settled()) throw std::runtime_error("the server does not close its connections");
    const Deadline before = LeaseClock::now();
    return before + Millis(raw_.pttl("nightly"));
  }
  // Runs a command that exits with 3 just after the server has become unreachable.
  std::unique_ptr<Tool> end_command_while_cut_off(const Words& options) {
    auto tool = through_proxy(options, "echo $$ > $D/pid; while ! test -e $D/end; do sleep 0.02; done; exit 3");
    if (child_ == 0) throw std::runtime_error("the command was not started: " + tool->err());
    cut_off();
    std::ofstream(path_of("end")) << "";
    return tool;
  }
  Deadline death_of_child() const {
    if (!eventually([&] { return is_gone(child_); }, Millis(30'000))) return Deadline::max();
    return LeaseClock::now();
  }

  FaultProxy proxy_{server_.unix_url()};
  pid_t child_{0};
};

TEST_F(ToolRunLost, CommandIsSignalledEarlyAndKilledBeforeNextGrant) {
  expect_on_time(3s, [&](Millis ttl) -> std::string {
    const Millis grace = 1s, margin = ttl / 100 + 2ms;
    proxy_.refuse(false);
    raw_.flushall();
    auto tool = through_proxy({"--ttl", std::to_string(ttl.count()) + "ms", "--grace", "1s"},
                              std::string("trap 'echo $$ > $D/told' TERM; ") + for_ever);
    if (child_ == 0) return "no child";
    const Deadline end = cut_off();
    if (pid_in("told", ttl + 10s) == 0) return "never told";
    const Deadline signalled = LeaseClock::now();
    const Deadline died = death_of_child();
    const auto result = tool->wait();
    // The tool kills the command one safety margin before the lease expires. The checks allow some slack, because PTTL
    // is rounded to a millisecond, and the shell runs its trap only after the current sleep.
    const Deadline earliest = end - 2 * margin;
    if (died > end + 1ms) return "it died after the server's end";
    if (died < earliest || signalled < earliest - grace) return "a signal came early";
    if (signalled > earliest - grace + 4 * margin) return "SIGTERM came late";
    EXPECT_EQ(result.exit, 79);
    EXPECT_NE(result.err.find("was sent SIGTERM"), std::string::npos) << result.err;
    EXPECT_NE(result.err.find("was killed (SIGKILL): renewals are failing"), std::string::npos) << result.err;
    EXPECT_NE(result.err.find("exit code 137"), std::string::npos) << result.err;
    return {};
  });
}

TEST_F(ToolRunLost, TheLargerOfGraceAndStopBeforeCounts) {
  auto tool = through_proxy({"--ttl", "6s", "--grace", "100ms", "--stop-before", "3s"},
                            std::string("trap 'echo $$ > $D/told; exit 0' TERM; ") + for_ever);
  ASSERT_GT(child_, 0);
  const Deadline end = cut_off();
  ASSERT_GT(pid_in("told"), 0);
  EXPECT_GT(end - LeaseClock::now(), 1s);
  EXPECT_EQ(tool->wait().exit, 79);
}

TEST_F(ToolRunLost, LossIsReportedEvenIfCommandExitsCleanly) {
  auto tool = through_proxy({"--ttl", "6s", "--grace", "3s"},
                            std::string("trap 'echo $$ > $D/told; exit 0' TERM; ") + for_ever);
  ASSERT_GT(child_, 0);
  cut_off();
  const auto result = tool->wait();
  EXPECT_EQ(result.exit, 79);
  EXPECT_TRUE(file_exists("told"));
  EXPECT_NE(result.err.find("was sent SIGTERM"), std::string::npos) << result.err;
  EXPECT_EQ(result.err.find("SIGKILL"), std::string::npos) << result.err;
  EXPECT_NE(result.err.find("exit code 0"), std::string::npos) << result.err;
}

TEST_F(ToolRunLost, ShortOutageIsNotReported) {
  auto tool = through_proxy({"--ttl", "6s", "--grace", "100ms"},
                            "echo $$ > $D/pid; while ! test -e $D/end; do sleep 0.02; done; exit 3");
  ASSERT_GT(child_, 0);
  cut_off();
  ::usleep(2'500'000);  // long enough for the renewal at 2 s to fail
  proxy_.refuse(false);
  ASSERT_TRUE(is_renewed());
  std::ofstream(path_of("end")) << "";
  const auto result = tool->wait();
  EXPECT_EQ(result.exit, 3);
  EXPECT_EQ(result.err, "");
}

TEST_F(ToolRunLost, PausedServerCausesLoss) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "3s"}), std::string("trap '' TERM; ") + for_ever);
  server_.pause();
  EXPECT_TRUE(eventually([&] { return is_gone(child); }, 10s));
  const auto result = tool.wait();
  server_.resume();
  EXPECT_EQ(result.exit, 79) << result.err;
}

TEST_F(ToolRunLost, StoppedCommandIsContinuedToReceiveSigterm) {
  auto tool = through_proxy({"--ttl", "6s", "--grace", "3s"},
                            std::string("trap 'echo $$ > $D/told; exit 0' TERM; ") + for_ever);
  ASSERT_GT(child_, 0);
  ::kill(child_, SIGSTOP);
  cut_off();
  EXPECT_EQ(tool->wait().exit, 79);
  EXPECT_TRUE(file_exists("told"));
}

TEST_F(ToolRunLost, TheWholeGroupIsKilled) {
  auto tool = through_proxy({"--ttl", "3s"}, std::string("trap '' TERM; (trap '' TERM; while :; do sleep 1; done) &"
                                                         "echo $! > $D/helper; ") +
                                                 for_ever);
  ASSERT_GT(child_, 0);
  const pid_t helper = pid_in("helper");
  cut_off();
  EXPECT_EQ(tool->wait().exit, 79);
  EXPECT_TRUE(is_gone(helper));
}

TEST_F(ToolRunLost, LeaseFoundGoneDuringGraceKillsCommandImmediately) {
  auto tool =
      through_proxy({"--ttl", "60s", "--grace", "25s"}, std::string("trap 'echo $$ > $D/told' TERM; ") + for_ever);
  ASSERT_GT(child_, 0);
  proxy_.refuse();
  proxy_.cut_all();
  ASSERT_GT(pid_in("told", Millis(60'000)), 0);
  raw_.del("nightly");
  proxy_.refuse(false);
  const Deadline back = LeaseClock::now();
  EXPECT_LE(death_of_child() - back, 15s);  // well before the grace period of 25 s ends
  const auto result = tool->wait();
  EXPECT_EQ(result.exit, 79);
  EXPECT_NE(result.err.find("(SIGKILL): the key is gone"), std::string::npos) << result.err;
}

TEST_F(ToolRunLost, ACommandThatLeftItsOwnGroupIsKilledAllTheSame) {
  REDLEASE_RUNNING(
      tool, (Words{"--ttl", "3s"}),
      "exec perl -e 'if (!($c = fork)) { setpgrp(0, 0); sleep 5; exit } select(undef, undef, undef, 0.2);"
      " setpgrp(0, $c); $SIG{TERM} = q(IGNORE); open F, qq(>$ENV{D}/pid); print F qq($$\\n); close F; sleep 60'");
  EXPECT_NE(::getpgid(child), child);
  raw_.del("nightly");
  EXPECT_EQ(tool.wait(Millis(20'000)).exit, 79);
  EXPECT_TRUE(is_gone(child));
}

TEST_F(ToolRunLost, ACommandThatJoinedTheGroupOfTheToolIsKilledToo) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "3s"}),
                   "exec perl -e 'setpgrp(0, getpgrp(getppid())); $SIG{TERM} = q(IGNORE);"
                   " open F, qq(>$ENV{D}/pid); print F qq($$\\n); close F; sleep 60'");
  EXPECT_EQ(::getpgid(child), ::getpgid(tool.pid()));
  raw_.del("nightly");
  EXPECT_EQ(tool.wait(Millis(20'000)).exit, 79);
  EXPECT_TRUE(is_gone(child));
}

TEST_F(ToolRunLost, TakenLeaseKillsCommandAtNextRenewal) {
  for (const bool taken : {true, false}) {
    ::unlink(path_of("pid").c_str());
    raw_.del("nightly");
    REDLEASE_RUNNING(tool, (Words{"--ttl", "4s", "--grace", "500ms"}),
                     std::string("trap 'echo > $D/told' TERM; ") + for_ever);
    if (taken) {
      raw_.set("nightly", "someone");
    } else {
      EXPECT_EQ(run_tool({"break", "nightly", "--yes"}, with_server({})).exit, 0);
    }
    const auto result = tool.wait();
    EXPECT_EQ(result.exit, 79);
    EXPECT_NE(result.err.find(taken ? "(SIGKILL): another client holds it now" : "(SIGKILL): the key is gone"),
              std::string::npos)
        << result.err;
    EXPECT_TRUE(is_gone(child));
    EXPECT_EQ(raw_.get("nightly").value_or("none"), taken ? "someone" : "none");
  }
  // The command got no SIGTERM. Another client may hold the lease already, so there is no time for cleaning up.
  EXPECT_FALSE(file_exists("told"));
}

TEST_F(ToolRunLost, ALossThatIsSeenOnlyAtTheEndIsALoss) {
  const auto result = script("redis-cli -s $D/redis.sock del nightly > /dev/null; exit 0", {"--ttl", "10m"});
  EXPECT_EQ(result.exit, 79);
  EXPECT_NE(result.err.find("was lost while the command ran"), std::string::npos) << result.err;
}

TEST_F(ToolRunLost, FailedReleaseDoesNotFailCommand) {
  auto tool = end_command_while_cut_off({"--ttl", "10m", "--op-timeout", "1s"});
  ASSERT_TRUE(is_repeating_release(*tool)) << tool->err();
  tool->signal(SIGTERM);
  const auto result = tool->wait(15s);
  EXPECT_EQ(result.exit, 3);
  EXPECT_NE(result.err.find("could not be released"), std::string::npos) << result.err;
}

TEST_F(ToolRunLost, ReleaseIsRepeatedUntilTheServerIsBack) {
  auto tool = end_command_while_cut_off({"--ttl", "10m", "--op-timeout", "1s", "--also", "second"});
  EXPECT_TRUE(is_repeating_release(*tool)) << tool->err();
  // Keep the server unreachable for longer than one op_timeout. The Client's destructor alone retries only for that
  // long, so this shows that the tool itself waits for the retries.
  std::this_thread::sleep_for(1'500ms);
  proxy_.refuse(false);
  const auto result = tool->wait();
  EXPECT_EQ(result.exit, 3);
  EXPECT_EQ(result.err.find("could not be released"), std::string::npos) << result.err;
  EXPECT_FALSE(raw_.exists("nightly"));
  EXPECT_FALSE(raw_.exists("second"));
}

TEST_F(ToolRunLost, ReleaseIsGivenUpWhenTheLeaseHasExpired) {
  auto tool = end_command_while_cut_off({"--ttl", "3s", "--grace", "100ms"});
  const auto result = tool->wait(20s);
  // On a machine that stalls, the lease may be lost before the command has ended.
  EXPECT_TRUE(result.exit == 3 || result.exit == 79) << result.exit << ": " << result.err;
}

TEST_F(ToolRunLost, SignalEndsTheRetriesOfAJob) {
  auto tool = end_command_while_cut_off({"--ttl", "10m", "--op-timeout", "1s", "--period-id", "1"});
  ASSERT_LT(death_of_child(), Deadline::max());
  tool->signal(SIGTERM);
  const auto result = tool->wait(15s);
  EXPECT_EQ(result.exit, 3);
  EXPECT_NE(result.err.find("could not be released"), std::string::npos) << result.err;
}

TEST_F(ToolRunLost, MaxHoldEndsTheCommandAndTheLeaseIsHeldUntilItHasEnded) {
  const Stopwatch watch;
  Tool tool(run_arguments({"--ttl", "30s", "--grace", "3s", "--max-hold", "2s"},
                          {"sh", "-c", "trap 'echo $$ > $D/told' TERM; while :; do sleep 0.02; done"}),
            with_server({}));
  ASSERT_GT(pid_in("told"), 0);
  EXPECT_TRUE(raw_.exists("nightly"));
  EXPECT_GE(watch.elapsed_ms(), Millis(1'900));
  const auto result = tool.wait();
  EXPECT_GE(watch.elapsed_ms(), Millis(4'900));
  EXPECT_EQ(result.exit, 79);
  EXPECT_NE(result.err.find("--max-hold"), std::string::npos) << result.err;
  EXPECT_FALSE(raw_.exists("nightly"));
}

// Without the option, the first renewal would come after 20 minutes.
TEST_F(ToolRunLost, RenewIntervalEndsTheCommandSoonAfterAFlush) {
  const auto tool = through_proxy({"--ttl", "1h", "--renew-interval", "100ms"}, for_ever);
  ASSERT_GT(child_, 0);
  raw_.flushall();
  const auto result = tool->wait(30s);
  EXPECT_EQ(result.exit, 79);
  EXPECT_NE(result.err.find("the key is gone"), std::string::npos) << result.err;
}

TEST_F(ToolRunLost, BlockedStderrDoesNotPreventKill) {
  int ends[2];
  ASSERT_EQ(::pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
  const std::string block(1 << 16, 'x');
  while (::write(ends[1], block.data(), block.size()) > 0) {
  }
  ::fcntl(ends[1], F_SETFL, 0);
  auto tool = through_proxy({"--ttl", "3s", "--quiet"}, std::string("trap '' TERM; exec 2> /dev/null; ") + for_ever,
                            {.before_exec = [&] { ::dup2(ends[1], 2); }});
  ASSERT_GT(child_, 0);
  cut_off();
  EXPECT_TRUE(eventually([&] { return is_gone(child_); }, 10s));
  ::close(ends[0]);
  ::close(ends[1]);
  EXPECT_EQ(tool->wait().exit, 79);
}

}  // namespace
}  // namespace redlease
