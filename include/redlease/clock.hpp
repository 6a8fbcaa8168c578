#pragma once
// The library's types for durations and deadlines, and the Clock interface through which a test controls the time.
#include <chrono>
#include <memory>
#include <type_traits>

#include "redlease/export.hpp"

namespace redlease::inline v0 {

/// The unit of all times that users set. Write `30s` or `1min`: they convert.
using Millis = std::chrono::milliseconds;
#pragma push_macro("forever")
#undef forever  // Qt defines it as for (;;)
/// As a wait, this means no limit. It is the longest time that also fits into nanoseconds, about 292 years. Adding it
/// to a time point would overflow, so use deadline_in(), which gives Deadline::max().
///
/// Qt defines a macro of this name. There, write `.wait = std::chrono::nanoseconds::max()`.
inline constexpr Millis forever = std::chrono::floor<Millis>(std::chrono::nanoseconds::max());
#pragma pop_macro("forever")

/// The clock of all deadlines. On Linux (CLOCK_BOOTTIME) and macOS it keeps running while the machine is suspended, as
/// the server's ttl does. Linux's CLOCK_MONOTONIC, which std::chrono::steady_clock reads, would stop. Setting the wall
/// clock does not change a LeaseClock.
struct REDLEASE_EXPORT LeaseClock {
  using duration = std::chrono::nanoseconds;               ///< the clock counts in nanoseconds
  using rep = duration::rep;                               ///< the integer type of a number of ticks
  using period = duration::period;                         ///< the length of a tick, in seconds
  using time_point = std::chrono::time_point<LeaseClock>;  ///< a time of this clock, also called Deadline
  static constexpr bool is_steady = true;                  ///< the clock never goes back
  static time_point now() noexcept;                        ///< the time since the machine was started
};
/// A point in time of LeaseClock, in nanoseconds.
using Deadline = LeaseClock::time_point;

namespace detail {

// Returns `from + d`, or Deadline::max() or Deadline::min() if the sum would overflow.
template <class R, class P>
constexpr Deadline deadline_after(Deadline from, std::chrono::duration<R, P> d) noexcept {
  // D has the unit of `d`, but is wide enough for `capacity`, the most that can be added or subtracted without
  // overflow.
  using D = std::chrono::duration<std::common_type_t<R, LeaseClock::rep>, P>;
  using std::chrono::duration_cast;
  if (d < D::zero()) {
    // The comparison is made in the unit of `d`, because converting a value like Millis::min() to nanoseconds would
    // overflow.
    const auto capacity =
        from.time_since_epoch() < LeaseClock::duration::zero() ? from - Deadline::min() : LeaseClock::duration::max();
    return d > -duration_cast<D>(capacity) ? from + duration_cast<LeaseClock::duration>(d) : Deadline::min();
  }
  const auto capacity =
      from.time_since_epoch() < LeaseClock::duration::zero() ? LeaseClock::duration::max() : Deadline::max() - from;
  return d < duration_cast<D>(capacity) ? from + duration_cast<LeaseClock::duration>(d) : Deadline::max();
}

// The interface through which a ManualClock tells a Client that the time has moved.
class ClockUser {
 public:
  virtual ~ClockUser() = default;
  // Blocks until the Client has done everything that is due at the clock's new time.
  virtual void catch_up() = 0;
};

}  // namespace detail

/// The time `d` after now, or after `from`. A result outside the range of a Deadline becomes Deadline::max() or
/// Deadline::min(), so `forever` gives Deadline::max().
template <class R, class P>
Deadline deadline_in(std::chrono::duration<R, P> d, Deadline from = LeaseClock::now()) noexcept {
  return detail::deadline_after(from, d);
}

/// The source from which a Client reads the time. With the URL `memory:`, it also decides when leases expire. Tests use
/// ManualClock. A clock of your own is polled every 5 ms; its now() must be thread-safe and must never go backwards.
/// It is called while the Client holds internal locks, so it must not block, and must not use any Client or lease.
class REDLEASE_EXPORT Clock {
 public:
  virtual ~Clock() = default;
  virtual Deadline now() const noexcept = 0;  ///< the time; called by several threads at once
  /// Returns the default clock, which reads LeaseClock. It lives until the process ends.
  static const Clock& real() noexcept;
  /// \cond
  virtual void add_user(const std::weak_ptr<detail::ClockUser>&) const {}
  /// \endcond
};

}  // namespace redlease::inline v0
