#pragma once
// Measures for how long something has only failed, so that Metrics can report it. A rate over a window of time cannot
// tell that, because a caller that calls once an hour leaves most windows empty. Thread-safe.
#include <atomic>
#include <chrono>
#include <cstdint>

#include "redlease/clock.hpp"
#include "redlease/detail/base/mutex.hpp"

namespace redlease::inline v0::detail {

// The failures since the last success.
class FailureStreak {
 public:
  void add_failure() noexcept {
    const MutexLock lock(mutex_);
    latest_ = LeaseClock::now();
    has_failed_since_call_ = true;
    if (is_running()) return;
    first_ = latest_;
    calls_ = 0;
    is_running_.store(true, std::memory_order_relaxed);
  }

  // Counts a call that has ended during the streak. One call can add many failures, since a wait tries again.
  void add_call() noexcept {
    const MutexLock lock(mutex_);
    ++calls_;
    has_failed_since_call_ = false;
  }

  // Every success calls this, so it takes no lock, and writes nothing while all is well.
  void end() noexcept {
    if (is_running()) is_running_.store(false, std::memory_order_relaxed);
  }

  bool is_running() const noexcept { return is_running_.load(std::memory_order_relaxed); }

  // Returns the time from the first failure to the latest one. The time since then is left out, because nothing is
  // known about it. Otherwise a short outage would seem to last until the program happens to call again.
  std::chrono::seconds length() const noexcept {
    const MutexLock lock(mutex_);
    if (!is_running()) return {};
    return std::chrono::floor<std::chrono::seconds>(latest_ - first_);
  }

  // Whether all failures belong to a single call, which has ended.
  bool is_one_finished_call() const noexcept {
    const MutexLock lock(mutex_);
    return calls_ == 1 && !has_failed_since_call_;
  }

 private:
  std::atomic<bool> is_running_{false};
  mutable Mutex mutex_;
  Deadline first_ REDLEASE_GUARDED_BY(mutex_){};
  Deadline latest_ REDLEASE_GUARDED_BY(mutex_){};
  std::uint64_t calls_ REDLEASE_GUARDED_BY(mutex_){0};
  bool has_failed_since_call_ REDLEASE_GUARDED_BY(mutex_){false};
};

}  // namespace redlease::inline v0::detail
