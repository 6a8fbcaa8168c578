#pragma once
#include <atomic>
#include <thread>

#include "framework/stopwatch.hpp"

namespace redlease::inline v0 {

/// Estimates how much a busy machine delays this process. A background thread sleeps for 1 ms at a time, and adds up
/// how late it wakes. A delay of at most `usual` is not counted.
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
