#pragma once
// Estimates the round-trip time to a server. A Connection records the samples under the lock of its event loop, and
// uses the estimate for admission control and to recognize a stall.
#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// The estimate stays close to the shortest recent sample, so occasional delays on this machine or at the server hardly
// affect it. A shorter sample replaces the estimate; a longer one moves it by an eighth of the difference.
class RoundTrip {
 public:
  void record(LeaseClock::duration took) noexcept {
    const bool is_first = known_ == LeaseClock::duration::zero();
    if (is_first || took < known_) {
      known_ = took;
    } else {
      known_ += (took - known_) / 8;
    }
  }
  // Returns the estimate, or zero before the first sample.
  LeaseClock::duration known() const noexcept { return known_; }

 private:
  LeaseClock::duration known_{};
};

}  // namespace redlease::inline v0::detail
