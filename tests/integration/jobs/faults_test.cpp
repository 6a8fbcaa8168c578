// Tests run_once() when a run hangs, fails or is stopped, and when the server hangs or loses its data.
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "framework/fixtures/each_backend.hpp"
#include "redlease/detail/lease/once_run.hpp"

namespace redlease::each_backend {
namespace {

using enum OnceOutcome;
using ::testing::IsSubstring;

const OnceOptions today{.period_id = "2027-03-28"}, tomorrow{.period_id = "2027-03-29"};

int succeed(const LeaseGuard&, const RunRecord&) { return 0; }
int fail(const LeaseGuard&, const RunRecord&) { return 7; }
int work_until_stopped(const LeaseGuard& guard, const RunRecord&) {
  while (!guard.stop_token().stop_requested()) sleep_for(1s);
  return 0;
}

// Starts a run of "job" on another thread. The run lasts until that thread is asked to stop, as its destructor does, or
// until the lease is lost.
std::jthread start_run(const Client& client, const OnceOptions& options, const LeaseOptions& lease = {}) {
  std::jthread thread(
      [=](const std::stop_token& stop) { (void)run_once(client, "job", options, lease, work_until_stopped, stop); });
  sleep_for(50ms);
  return thread;
}

using Jobs = EachBackend;
INSTANTIATE_TEST_SUITE_P(, Jobs, backends_with_queue, backend_name);

TEST_P(Jobs, EarlierPeriodThatStillRunsIsAnOverrun) {
  const auto hung = start_run(other, today);
  EXPECT_EQ(run_once(client, "job", today, {.wait = 3s}, succeed).outcome, busy);
  for (const Millis wait : {Millis(0), Millis(10min)}) {
    const auto begin = sim::now();
    const OnceResult result = run_once(client, "job", tomorrow, {.wait = wait}, succeed);
    EXPECT_EQ(result.outcome, overrun);
    EXPECT_EQ(std::chrono::round<std::chrono::seconds>(sim::now() - begin), wait);
    EXPECT_PRED_FORMAT2(IsSubstring,
                        fmt::format("period 2027-03-28 is still running, for {}; 2027-03-29 was not started",
                                    wait == 0ms ? "3 s" : "10 min"),
                        result.message);
  }
}

TEST_P(Jobs, RecordIsKeptForEverIfAnyCallerSaysSo) {
  const OnceOptions briefly{.period_id = "migrate", .retention = 1min};
  const OnceOptions for_ever{.period_id = "migrate", .retention = forever};
  EXPECT_EQ(run_once(client, "new", for_ever, succeed).outcome, succeeded);
  for (const char* job : {"old", "other"}) EXPECT_EQ(run_once(client, job, briefly, succeed).outcome, succeeded);
  EXPECT_EQ(run_once(client, "old", for_ever, succeed).outcome, succeeded_earlier);

  sleep_for(2min);
  for (const char* job : {"new", "old"}) EXPECT_EQ(run_once(client, job, briefly, succeed).outcome, succeeded_earlier);
  EXPECT_FALSE(last_run(client, "other").value());
  EXPECT_TRUE(validate(OnceOptions{.period = 1h, .retention = forever})) << "periods of a length come and go";
}

TEST_P(Jobs, SkippedCallRenewsTheRecordOfAnId) {
  const OnceOptions migration{.period_id = "schema-v2", .retention = 1min};
  const OnceOptions earlier{.period_id = "schema-v1", .retention = 1min};
  EXPECT_EQ(run_once(client, "job", migration, succeed).outcome, succeeded);
  for (int i = 0; i < 2; ++i) {
    sleep_for(40s);
    EXPECT_EQ(run_once(client, "job", migration, succeed).outcome, succeeded_earlier);
    sleep_for(40s);
    EXPECT_EQ(run_once(client, "job", earlier, succeed).outcome, superseded);
  }

  // A shorter retention takes nothing away, and merely looking at the record adds nothing.
  EXPECT_EQ(run_once(client, "job", {.period_id = "schema-v2", .retention = 1s}, succeed).outcome, succeeded_earlier);
  sleep_for(40s);
  EXPECT_TRUE(last_run(client, "job").value());
  sleep_for(40s);
  EXPECT_FALSE(last_run(client, "job").value());
}

TEST_P(Jobs, OverrunThatEndsDuringTheWaitIsNone) {
  auto slow = start_run(other, today);
  auto waiter =
      start([&] { EXPECT_EQ(run_once(client, "job", tomorrow, {.wait = 1min}, succeed).outcome, succeeded); });
  sleep_for(20s);
  slow.request_stop();
}

TEST_P(Jobs, WaiterKeepsItsPlaceInTheQueue) {
  LeaseGuard holder(other, "job");
  std::vector<std::string> turns;
  const auto work = [&](const LeaseGuard&, const RunRecord&) {
    turns.emplace_back("job");
    return 0;
  };
  auto job = start([&] { EXPECT_EQ(run_once(client, "job", today, {.wait = 1h}, work).outcome, succeeded); });
  auto later = start([&] {
    const LeaseGuard guard(other, "job", {.wait = 1h});
    turns.emplace_back("later caller");
  });
  sleep_for(1min);
  holder.release();
  job.join();
  later.join();
  EXPECT_EQ(turns, (std::vector<std::string>{"job", "later caller"}));
}

TEST_P(Jobs, WaiterLearnsTheResultWithoutGettingTheLease) {
  const LeaseGuard winner(other, "job");
  detail::OnceRun run(other, "job", today, {});
  ASSERT_TRUE(run.begin(winner));
  auto waiter =
      start([&] { EXPECT_EQ(run_once(client, "job", today, {.wait = 1h}, succeed).outcome, succeeded_earlier); });
  sleep_for(1min);
  run.finish(winner, 0);
  const auto finished = sim::now();
  waiter.join();
  EXPECT_LT(sim::now() - finished, 5s);
  EXPECT_EQ(info("job").waiters, 0U);
}

TEST_P(Jobs, StopEndsTheWaitAtOnce) {
  const LeaseGuard holder(other, "job");
  std::stop_source shutdown;
  auto waiter = start([&] {
    EXPECT_EQ(run_once(client, "job", today, {.wait = 1h}, succeed, shutdown.get_token()).error, Errc::cancelled);
  });
  sleep_for(8s);
  const auto stopped = sim::now();
  shutdown.request_stop();
  waiter.join();
  EXPECT_LT(sim::now() - stopped, 100ms);
}

TEST_P(Jobs, AttemptsKeepTheirDelay) {
  std::vector<sim::Duration> starts;
  const auto work = [&](const LeaseGuard&, const RunRecord&) {
    starts.push_back(sim::now());
    sleep_for(1s);
    return 7;
  };
  const OnceOptions thrice{.period_id = "1", .attempts = 3};
  std::vector<std::jthread> machines;
  for (int i = 0; i < 3; ++i)
    machines.push_back(start([&] { EXPECT_EQ(run_once(client, "job", thrice, {.wait = 1h}, work).outcome, failed); }));
  machines.clear();
  ASSERT_EQ(starts.size(), 3U);
  for (const std::size_t i : {1U, 2U})
    EXPECT_EQ(std::chrono::round<std::chrono::seconds>(starts[i] - starts[i - 1]), 11s);

  sleep_for(4s);
  const auto begin = sim::now();
  EXPECT_EQ(run_once(client, "job", {.period_id = "1", .attempts = 4, .retry_delay = 6s}, work).outcome, failed);
  EXPECT_EQ(std::chrono::round<std::chrono::seconds>(starts.back() - begin), 2s) << "it counts from the failure";
}

TEST_P(Jobs, StopEndsTheDelayAndUsesUpNoAttempt) {
  const OnceOptions twice{.period_id = "1", .attempts = 2, .retry_delay = 1h};
  EXPECT_EQ(run_once(client, "job", twice, fail).outcome, failed);
  const auto begin = sim::now();
  (void)start_run(client, twice);
  EXPECT_LT(sim::now() - begin, 1s);
  EXPECT_EQ(last_run(client, "job").value().value().attempt, 1U);
}

TEST_P(Jobs, WorkThatWasToldToStopIsInterruptedThoughItReturnsZero) {
  std::stop_source shutdown;
  auto run = start([&] {
    const OnceResult result = run_once(client, "job", today, {}, work_until_stopped, shutdown.get_token());
    EXPECT_EQ(result.outcome, lost);
    EXPECT_EQ(result.error, Errc::cancelled);
  });
  shutdown.request_stop();
  run.join();
  EXPECT_EQ(run_once(client, "job", today, succeed).outcome, interrupted_earlier);
}

TEST_P(Jobs, RunLearnsThePreviousSuccessAndIsCounted) {
  const auto previous_success = [&](const char* period, int exit_code) {
    const auto work = [&](const LeaseGuard&, const RunRecord&) { return exit_code; };
    return run_once(client, "job", {.period_id = period}, work).last_run.value().previous_success;
  };
  EXPECT_EQ(previous_success("-", 0), "");
  EXPECT_EQ(previous_success("2", 7), "-");
  (void)start_run(client, {.period_id = "3"});
  EXPECT_EQ(previous_success("4", 0), "-");
  EXPECT_EQ(previous_success("5", 7), "4");
  EXPECT_EQ(previous_success("6", 7), "4");
  EXPECT_EQ(previous_success("6", 0), "4") << "this call is skipped";
  for (const char* line :
       {R"(redlease_job_runs_total{result="succeeded"} 2)", R"(redlease_job_runs_total{result="failed"} 3)",
        R"(redlease_job_runs_total{result="interrupted"} 1)"})
    EXPECT_PRED_FORMAT2(IsSubstring, line, metrics->to_prometheus());
}

TEST_P(Jobs, StopDoesNotKeepTheResultFromBeingSent) {
  const LeaseGuard guard(client, "job");
  detail::OnceRun run(client, "job", today, {});
  ASSERT_TRUE(run.begin(guard));
  std::stop_source shutdown;
  shutdown.request_stop();
  run.finish(guard, 0, shutdown.get_token());
  EXPECT_EQ(last_run(other, "job").value().value().state, RunState::succeeded);
}

TEST(JobRecords, RunThatHangsOutlastsTheRetention) {
  const Client client("memory:");
  const OnceOptions every_minute{.period = 1min, .tolerance = 0ms, .retention = 10min};
  const auto hung = start_run(client, every_minute, {.ttl = 1h});
  sleep_for(2h);
  EXPECT_PRED_FORMAT2(IsSubstring, "is still running, for 2 h", run_once(client, "job", every_minute, succeed).message);
}

using JobFaults = OneServer;

TEST_F(JobFaults, ResultInDoubtKeepsItsReasonIfLaterTriesCannotConnect) {
  const OnceResult result = run_once(client, "job", today, [&] {
    servers.primary().host().pause();
    sim::after(50ms, [&] { servers.primary().kill(); });
  });
  EXPECT_EQ(result.error, Errc::unknown_outcome);
  EXPECT_PRED_FORMAT2(IsSubstring, "may have been executed", result.message);
}

TEST_F(JobFaults, WaiterCountsARunThatTheServerForgotAsInterrupted) {
  const auto first = start_run(other, today);
  auto waiter =
      start([&] { EXPECT_EQ(run_once(client, "job", today, {.wait = 1h}, succeed).outcome, interrupted_earlier); });
  auto repeater = start([&] {
    const auto begin = sim::now();
    const OnceResult result =
        run_once(client, "job", {.period_id = today.period_id, .attempts = 2}, {.wait = 1h}, succeed);
    EXPECT_EQ(result.outcome, succeeded);
    EXPECT_EQ(result.last_run.value().attempt, 2U);
    EXPECT_GE(sim::now() - begin, 30s) << "the first run may go on for its ttl";
  });
  servers.primary().restart(sim::Node::Data::lost);
}

// When cron starts a job on several machines at once, they all read the job's record before the winner has written its
// start there.
TEST_F(JobFaults, WaiterSeesAStartThatCameAfterItsFirstRead) {
  const LeaseGuard winner(other, "job");
  auto waiter =
      start([&] { EXPECT_EQ(run_once(client, "job", today, {.wait = 1h}, succeed).outcome, interrupted_earlier); });
  detail::OnceRun run(other, "job", today, {});
  EXPECT_TRUE(run.begin(winner));
  sleep_for(2s);
  servers.primary().restart(sim::Node::Data::lost);
  waiter.join();
}

TEST_F(JobFaults, WaiterSeesAStartAfterALongWaitBehindAnEarlierPeriod) {
  LeaseGuard winner(other, "job");
  detail::OnceRun earlier(other, "job", today, {});
  ASSERT_TRUE(earlier.begin(winner));
  auto waiter =
      start([&] { EXPECT_EQ(run_once(client, "job", tomorrow, {.wait = 1h}, succeed).outcome, interrupted_earlier); });
  sleep_for(20min);
  earlier.finish(winner, 0);
  detail::OnceRun run(other, "job", tomorrow, {});
  EXPECT_TRUE(run.begin(winner));
  sleep_for(5s);
  servers.primary().restart(sim::Node::Data::lost);
  waiter.join();
}

TEST_F(JobFaults, WaitersAtAFullServerLearnOfTheSuccess) {
  const auto wait_for_result = [&](Millis wait) {
    return start([&, wait] {
      const OnceResult result = run_once(client, "job", today, {.wait = wait}, succeed);
      EXPECT_EQ(result.outcome, succeeded_earlier) << "wait " << wait.count() << " ms: " << result.message;
    });
  };
  LeaseGuard winner(other, "job");
  const auto queued = wait_for_result(1h);
  detail::OnceRun run(other, "job", today, {});
  ASSERT_TRUE(run.begin(winner));
  servers.primary().redis().command({"CONFIG", "SET", "maxmemory", "1"});
  const auto never_queued = wait_for_result(1h);
  sleep_for(5s);
  // A waiter first rereads the job's record after a second. This wait is too short for that.
  const auto brief = wait_for_result(500ms);
  run.finish(winner, 0);
  winner.release();
}

TEST_F(JobFaults, StartThatWasTakenBackIsNoLossOfData) {
  LeaseGuard guard(other, "job");
  detail::OnceRun run(other, "job", today, {});
  ASSERT_TRUE(run.begin(guard));
  auto waiter = start([&] { EXPECT_EQ(run_once(client, "job", today, {.wait = 1h}, succeed).outcome, succeeded); });
  EXPECT_TRUE(run.cancel());
  EXPECT_FALSE(last_run(other, "job").value());
  EXPECT_FALSE(reset_last_run(other, "job").value());
  guard.release();
}

TEST_F(JobFaults, HangOfTheServerInterruptsTheRunAndKeepsTheWaiter) {
  const auto first = start_run(other, today);
  auto waiter =
      start([&] { EXPECT_EQ(run_once(client, "job", today, {.wait = 1h}, succeed).outcome, interrupted_earlier); });
  servers.primary().host().pause();
  sleep_for(1min);
  servers.primary().host().resume();
}

TEST_F(JobFaults, StepsSayWhatTheyWaitFor) {
  std::string said;
  const auto on_wait = [&](std::string_view what) { said += fmt::format("{}\n", what); };
  const OnceOptions options{.period = 1h, .attempts = 2};
  const auto into_the_hour = servers.primary().host().wall_time() % 1h;
  sleep_for(2h - into_the_hour - 1min);
  servers.primary().kill();
  const auto repair = start([&] {
    sleep_for(2s);
    servers.primary().restart(sim::Node::Data::kept);
  });
  detail::OnceRun run(client, "job", options, {});
  Millis wait = 10s;
  ASSERT_TRUE(run.prepare(wait, {}, on_wait));
  EXPECT_TRUE(said.starts_with("the server: ")) << said;
  EXPECT_TRUE(said.ends_with("period " + run.result().period + " to begin\n")) << said;
  EXPECT_EQ(run_once(other, "job", options, fail).outcome, failed);
  const LeaseGuard guard(client, "job");
  EXPECT_TRUE(run.begin(guard, {}, on_wait));
  EXPECT_PRED_FORMAT2(IsSubstring, "\nattempt 2 at ", said);
}

}  // namespace
}  // namespace redlease::each_backend
