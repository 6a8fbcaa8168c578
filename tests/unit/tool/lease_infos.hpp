#pragma once
// Provides functions that build the LeaseInfo values which inspecting a lease can return.
#include <optional>
#include <string>
#include <vector>

#include "redlease/lease_info.hpp"

namespace redlease::inline v0 {

inline LeaseInfo held_by(const std::string& holder, std::uint64_t fence, Millis held_for,
                         Millis remaining = Millis(60'000)) {
  return {.held = true,
          .remaining = remaining,
          .fence = FencingToken{fence},
          .holders = {{.holder = holder, .fence = FencingToken{fence}, .remaining = remaining, .held_for = held_for}}};
}

inline LeaseInfo held_by_other_library(std::optional<Millis> remaining) {
  return {.held = true, .remaining = remaining, .holders = {{.remaining = remaining}}};
}

// Combines the holders of `readers`, which must be given oldest first, into one lease that they share as readers.
inline LeaseInfo held_by_readers(const std::vector<LeaseInfo>& readers) {
  LeaseInfo info = readers.front();
  info.fence = readers.back().fence;
  info.holders.clear();
  for (const LeaseInfo& reader : readers) {
    info.holders.push_back(reader.holders.front());
    info.holders.back().share = {Share::Kind::reader, 1, Share::max_limit};
  }
  return info;
}

inline LeaseInfo free_after(std::uint64_t fence) {
  LeaseInfo info;
  info.fence = FencingToken{fence};
  return info;
}

}  // namespace redlease::inline v0
