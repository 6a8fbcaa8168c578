#pragma once
// A guarded write carries a deadline on its server's clock, but if_held() cannot ask the server. So each lease keeps
// what its grant and its renewals have shown of that clock. Any thread may use a copy.
#include <chrono>
#include <cstdint>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// The difference between a server's clock and LeaseClock.
class ClockOffset {
 public:
  ClockOffset() noexcept = default;
  // The server's clock showed `micros` since the Unix epoch at the local time `at`.
  ClockOffset(std::int64_t micros, Deadline at) noexcept
      : offset_(std::chrono::microseconds(micros) - at_in_micros(at)) {}

  bool is_known() const noexcept { return offset_ != unknown; }
  // Returns the server's time now, since the Unix epoch. If no server has told its time, this host's clock stands in.
  Millis server_now() const noexcept {
    if (!is_known()) return std::chrono::floor<Millis>(std::chrono::system_clock::now().time_since_epoch());
    return std::chrono::floor<Millis>(at_in_micros(LeaseClock::now()) + offset_);
  }

 private:
  static constexpr std::chrono::microseconds unknown = std::chrono::microseconds::min();
  static std::chrono::microseconds at_in_micros(Deadline at) noexcept {
    return std::chrono::duration_cast<std::chrono::microseconds>(at.time_since_epoch());
  }

  std::chrono::microseconds offset_{unknown};
};

}  // namespace redlease::inline v0::detail
