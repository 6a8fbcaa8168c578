#pragma once
// A sleep that a stop request can interrupt. Commands that poll or redraw the screen use it, on any thread.
#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <stop_token>

#include "redlease/clock.hpp"

namespace redlease::cli {

/// Sleeps until the deadline or a stop request.
inline void sleep_until(Deadline deadline, const std::stop_token& stop) {
  // Wait in short steps, because the standard library's clock stops during a suspend, and very long waits overflow it.
  constexpr LeaseClock::duration max_wait = std::chrono::seconds(1);
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  for (Deadline now = LeaseClock::now(); now < deadline && !stop.stop_requested(); now = LeaseClock::now()) {
    stopped.wait_for(lock, stop, std::min(deadline - now, max_wait), [] { return false; });
  }
}

}  // namespace redlease::cli
