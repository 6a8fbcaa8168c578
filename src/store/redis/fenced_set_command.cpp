#include "fenced_set_command.hpp"

#include <utility>

#include <fmt/format.h>
#include "scripts.hpp"

namespace redlease::inline v0::detail {

FencedSetCommand::FencedSetCommand(std::string_view key, std::string_view value, FencingToken fence) noexcept
    : fence_(static_cast<std::int64_t>(fence)), words_{key, fence_, value}, call_{Scripts::fenced_set, 1, words_} {}

Result<Fenced> FencedSetCommand::decode(ScriptAnswer&& answer) {
  const auto fits = [](const Reply& reply) {
    return has_shape(reply, "it") || (has_shape(reply, "i") && reply.items[0].integer == -4);
  };
  if (!understood(answer, fits)) return failure_of(std::move(answer));
  const auto& items = answer.reply->items;
  if (answer.reply->elements == 2) {
    return Fenced{items[0].integer == 1, static_cast<FencingToken>(to_number(items[1].text))};
  }
  return Error{
      Errc::not_a_lease,
      fmt::format("the key at {} holds something that fenced_set did not write; it was left alone", answer.server)};
}

}  // namespace redlease::inline v0::detail
