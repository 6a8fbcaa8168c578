#pragma once
#include <atomic>
#include <thread>

#include "framework/stopwatch.hpp"

namespace redlease::inline v0 {

/// How much longer than asked a thread of this process slept: a busy machine delays other threads about as much.
/// What it oversleeps by less than `usual` is not counted.
class MachineDelay {
 public:
  explicit MachineDelay(LeaseClock::duration usual = {}) : usual_(usual) {}
  LeaseClock::duration total() const { return LeaseClock::duration(total_.load()); }

 private:
  const LeaseClock::duration usual_;
  std::atomic<LeaseClock::rep> total_{0};
  std::jthread thread_{[this](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const Stopwatch watch;
      std::this_thread::sleep_for(Millis(1));
      const LeaseClock::duration late = watch.elapsed() - Millis(1);
      if (late > usual_) total_ += late.count();
    }
  }};
};

}  // namespace redlease::inline v0
