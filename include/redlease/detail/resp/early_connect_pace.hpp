#pragma once
// Early renewals come twice a second, and each one that finds no connection would like to open one. EarlyConnectPace
// keeps them from burdening a server that is in trouble. Each Link has one, and uses it under the lock of its loop.
#include "redlease/detail/base/backoff.hpp"
#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

// An attempt that reaches no server costs little, and is repeated soon, so that a restart is noticed. But a server that
// answers has paid for a handshake. If that leads to no renewal, because the server refuses the login or is a replica,
// the pause doubles with each further attempt.
class EarlyConnectPace {
 public:
  bool allows(Deadline now) const noexcept { return now >= next_attempt_at_; }

  void on_attempt(Deadline now) noexcept { next_attempt_at_ = now + min_pause; }
  void on_server_reached(Loop& loop) noexcept { next_attempt_at_ = loop.cached_now() + loop.jittered(backoff_.next()); }
  void on_renewed() noexcept { *this = {}; }

 private:
  static constexpr Millis min_pause{400};

  Deadline next_attempt_at_{Deadline::min()};
  Backoff backoff_{min_pause, Millis(60'000)};
};

}  // namespace redlease::inline v0::detail
