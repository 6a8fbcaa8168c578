#pragma once
// Early renewals come twice a second, and each one that finds no connection would like to open one. EarlyConnectPace
// keeps them from burdening a server that is in trouble. Each Link has one, and uses it under the lock of its loop.
#include <algorithm>

#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

// An attempt that reaches no server costs little, and is repeated soon, so that a restart is noticed. But a server that
// answers has paid for a handshake. If that leads to no renewal, because the server refuses the login or is a replica,
// the pause doubles with each further attempt.
class EarlyConnectPace {
 public:
  // The shortest pause between two attempts. The slow one allows only one attempt in each of the ConnectTurns.
  static constexpr Millis fast{400}, slow{2'000};

  bool allows(Deadline now) const noexcept { return now >= next_attempt_at_; }

  void on_attempt(Deadline now, Millis min_pause) noexcept {
    min_pause_ = min_pause;
    next_attempt_at_ = now + min_pause;
  }
  void on_server_reached(Loop& loop) noexcept {
    pause_ = std::clamp(2 * pause_, min_pause_, max_pause);
    next_attempt_at_ = loop.cached_now() + loop.jittered(pause_);
  }
  void on_renewed() noexcept { *this = {}; }

 private:
  static constexpr Millis max_pause{60'000};

  Deadline next_attempt_at_{Deadline::min()};
  Millis min_pause_{fast};
  Millis pause_{0};  // the one after the last attempt that has reached the server
};

}  // namespace redlease::inline v0::detail
