#pragma once
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "redlease/lease_info.hpp"

namespace redlease::cli {

enum class ChangeKind : std::uint8_t {
  held,         ///< at the first look
  acquired,     ///< there is a new holder
  released,     ///< released or broken before its ttl ended
  expired,      ///< its ttl ended
  handed_over,  ///< from one exclusive holder to another, and it was never seen free
  waiting,      ///< the number of waiters changed
};
/// The name in JSON output: "held", "handed_over".
std::string_view name_of(ChangeKind) noexcept;

struct Change {
  ChangeKind kind;
  LeaseInfo::Holder holder;                   ///< whom it befell; for waiting the oldest
  std::size_t waiters;                        ///< at the look that showed this holder
  std::optional<LeaseInfo::Holder> before{};  ///< for handed_over: the previous holder
  bool may_be_data{false};                    ///< for held and acquired: see LeaseInfo::may_be_data
};

/// The changes between two looks at a key, in order. `before` is null at the first look; `elapsed` is the time between
/// the looks.
std::vector<Change> changes(const LeaseInfo* before, const LeaseInfo& now, Millis elapsed);

}  // namespace redlease::cli
