#pragma once
// Translates local times to a server's clock, so that a request can tell the server when it is too late to execute it.
// Each Connection has a ServerClock, which is used under the lock of its event loop.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "redlease/clock.hpp"
#include "redlease/detail/resp/decimal.hpp"
#include "redlease/detail/resp/resp.hpp"

namespace redlease::inline v0::detail {

// Estimates a server's clock from its latest reading. Server times are microseconds since the Unix epoch.
class ServerClock {
 public:
  // The server's time is read again when the estimate may be wrong by more than this. That is the case 100 s after the
  // last reply that told the time.
  static constexpr Millis max_error{1'000};

  // Records that the server's clock showed `micros` at some moment between the local times `sent` and `received`.
  void on_sample(Deadline sent, Deadline received, std::int64_t micros) noexcept {
    sample_ = {sent, micros, received - sent};
  }

  // Records the time in a reply to TIME. A reply of any other form is ignored.
  void on_time_reply(Deadline sent, Deadline received, const Reply& reply) noexcept {
    if (reply.kind != Reply::Kind::array || reply.elements != 2) return;
    const auto& parts = reply.items;
    const Decimal seconds(parts[0].integer), micros(parts[1].integer);
    const bool numbers = parts[0].kind == Reply::Kind::integer;  // Dragonfly sends integers, while Redis sends texts
    on_sample(sent, received, numbers ? to_micros(seconds, micros) : to_micros(parts[0].text, parts[1].text));
  }

  // Returns an upper bound of what the server's clock shows at the local time `at`, or nothing if it was never read.
  std::optional<std::int64_t> upper_bound(Deadline at) const noexcept {
    if (!sample_) return std::nullopt;
    return sample_->micros + std::chrono::duration_cast<std::chrono::microseconds>(at - sample_->sent).count();
  }

  // Returns by how much upper_bound() may be too high: the round trip of the latest reading, plus 1 % of the time since
  // then for clock drift.
  LeaseClock::duration error(Deadline at) const noexcept {
    return sample_ ? sample_->round_trip + (at - sample_->sent) / 100 : LeaseClock::duration::max();
  }

  // Returns how much time has certainly passed since the server's clock showed `micros`, at the local time `at`.
  LeaseClock::duration time_since(std::int64_t micros, Deadline at) const noexcept {
    const std::int64_t now = upper_bound(at).value_or(0);
    if (now <= micros) return {};
    const LeaseClock::duration most = std::chrono::microseconds(now - micros);
    return most - std::min(most, error(at));
  }

 private:
  struct Sample {
    Deadline sent;
    std::int64_t micros;
    LeaseClock::duration round_trip;
  };
  std::optional<Sample> sample_;
};

}  // namespace redlease::inline v0::detail
