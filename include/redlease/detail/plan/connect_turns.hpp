#pragma once
// Decides when a Client's early renewals may cause TLS handshakes. The Renewer uses it under its loop's lock.
// Like the plans, it does no I/O and reads no clock.
#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// A TLS handshake costs a server milliseconds, and all its Clients lose their connections at the same moment. So while
// early renewals fail, each Client gets a turn now and then, and the first comes at a random time. Whenever the server
// is back, the handshakes are thus spread over one period.
class ConnectTurns {
 public:
  static constexpr Millis period{2'500};
  // In a cluster, a turn must be long enough to find the new primary, and then to connect to it.
  static constexpr Millis length{1'000};

  bool is_turn(Deadline now) const noexcept { return now >= turn_at_ && now < turn_at_ + length; }

  // Records that an early renewal has failed. `random_delay` is any time below the period.
  void on_failure(Deadline now, LeaseClock::duration random_delay) noexcept {
    if (now < turn_at_ + length) return;
    turn_at_ += period;
    if (turn_at_ < now) turn_at_ = now + random_delay;
  }

 private:
  Deadline turn_at_{Deadline::min()};
};

}  // namespace redlease::inline v0::detail
