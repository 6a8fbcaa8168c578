#pragma once
// Why a request was not admitted beside the holders of shares, in words. For the library's errors and the tool's.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "redlease/lease_info.hpp"

namespace redlease::inline v0::detail {

inline std::string why_not_admitted(const Busy& busy, const Share& wanted) {
  if (wanted.kind == Share::Kind::exclusive) return "an exclusive lease must wait until no holder is left";
  if (busy.shares >= Share::max_holders) return "a name cannot have more holders";
  const std::uint32_t limit = std::min(busy.limit, wanted.limit);
  if (busy.permits_held + wanted.permits <= limit) return "there is room, but nobody may pass an earlier waiter";
  return fmt::format("{} {} in use, and {} more would exceed {} limit of {}", busy.permits_held,
                     busy.permits_held == 1 ? "permit is" : "permits are", wanted.permits,
                     busy.limit < wanted.limit ? "that holder's lower" : "the", limit);
}

// "is held by HOLDER and 2 more: ...". Requires busy.shares > 0. `holder`: busy.holder as it is to be shown.
inline std::string busy_shares_text(const Busy& busy, std::string_view holder, const Share& wanted) {
  return fmt::format("is held by {}{}: {}", holder, busy.shares > 1 ? fmt::format(" and {} more", busy.shares - 1) : "",
                     why_not_admitted(busy, wanted));
}

}  // namespace redlease::inline v0::detail
