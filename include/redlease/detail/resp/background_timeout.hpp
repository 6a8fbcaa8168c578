#pragma once
// Some requests are sent in the background for many callers at once, such as those to sentinels or for a cluster's slot
// map. They have no single caller whose timeout they could use, so they use a BackgroundTimeout. Sentinels and
// SlotRefresher each have one. Any thread may use it.
#include <algorithm>
#include <atomic>
#include <chrono>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// The longest timeout that any caller has allowed so far, but at least a second and at most a minute. Thread-safe.
class BackgroundTimeout {
 public:
  void extend_to(LeaseClock::duration allowed) noexcept {
    const Millis wanted = std::chrono::ceil<Millis>(std::min<LeaseClock::duration>(allowed, max_timeout));
    Millis known = get();
    while (known < wanted) {
      if (timeout_.compare_exchange_weak(known, wanted)) return;
    }
  }
  Millis get() const noexcept { return timeout_.load(); }

 private:
  // The timeout has a maximum, so that a request to a hung server is eventually repeated.
  static constexpr Millis max_timeout{60'000};
  // Even if all callers allow less, a request gets a second: a reply that is too late for one caller serves the next.
  std::atomic<Millis> timeout_{Millis(1'000)};
};

}  // namespace redlease::inline v0::detail
