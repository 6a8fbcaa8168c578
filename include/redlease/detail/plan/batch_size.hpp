#pragma once
// Decides how many requests a reader of many names sends at once. It is not thread-safe, does no I/O and reads no
// clock.
#include <algorithm>
#include <cstddef>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// A server handles a batch in one go, and its other clients wait meanwhile. One request may take it a thousand times as
// long as another, and the link may be slow. So the batches start small, and grow only while the rounds stay quick.
// Similar names tend to cost the same, so take them in a random order, or a batch says little about the next.
class BatchSize {
 public:
  std::size_t get() const noexcept { return size_; }

  // Records that the replies to `sent` requests have taken this long.
  void on_round(std::size_t sent, LeaseClock::duration elapsed) noexcept {
    elapsed = std::max(elapsed, LeaseClock::duration(1));
    const bool is_first = fastest_ == LeaseClock::duration::max();
    fastest_ = std::min(fastest_, elapsed);
    if (is_first && elapsed > slow_round) {
      size_ = 1;  // This shows whether the server is far away, or the requests are costly.
      return;
    }
    // No round is quick at a distant server, but smaller batches would not help there.
    const LeaseClock::duration allowed = std::max<LeaseClock::duration>(quick_round, 2 * fastest_);
    const auto fitting = static_cast<std::size_t>(allowed * static_cast<LeaseClock::rep>(sent) / elapsed);
    // Round trips vary widely over Wi-Fi or a VPN, so only a round that may have stalled the server shrinks the batch.
    const bool is_harmless = elapsed <= std::max<LeaseClock::duration>(allowed, fastest_ + slow_round);
    if (is_harmless && (fitting < size_ || sent < size_))
      return;  // The last few requests say little about a full batch.
    size_ = std::clamp<std::size_t>(fitting, 1, std::min(max_growth * size_, max_size));
  }
  // Records that the Client has refused a request, because the server would not have answered it in time.
  void on_overload() noexcept { size_ = std::max<std::size_t>(size_ / max_growth, 1); }

 private:
  static constexpr std::size_t max_growth = 4, max_size = 512;
  static constexpr Millis quick_round{100}, slow_round{250};

  std::size_t size_{8};
  LeaseClock::duration fastest_{LeaseClock::duration::max()};
};

}  // namespace redlease::inline v0::detail
