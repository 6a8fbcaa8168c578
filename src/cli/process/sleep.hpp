#pragma once
#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <stop_token>

#include "redlease/clock.hpp"

namespace redlease::cli {

/// Sleeps until the deadline or a stop request.
inline void sleep_until(Deadline deadline, const std::stop_token& stop) {
  // The standard library's clock does not count a suspend, and its arithmetic overflows on very long waits.
  constexpr LeaseClock::duration max_wait = std::chrono::seconds(1);
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  for (Deadline now = LeaseClock::now(); now < deadline && !stop.stop_requested(); now = LeaseClock::now()) {
    stopped.wait_for(lock, stop, std::min(deadline - now, max_wait), [] { return false; });
  }
}

}  // namespace redlease::cli
