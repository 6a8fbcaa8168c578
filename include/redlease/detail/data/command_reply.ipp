// The parts of Commands and CommandReply that are not in their header.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/commands.hpp"
#include "redlease/detail/base/number.hpp"

namespace redlease::inline v0 {

// std::to_chars would write 100000 as 1e+05, which Redis refuses wherever it wants an integer.
std::size_t detail::write_digits(double number, Digits& digits) {
  if (std::isnan(number)) throw_invalid_argument("redlease: a word of a command is NaN");
  return fmt::format_to_n(digits.data(), digits.size(), "{}", number).size;
}

CommandReply CommandReply::from_array(std::vector<CommandReply> elements) noexcept {
  CommandReply reply;
  reply.kind_ = Kind::array;
  reply.elements_ = std::move(elements);
  return reply;
}

CommandReply CommandReply::from_error(std::string message) noexcept {
  CommandReply reply(std::move(message));
  reply.kind_ = Kind::error;
  return reply;
}

std::string CommandReply::text() const {
  if (kind_ == Kind::integer) return std::to_string(integer_);
  if (kind_ != Kind::text) throw_is_not("a text");
  return text_;
}

std::int64_t CommandReply::integer() const {
  if (kind_ == Kind::integer) return integer_;
  const std::optional<std::int64_t> number = detail::number_in<std::int64_t>(text_);
  if (kind_ != Kind::text || !number) throw_is_not("a whole number of at most 64 bits");
  return *number;
}

double CommandReply::number() const {
  if (kind_ == Kind::integer) return static_cast<double>(integer_);
  const std::optional<double> number = detail::number_in<double>(text_);
  if (kind_ != Kind::text || !number || std::isnan(*number)) throw_is_not("a number");
  return *number;
}

const std::vector<CommandReply>& CommandReply::array() const {
  if (kind_ != Kind::array && kind_ != Kind::nil) throw_is_not("an array");
  return elements_;
}

std::vector<std::pair<std::string, CommandReply>> CommandReply::fields() const {
  if (array().size() % 2 != 0) throw_is_not("pairs of a name and a value");
  std::vector<std::pair<std::string, CommandReply>> pairs;
  pairs.reserve(elements_.size() / 2);
  for (std::size_t i = 0; i < elements_.size(); i += 2) pairs.emplace_back(elements_[i].text(), elements_[i + 1]);
  return pairs;
}

bool CommandReply::operator==(const CommandReply& other) const {
  if (kind_ == other.kind_) return integer_ == other.integer_ && text_ == other.text_ && elements_ == other.elements_;
  const auto has_text = [](Kind kind) { return kind == Kind::integer || kind == Kind::text; };
  return has_text(kind_) && has_text(other.kind_) && text() == other.text();
}

std::string detail::description_of(const CommandReply& reply) {
  if (reply.kind() == CommandReply::Kind::error) return fmt::format("(error) {}", reply.error());
  if (reply.kind() != CommandReply::Kind::array) return reply.text_or("(nil)");
  std::vector<std::string> elements;
  elements.reserve(reply.array().size());
  for (const CommandReply& element : reply.array()) elements.push_back(description_of(element));
  return fmt::format("[{}]", fmt::join(elements, ", "));
}

// The message does not quote a text, which may be private data.
void CommandReply::throw_is_not(std::string_view wanted) const {
  std::string found;
  switch (kind_) {
    case Kind::nil:
      found = "is nil. If the value may be missing, use is_nil(), text_or(), integer_or() or number_or()";
      break;
    case Kind::integer: found = "is an integer"; break;
    case Kind::text: found = fmt::format("is some other text of {} bytes", text_.size()); break;
    case Kind::array: found = fmt::format("is an array of {} elements. Use array()", elements_.size()); break;
    case Kind::error: found = "is not available: " + text_; break;
  }
  detail::throw_system_error({Errc::bad_reply, fmt::format("redlease: a reply is read as {}, but {}", wanted, found)});
}

}  // namespace redlease::inline v0
