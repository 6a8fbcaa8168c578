// Tests observers that block, as one does that logs to a full pipe. Such an observer delays calls, but must not make a
// guard lose its lease, unless the guard has a progress_timeout.
#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/each_backend.hpp"

namespace redlease::each_backend {
namespace {

// An observer that blocks once, at the first event of the given kind. It blocks for 5 s, which is several times the ttl
// that these tests use.
class BlocksOnce final : public Observer {
 public:
  explicit BlocksOnce(Event::Kind kind) : kind_(kind) {}

  void on_event(const Event& event) noexcept override {
    if (event.kind == kind_ && !has_blocked.exchange(true)) sleep_for(5s);
  }

  std::atomic<bool> has_blocked{false};

 private:
  const Event::Kind kind_;
};

using SlowObserver = EachBackend;
INSTANTIATE_TEST_SUITE_P(, SlowObserver, all_backends, backend_name);

TEST_P(SlowObserver, GuardIsHeldAfterItBlockedOnTheGrant) {
  const auto log = std::make_shared<BlocksOnce>(Event::Kind::acquired);
  const Client observed{url, {.quarantine = 0ms, .observer = log}};
  const LeaseGuard guard{observed, "report", {.ttl = 1s}};
  EXPECT_TRUE(log->has_blocked);
  EXPECT_TRUE(guard.held());
  EXPECT_TRUE(info("report").held);
}

TEST_P(SlowObserver, AllAsynchronousGuardsAreHeldAfterItBlockedOnTheFirstGrant) {
  const auto log = std::make_shared<BlocksOnce>(Event::Kind::acquired);
  testing_support::AsyncCaller caller(Client(url, {.quarantine = 0ms, .observer = log}));
  std::vector<std::optional<AsyncResult>> pending(10);
  for (std::size_t i = 0; i < pending.size(); ++i)
    caller.leases->try_acquire(fmt::format("order:{}", i), {.ttl = 1s}, {}, testing_support::into(pending[i]));
  for (std::optional<AsyncResult>& each : pending) {
    const AsyncResult result = caller.loop.await(each);
    ASSERT_TRUE(result) << result.error().detail;
    EXPECT_TRUE(result->held());
  }
  EXPECT_TRUE(log->has_blocked);
}

using SlowObserverAtOneServer = OneServer;

// A Client's first call delivers the event `connected` at its end, so the observer blocks when the lease has already
// been granted.
TEST_F(SlowObserverAtOneServer, GuardIsHeldAfterItBlockedOnTheConnection) {
  const auto log = std::make_shared<BlocksOnce>(Event::Kind::connected);
  const Client observed{url, {.observer = log}};
  const LeaseGuard guard{observed, "report", {.ttl = 1s}};
  EXPECT_TRUE(log->has_blocked);
  EXPECT_TRUE(guard.held());
}

TEST_F(SlowObserverAtOneServer, LossWhileItBlocksIsReportedAfterTheGrant) {
  const auto log = std::make_shared<BlocksOnce>(Event::Kind::acquired);
  const Client observed{url, {.observer = {log, metrics}}};
  const LeaseGuard guard{observed, "report", {.ttl = 1s, .max_hold = 2s}};
  EXPECT_EQ(guard.loss(), LossCause::max_hold);
  sleep_for(10ms);
  EXPECT_EQ(metrics->snapshot().lost_by_max_hold, 1U);
  EXPECT_EQ(metrics->snapshot().held, 0U);
}

TEST_F(SlowObserverAtOneServer, MetricsThatComeFirstShowTheLeaseWhileItBlocks) {
  const Client observed{url, {.observer = {metrics, std::make_shared<BlocksOnce>(Event::Kind::acquired)}}};
  const auto holder = start([&] { (void)observed.acquire("report"); });
  sleep_for(4s);
  EXPECT_GE(metrics->snapshot().oldest_held, 3s);
}

TEST_F(SlowObserverAtOneServer, AdoptedLeaseThatExpiredMeanwhileGivesNoGuard) {
  auto giver = other.acquire<Lease>("report");
  giver.abandon();
  const Client observed{url, {.observer = std::make_shared<BlocksOnce>(Event::Kind::renewed)}};
  EXPECT_THROW((void)LeaseGuard(observed, observed.adopt("report", giver.token()), {.ttl = 1s}), LeaseLost);
}

// A fixture whose observer blocks at the first event of a given kind for the name "b". It blocks for much longer than
// the progress_timeout and the ttl of the options `watched`, and then records which of "a" and "b" are still held.
class BlockedLog : public OneServer {
 protected:
  struct Log final : Observer {
    void on_event(const Event& event) noexcept override {
      const bool is_about_b = event.key == "b" || event.key.empty();
      if (event.kind != kind || !is_about_b || has_blocked.exchange(true)) return;
      sleep_for(8s);
      for (const char* name : {"a", "b"}) {
        if (test->info(name).held) held += name;
      }
    }
    BlockedLog* test{nullptr};
    Event::Kind kind{};
    std::atomic<bool> has_blocked{false};
    std::string held{"held: "};
  };

