#pragma once
// ManualClock, with which a test lets leases expire and renew without waiting.
#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <vector>

#include "redlease/clock.hpp"

namespace redlease::inline v0 {

/// A clock for tests, which stands still until it is moved. Any thread may read or move it. With `memory:`, leases then
/// expire without waiting:
///
///     redlease::ManualClock clock;
///     redlease::Client client{"memory:", {.clock = &clock}};
class ManualClock final : public Clock {
 public:
  Deadline now() const noexcept override { return Deadline(LeaseClock::duration(ticks_.load())); }

  /// Moves the clock forward in one jump, as if the process had been paused; `by` must not be negative. A guard
  /// survives any number of steps of up to half its ttl, provided that the ttl is 20 ms or more. It is lost in one step
  /// of a whole ttl.
  ///
  /// When the call returns, every Client that uses this clock has done everything that was due. Renewals have their
  /// results, stop tokens are stopped, and `on_lost` and the observers have returned. An acquire on another thread has
  /// its result or waits for a later time; an asynchronous one has posted its completion. Since advance() waits for all
  /// this, do not call it from a Client's own threads, or while holding a lock that a Client's callbacks need. Timeouts
  /// of requests, and the pauses of run_once and run_as_leader, use the real clock.
  void advance(LeaseClock::duration by) {
    ticks_ += by.count();
    const std::vector<std::weak_ptr<detail::ClockUser>> users = live_users();
    // There are two rounds, since an on_lost in one Client may release a lease that another waits for.
    for (int round = 0; round < 2; ++round) {
      for (const auto& each : users) {
        if (const auto user = each.lock()) user->catch_up();
      }
    }
  }

 private:
  void add_user(const std::weak_ptr<detail::ClockUser>& user) const override {
    const std::scoped_lock lock(mutex_);
    users_.push_back(user);
  }
  std::vector<std::weak_ptr<detail::ClockUser>> live_users() {
    const std::scoped_lock lock(mutex_);
    std::erase_if(users_, [](const auto& user) { return user.expired(); });
    return users_;
  }

  std::atomic<LeaseClock::rep> ticks_{LeaseClock::duration(std::chrono::hours(1)).count()};
  mutable std::mutex mutex_;
  mutable std::vector<std::weak_ptr<detail::ClockUser>> users_;
};

}  // namespace redlease::inline v0
