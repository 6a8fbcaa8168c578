#pragma once
#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// Estimates the round-trip time to a server, without occasional delays on this machine or a busy server: close to the
// shortest recent sample. A shorter sample replaces the estimate; a longer one moves it by an eighth of the difference.
class RoundTrip {
 public:
  void record(LeaseClock::duration took) noexcept {
    known_ = known_ == LeaseClock::duration::zero() || took < known_ ? took : known_ + (took - known_) / 8;
  }
  // Zero: not known yet.
  LeaseClock::duration known() const noexcept { return known_; }

 private:
  LeaseClock::duration known_{};
};

}  // namespace redlease::inline v0::detail
