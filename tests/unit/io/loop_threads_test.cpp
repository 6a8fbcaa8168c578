// Tests a Loop that several threads use. The tests check which thread drives (polls) the loop, and that no wake-up is
// lost between threads.
#include <atomic>
#include <stdexcept>
#include <thread>
#include <vector>

#include "framework/fixtures/fake_system.hpp"
#include "framework/test_kit.hpp"

namespace redlease::inline v0 {
namespace {

// A System that uses the real clock and poll, and fails the test if a wake-up is lost. A Loop normally polls again
// after a second at most, which would hide a lost wake-up. So this System extends such a poll to 30 s, and expects it
// to be interrupted.
class StrictSystem final : public System {
 public:
  Deadline now() noexcept override {
    if (std::this_thread::get_id() != creator_) used_by_other_thread = true;
    return LeaseClock::now();
  }
  std::uint32_t random_seed() noexcept override { return 1; }
  Task<Result<Resolved>> resolve(Loop&, const std::string&, std::uint16_t, const Cancellation&) override {
    co_return Resolved();
  }
  std::unique_ptr<Stream> connect(const SocketAddress&, std::error_code&) override { return nullptr; }
  void poll(std::span<pollfd> polled, LeaseClock::duration timeout) noexcept override {
    EXPECT_NE(latest_.exchange(polled.data()), polled.data()) << "two threads drive";
    ++polling;
    if (block_next.exchange(false)) {
      EXPECT_TRUE(eventually([this] { return unblock.load(); }, 30s));
    }
    const bool has_timer = timeout < 1s;
    const int ready = poll_for(polled, has_timer ? timeout : 30s);
    EXPECT_TRUE(has_timer || ready != 0) << "a wake-up was lost";
    latest_ = nullptr;
    --polling;
  }

  std::atomic<int> polling{0};
  std::atomic<bool> block_next{false}, unblock{false}, used_by_other_thread{false};

 private:
  std::atomic<pollfd*> latest_{nullptr};
  const std::thread::id creator_{std::this_thread::get_id()};
};

class LoopThreads : public testing::Test {
 protected:
  // Sleeps in a task on the loop, and returns the ID of the thread that resumed the task.
  std::thread::id sleep(Deadline until, const std::stop_token& stop = {}) {
    const Cancellation cancellation{until, stop};
    const auto task = [&]() -> Task<std::thread::id> {
      ++started_;
      co_await loop_.sleep_until(until, cancellation);
      co_return std::this_thread::get_id();
    };
    return loop_.run(task);
  }

  // Starts a thread that blocks in Loop::run until the thread is asked to stop. Returns once the thread's task has
  // started and the loop is being polled.
  std::jthread start_caller() {
    const int before = started_;
    std::jthread caller([this](const std::stop_token& stop) { sleep(Deadline::max(), stop); });
    EXPECT_TRUE(eventually([&] { return started_ > before && system_.polling > 0; }));
    return caller;
  }

  StrictSystem system_;
  Loop loop_{"test-loop", nullptr, system_};
  std::atomic<int> started_{0};
};

TEST_F(LoopThreads, LoneCallerDrivesWithoutAThread) {
  for (int i = 0; i < 20; ++i) sleep(deadline_in(1ms));
  loop_.stop();
  EXPECT_FALSE(system_.used_by_other_thread);
}

TEST_F(LoopThreads, EarlierTimerInterruptsAnotherThreadsPoll) {
  const std::jthread driver = start_caller();
  for (int i = 0; i < 100 && !HasFailure(); ++i) sleep(deadline_in(1ms));
}

// The thread that drives the loop gets stuck in its poll, as it would if a slow signal handler interrupted it.
TEST_F(LoopThreads, BlockedDriverDelaysNoOtherCaller) {
  system_.block_next = true;
  const std::jthread driver = start_caller();
  EXPECT_TRUE(eventually([&] { return !system_.block_next; }));
  EXPECT_NE(sleep(deadline_in(1ms)), driver.get_id());
  system_.unblock = true;
}

TEST_F(LoopThreads, LeavingDriverHandsOverToOneOrManyCallers) {
  for (const std::size_t count : {2U, 3U, 8U}) {
    std::vector<std::jthread> callers(count);
    for (std::jthread& caller : callers) caller = start_caller();
    for (std::jthread& caller : callers) {
      EXPECT_TRUE(eventually([&] { return system_.polling > 0; }));
      caller = {};
    }
  }
}

TEST_F(LoopThreads, BackgroundTaskGoesOnAfterTheLastCallerLeft) {
  std::atomic<int> ticks{0};
  const auto tick = [&]() -> Task<void> {
    for (;; ++ticks) co_await loop_.sleep_until(loop_.now() + 1ms);
  };
  TaskGroup background;
  {
    const std::jthread driver = start_caller();
    const std::scoped_lock lock(loop_);
    background.spawn(tick());
  }
  const int before = ticks;
  EXPECT_TRUE(eventually([&] { return ticks > before; }));
  loop_.stop();
}

TEST_F(LoopThreads, JobRunsOnItsCallerWithoutTheLockAndMayThrow) {
  const std::jthread driver = start_caller();
  const auto job = [this, caller = std::this_thread::get_id()] {
    EXPECT_EQ(std::this_thread::get_id(), caller);
    sleep(deadline_in(1ms));
    throw std::range_error("from the job");
  };
  const auto task = [&]() -> Task<bool> {
    co_await loop_.sleep_until(Deadline::min());
    co_await loop_.on_caller(job);
    co_return true;
  };
  EXPECT_THROW(loop_.run(task), std::range_error);
}

// The callers take turns, so a single lost wake-up blocks them all. The notifications and stop requests also race with
// the destruction of the signals that they wake.
TEST_F(LoopThreads, PostsAndStopsRacingWithHandOverAreNotLost) {
  for (const std::size_t count : {2U, 3U, 16U}) {
    constexpr std::size_t turns = 600;
    std::vector<std::stop_source> stops(turns + 1);
    std::atomic<std::size_t> turn{0};
    Broadcast changed;
    const auto await_turn = [&](std::size_t own) -> Task<std::size_t> {
      Broadcast::Listener listener(loop_, changed);
      const std::stop_token stop = stops[own].get_token();
      while (turn < own) co_await listener.wait(Deadline::max(), stop);
      co_return turn.load();
    };
    const auto take_turns = [&](std::size_t first) {
      for (std::size_t own = first; own < turns; own += count) {
        EXPECT_EQ(loop_.run([&] { return await_turn(own); }), own);
        ++turn;
        if (own % 3 != 0) changed.notify_all();
        if (own % 3 != 1) stops[own + 1].request_stop();
      }
    };
    std::vector<std::jthread> callers(count);
    for (std::size_t i = 0; i < count; ++i) callers[i] = std::jthread(take_turns, i);
  }
}

}  // namespace
}  // namespace redlease::inline v0
