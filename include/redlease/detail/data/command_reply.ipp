// The members of the public class CommandReply that are not in its header.
#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/commands.hpp"
#include "redlease/detail/base/number.hpp"

namespace redlease::inline v0 {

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

const std::vector<CommandReply>& CommandReply::array() const {
  if (kind_ != Kind::array && kind_ != Kind::nil) throw_is_not("an array");
  return elements_;
}

// The message does not quote a text, which may be private data.
void CommandReply::throw_is_not(std::string_view wanted) const {
  std::string found;
  switch (kind_) {
    case Kind::nil: found = "is nil. If the value may be missing, use is_nil(), text_or() or integer_or()"; break;
    case Kind::integer: found = "is an integer"; break;
    case Kind::text: found = fmt::format("is some other text of {} bytes", text_.size()); break;
    case Kind::array: found = fmt::format("is an array of {} elements. Use array()", elements_.size()); break;
    case Kind::error: found = "is not available: " + text_; break;
  }
  detail::throw_system_error({Errc::bad_reply, fmt::format("redlease: a reply is read as {}, but {}", wanted, found)});
}

}  // namespace redlease::inline v0
