#pragma once
#include "redlease/testing/manual_clock.hpp"

namespace redlease::inline v0 {

// A ManualClock whose advance() waits for nothing, since the Client knows it only as a Clock. It is for tests that hold
// up a renewal or a callback, or that move the time from inside the library.
class PolledClock final : public Clock {
 public:
  Deadline now() const noexcept override { return time_.now(); }
  void advance(LeaseClock::duration by) { time_.advance(by); }

 private:
  ManualClock time_;
};

}  // namespace redlease::inline v0
