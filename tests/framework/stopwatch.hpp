#pragma once
#include <chrono>

#include "redlease/clock.hpp"

namespace redlease::inline v0 {

class Stopwatch {
 public:
  LeaseClock::duration elapsed() const { return LeaseClock::now() - start_; }
  Millis elapsed_ms() const { return std::chrono::duration_cast<Millis>(elapsed()); }

 private:
  Deadline start_{LeaseClock::now()};
};

}  // namespace redlease::inline v0
