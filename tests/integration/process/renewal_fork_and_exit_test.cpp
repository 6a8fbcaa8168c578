// Tests guards, whose leases are renewed in the background, in processes that fork or exit.
#include <unistd.h>

#include "framework/fixtures/renewal.hpp"
#include "framework/polled_clock.hpp"
#include "framework/process/in_child.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/process/shared_page.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class RenewerExitAndFork : public OnItsOwnServer {
 protected:
  PolledClock clock;
};

TEST_F(RenewerExitAndFork, ProcessExitsWhileServerIsPaused) {
  const auto exit_with_guard = [&] {
    static Client client(server.url());
    static const LeaseGuard guard = acquire_guard(client, key, with_op_timeout(200ms, 600s));
    ::kill(server.pid(), SIGSTOP);
    std::exit(0);
  };
  expect_success_in_child(exit_with_guard, 20s);
  server.resume();
}

TEST_F(RenewerExitAndFork, LeaseStaysWithParentAndForkedCopiesAreInert) {
  Client client(server.url(), {.observer = events, .clock = &clock});
  LossRecorder loss;
  LeaseOptions options = long_lease;
  options.on_lost = loss.recorder();
  std::optional<LeaseGuard> guard(acquire_guard(client, key, options));
  clock.advance(long_lease_renewal_time);
  ASSERT_TRUE(eventually([&] { return events->renewals > 0; }));
  SharedPage page;
  Children child(1, [&](int) {
    require(!guard->held() && !guard->loss(), "the child holds it, or lost it");
    require(guard->stop_token().stop_requested(), "the work of the child was not asked to stop");
    require(guard->release() == ReleaseOutcome::not_held, "the child released it");
    page.counter(0) = 1;
    require(eventually([&] { return page.counter(1) == 1; }, 30s), "nobody goes on");
    require(loss.times == 0, "the child was told of a loss");
    guard.reset();
  });
  ASSERT_TRUE(eventually([&] { return page.counter(0) == 1; }, 20s));
  clock.advance(long_lease_renewal_time);
  EXPECT_TRUE(eventually([&] { return events->renewals > 1; })) << "the fork ended the parent's renewals";
  page.counter(1) = 1;
  EXPECT_EQ(child.wait(), std::vector<int>{0});
  EXPECT_TRUE(guard->held());
  EXPECT_EQ(raw.get(key), guard->token().str());
  EXPECT_EQ(loss.times, 0);
}

// ThreadSanitizer does not let a child start threads if its parent had several threads at the fork.
#ifndef REDLEASE_THREAD_SANITIZED
TEST_F(RenewerExitAndFork, InheritedClientRenewsLeasesInForkedChild) {
  Client client(server.url(), {.clock = &clock});
  const auto is_renewed = [&](const LeaseGuard& guard) {
    const Deadline before = guard.deadline();
    clock.advance(long_lease_renewal_time);
    return eventually([&] { return guard.deadline() > before; });
  };
  const LeaseGuard parents(client, key, long_lease);
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(is_renewed(parents));
    expect_success_in_child([&] { require(is_renewed(LeaseGuard(client, "child's", long_lease)), "not renewed"); });
    EXPECT_FALSE(raw.exists("child's"));
  }
}
#endif

}  // namespace
}  // namespace redlease
