#pragma once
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

/// The clock of all deadlines. On Linux (CLOCK_BOOTTIME) and macOS it counts a suspend, as the server's ttl does.
/// CLOCK_MONOTONIC, which std::chrono::steady_clock reads, stops. Setting the wall clock does not change it.
struct REDLEASE_EXPORT LeaseClock {
  using duration = std::chrono::nanoseconds;               ///< as std::chrono asks of a clock
  using rep = duration::rep;                               ///< as std::chrono asks of a clock
  using period = duration::period;                         ///< as std::chrono asks of a clock
  using time_point = std::chrono::time_point<LeaseClock>;  ///< a Deadline
  static constexpr bool is_steady = true;                  ///< it never goes back
  static time_point now() noexcept;                        ///< the time since the machine was started
};
/// A point in time of LeaseClock, in nanoseconds.
using Deadline = LeaseClock::time_point;

namespace detail {

// `from + d`, saturating as deadline_in() does.
template <class R, class P>
constexpr Deadline deadline_after(Deadline from, std::chrono::duration<R, P> d) noexcept {
  using D = std::chrono::duration<std::common_type_t<R, LeaseClock::rep>, P>;  // a narrow R could not hold `capacity`
  using std::chrono::duration_cast;
  if (d < D::zero()) {
    // Compared in D, which is mostly the coarser unit: converting Millis::min() to nanoseconds would overflow.
    const auto capacity =
        from.time_since_epoch() < LeaseClock::duration::zero() ? from - Deadline::min() : LeaseClock::duration::max();
    return d > -duration_cast<D>(capacity) ? from + duration_cast<LeaseClock::duration>(d) : Deadline::min();
  }
  const auto capacity =
      from.time_since_epoch() < LeaseClock::duration::zero() ? LeaseClock::duration::max() : Deadline::max() - from;
  return d < duration_cast<D>(capacity) ? from + duration_cast<LeaseClock::duration>(d) : Deadline::max();
}

// A Client, as a clock that a test moves sees it.
class ClockUser {
 public:
  virtual ~ClockUser() = default;
  // Returns when what is due at the clock's time has happened.
  virtual void catch_up() = 0;
};

}  // namespace detail

/// The time `d` after now, or after `from`. A result outside the range of a Deadline becomes Deadline::max() or
/// Deadline::min(), so `forever` gives Deadline::max().
template <class R, class P>
Deadline deadline_in(std::chrono::duration<R, P> d, Deadline from = LeaseClock::now()) noexcept {
  return detail::deadline_after(from, d);
}

/// Where a Client, and `memory:` with it, reads the time. Tests use ManualClock. A clock of your own is polled every
/// 5 ms; its now() must be thread-safe and must never go backwards.
class REDLEASE_EXPORT Clock {
 public:
  virtual ~Clock() = default;
  virtual Deadline now() const noexcept = 0;  ///< the time; called by several threads at once
  /// LeaseClock itself. Lives until the process ends.
  static const Clock& real() noexcept;
  /// \cond
  virtual void add_user(const std::weak_ptr<detail::ClockUser>&) const {}
  /// \endcond
};

}  // namespace redlease::inline v0