  Client client_that_blocks_at(Event::Kind kind) {
    log = std::make_shared<Log>();
    log->test = this;
    log->kind = kind;
    return Client(url, {.observer = log});
  }
  void expect_still_held(const std::string& names) {
    EXPECT_TRUE(log->has_blocked) << log->kind;
    EXPECT_EQ(log->held, "held: " + names) << log->kind;
  }

  const LeaseOptions watched{.ttl = 1s, .wait = 2s, .progress_timeout = 2s};
  std::shared_ptr<Log> log;
};

TEST_F(BlockedLog, WatchedGuardLosesItsLeaseBeforeTheAcquireReturns) {
  for (const Event::Kind kind : {Event::Kind::connected, Event::Kind::acquired, Event::Kind::wait_ended}) {
    const LeaseGuard guard{client_that_blocks_at(kind), "b", watched};
    expect_still_held("");
    EXPECT_EQ(guard.loss(), LossCause::no_progress);
  }
}

TEST_F(BlockedLog, WatchedAsynchronousGuardLosesItsLease) {
  testing_support::AsyncCaller caller(client_that_blocks_at(Event::Kind::acquired));
  std::optional<AsyncResult> pending;
  caller.leases->try_acquire("b", watched, testing_support::into(pending));
  const AsyncResult result = caller.loop.await(pending);
  EXPECT_FALSE(result);
  expect_still_held("");
}

TEST_F(BlockedLog, EarlierNameIsFreedWhileTheCallWaitsForALaterOne) {
  const LeaseGuard holder{other, "b"};
  for (const Event::Kind kind : {Event::Kind::wait_started, Event::Kind::busy, Event::Kind::wait_ended}) {
    const auto result = client_that_blocks_at(kind).try_acquire(multi_lease("a", "b"), watched);
    EXPECT_FALSE(result);
    expect_still_held("b");
  }
}

TEST_F(BlockedLog, WatchedJobLosesItsLeaseAfterItsWork) {
  const Client observed = client_that_blocks_at(Event::Kind::run_succeeded);
  (void)run_once(observed, "b", {.period_id = "1"}, watched, [] {});
  expect_still_held("");
}

TEST_F(BlockedLog, FinishedJobIsNotRunAgain) {
  const OnceOptions twice{.period_id = "1", .attempts = 2, .retry_delay = 0s};
  int runs = 0;
  const auto run = [&](const Client& caller) { return run_once(caller, "b", twice, watched, [&] { ++runs; }).outcome; };
  const Client observed = client_that_blocks_at(Event::Kind::run_succeeded);
  const auto first = start([&] { EXPECT_EQ(run(observed), OnceOutcome::succeeded); });
  sleep_for(5s);  // By now the first caller has lost its lease, and its log still blocks.
  EXPECT_EQ(run(other), OnceOutcome::succeeded_earlier);
  EXPECT_EQ(runs, 1);
}

TEST_F(SlowObserverAtOneServer, EventOfAJobLeavesOutTheTimeForRecordingItsResult) {
  struct RunTime final : Observer {
    void on_event(const Event& event) noexcept override {
      if (event.kind == Event::Kind::run_succeeded) elapsed = event.elapsed;
    }
    std::chrono::nanoseconds elapsed{};
  };
  const auto run = std::make_shared<RunTime>();
  servers.primary().host().latency = 100ms;
  (void)run_once(Client(url, {.observer = run}), "job", {.period_id = "1"}, [] { sleep_for(3s); });
  EXPECT_GE(run->elapsed, 3s);
  EXPECT_LT(run->elapsed, 3'100ms);
}

}  // namespace
}  // namespace redlease::each_backend
