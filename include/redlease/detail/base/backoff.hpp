#pragma once
#include <algorithm>
#include <utility>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// Delays that double from `min` to `max`.
class Backoff {
 public:
  constexpr Backoff(LeaseClock::duration min, LeaseClock::duration max) noexcept : min_(min), max_(max), next_(min) {}

  LeaseClock::duration next() noexcept { return std::exchange(next_, std::min(2 * next_, max_)); }
  LeaseClock::duration peek() const noexcept { return next_; }
  void reset() noexcept { next_ = min_; }

 private:
  LeaseClock::duration min_, max_, next_;
};

// Zero if the deadline has passed. Unlike a subtraction, this is defined for Deadline::min().
constexpr LeaseClock::duration time_left(Deadline deadline, Deadline now) noexcept {
  return std::max(deadline, now) - now;
}

}  // namespace redlease::inline v0::detail
