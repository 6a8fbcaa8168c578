// Tests that callbacks which block delay no renewal and hardly any other callback, and that quick ones share a few
// threads.
#include <deque>
#include <functional>
#include <mutex>
#include <set>
#include <stop_token>

#include "framework/fixtures/each_backend.hpp"
#include "framework/sim/kernel/kernel.hpp"
#include "redlease/detail/os/config.hpp"

namespace redlease::each_backend {
namespace {

void nothing() {}

// Has guards that are all lost at the same moment.
struct ManyCallbacks : OneServer {
  void hold(int count, const std::function<void()>& on_stop, const std::function<void()>& on_lost) {
    for (int i = 0; i < count; ++i) {
      const LeaseOptions options{.ttl = 1s, .renew = false, .on_lost = [on_lost](LossCause) { on_lost(); }};
      guards.emplace_back(memory, std::to_string(guards.size()), options);
      stops.emplace_back(guards.back().stop_token(), on_stop);
    }
  }
  void sleep_until_loss() { sleep_for(guards.back().deadline() - LeaseClock::now()); }

  int begun{0};
  std::set<std::thread::id> threads;
  const Client memory{"memory:"};
  std::deque<LeaseGuard> guards;
  std::deque<std::stop_callback<std::function<void()>>> stops;
};

TEST_F(ManyCallbacks, BlockedCallbacksDelayNoOthers) {
  const auto block = [this] {
    ++begun;
    sleep_for(3s);
  };
  hold(200, block, nothing);
  hold(200, nothing, block);
  sleep_until_loss();
  sleep_for(50ms);
  EXPECT_EQ(begun, 400);
}

TEST_F(ManyCallbacks, QuickCallbacksShareAFewThreads) {
  const auto work_briefly = [this] {
    ++begun;
    threads.insert(std::this_thread::get_id());
    sleep_for(200us);
  };
  hold(500, work_briefly, work_briefly);
  sleep_until_loss();
  sleep_for(50ms);
  EXPECT_EQ(begun, 1'000);
  EXPECT_LE(threads.size(), 32U);
}

TEST_F(ManyCallbacks, CallbacksThatShareAMutexNeedFewThreads) {
  std::mutex mutex;
  hold(2'000, nothing, [&] {
    const std::scoped_lock lock(mutex);
    ++begun;
    threads.insert(std::this_thread::get_id());
    sleep_for(2ms);
  });
  sleep_until_loss();
  sleep_for(5s);
  EXPECT_EQ(begun, 2'000);
  EXPECT_LE(threads.size(), 100U);
}

// Each callback needs the core three times.
TEST_F(ManyCallbacks, CallbacksThatWaitForACoreGetNoFurtherThreads) {
  hold(200, nothing, [this] {
    ++begun;
    threads.insert(std::this_thread::get_id());
    sleep_for(60ms);
  });
  sim::Host::current().wait_for_core = 20ms;
  sleep_for(5s);
  sim::Host::current().wait_for_core = 0s;
  EXPECT_EQ(begun, 200);
  EXPECT_LE(threads.size(), 17U);
}

// The leases are broken, because the renewal thread would itself start a thread to withdraw expired ones.
TEST_F(ManyCallbacks, RenewalsGoOnWhileThreadsAreSlowToStart) {
  const LeaseGuard healthy(memory, "healthy", {.ttl = 1s, .on_lost = [](LossCause) {}});
  const auto block = [this](LossCause) {
    ++begun;
    sleep_for(1min);
  };
  for (int i = 0; i < 10; ++i) {
    guards.emplace_back(memory, std::to_string(i), LeaseOptions{.ttl = 1s, .on_lost = block});
    (void)memory.break_lease(std::to_string(i)).value();
  }
  sim::Host::current().wait_for_core = 2s;
  sleep_for(30s);
  sim::Host::current().wait_for_core = 0s;
  EXPECT_TRUE(healthy.held());
  EXPECT_EQ(begun, 10);
}

TEST_F(ManyCallbacks, ClientEndsWhileAThreadIsStarting) {
  {
    const Client own("memory:");
    const LeaseGuard guard(own, "job", {.ttl = 1s, .renew = false, .on_lost = [this](LossCause) { ++begun; }});
    sim::Host::current().wait_for_core = 5s;
    sleep_for(4s);  // by now, the new thread has been idle for long enough to end
  }
  EXPECT_EQ(begun, 1);
  sim::Host::current().wait_for_core = 0s;
}

TEST_F(ManyCallbacks, LaterLossDoesNotWaitForBlockedCallbacks) {
  hold(200, nothing, [] { sleep_for(3s); });
  sleep_for(100ms);
  Deadline stopped_at = Deadline::max();
  const auto note_time = [&] { stopped_at = LeaseClock::now(); };
  hold(1, note_time, nothing);
  sleep_until_loss();
  sleep_for(50ms);
  constexpr auto rounding = REDLEASE_LINUX_CALLS ? 0ms : 1ms;  // poll() counts whole milliseconds
  EXPECT_LT(stopped_at, guards.back().deadline() + rounding + 500us);
}

}  // namespace
}  // namespace redlease::each_backend
