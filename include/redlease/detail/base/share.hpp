#pragma once
// A Share says what a holder has of a lease: all of it, some permits of a semaphore, or a read lock. It is encoded as a
// suffix of the owner token: "+2/8" for 2 permits of 8, "+r" for a reader, and none for an exclusive lease. Guards and
// backends write and read that suffix with these functions, on any thread.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "redlease/detail/base/number.hpp"
#include "redlease/lease_info.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

inline OwnerToken generate_token(const Share& share) {
  OwnerToken token = OwnerToken::generate();
  if (share.kind == Share::Kind::exclusive) return token;
  if (share.kind == Share::Kind::reader) return OwnerToken(fmt::format("{}+r", token.str()));
  return OwnerToken(fmt::format("{}+{}/{}", token.str(), share.permits, share.limit));
}

// Reads from an owner token's suffix whether it is for an exclusive lease, semaphore permits or a read lock. Only
// tokens in the format of generate_token() are parsed; all others, such as another library's, count as exclusive.
// src/lua/lib/totals.lua has the same rules.
inline Share share_of(std::string_view token) noexcept {
  constexpr std::size_t dot = 16, plus = 49;  // a token has 16 digits, a dot and 32 digits before its suffix
  if (token.size() <= plus || token[plus] != '+' || token.find('.') != dot) return {};
  const std::string_view suffix = token.substr(plus + 1);
  if (suffix == "r") return {Share::Kind::reader, 1, Share::max_limit};
  const std::size_t slash = suffix.find('/');
  if (slash == std::string_view::npos) return {};
  const std::uint32_t permits = number_in<std::uint32_t>(suffix.substr(0, slash)).value_or(0);
  const std::uint32_t limit = number_in<std::uint32_t>(suffix.substr(slash + 1)).value_or(0);
  if (permits == 0 || permits > limit || limit > Share::max_limit) return {};
  return {Share::Kind::semaphore, permits, limit};
}

// Returns whether the holder gets a slot number, which says which of a semaphore's permits it has. Only holders of
// exactly one permit of a semaphore do.
constexpr bool has_slot(const Share& share) noexcept {
  return share.kind == Share::Kind::semaphore && share.permits == 1;
}

// Computes `info.held` and `info.remaining` from the list of holders.
inline void summarize_holders(LeaseInfo& info) {
  info.held = !info.holders.empty();
  info.remaining.reset();
  for (const LeaseInfo::Holder& each : info.holders) info.remaining = std::max(info.remaining, each.remaining);
}

}  // namespace redlease::inline v0::detail
