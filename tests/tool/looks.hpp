#pragma once
#include <optional>
#include <string>
#include <vector>

#include "redlease/lease_info.hpp"

namespace redlease::inline v0 {

// What a look at a key may tell.

inline LeaseInfo held_by(const std::string& holder, std::uint64_t fence, Millis held_for,
                         Millis remaining = Millis(60'000)) {
  LeaseInfo info;
  info.held = true;
  info.holder = holder;
  info.remaining = remaining;
  info.held_for = held_for;
  info.fence = FencingToken{fence};
  return info;
}

inline LeaseInfo held_by_another(std::optional<Millis> remaining) {
  LeaseInfo info;
  info.held = true;
  info.remaining = remaining;
  return info;
}

// These holders together, as readers. Oldest first.
inline LeaseInfo read_by(const std::vector<LeaseInfo>& readers) {
  LeaseInfo info = readers.front();
  info.fence = readers.back().fence;
  for (const LeaseInfo& reader : readers) {
    info.holders.push_back({.holder = reader.holder,
                            .share = {Share::Kind::reader, 1, Share::max_holders},
                            .fence = reader.fence,
                            .remaining = reader.remaining,
                            .held_for = reader.held_for});
  }
  return info;
}

inline LeaseInfo free_after(std::uint64_t fence) {
  LeaseInfo info;
  info.fence = FencingToken{fence};
  return info;
}

}  // namespace redlease::inline v0
