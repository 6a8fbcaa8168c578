// Kept leases in processes that fork and end.
#include <unistd.h>

#include "process/in_child.hpp"
#include "renewer_support.hpp"
#include "support/in_time.hpp"
#include "support/sanitized.hpp"
#include "support/shared_page.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class RenewerExitAndFork : public OnItsOwnServer {
 protected:
  // What a process that ends by exit() takes for it.
  Millis exit_of(const std::function<void()>& prepare) {
    SharedPage page;
    return best_of_three(1s, [&] {
      expect_well_in_child([&] {
        prepare();
        page.counter() = LeaseClock::now().time_since_epoch().count();
        std::exit(0);
      });
      const Deadline left(LeaseClock::duration(page.counter().load()));
      return std::chrono::duration_cast<Millis>(LeaseClock::now() - left);
    });
  }
};

TEST_F(RenewerExitAndFork, ProcessExitsWithStaticGuard) {
  const Millis took = exit_of([&] {
    static Client client(server.url());
    static LeaseGuard guard = guarded(client, key, with_ttl(1'500ms));
    pause_for(750ms);
  });
  EXPECT_IN_TIME(took, 1'200ms);
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(RenewerExitAndFork, ProcessExitsIfClientIsDestroyedBeforeGuard) {
  const Millis took = exit_of([&] {
    static std::optional<LeaseGuard> guard;
    static Client client(server.url());
    guard.emplace(guarded(client, key, with_ttl(1'500ms)));
    pause_for(750ms);
  });
  EXPECT_IN_TIME(took, 1'200ms);
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(RenewerExitAndFork, ProcessExitsWhileServerIsPaused) {
  const Millis took = exit_of([&] {
    static Client client(server.url());
    static LeaseGuard guard = guarded(client, key, limited(200ms, 3s));
    pause_for(300ms);
    ::kill(server.pid(), SIGSTOP);
  });
  server.resume();
  EXPECT_IN_TIME(took, 1'200ms);
}

TEST_F(RenewerExitAndFork, ProcessExitsWithLeakedGuard) {
  if (sanitized) GTEST_SKIP() << "a sanitizer takes exception to threads and memory that are left behind on purpose";
  const Millis took = exit_of([&] {
    auto* client = new Client(server.url());
    static auto* guard = new LeaseGuard(guarded(*client, key, with_ttl(300ms)));
    (void)guard;
    pause_for(250ms);
  });
  EXPECT_IN_TIME(took, 1'200ms);
  EXPECT_TRUE(eventually([&] { return !truth.exists(key); })) << "who renews it?";
}

TEST_F(RenewerExitAndFork, LeaseStaysWithParentAndForkedCopiesAreInert) {
  Client client(server.url(), {.observer = events});
  LossRecorder loss;
  LeaseOptions options = with_ttl(3s);
  options.on_lost = loss.recorder();
  std::optional<LeaseGuard> guard(guarded(client, key, options));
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
  const int before = events->renewals;
  EXPECT_TRUE(eventually([&] { return events->renewals > before + 1; })) << "the fork ended the parent's renewals";
  page.counter(1) = 1;
  EXPECT_EQ(child.wait(), std::vector<int>{0});
  EXPECT_TRUE(guard->held());
  EXPECT_EQ(truth.get(key), guard->token().str());
  EXPECT_EQ(loss.times, 0);
}

// Forked amid renewals, time and again. ThreadSanitizer does not allow threads after a fork from among several.
#ifndef REDLEASE_THREAD_SANITIZED
TEST_F(RenewerExitAndFork, InheritedClientRenewsLeasesInForkedChild) {
  Client client(server.url(), {.observer = events});
  unless_stalled(100ms, [&]() -> std::string {
    truth.flushall();
    const LeaseGuard parents = guarded(client, key, with_ttl(600ms));
    SharedPage page;
    for (int i = 0; i < 3; ++i) {
      const auto statuses = run_children(1, [&](int) {
        const LeaseGuard childs = guarded(client, key + "of child", with_ttl(600ms));
        for (const Stopwatch watch; watch.elapsed_ms() < 1'500ms;) {
          if (!childs.held()) ++page.counter(0);
          pause_for(5ms);
        }
        require(!parents.held(), "the child holds its parent's");
      });
      if (statuses != std::vector<int>{0}) return "the child failed";
      if (page.counter(0) != 0) return "lost in the child";
      if (!parents.held()) return "lost in the parent";
      EXPECT_FALSE(truth.exists(key + "of child"));
    }
    return "";
  });
}
#endif

}  // namespace
}  // namespace redlease
