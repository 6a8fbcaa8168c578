#pragma once
// A share is the suffix of its owner token: "+2/8" for 2 permits of 8, "+r" for a reader. An exclusive token has none.
#include <fmt/format.h>

#include "number.hpp"
#include "redlease/lease_info.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

inline OwnerToken generate_token(const Share& share) {
  OwnerToken token = OwnerToken::generate();
  if (share.kind == Share::Kind::exclusive) return token;
  if (share.kind == Share::Kind::reader) return OwnerToken(fmt::format("{}+r", token.str()));
  return OwnerToken(fmt::format("{}+{}/{}", token.str(), share.permits, share.limit));
}

}  // namespace redlease::inline v0::detail
