#pragma once
// The Redis commands that a Client runs under a lease, and their replies.
#include <array>
#include <charconv>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/format.hpp"

namespace redlease::inline v0 {
namespace detail {

// `true` and 'a' are integers to C++, but whoever writes them does not mean the words "1" and "97".
template <class T>
concept WholeNumber = std::integral<T> && sizeof(T) <= 8 && !std::same_as<T, bool> && !std::same_as<T, char>;

// A long double is left out, because it would not read back exactly.
template <class T>
concept FloatOrDouble = std::same_as<T, float> || std::same_as<T, double>;

// The longest number is a double such as -2.2250738585072014e-308.
using Digits = std::array<char, 24>;

// Writes the shortest text that reads back as this number, and returns its size. Throws std::invalid_argument for NaN.
REDLEASE_EXPORT std::size_t write_digits(double, Digits&);

// One word in the braces that make a command. It refers to its text, so it lives only as long as those braces.
class CommandWord {
 public:
  template <std::convertible_to<std::string_view> Text>
  CommandWord(const Text& text) : text_(checked(text)) {}
  template <WholeNumber Number>
  CommandWord(Number number) noexcept {
    const char* const end = std::to_chars(digits_.data(), digits_.data() + digits_.size(), number).ptr;
    digit_count_ = static_cast<std::size_t>(end - digits_.data());
  }
  template <FloatOrDouble Number>
  CommandWord(Number number) : digit_count_(write_digits(number, digits_)) {}
  CommandWord(std::nullptr_t) = delete;

  std::string_view text() const noexcept {
    return digit_count_ > 0 ? std::string_view(digits_.data(), digit_count_) : text_;
  }

 private:
  template <class Text>
  static std::string_view checked(const Text& text) {
    if constexpr (std::convertible_to<const Text&, const char*>) {
      const char* const pointer = text;
      if (pointer == nullptr) throw_invalid_argument("redlease: a word of a command is a null pointer");
    }
    return text;
  }

  std::string_view text_;
  Digits digits_{};
  std::size_t digit_count_{0};
};

}  // namespace detail

/// A list of Redis commands. Each is a list of words, which may be strings or views with any bytes, and numbers:
///
///     redlease::Commands writes{{"HSET", account, "balance", balance - 5}, {"RPUSH", "log", "paid 5"}};
///     writes.push_back({"INCR", "payments"});
///
/// A double is written so that CommandReply::number() reads it back exactly, as in `0.1`, `100000`, `2.5e-07` or `inf`.
///
/// A list needs two pairs of braces even for a single command, and push_back() takes one. The list owns copies of its
/// words, and is a range of `std::vector<std::string>`. Its const members are thread-safe.
class Commands {
 public:
  /// An iterator over the commands.
  using const_iterator = std::vector<std::vector<std::string>>::const_iterator;

  Commands() noexcept = default;  ///< makes an empty list
  /// Makes a list from commands in braces. Throws std::invalid_argument if a word is a null pointer or NaN.
  Commands(std::initializer_list<std::initializer_list<detail::CommandWord>> commands) {
    commands_.reserve(commands.size());
    for (const std::initializer_list<detail::CommandWord> words : commands) push_back(words);
  }
  /// Makes a list from commands whose words are strings already.
  template <std::same_as<std::vector<std::vector<std::string>>> Lists>
  Commands(Lists commands) noexcept : commands_(std::move(commands)) {}

  /// Appends a command in braces. Throws std::invalid_argument if a word is a null pointer or NaN.
  void push_back(std::initializer_list<detail::CommandWord> words) {
    std::vector<std::string> command;
    command.reserve(words.size());
    for (const detail::CommandWord& word : words) command.emplace_back(word.text());
    commands_.push_back(std::move(command));
  }
  /// Appends a command whose number of words is known only at run time.
  template <std::same_as<std::vector<std::string>> Words>
  void push_back(Words words) {
    commands_.push_back(std::move(words));
  }

  const_iterator begin() const noexcept { return commands_.begin(); }  ///< the first command
  const_iterator end() const noexcept { return commands_.end(); }      ///< the position after the last command
  std::size_t size() const noexcept { return commands_.size(); }       ///< the number of commands
  bool empty() const noexcept { return commands_.empty(); }            ///< whether there is no command
  /// Compares all words.
  friend bool operator==(const Commands&, const Commands&) = default;

