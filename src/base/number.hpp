#pragma once
#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>
#include <system_error>

namespace redlease::inline v0::detail {

// Reads a text that is exactly one number. Returns nothing if the text contains anything else, or if the number does
// not fit.
template <class Number>
std::optional<Number> number_in(std::string_view text) noexcept {
  Number value{};
  const char* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, value);
  if (read.ec != std::errc{} || read.ptr != end) return std::nullopt;
  return value;
}

// Removes the text up to the next space, and that space. Returns the text.
inline std::string_view take_word(std::string_view& text) noexcept {
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(text.size(), word.size() + 1));
  return word;
}

}  // namespace redlease::inline v0::detail
