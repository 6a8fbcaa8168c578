// Tests the event loop's tasks, timers and signals on a single thread, with a simulated clock.
#include <optional>
#include <stdexcept>
#include <vector>

#include "framework/fixtures/fake_system.hpp"

namespace redlease::inline v0 {
namespace {

Task<int> checked_value(int value) {
  if (value < 0) throw std::range_error("negative");
  co_return value;
}

Task<void> await_signal(Signal& signal, const Cancellation& cancellation, std::optional<bool>& result) {
  result = co_await signal.wait(cancellation);
}

TEST_F(SimulatedLoop, TasksThatNeverWaitDoNotGrowTheStack) {
  const auto count = []() -> Task<int> {
    int last = 0;
    while (last < 300'000) last = co_await checked_value(last + 1);
    co_return last;
  };
  EXPECT_EQ(loop_.run(count), 300'000);
}

TEST_F(SimulatedLoop, ExceptionOfNestedTaskReachesTheCaller) {
  const auto outer = [&]() -> Task<int> {
    co_await loop_.sleep_until(system_.time + 1s);
    co_return co_await checked_value(-1);
  };
  EXPECT_THROW(loop_.run(outer), std::range_error);
}

TEST_F(SimulatedLoop, TimersFireAtTheirDeadlinesUnlessCancelled) {
  const Deadline begun = system_.time;
  std::vector<int> fired, expected;
  const auto timer = [&](int second) -> Task<void> {
    co_await loop_.sleep_until(begun + second * 1s);
    EXPECT_EQ(system_.time, begun + second * 1s);
    fired.push_back(second);
  };
  TaskGroup kept, cancelled;
  for (int i = 0; i < 101; ++i) {
    const int shuffled = i * 37 % 101;
    locked([&] { (shuffled % 3 == 0 ? cancelled : kept).spawn(timer(shuffled)); });
    if (i % 3 != 0) expected.push_back(i);
  }
  locked([&] { cancelled.cancel(); });
  advance(200s);
  EXPECT_EQ(fired, expected);
  EXPECT_TRUE(kept.empty());
}

TEST_F(SimulatedLoop, CancelledTaskIsNotResumedThoughReadyOrPosted) {
  Signal* waiting = nullptr;
  const auto wait = [&]() -> Task<void> {
    Signal signal(loop_);
    waiting = &signal;
    co_await signal.wait();
    ADD_FAILURE() << "resumed";
  };
  locked([&] {
    TaskGroup tasks;
    tasks.spawn(wait());
    waiting->set();
    waiting->post();
  });
  advance();
}

class SignalTest : public SimulatedLoop {
 protected:
  void wait() {
    result_.reset();
    cancellation_ = timeout(1s, stop_.get_token());
    locked([&] { tasks_.spawn(await_signal(signal_, cancellation_, result_)); });
  }

  std::stop_source stop_;
  Cancellation cancellation_;
  std::optional<bool> result_;
  Signal signal_{loop_};
  TaskGroup tasks_;
};

TEST_F(SignalTest, SetResumesTheTaskOnlyAtUnlock) {
  wait();
  locked([&] {
    signal_.set();
    EXPECT_EQ(result_, std::nullopt);
  });
  EXPECT_EQ(result_, true);
}

TEST_F(SignalTest, PostBeforeWaitEndsExactlyOneWait) {
  signal_.post();
  signal_.post();
  advance();
  wait();
  EXPECT_EQ(result_, true);
  wait();
  advance(2s);
  EXPECT_EQ(result_, false);
}

TEST_F(SignalTest, StopEndsOnlyWaitsWithItsToken) {
  wait();
  stop_.request_stop();
  advance();
  EXPECT_EQ(result_, false);
  wait();
  EXPECT_EQ(result_, false);
  stop_ = {};
  wait();
  advance();
  EXPECT_EQ(result_, std::nullopt);
}

TEST_F(SignalTest, PostWinsOverStopAndDeadlineOfTheSameTurn) {
  wait();
  system_.time += 2s;
  stop_.request_stop();
  signal_.post();
  advance();
  EXPECT_EQ(result_, true);
}

}  // namespace
}  // namespace redlease::inline v0
