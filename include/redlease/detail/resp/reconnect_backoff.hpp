#pragma once
// Keeps a client from flooding a server with attempts to connect. Each Link has a ReconnectBackoff, and uses it under
// the lock of its event loop.
#include <algorithm>

#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

// Spaces out the attempts to connect to one server. Successful attempts count too, because a connection that is
// accepted and then closed costs the server more than one that is refused. As in gRPC's connection backoff, the delay
// runs from the start of one attempt to the start of the next. It stays short, because leases expire meanwhile.
class ReconnectBackoff {
 public:
  static constexpr Millis min_delay{100}, max_delay{320};  // random jitter is applied to these delays
  // After this long without an attempt, the delay starts again at min_delay.
  static constexpr Millis reset_after{1'000};

  // When the next attempt may start, which is now or later.
  Deadline next_start(Loop& loop) const noexcept { return std::max(loop.now(), next_); }

  // Returns next_start(), and reserves that time for the caller's attempt.
  Deadline schedule(Loop& loop) noexcept {
    const Deadline start = next_start(loop);
    delay_ = start >= deadline_after(last_, reset_after) ? min_delay : std::min<Millis>(delay_ * 3 / 2, max_delay);
    last_ = start;
    next_ = start + loop.jittered(delay_);
    return start;
  }

  // Returns to the shortest delay. Call this if the latest attempt gave a connection that worked.
  void reset(Loop& loop) noexcept {
    delay_ = min_delay;
    next_ = std::min(next_, last_ + loop.jittered(delay_));
  }

 private:
  Deadline last_{Deadline::min()}, next_{Deadline::min()};
  Millis delay_{min_delay};
};

}  // namespace redlease::inline v0::detail
