#pragma once
#include <chrono>
#include <cstdint>
#include <optional>

#include "redlease/clock.hpp"
#include "redlease/detail/resp/decimal.hpp"
#include "redlease/detail/resp/resp.hpp"

namespace redlease::inline v0::detail {

// What is known about a server's clock. Its times are microseconds since its epoch.
class ServerClock {
 public:
  // The server reported `micros` between these two local times.
  void on_sample(Deadline sent, Deadline received, std::int64_t micros) noexcept {
    sample_ = {sent, micros, received - sent};
  }

  // The same for a reply, if it has the form of TIME's.
  void on_time_reply(Deadline sent, Deadline received, const Reply& reply) noexcept {
    if (reply.kind != Reply::Kind::array || reply.elements != 2) return;
    const auto& parts = reply.items;
    const Decimal seconds(parts[0].integer), micros(parts[1].integer);
    const bool numbers = parts[0].kind == Reply::Kind::integer;  // Dragonfly
    on_sample(sent, received, numbers ? to_micros(seconds, micros) : to_micros(parts[0].text, parts[1].text));
  }

  // An upper bound of the server's time at a local time. Empty without a sample.
  std::optional<std::int64_t> upper_bound(Deadline at) const noexcept {
    if (!sample_) return std::nullopt;
    return sample_->micros + std::chrono::duration_cast<std::chrono::microseconds>(at - sample_->sent).count();
  }

  // How much too high that bound may be: the sample's round trip, plus 1 % of the time since, for drift.
  LeaseClock::duration error(Deadline at) const noexcept {
    return sample_ ? sample_->round_trip + (at - sample_->sent) / 100 : LeaseClock::duration::max();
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
