#include "cli/input/duration.hpp"

#include <array>
#include <charconv>
#include <cstdint>
#include <limits>

namespace redlease::cli {
namespace {

struct Unit {
  std::string_view name;
  std::int64_t millis;
};
constexpr std::array units{Unit{"d", 86'400'000}, Unit{"h", 3'600'000}, Unit{"m", 60'000}, Unit{"s", 1'000},
                           Unit{"ms", 1}};
// The longest duration that still fits into 64 bits when it is converted to nanoseconds.
constexpr std::int64_t max_millis = std::numeric_limits<std::int64_t>::max() / 1'000'000;

bool is_digit(char c) { return c >= '0' && c <= '9'; }

std::string_view take(std::string_view& text, bool (*belongs)(char)) {
  std::size_t n = 0;
  while (n < text.size() && belongs(text[n])) ++n;
  const std::string_view taken = text.substr(0, n);
  text.remove_prefix(n);
  return taken;
}

// Converts the digits after a decimal point to milliseconds. For "1.25s", `digits` is "25", `unit` is 1000, and the
// result is 250. Returns nothing if a digit stands for a fraction of a millisecond.
std::optional<std::int64_t> fraction_in_millis(std::string_view digits, std::int64_t unit) {
  std::int64_t sum = 0, place = unit;
  for (const char c : digits) {
    if (c != '0' && (place == 0 || place % 10 != 0)) return std::nullopt;
    place /= 10;
    sum += place * (c - '0');
  }
  return sum;
}

}  // namespace

std::optional<Millis> parse_duration(std::string_view text) noexcept {
  if (text == "0") return Millis{0};
  std::int64_t sum = 0;
  std::size_t next_unit = 0;
  if (text.empty()) return std::nullopt;
  while (!text.empty()) {
    const std::string_view digits = take(text, is_digit);
    std::string_view fraction;
    if (text.starts_with('.')) {
      text.remove_prefix(1);
      fraction = take(text, is_digit);
      if (fraction.empty()) return std::nullopt;
    }
    const std::string_view name = take(text, [](char c) { return !is_digit(c) && c != '.'; });
    while (next_unit < units.size() && units[next_unit].name != name) ++next_unit;
    if (digits.empty() || next_unit == units.size()) return std::nullopt;
    const std::int64_t unit = units[next_unit++].millis;
    std::int64_t count = 0;
    const bool fits = std::from_chars(digits.data(), digits.data() + digits.size(), count).ec == std::errc{};
    const auto rest = fraction_in_millis(fraction, unit);
    if (!fits || !rest || count > (max_millis - sum - *rest) / unit) return std::nullopt;
    sum += count * unit + *rest;
  }
  return Millis{sum};
}

}  // namespace redlease::cli
