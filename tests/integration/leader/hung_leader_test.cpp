// Tests that LeaseOptions::progress_timeout lets a standby replace a leader whose work hangs. The leader and the
// standby are two real processes.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <thread>

#include "framework/process/children.hpp"
#include "framework/process/shared_page.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {
namespace {

using namespace std::chrono_literals;

// The progress timeout is short, because a test waits for twenty of them. If a busy machine delays a progress report
// beyond it, that does no harm as long as the report comes before the lease's deadline.
constexpr Millis ttl{3s}, timeout{200ms};

class HungLeader : public ::testing::Test {
 protected:
  // The counters in the memory page that the test shares with its child processes. Times are stored as ticks of
  // LeaseClock, which is the same in all processes.
  enum Counter : std::uint8_t { leads, must_hang, last_report, old_deadline, is_lost_by_hang, replaced_at };

  static std::int64_t ticks(Deadline time) { return time.time_since_epoch().count(); }
  Deadline time_of(Counter counter) { return Deadline(LeaseClock::duration(page.counter(counter))); }

  Children start(std::optional<Millis> progress_timeout) {
    return Children(2, [this, progress_timeout](int index) {
      const Client client(server.unix_url());
      const LeaseOptions options{.ttl = ttl, .progress_timeout = progress_timeout};
      if (index == 0) run_as_leader(client, "leader", options, {}, [this](const LeaseGuard& lease) { lead(lease); });
      while (page.counter(leads) == 0) std::this_thread::sleep_for(10ms);
      run_as_leader(client, "leader", options, {},
                    [this](const LeaseGuard&) { page.counter(replaced_at) = ticks(LeaseClock::now()); });
    });
  }

  // The leader's work. It reports progress until the test sets must_hang. It also keeps writing the guard's deadline
  // and loss to the shared page, until the process is killed.
  [[noreturn]] void lead(const LeaseGuard& lease) {
    page.counter(leads) = 1;
    for (;; std::this_thread::sleep_for(10ms)) {
      if (page.counter(must_hang) == 0) {
        lease.report_progress();
        page.counter(last_report) = ticks(LeaseClock::now());
      }
      const bool is_lost = lease.loss() == LossCause::no_progress;
      page.counter(old_deadline) = ticks(lease.deadline());
      if (is_lost) page.counter(is_lost_by_hang) = 1;
    }
  }

  void await_standby() {
    const Client client(server.unix_url(), {.call_timeout = 10s});
    ASSERT_TRUE(eventually([&] { return client.inspect("leader").value().waiters == 1; }, 20s));
  }

  RedisServer server;
  SharedPage page;
};

TEST_F(HungLeader, StandbyLeadsAfterTheOldDeadline) {
  const Children replicas = start(timeout);
  await_standby();
  std::this_thread::sleep_for(20 * timeout);
  ASSERT_EQ(page.counter(replaced_at), 0) << "a leader that reports was replaced";

  page.counter(must_hang) = 1;
  ASSERT_TRUE(eventually([&] { return page.counter(replaced_at) != 0 && page.counter(is_lost_by_hang) != 0; }, 30s));
  EXPECT_LE(time_of(old_deadline), time_of(last_report) + timeout + ttl);
  EXPECT_GE(time_of(replaced_at), time_of(old_deadline));
  // This limit has 2 s to spare for a busy machine. Progress.HungLeaderIsReplacedAndStandsAgainIfItRecovers checks the
  // exact limit in virtual time.
  EXPECT_LT(time_of(replaced_at), time_of(last_report) + timeout + ttl + 2s);
}

TEST_F(HungLeader, WithoutTheOptionItIsNotReplaced) {
  const Children replicas = start(std::nullopt);
  await_standby();
  page.counter(must_hang) = 1;
  std::this_thread::sleep_for(timeout + 2 * ttl);
  EXPECT_EQ(page.counter(replaced_at), 0);
}

}  // namespace
}  // namespace redlease::inline v0
