#pragma once
// Reads the system clock behind LeaseClock, by which deadlines and timeouts are measured. Any thread may use it.
#include <chrono>
#include <ctime>

namespace redlease::inline v0::detail {

// Returns a monotonic time that keeps advancing while the machine is suspended, if the system has such a clock. With a
// clock that stops, a holder would wake up believing in a lease that has long expired at the server. That is why even a
// build with REDLEASE_PORTABLE uses these clocks, although they are not part of POSIX.
inline std::chrono::nanoseconds time_since_boot() noexcept {
#if defined(__APPLE__)
  // On macOS this clock is mach_continuous_time(), which includes the time that the machine sleeps.
  constexpr clockid_t id = CLOCK_MONOTONIC_RAW;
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
