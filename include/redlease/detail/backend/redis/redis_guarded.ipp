// This file has the part of RedisBackend that sends src/lua/if_held.lua, and reads its replies.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/redis/redis_backend.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

Replies take_replies(std::span<Reply> elements);

CommandReply take_reply(Reply& reply) {
  switch (reply.kind) {
    case Reply::Kind::integer: return reply.integer;
    case Reply::Kind::text:
    case Reply::Kind::status: return std::move(reply.text);
    case Reply::Kind::error: return CommandReply::from_error(std::move(reply.text));
    case Reply::Kind::array: return CommandReply::from_array(take_replies({reply.items.data(), reply.elements}));
    case Reply::Kind::nil: break;
  }
  return {};
}

Replies take_replies(std::span<Reply> elements) {
  Replies replies;
  replies.reserve(elements.size());
  for (Reply& element : elements) replies.push_back(take_reply(element));
  return replies;
}

std::optional<GuardedReply> read_outcome(Reply& reply, std::size_t command_count) {
  using enum GuardedReply::Outcome;
  if (reply.kind != Reply::Kind::array || reply.elements < 2) return std::nullopt;
  const std::span<Reply> elements(reply.items.data(), reply.elements);
  if (elements.front().text == "done" && elements.size() == command_count + 2) {
    return GuardedReply{.outcome = done,
                        .replies = take_replies(elements.subspan(1, command_count)),
                        .text = std::move(elements.back().text)};
  }
  constexpr std::pair<std::string_view, GuardedReply::Outcome> others[]{
      {"not_kept", not_kept}, {"large", large}, {"failed", failed},   {"refused", refused},
      {"gone", gone},         {"taken", taken}, {"too_old", too_old}, {"started", started}};
  for (const auto& [word, outcome] : others) {
    std::string_view text;
    std::int64_t number = 0;
    if (matches(reply, word, text, number))
      return GuardedReply{.outcome = outcome, .text = error_for_messages(text), .number = number};
  }
  return std::nullopt;
}

// The script returns an error only if the server has let it store no record, and then says that it has written nothing.
// execute() goes by an error's first word, and cannot know that.
bool has_written_nothing(const Reply& reply) noexcept {
  return reply.is_error() && reply.text.ends_with("so this attempt has written nothing");
}

GuardedReply decode_guarded(Execution& execution, std::size_t command_count) {
  if (std::optional<GuardedReply> reply = read_outcome(execution.reply, command_count)) return *std::move(reply);
  reject_reply(execution);
  if (!has_written_nothing(execution.reply))
    return {.error = std::move(execution.error), .is_in_doubt = execution.delivery == Delivery::in_doubt};
  const std::string& text = execution.reply.text;
  return {.error = advised({classify(text).code, fmt::format("{} answered {}", execution.server, text)}, text),
          .is_in_doubt = execution.resent};
}

bool may_have_changed_data(GuardedReply::Outcome outcome) noexcept {
  using enum GuardedReply::Outcome;
  return outcome == done || outcome == not_kept || outcome == large || outcome == failed;
}

}  // namespace

Task<GuardedReply> RedisBackend::run_guarded(const GuardedRequest& request, const Cancellation& cancellation) {
  const auto encode = [&](Encoder& out) { out.script(Scripts::if_held, request.keys, request.arguments); };
  // An early read must not overtake its acquire, nor be sent if an overload holds that back.
  const bool is_early_read = request.kind == GuardedRequest::Kind::early_read;
  const Command command{.key = request.keys.front(),
                        .encode = encode,
                        .priority = is_early_read ? Link::Priority::acquire : Link::Priority::release,
                        .idempotent = true,
                        .is_bulk = request.is_bulk};
  const LeaseClock::duration timeout = time_left(cancellation.deadline, loop().cached_now());
  Execution execution;
  co_await execute(*router_, command, cancellation, execution);
  GuardedReply reply = decode_guarded(execution, request.command_count);
  if (!request.is_bulk) recycle_reply(execution);
  if (execution.resent) reply.is_in_doubt = true;

  // The record exists exactly where the write does, whichever attempt and connection have brought it there.
  if (config_.acks > 0 && request.kind == GuardedRequest::Kind::write && may_have_changed_data(reply.outcome)) {
    AckedLease record{.key = request.keys.back(), .counted_from = router_->lease_time()};
    const Cancellation for_replicas{loop().cached_now() + timeout, cancellation.stop};
    std::optional<Error> error = co_await execution.node->acks.wait(record, for_replicas);
    if (error) reply.error = *std::move(error);
  }
  co_return std::move(reply);
}

}  // namespace redlease::inline v0::detail
