// Tests LeaseOptions::progress_timeout and Guard::report_progress(). Work that hangs must lose its lease, and work that
// reports progress must keep it.
#include <atomic>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/each_backend.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease::each_backend {
namespace {

using testing_support::outcome_of;

constexpr Millis ttl{3s}, timeout{10s};
const LeaseOptions watched{.ttl = ttl, .progress_timeout = timeout};

void work_for(const Guard& guard, Millis duration) {
  for (const auto end = sim::now() + duration; sim::now() < end; sleep_for(timeout - 100ms)) guard.report_progress();
  guard.report_progress();
}

// Reports no further progress, and expects the guard to lose its lease after the progress timeout and within one more
// ttl. Call this right after the last report.
void expect_lost_by_hang(const Guard& guard) {
  const std::stop_token stop = guard.stop_token();
  sleep_for(timeout + ttl / 2);
  EXPECT_TRUE(guard.held()) << "it was renewed until the timeout";
  sleep_for(ttl / 2);
  EXPECT_EQ(guard.loss(), LossCause::no_progress);
  EXPECT_TRUE(stop.stop_requested());
}

using Progress = EachBackend;
INSTANTIATE_TEST_SUITE_P(, Progress, all_backends, backend_name);

TEST_P(Progress, WorkThatHangsLosesItsLeaseWithinTheTimeoutAndOneTtl) {
  std::vector<LossCause> causes;
  LeaseOptions options = watched;
  options.on_lost = [&](LossCause cause) { causes.push_back(cause); };
  const LeaseGuard guard{client, "job", options};
  work_for(guard, 20 * timeout);
  expect_lost_by_hang(guard);
  EXPECT_FALSE(info("job").held);
  EXPECT_EQ(causes, std::vector{LossCause::no_progress});
  EXPECT_EQ(metrics->snapshot().lost_by_no_progress, 1U);
  EXPECT_EQ(metrics->snapshot().lost_by_deadline + metrics->snapshot().renew_failed, 0U);
  EXPECT_TRUE(contains(thrown_by<LeaseLost>([&] { guard.ensure_held(); }).what(), "report_progress()"));

  guard.report_progress();
  sleep_for(ttl);
  EXPECT_FALSE(guard.held() || info("job").held) << "no report revives a lost lease";
}

TEST_P(Progress, TimeRunsFromTheAcquireOfEachKindOfGuard) {
  std::vector<Target<Guard>> targets{Target<Guard>("a"), multi_lease("a", "b", "c")};
  if (GetParam() != "quorum") targets.insert(targets.end(), {shared_lease("a"), semaphore("a", {.limit = 2})});
  for (const Target<Guard>& target : targets) {
    expect_lost_by_hang(client.acquire(target, watched));
    const Guard reporting = client.acquire(target, {.ttl = ttl, .wait = 1s, .progress_timeout = timeout});
    work_for(reporting, 3 * timeout);
    expect_lost_by_hang(reporting);
    for (const Guard::Grant& grant : reporting.grants()) EXPECT_EQ(grant.loss, LossCause::no_progress);
    sleep_for(1s);
  }
}

TEST_P(Progress, LateReportSavesTheLeaseUntilItsDeadline) {
  const LeaseGuard guard{client, "job", watched};
  sleep_for(timeout);
  const Deadline deadline = guard.deadline();
  sleep_for(deadline - LeaseClock::now() - ttl / 10);
  EXPECT_EQ(guard.deadline(), deadline) << "no renewal is sent, and no deadline is shortened";
  work_for(guard, 3 * timeout);
  EXPECT_TRUE(guard.held());
}

TEST_P(Progress, WaitForALaterNameDoesNotCount) {
  for (const auto& names : {multi_lease("a", "b"), multi_lease("x", "y", "z")}) {
    auto holder = other.acquire<Lease>(names.keys().back(), {.ttl = 5 * timeout});
    const auto acquired_before = metrics->snapshot().acquired;
    const auto all = client.acquire(names, {.ttl = ttl, .wait = 1h, .progress_timeout = timeout});
    EXPECT_EQ(metrics->snapshot().acquired - acquired_before, names.keys().size()) << "no name was acquired twice";
    expect_lost_by_hang(all);
    for (const Guard::Grant& grant : all.grants()) EXPECT_EQ(grant.loss, LossCause::no_progress) << grant.full_key;
  }
}

TEST_P(Progress, TimeRunsFromTheTakeOver) {
  auto lease = client.acquire<Lease>("job", {.ttl = ttl});
  for (int step = 0; step < 30; ++step) {
    sleep_for(1s);
    ASSERT_EQ(lease.renew(), RenewOutcome::renewed);
  }
  expect_lost_by_hang(LeaseGuard(client, std::move(lease), watched));
}

TEST_P(Progress, HungLeaderIsReplacedAndStandsAgainIfItRecovers) {
  std::string history;
  std::atomic<bool> hangs{false};
  const auto candidate = [&](const Client& of, char name) {
    return start([&, name] {
      run_as_leader(of, "leader", watched, {}, [&](const LeaseGuard& lease) {
        history += name;
        if (history.size() == 3) return;
        for (int step = 0; step < 300 && lease.held(); ++step) {
          lease.report_progress();
          sleep_for(name == 'a' && hangs ? 1min : 1s);
        }
      });
    });
  };
  const auto a = candidate(client, 'a');
  const auto b = candidate(other, 'b');
  sleep_for(20 * timeout);
  EXPECT_EQ(history, "a");
  hangs = true;
  sleep_for(1s + timeout + ttl + 300ms);
  EXPECT_EQ(history, "ab");
  sleep_for(10min);
  EXPECT_EQ(history, "aba");
}

using ProgressAtServer = OneServer;

TEST_F(ProgressAtServer, WithoutTheOptionNoReportIsNeeded) {
  LeaseGuard guard{client, "job", {.ttl = ttl}};
  guard.report_progress();
  sleep_for(1h);
  EXPECT_TRUE(guard.held());
  const LeaseGuard moved = std::move(guard);
  guard.report_progress();  // NOLINT(bugprone-use-after-move): this must do nothing
}

TEST_F(ProgressAtServer, MaxHoldEndsWorkThatReportsAndTheTimeoutWorkThatHangs) {
  const LeaseOptions both{.ttl = ttl, .max_hold = 1min, .progress_timeout = timeout};
  const LeaseGuard reporting{client, "a", both};
  work_for(reporting, 70s);
  EXPECT_EQ(reporting.loss(), LossCause::max_hold);
  expect_lost_by_hang(LeaseGuard(client, "b", both));
}

// While the Renewer withholds a renewal, it looks for new reports every twentieth of the ttl, here every 30 s. A report
// must count even if its timeout of 10 s has run out again by the next look. Early renewals would see it in time, so
// half of the guards have none.
TEST_F(ProgressAtServer, NoReportIsOverlookedHoweverShortTheTimeout) {
  std::vector<LeaseGuard> guards;
  guards.reserve(40);
  for (int i = 0; i < 40; ++i) {
    LeaseOptions options{.ttl = 10min, .progress_timeout = 10s};
    if (i % 2 == 0) options.renew_interval = 200s;
    guards.push_back(client.acquire(std::to_string(i), options));
  }
  for (int report = 0; report < 30; ++report) {
    sleep_for(2min);
    for (const LeaseGuard& guard : guards) guard.report_progress();
  }
  for (const LeaseGuard& guard : guards) EXPECT_TRUE(guard.held());

  sleep_for(10min + 30s);
  for (const LeaseGuard& guard : guards) EXPECT_EQ(guard.loss(), LossCause::no_progress);
}

TEST_F(ProgressAtServer, WaitOfASecondAcquireCountsAndSoBreaksADeadlock) {
  const LeaseGuard outer{client, "job", watched};
  EXPECT_EQ(outcome_of(client.try_acquire("job", {.wait = 1min})), AcquireOutcome::acquired);
  EXPECT_EQ(outer.loss(), LossCause::no_progress);
}

TEST_F(ProgressAtServer, OutageIsNotBlamedOnWorkThatReports) {
  const LeaseGuard guard{client, "job", watched};
  sleep_for(timeout + ttl / 2);  // By now the Renewer has withheld a renewal for lack of progress.
  guard.report_progress();
  servers.primary().kill();
  sleep_for(ttl);
  EXPECT_EQ(guard.loss(), LossCause::deadline);
}

TEST_F(ProgressAtServer, DeadlineOfALongLeaseThatIsTakenOverIsNotShortened) {
  const LeaseGuard guard{client, client.acquire<Lease>("job", {.ttl = 10min}), watched};
  sleep_for(9min);
  EXPECT_TRUE(guard.held());
  sleep_for(1min);
  EXPECT_EQ(guard.loss(), LossCause::no_progress);
}

TEST_F(ProgressAtServer, JobIsWatchedOnlyWhileItsWorkRuns) {
  const OnceOptions twice{.period_id = "1", .attempts = 2, .retry_delay = 10min};
  EXPECT_EQ(run_once(client, "job", twice, watched, [] { return 7; }).outcome, OnceOutcome::failed);
  const auto hang = [](const LeaseGuard& guard) { expect_lost_by_hang(guard); };
  const OnceResult second = run_once(client, "job", twice, watched, hang);
  EXPECT_EQ(second.outcome, OnceOutcome::lost);
  EXPECT_EQ(second.last_run.value().attempt, 2U) << "the lease has outlasted the retry_delay";
}

TEST_F(ProgressAtServer, TimeOfAnAsynchronousGuardRunsFromItsDelivery) {
  testing_support::AsyncCaller caller(client);
  expect_lost_by_hang(caller.hold("a", watched));

  std::optional<AsyncResult> pending;
  caller.leases->try_acquire("b", {.ttl = 1min, .progress_timeout = 1s}, testing_support::into(pending));
  sleep_for(50s);  // The program's event loop does not run meanwhile, so the guard is not delivered.
  const AsyncGuard guard = *caller.loop.await(pending);
  EXPECT_GT(guard.deadline(), LeaseClock::now() + 30s) << "it was renewed meanwhile";
  sleep_for(1min + 1s);
  EXPECT_EQ(guard.loss(), LossCause::no_progress);
}

TEST_F(ProgressAtServer, OptionIsRefusedWhereItCouldNotWork) {
  const auto refusal = [](const std::function<void()>& call) { return thrown_by<std::invalid_argument>(call); };
  EXPECT_TRUE(
      contains(refusal([&] { (void)client.acquire<Lease>("job", watched); }).what(), "progress_timeout needs a guard"));
  EXPECT_TRUE(contains(refusal([&] { (void)client.acquire("job", {.renew = false, .progress_timeout = 1s}); }).what(),
                       "renew = false"));
  EXPECT_TRUE(
      contains(refusal([&] { (void)client.acquire("job", {.progress_timeout = 0s}); }).what(), "must be positive"));
  EXPECT_EQ(outcome_of(client.try_acquire("job", {.progress_timeout = forever})), AcquireOutcome::acquired);
}

TEST(ProgressWithManualClock, StepsWithoutAReportEndTheLease) {
  ManualClock clock;
  const Client client("memory:", {.clock = &clock});
  const LeaseGuard guard{client, "job", {.ttl = 30s, .progress_timeout = 1min}};
  for (int step = 0; step < 100; ++step) {
    guard.report_progress();
    clock.advance(15s);
  }
  for (int step = 0; step < 4; ++step) clock.advance(15s);
  EXPECT_TRUE(guard.held());
  clock.advance(15s);
  EXPECT_EQ(guard.loss(), LossCause::no_progress);
}

// Two threads report progress, and the first is delayed after it has read the clock.
TEST(ProgressFromTwoThreads, DelayedReportDoesNotUndoALaterOne) {
  struct : Clock {
    Deadline now() const noexcept override {
      const Deadline time = LeaseClock::now();
      if (std::this_thread::get_id() == delayed_thread) sleep_for(9s);
      return time;
    }
    std::thread::id delayed_thread;
  } clock;
  const Client client("memory:", {.clock = &clock});
  const LeaseGuard guard{client, "job", watched};
  const std::jthread delayed([&] {
    clock.delayed_thread = std::this_thread::get_id();
    guard.report_progress();
  });
  sleep_for(8s);
  guard.report_progress();
  expect_lost_by_hang(guard);
}

}  // namespace
}  // namespace redlease::each_backend
