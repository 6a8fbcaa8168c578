#pragma once
// A ProgressTimer measures LeaseOptions::progress_timeout for one lease. The guard's threads report to it, and the
// Renewer asks it before each renewal. It is thread-safe, and takes no lock.
#include <atomic>
#include <optional>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// The timer runs from the grant on. It is paused only while the library waits on behalf of this lease's guard.
class ProgressTimer {
 public:
  // Without a timeout, the timer never expires.
  explicit ProgressTimer(std::optional<Millis> timeout) noexcept : timeout_(timeout.value_or(forever)) {}

  bool has_timeout() const noexcept { return timeout_ != forever; }
  bool has_expired(Deadline now) const noexcept { return now > expires_at_.load(); }

  void start(Deadline now) noexcept { expires_at_ = deadline_after(now, timeout_); }
  void pause() noexcept { expires_at_ = Deadline::max(); }
  // Restarts the timer unless it is paused. Several threads may report at once, and one that was delayed after it had
  // read the clock must not undo a later report.
  void report(Deadline now) noexcept {
    const Deadline later = deadline_after(now, timeout_);
    Deadline known = expires_at_.load();
    while (known < later && !expires_at_.compare_exchange_weak(known, later)) {
    }
  }

 private:
  const Millis timeout_;
  std::atomic<Deadline> expires_at_{Deadline::max()};
};

}  // namespace redlease::inline v0::detail
