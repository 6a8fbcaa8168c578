#pragma once
// Lets streams, fmt and std::format print the library's enums and fences. It includes neither fmt nor <ostream>.
#include <cstdint>
#include <format>
#include <iosfwd>
#include <string_view>

#include "redlease/export.hpp"

namespace redlease::inline v0 {
namespace detail {

// Each header sets these for its own enums. A named enum has a to_string().
template <class>
inline constexpr bool is_named_enum = false;
template <class>
inline constexpr bool is_fence = false;

template <class Enum>
concept Printable = is_named_enum<Enum> || is_fence<Enum>;

}  // namespace detail

/// What is printed for a value: the name of an enumerator, or the number of a fence. fmt finds this function.
template <detail::Printable Enum>
constexpr auto format_as(Enum value) noexcept {
  if constexpr (detail::is_fence<Enum>) {
    return static_cast<std::uint64_t>(value);
  } else {
    return to_string(value);
  }
}

/// The name of an enumerator. fmt before 10 finds this function, since it takes only numbers from format_as().
template <class Enum>
  requires detail::is_named_enum<Enum>
std::string_view to_string_view(Enum value) noexcept {
  return to_string(value);
}

/// Prints the name of an enumerator, or the number of a fence.
template <class Traits, detail::Printable Enum>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out, Enum value) {
  return out << format_as(value);
}

}  // namespace redlease::inline v0

/// @cond
// Formats an enumerator as a string, and a fence as an integer.
template <redlease::detail::Printable Enum>
// NOLINTNEXTLINE(bugprone-std-namespace-modification): the concept admits only our own types
struct std::formatter<Enum, char> : std::formatter<decltype(redlease::format_as(Enum{})), char> {
  template <class Context>
  auto format(Enum value, Context& context) const {
    return std::formatter<decltype(redlease::format_as(value)), char>::format(redlease::format_as(value), context);
  }
};
/// @endcond
