// Tests the event `stop_requested`. Work that obeys its stop token ends `stop_before` ahead of the deadline and
// releases its lease, so no loss is ever reported. The observers must still learn that the work was cut short.
#include <algorithm>
#include <string>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/each_backend.hpp"

namespace redlease::each_backend {
namespace {

class StopRequest : public OneServer {
 protected:
  // This stands for a step of the work that blocks until the stop token ends it.
  static void block_until_stopped(const std::stop_token& stop) {
    while (!stop.stop_requested()) sleep_for(10ms);
  }

  // Returns how many warnings and errors in the log contain this text.
  std::ptrdiff_t warnings_with(const std::string& text) const {
    sleep_for(100ms);  // The events are reported in the background.
    return std::ranges::count_if(warnings, [&](const std::string& line) { return line.find(text) != line.npos; });
  }

  const LeaseOptions watched{.ttl = 5s, .progress_timeout = 10s, .stop_before = 1s};
  std::vector<std::string> warnings;
  const std::shared_ptr<Logger> logger{std::make_shared<Logger>(
      [this](Logger::Level, std::string_view line) { warnings.emplace_back(line); }, Logger::Level::warning)};
  const Client logged{url, {.observer = logger}};
};

TEST_F(StopRequest, EachTermOfALeaderThatHangsGivesAWarning) {
  int terms = 0;
  run_as_leader(logged, "leader", watched, {}, [&](const LeaseGuard& lease) {
    ++terms;
    if (terms <= 3) block_until_stopped(lease.stop_token());
  });
  EXPECT_EQ(warnings_with("stop_requested key=\"leader\""), 3);
  EXPECT_EQ(warnings_with("cause=no_progress"), 3);
  EXPECT_EQ(warnings_with("did not call report_progress()"), 3);
  EXPECT_EQ(warnings.size(), 3U) << "no lease was lost";
}

TEST_F(StopRequest, HangIsReportedForEachKindOfGuard) {
  const std::vector<Target<Guard>> targets{Target<Guard>("a"), multi_lease("a", "b"), shared_lease("a"),
                                           semaphore("a", {.limit = 2})};
  for (const Target<Guard>& target : targets) {
    const Guard guard = logged.acquire(target, watched);
    block_until_stopped(guard.stop_token());
    EXPECT_GE(warnings_with("cause=no_progress"), 1);
    warnings.clear();
  }

  (void)run_once(logged, "job", {.period_id = "1"}, watched,
                 [](const LeaseGuard& lease) { block_until_stopped(lease.stop_token()); });
  EXPECT_EQ(warnings_with("cause=no_progress"), 1);

  testing_support::AsyncCaller caller(logged);
  const auto guard = caller.hold("async", watched);
  block_until_stopped(guard.stop_token());
  EXPECT_EQ(warnings_with("cause=no_progress"), 2);
}

TEST_F(StopRequest, WorkThatTakesTurnsByMaxHoldStaysSilent) {
  for (const std::optional<Millis> progress_timeout : {std::optional<Millis>(), std::optional<Millis>(2s)}) {
    const LeaseGuard guard{
        logged, "job", {.ttl = 5s, .max_hold = 20s, .progress_timeout = progress_timeout, .stop_before = 1s}};
    while (!guard.stop_token().stop_requested()) {
      guard.report_progress();
      sleep_for(100ms);
    }
  }
  EXPECT_EQ(warnings_with(""), 0);
}

TEST_F(StopRequest, WorkThatTakesTurnsByALeaseWithoutRenewalsStaysSilent) {
  const LeaseGuard guard{logged, "job", {.ttl = 5s, .renew = false, .stop_before = 1s}};
  block_until_stopped(guard.stop_token());
  EXPECT_EQ(warnings_with(""), 0);
}

// The ttl is longer than max_hold, so this lease needs no renewal. The hang must be reported although the guard never
// has to skip a renewal for lack of progress.
TEST_F(StopRequest, HangIsReportedEvenIfMaxHoldEndsIt) {
  const LeaseGuard guard{logged, "job", {.ttl = 30s, .max_hold = 20s, .progress_timeout = 5s, .stop_before = 1s}};
  block_until_stopped(guard.stop_token());
  EXPECT_EQ(warnings_with("cause=no_progress"), 1);
}

TEST_F(StopRequest, OutageIsReportedWithTheErrorOfTheRenewal) {
  const LeaseGuard guard{logged, "job", watched};
  servers.primary().kill();
  block_until_stopped(guard.stop_token());
  EXPECT_EQ(warnings_with("cause=deadline"), 1);
  EXPECT_EQ(warnings_with("was not renewed in time. The last renewal failed: cannot connect"), 1);
}

}  // namespace
}  // namespace redlease::each_backend
