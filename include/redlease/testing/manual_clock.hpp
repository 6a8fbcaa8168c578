#pragma once
#include <atomic>
#include <chrono>

#include "redlease/clock.hpp"

namespace redlease::inline v0 {

/// A clock for tests, which stands still until it is moved. Any thread may read or move it. With `memory:`, leases then
/// expire without waiting:
///
///     redlease::ManualClock clock;
///     redlease::Client client{"memory:", {.clock = &clock}};
class ManualClock final : public Clock {
 public:
  Deadline now() const noexcept override { return Deadline(LeaseClock::duration(ticks_.load())); }
  /// Forwards only: `by` must not be negative.
  void advance(LeaseClock::duration by) noexcept { ticks_ += by.count(); }

 private:
  std::atomic<LeaseClock::rep> ticks_{LeaseClock::duration(std::chrono::hours(1)).count()};
};

}  // namespace redlease::inline v0
