#pragma once
#include <string>
#include <string_view>

#include "redlease/detail/base/sha1.hpp"

namespace redlease::inline v0 {

/// Returns the message that a hand-over publishes to the next holder. `grant` has the form "FENCE[/SLOT] NOW_US".
inline std::string grant_message(const std::string& grant, std::string_view key, std::string_view token) {
  const auto proof = detail::sha1_hex({grant, " ", key, " ", token});
  return grant + " " + std::string(proof.begin(), proof.end());
}

}  // namespace redlease::inline v0
