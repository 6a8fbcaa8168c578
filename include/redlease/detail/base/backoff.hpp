#pragma once
// Helpers for code that retries or waits: an exponential backoff, and the time until a deadline. They read no clock and
// take no lock, so a Backoff needs the same protection from other threads as its owner.
#include <algorithm>
#include <utility>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// Produces delays that start at `min`, and double each time until they reach `max`.
class Backoff {
 public:
  constexpr Backoff(LeaseClock::duration min, LeaseClock::duration max) noexcept : min_(min), max_(max), next_(min) {}

  LeaseClock::duration next() noexcept { return std::exchange(next_, std::min(2 * next_, max_)); }
  LeaseClock::duration peek() const noexcept { return next_; }
  void reset() noexcept { next_ = min_; }

 private:
  LeaseClock::duration min_, max_, next_;
};

// Returns the time until the deadline, or zero if it has passed. Unlike a subtraction, this does not overflow for
// Deadline::min().
constexpr LeaseClock::duration time_left(Deadline deadline, Deadline now) noexcept {
  return std::max(deadline, now) - now;
}

}  // namespace redlease::inline v0::detail
