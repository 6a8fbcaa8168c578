#pragma once
// Which renewals also keep a lease's meta key alive. It has hours to spare (src/lua/lib/write_meta.lua), so most do
// not.
#include <chrono>

#include "redlease/clock.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// True in the last `ttl` of each hour. A lease that stays held is renewed within any span of that length, so this needs
// no state per lease.
constexpr bool refreshes_meta(Millis ttl, LeaseClock::duration uptime) noexcept {
  constexpr std::chrono::hours period{1};
  return std::chrono::floor<Millis>(period - uptime % period) <= ttl;
}

// One epoch serves all Clients of the process. Another process begins with adopt, which refreshes.
inline const Deadline meta_refresh_epoch = LeaseClock::now();

}  // namespace redlease::inline v0::detail
