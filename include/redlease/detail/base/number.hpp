#pragma once
// Small parsers for the numbers and words in URLs, owner tokens and the server's replies. They never allocate and have
// no state, so any thread may call them.
#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>

namespace redlease::inline v0::detail {

// Reads a text that is exactly one number. Returns nothing if the text contains anything else, or if the number does
// not fit.
template <class Number>
std::optional<Number> number_in(std::string_view text) noexcept {
  Number value{};
  const auto read = std::from_chars(text.data(), text.data() + text.size(), value);
  if (read.ec != std::errc{} || read.ptr != text.data() + text.size()) return std::nullopt;
  return value;
}

// Removes the digits at the start of the text, and returns their value. If there are none, or more than 18, it returns
// nothing and leaves the text unchanged.
inline std::optional<std::int64_t> take_digits(std::string_view& text) noexcept {
  constexpr std::size_t max_digits = 18;  // any number of 18 digits fits into an int64_t
  std::uint64_t value = 0;                // unsigned, so that from_chars accepts no minus sign
  const auto read = std::from_chars(text.data(), text.data() + text.size(), value);
  const auto count = static_cast<std::size_t>(read.ptr - text.data());
  if (read.ec != std::errc{} || count > max_digits) return std::nullopt;
  text.remove_prefix(count);
  return static_cast<std::int64_t>(value);
}

// Removes this character from the start of the text. Returns whether it was there.
inline bool take_char(std::string_view& text, char wanted) noexcept {
  if (!text.starts_with(wanted)) return false;
  text.remove_prefix(1);
  return true;
}

// Removes the first word and the space after it from the text, and returns the word.
inline std::string_view take_word(std::string_view& text) noexcept {
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(text.size(), word.size() + 1));
  return word;
}

}  // namespace redlease::inline v0::detail
