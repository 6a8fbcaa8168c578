#pragma once

#include <gtest/gtest.h>

#include <string_view>

namespace redlease::inline v0 {

/// Returns whether `part` occurs in `text`. If an assertion fails on the result, GoogleTest prints both.
inline ::testing::AssertionResult contains(std::string_view text, std::string_view part) {
  const bool found = text.find(part) != text.npos;
  return ::testing::AssertionResult(found) << '"' << part << (found ? "\" is in: " : "\" is not in: ") << text;
}

}  // namespace redlease::inline v0
