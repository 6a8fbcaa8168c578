#pragma once
// Lets streams, fmt and std::format print the library's enums, fences, names, errors, replies and reports of a
// lease. It includes neither fmt nor <ostream>.
#include <concepts>
#include <cstdint>
#include <format>
#include <iosfwd>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/export.hpp"

namespace redlease::inline v0 {

struct Busy;
class CommandReply;
struct Error;
struct LeaseInfo;
class LeaseKey;

namespace detail {

// Each header sets these for its own enums. A named enum has a to_string().
template <class>
inline constexpr bool is_named_enum = false;
template <class>
inline constexpr bool is_fence = false;

// Each returns one line for people. Control characters in it are escaped, and it has no owner token.
REDLEASE_EXPORT std::string description_of(const Busy&);
REDLEASE_EXPORT std::string description_of(const Error&);
REDLEASE_EXPORT std::string description_of(const LeaseInfo&);
REDLEASE_EXPORT std::string description_of(const LeaseKey&);
// A reply is the program's data, so nothing in it is escaped.
REDLEASE_EXPORT std::string description_of(const CommandReply&);

// This names the types, because any text converts to a LeaseKey, and so has a description_of().
template <class T>
concept Described = std::same_as<T, Busy> || std::same_as<T, Error> || std::same_as<T, LeaseInfo> ||
                    std::same_as<T, LeaseKey> || std::same_as<T, CommandReply>;

template <class T>
concept Printable = is_named_enum<T> || is_fence<T> || Described<T>;

}  // namespace detail

/// What is printed for a value: the name of an enumerator, the number of a fence, or one line for an Error, a LeaseKey,
/// a Busy or a LeaseInfo. That line is for people, and may change. Its control characters are escaped, and it never has
/// an owner token. CommandReply says how a reply is printed.
///
/// fmt finds this function. With fmt 9, include fmt before redlease to print those five classes.
template <detail::Printable T>
constexpr auto format_as(const T& value) noexcept(!detail::Described<T>) {
  if constexpr (detail::is_fence<T>) {
    return static_cast<std::uint64_t>(value);
  } else if constexpr (detail::is_named_enum<T>) {
    return to_string(value);
  } else {
    return detail::description_of(value);
  }
}

/// The name of an enumerator. fmt 9 finds this function, since it takes only numbers from format_as().
template <class Enum>
  requires detail::is_named_enum<Enum>
std::string_view to_string_view(Enum value) noexcept {
  return to_string(value);
}

/// Prints what format_as() returns.
template <class Traits, detail::Printable T>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out, const T& value) {
  return out << format_as(value);
}

namespace detail {

// Formats a T as what format_as() returns, with all format specs of that type. `Formatter` is that of std or of fmt.
template <class T, template <class...> class Formatter>
struct FormatterAs : Formatter<decltype(format_as(std::declval<T>())), char> {
  template <class Context>
  auto format(const T& value, Context& context) const -> decltype(context.out()) {
    return Formatter<decltype(format_as(value)), char>::format(format_as(value), context);
  }
};

}  // namespace detail
}  // namespace redlease::inline v0

/// @cond
template <redlease::detail::Printable T>
// NOLINTNEXTLINE(bugprone-std-namespace-modification): the concept admits only our own types
struct std::formatter<T, char> : redlease::detail::FormatterAs<T, std::formatter> {};

// fmt 9 asks format_as() only for enums. Its namespace differs with each version, so its template can be named only if
// the program has included it.
#if defined(FMT_VERSION) && FMT_VERSION < 100000
template <redlease::detail::Described T>
struct fmt::formatter<T, char, void> : redlease::detail::FormatterAs<T, fmt::formatter> {};
#endif
/// @endcond
