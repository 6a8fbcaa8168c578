#pragma once
// Parses the durations that users give to options such as --ttl. The parser has no state, so any thread may call it.
#include <chrono>
#include <optional>
#include <string_view>

#include "redlease/clock.hpp"

namespace redlease::cli {

/// Parses "250ms", "10s", "5m", "1h", "2d", a decimal fraction ("1.5s"), or several units from the largest down
/// ("1h30m"). Only "0" needs no unit: a forgotten unit could be wrong by a factor of 1,000. Returns nothing for other
/// text, for fractions of a millisecond and for more than 292 years.
std::optional<Millis> parse_duration(std::string_view) noexcept;

}  // namespace redlease::cli
