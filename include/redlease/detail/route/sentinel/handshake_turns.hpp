#pragma once
// The sentinels announce a new primary to all Clients in the same instant. If each then began several TLS handshakes,
// that server could be too busy to answer the sentinels, and they would replace it too. So after a failure, a Client's
// attempts to connect take turns until one has succeeded.
#include <atomic>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// A turn is short unless its holder keeps extending it. So an address that drops packets does not hold up the other
// attempts, and a stuck thread of the program does not hold up renewals. Thread-safe.
class HandshakeTurns {
 public:
  // How often a turn must be extended, and how often to ask for one.
  static constexpr Millis interval{20};

  void on_failure() noexcept { are_needed_ = true; }
  void on_success() noexcept { are_needed_ = false; }

  // Returns whether the caller may connect now.
  bool try_take(Deadline now) noexcept {
    if (!are_needed_) return true;
    Deadline ends = ends_;
    return now >= ends && ends_.compare_exchange_strong(ends, now + length);
  }
  void extend(Deadline now) noexcept { ends_ = now + length; }
  void end() noexcept { ends_ = Deadline::min(); }

 private:
  static constexpr Millis length{100};

  std::atomic<bool> are_needed_{false};
  std::atomic<Deadline> ends_{Deadline::min()};
};

}  // namespace redlease::inline v0::detail
