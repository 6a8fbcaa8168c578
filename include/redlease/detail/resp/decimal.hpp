#pragma once
// Converts numbers to the text that commands carry, and reads the numbers in replies. The code that encodes commands
// and decodes replies uses it. Nothing here has shared state, so any thread may call it.
#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <system_error>

#include "redlease/clock.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// A number as decimal text, to be passed as an argument of a command. Unlike std::to_string, it never allocates.
class Decimal {
 public:
  explicit Decimal(std::int64_t value) noexcept {
    const char* const end = std::to_chars(text_.data(), text_.data() + text_.size(), value).ptr;
    size_ = static_cast<std::size_t>(end - text_.data());
  }
  explicit Decimal(Millis time) noexcept : Decimal(time.count()) {}
  explicit Decimal(FencingToken fence) noexcept : Decimal(static_cast<std::int64_t>(fence)) {}
  operator std::string_view() const noexcept { return {text_.data(), size_}; }

 private:
  std::array<char, 20> text_{};  // an int64_t has at most 19 digits and a sign
  std::size_t size_{0};
};

// The largest integer up to which Lua's numbers are exact. Numbers from a server are limited to it, because a faulty
// server may send anything, and calculations with them must not overflow.
inline constexpr std::int64_t largest_number = std::int64_t{1} << 53;

// Reads a fence, a time or a count. Returns 0 if the text is not a number or is negative. A number above largest_number
// is reduced to largest_number.
inline std::int64_t to_number(std::string_view digits) noexcept {
  std::int64_t value = 0;
  const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  if (read.ec == std::errc::result_out_of_range && !digits.starts_with('-')) return largest_number;
  return std::clamp<std::int64_t>(value, 0, largest_number);
}

// Limits a time that a script has returned as an integer to the range from 0 to largest_number.
constexpr std::int64_t to_server_time(std::int64_t micros) noexcept {
  return std::clamp<std::int64_t>(micros, 0, largest_number);
}

// Converts an integer from a script's reply to a fencing token. Returns 0 if the number is not a valid one.
constexpr FencingToken to_fence(std::int64_t number) noexcept {
  return number > 0 && number <= largest_number ? static_cast<FencingToken>(number) : FencingToken{};
}

// Reads the integer part of a sorted set's score, which a server may write with an exponent, as in "1.76e+15". The
// result is between 0 and largest_number. It is parsed by hand because the libc++ of many systems has no from_chars for
// doubles, and strtod depends on the locale.
inline std::int64_t score_to_number(std::string_view text) noexcept {
  if (text == "inf") return largest_number;
  std::string_view mantissa = text.substr(0, text.find_first_not_of("0123456789."));
  text.remove_prefix(mantissa.size());
  std::int16_t exponent = 0;
  if (text.starts_with('e')) {
    text.remove_prefix(text.starts_with("e+") ? 2 : 1);
    std::from_chars(text.data(), text.data() + text.size(), exponent);
  }
  const std::ptrdiff_t whole_digits = std::ssize(mantissa.substr(0, mantissa.find('.'))) + exponent;
  std::int64_t value = 0;
  for (std::ptrdiff_t i = 0; i < whole_digits && value < largest_number; ++i) {
    value *= 10;
    while (mantissa.starts_with('.')) mantissa.remove_prefix(1);
    if (mantissa.empty()) continue;
    value += mantissa.front() - '0';
    mantissa.remove_prefix(1);
  }
  return std::min(value, largest_number);
}

// Combines the two parts of a reply to TIME into microseconds since the epoch.
inline std::int64_t to_micros(std::string_view seconds, std::string_view micros) noexcept {
  constexpr std::int64_t per_second = 1'000'000;
  return std::min(to_number(seconds), largest_number / per_second) * per_second + to_number(micros) % per_second;
}

}  // namespace redlease::inline v0::detail
