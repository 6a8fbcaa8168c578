#pragma once
// Remembers when the things that are now in progress began, such as held leases, so that Metrics can tell the age of
// the oldest. It counts them by the second in which they began, so a million leases need little memory. Thread-safe.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <new>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/detail/base/mutex.hpp"

namespace redlease::inline v0::detail {

class StartTimes {
 public:
  void add(Deadline start) noexcept try {
    const MutexLock lock(mutex_);
    const Second second = second_of(start);
    auto found = std::ranges::lower_bound(counts_, second, {}, &Count::second);
    if (found == counts_.end() || found->second != second) found = counts_.insert(found, {second});
    ++found->in_progress;
  } catch (const std::bad_alloc&) {
    // The age may then be too low for a while. That must not end the program.
  }

  void remove(Deadline start) noexcept {
    const MutexLock lock(mutex_);
    const Second second = second_of(start);
    const auto found = std::ranges::lower_bound(counts_, second, {}, &Count::second);
    if (found == counts_.end() || found->second != second) return;
    --found->in_progress;
    if (found->in_progress == 0) counts_.erase(found);
  }

  // Returns 0 if nothing is in progress. The result may be wrong by less than a second.
  std::chrono::seconds oldest_age() const noexcept {
    const MutexLock lock(mutex_);
    if (counts_.empty()) return {};
    return std::max(second_of(LeaseClock::now()) - counts_.front().second, Second(0));
  }

 private:
  using Second = std::chrono::seconds;  // since the clock's epoch
  struct Count {
    Second second;
    std::uint64_t in_progress{0};
  };

  static Second second_of(Deadline time) noexcept { return std::chrono::floor<Second>(time.time_since_epoch()); }

  mutable Mutex mutex_;
  // Sorted by time. Unlike a map, a vector keeps its memory, so a steady load allocates nothing.
  std::vector<Count> counts_ REDLEASE_GUARDED_BY(mutex_);
};

}  // namespace redlease::inline v0::detail
