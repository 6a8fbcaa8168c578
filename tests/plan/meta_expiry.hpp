#pragma once
#include <algorithm>
#include <cstdint>
#include <limits>

#include "redlease/types.hpp"

namespace redlease::testing_support {

// Without a release meta lives for 12 hours, which is longer than any simulation.
constexpr std::int64_t meta_stays = std::numeric_limits<std::int64_t>::max();

// lua/insert/expire_meta.lua: the last millisecond in which meta exists. `now` is in microseconds.
inline std::int64_t meta_expiry(std::uint64_t fence, Millis ends_in, Millis retention, std::int64_t now) noexcept {
  const auto fence_time = static_cast<std::int64_t>(fence / 1'048'576 * 1'000'000 + fence % 1'048'576);
  return now / 1'000 + (std::max(ends_in, Millis((fence_time - now + 999) / 1'000)) + retention).count();
}

}  // namespace redlease::testing_support
