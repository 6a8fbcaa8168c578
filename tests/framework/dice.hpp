#pragma once
#include <cstdint>

#include "redlease/clock.hpp"

namespace redlease::inline v0 {

/// Random choices for tests. The same seed gives the same choices, with any compiler.
class Dice {
 public:
  explicit Dice(std::uint64_t seed) noexcept : state_(seed) {}
  std::uint64_t roll() noexcept {  // splitmix64
    std::uint64_t z = state_ += 0x9E37'79B9'7F4A'7C15;
    z = (z ^ (z >> 30)) * 0xBF58'476D'1CE4'E5B9;
    z = (z ^ (z >> 27)) * 0x94D0'49BB'1331'11EB;
    return z ^ (z >> 31);
  }
  std::uint64_t one_of(std::uint64_t n) noexcept { return roll() % n; }  ///< returns a number from 0 to n - 1
  bool one_in(std::uint64_t n) noexcept { return one_of(n) == 0; }
  bool chance(unsigned percent) noexcept { return one_of(100) < percent; }
  /// Returns a random duration from 0 to `maximum`, in whole units of `Duration`.
  template <class Duration>
  Duration up_to(Duration maximum) noexcept {
    return Duration(one_of(static_cast<std::uint64_t>(maximum.count()) + 1));
  }
  /// Returns a random duration from 0 to `maximum`, with nanosecond resolution.
  LeaseClock::duration span(LeaseClock::duration maximum) noexcept { return up_to(maximum); }

 private:
  std::uint64_t state_;
};

}  // namespace redlease::inline v0
