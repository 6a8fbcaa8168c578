#pragma once
#include <algorithm>
#include <atomic>
#include <chrono>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// The timeout of a background request that many callers share: the longest that any of them has allowed. Thread-safe.
class BackgroundTimeout {
 public:
  void extend_to(LeaseClock::duration allowed) noexcept {
    const Millis wanted = std::chrono::ceil<Millis>(std::min<LeaseClock::duration>(allowed, max_timeout));
    for (Millis known = get(); known < wanted && !timeout_.compare_exchange_weak(known, wanted);) continue;
  }
  Millis get() const noexcept { return timeout_.load(); }

 private:
  static constexpr Millis max_timeout{60'000};  // a request to a hung server must be repeated some time
  std::atomic<Millis> timeout_{Millis(1'000)};  // a reply that is too late for one caller serves the next
};

}  // namespace redlease::inline v0::detail
