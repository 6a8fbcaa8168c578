#pragma once
// A connection that is refused or has stalled is replaced, because a new one may reach a server that works. But mostly
// it reaches the same server, which is in trouble already, and which treats all its clients alike. ReplacementPace
// keeps those clients from replacing their connections often, or all at once. Each Link has one, and uses it under the
// lock of its event loop.
#include <algorithm>
#include <utility>

#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/resp/slow_handshake.hpp"

namespace redlease::inline v0::detail {

class ReplacementPace {
 public:
  // Call this when a handshake has ended. What it has taken more than the quickest one was probably spent in the
  // server's queue. With TLS, the next replacement waits many times as long, so that the queue can drain. But it waits
  // no longer than for a server that hangs, because a connection that has died silently renews nothing meanwhile.
  void on_connected(Loop& loop, const ServerConfig& server, Deadline accepted_at) noexcept {
    const Deadline now = loop.cached_now();
    quickest_ = std::min(quickest_, now - accepted_at);
    const LeaseClock::duration queued = now - accepted_at - quickest_;
    const auto pause = std::min(pause_per_queueing_time * queued, handshake_patience(server, {}));
    paused_until_ = now + pause - loop.random_below(pause / 4);
    on_served(now);
  }
  // A connection that is still open is not replaced before this time.
  Deadline paused_until() const noexcept { return paused_until_; }

  // Call this when the server has executed a request.
  void on_served(Deadline now) noexcept {
    wait_out_until_ = now + max_unserved;
    is_refusing_ = false;
  }
  // Call this when a server that is recovering has refused a request. Returns whether that has lasted long enough to
  // look for another server.
  bool on_refused(Loop& loop) noexcept {
    const Deadline now = loop.cached_now();
    if (!std::exchange(is_refusing_, true))
      wait_out_until_ = std::min(wait_out_until_, now + min_refusal + loop.random_below(min_refusal));
    return now >= wait_out_until_;
  }

 private:
  static constexpr int pause_per_queueing_time = 50;
  // An ordinary failover makes a cluster refuse requests for about a second, which this must outlast.
  static constexpr Millis min_refusal{2'500};
  // A program that calls this seldom adds little load, and should not lose a call only to start the clock.
  static constexpr Millis max_unserved{8'000};

  // The first connection has no other to be compared with, but even a distant server needs no longer than this.
  LeaseClock::duration quickest_{Millis(900)};
  Deadline paused_until_{Deadline::min()};
  Deadline wait_out_until_{};
  bool is_refusing_{false};
};

}  // namespace redlease::inline v0::detail