 private:
  // The members that take vectors are templates, so that braces never make such a vector. With one pair too many,
  // std::string would take two words for iterators.
  std::vector<std::vector<std::string>> commands_;
};

/// The reply to one command. It owns its data, and its const members are thread-safe.
///
/// If the reply is not what a member asks for, that member throws std::system_error with Errc::bad_reply. So text that
/// is no number never counts as 0. The constructors serve the fake store of a unit test: see ClientOptions::store.
///
/// std::format, fmt and streams print a text or an integer as text() returns it, and the other kinds as `(nil)`,
/// `[a, b]` and `(error) message`. Nothing is escaped unless you ask for that with `{:?}`.
class REDLEASE_EXPORT CommandReply {
 public:
  /// What kind of value a reply is.
  enum class Kind : std::uint8_t {
    nil,      ///< there is no value, as when GET finds no key
    integer,  ///< a whole number
    text,     ///< any bytes, or a status such as "OK"
    array,    ///< a list of replies
    /// The command has run, but its reply cannot be had, and reading it throws. That is so if a write's replies
    /// exceed 15 MiB, and for an integer that Lua has rounded: see "Guarded writes" in docs/limits.md.
    error,
  };

  CommandReply() noexcept = default;        ///< makes nil
  CommandReply(std::nullopt_t) noexcept {}  ///< makes nil
  /// Makes an integer. Redis has none above 2^63 - 1, so a larger number makes a text with its digits.
  template <detail::WholeNumber Number>
  CommandReply(Number number) : kind_(Kind::integer), integer_(static_cast<std::int64_t>(number)) {
    if (std::unsigned_integral<Number> && integer_ < 0) *this = std::to_string(number);
  }
  /// Makes a text.
  CommandReply(std::string text) noexcept : kind_(Kind::text), text_(std::move(text)) {}
  /// Makes a text from a C string, or nil from null.
  CommandReply(const char* text) : CommandReply(text != nullptr ? CommandReply(std::string(text)) : CommandReply()) {}
  /// Makes an array.
  static CommandReply from_array(std::vector<CommandReply> elements) noexcept;
  /// Makes an error. If a fake store returns one, its command has failed with this message.
  static CommandReply from_error(std::string message) noexcept;

  Kind kind() const noexcept { return kind_; }                 ///< what kind of value this is
  bool is_nil() const noexcept { return kind_ == Kind::nil; }  ///< whether there is no value

  /// Returns a text, or the digits of an integer.
  std::string text() const;
  /// Returns text(), or `if_nil` for nil.
  std::string text_or(std::string_view if_nil) const { return is_nil() ? std::string(if_nil) : text(); }
  /// Returns an integer, or the number in a text that consists of a decimal integer of at most 64 bits. It is exact.
  std::int64_t integer() const;
  /// Returns integer(), or `if_nil` for nil.
  std::int64_t integer_or(std::int64_t if_nil) const { return is_nil() ? if_nil : integer(); }
  /// Returns the double that is nearest to an integer, or to a text that consists of a decimal number, `inf` or `-inf`.
  double number() const;
  /// Returns number(), or `if_nil` for nil.
  double number_or(double if_nil) const { return is_nil() ? if_nil : number(); }
  /// Returns the elements of an array, or none for nil. They live as long as this reply.
  const std::vector<CommandReply>& array() const;
  /// Returns copies of the names and values that alternate in an array, in their order, or none for nil. HGETALL gives
  /// such an array, and so does ZRANGE with WITHSCORES.
  std::vector<std::pair<std::string, CommandReply>> fields() const;
  /// Returns the message of an error, which lives as long as this reply. It is empty for the other kinds.
  std::string_view error() const noexcept { return kind_ == Kind::error ? std::string_view(text_) : ""; }

  /// Compares the values, and arrays element by element. Redis returns a stored number as a text, so the integer 5
  /// equals the text "5", but not "05" or "5.0". To compare with a double, use number().
  bool operator==(const CommandReply&) const;

 private:
  [[noreturn]] void throw_is_not(std::string_view wanted) const;

  Kind kind_{Kind::nil};
  std::int64_t integer_{0};
  std::string text_;
  std::vector<CommandReply> elements_;
};

/// The replies to Commands: one for each command, in their order.
using Replies = std::vector<CommandReply>;

}  // namespace redlease::inline v0
