#pragma once
#include "redlease/testing/manual_clock.hpp"

namespace redlease::inline v0 {

// A clock that a test moves by hand. Unlike ManualClock::advance(), its advance() does not wait until the Client has
// reacted to the new time. Use it in tests that block a renewal or a callback, or that advance the time from code that
// the library calls.
class PolledClock final : public Clock {
 public:
  Deadline now() const noexcept override { return time_.now(); }
  void advance(LeaseClock::duration by) { time_.advance(by); }

 private:
  ManualClock time_;
};

}  // namespace redlease::inline v0
