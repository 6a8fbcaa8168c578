#pragma once
#include <chrono>
#include <ctime>

namespace redlease::inline v0::detail {

// A monotonic time that continues during a suspend, where the system has such a clock. POSIX promises none. Safety
// depends on it, so REDLEASE_PORTABLE does not change the choice.
inline std::chrono::nanoseconds time_since_boot() noexcept {
#if defined(__APPLE__)
  constexpr clockid_t id = CLOCK_MONOTONIC_RAW;  // mach_continuous_time
#elif defined(CLOCK_BOOTTIME)
  constexpr clockid_t id = CLOCK_BOOTTIME;
#else
  constexpr clockid_t id = CLOCK_MONOTONIC;
#endif
  timespec now{};
  ::clock_gettime(id, &now);
  return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
}

}  // namespace redlease::inline v0::detail
