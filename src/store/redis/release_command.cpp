#include "release_command.hpp"

#include <span>
#include <string>
#include <utility>

#include <fmt/format.h>
#include "scripts.hpp"

namespace redlease::inline v0::detail {

namespace {

// The release was sent twice, since the first got no reply, and then found no lease.
Released gone_after_doubt(std::string_view server) {
  return {ReleaseOutcome::unknown,
          {},
          {Errc::unknown_outcome,
           fmt::format("the connection to {} broke behind the first release; the second found the lease no longer "
                       "there, so either the first gave it back or it was lost before",
                       server)}};
}

Error no_owner_token(std::string_view server, std::size_t size) {
  return {Errc::not_a_lease,
          fmt::format("the key at {} holds a value of {} bytes, and an owner token has 1 to 256; it was left alone",
                      server, size)};
}

}  // namespace

ReleaseCommand::ReleaseCommand(Millis retention, std::string_view key, std::string_view token, Leaving leaving,
                               std::string_view queue_entry, std::optional<Millis> min_hold)
    : leaving_(leaving),
      names_(key),
      retention_(retention.count()),
      min_hold_(min_hold.value_or(Millis(0)).count()),
      words_{key, names_.meta(), names_.queue(), names_.seen(), token, retention_, queue_entry, min_hold_},
      call_{Scripts::release, 4,
            std::span(words_).first(min_hold              ? 8
                                    : queue_entry.empty() ? 6
                                                          : 7),
            leaving == Leaving::hand_over, leaving == Leaving::withdraw ? Text::at_once : Text::behind_doubt} {}

Released ReleaseCommand::decode(ScriptAnswer&& answer, Leaving leaving) {
  const auto fits = [](const Reply& reply) {
    return reply.kind == Reply::Kind::integer && reply.integer >= -1 && reply.integer <= 3;
  };
  if (!understood(answer, fits)) {
    if (answer.error.code == Errc::not_a_lease) return {ReleaseOutcome::not_held, LossCause::taken, {}};
    const bool doubt = answer.delivery == Delivery::in_doubt;
    return {doubt ? ReleaseOutcome::unknown : ReleaseOutcome::unavailable, {}, failure_of(std::move(answer))};
  }
  const long long code = answer.reply->integer;
  const bool given_back_before = code == 3;
  // If the lease was given back before, an earlier attempt or another withdrawal did it.
  const bool by_us = answer.doubted || leaving == Leaving::withdraw;
  if (code >= 1 && (!given_back_before || by_us)) return {ReleaseOutcome::released, {}, {}, code == 2};
  if (answer.doubted) return gone_after_doubt(answer.server);
  return {ReleaseOutcome::not_held, code == -1 ? LossCause::taken : LossCause::gone, {}};
}

FreeCommand::FreeCommand(std::string_view key, std::string_view token) noexcept
    : words_{key, token}, call_{Scripts::free, 1, words_} {}

BreakCommand::BreakCommand(Millis retention, std::string_view key)
    : names_(key),
      retention_(retention.count()),
      words_{key, names_.meta(), names_.queue(), names_.seen(), retention_},
      call_{Scripts::break_lease, 4, words_} {}

Result<bool> BreakCommand::decode(ScriptAnswer&& answer) {
  const auto fits = [](const Reply& reply) {
    return has_shape(reply, "ii") || (reply.kind == Reply::Kind::integer && reply.integer >= 0 && reply.integer <= 2);
  };
  if (!understood(answer, fits)) return failure_of(std::move(answer));
  if (answer.reply->kind == Reply::Kind::integer) return answer.reply->integer >= 1;
  return no_owner_token(answer.server, static_cast<std::size_t>(answer.reply->items[1].integer));
}

}  // namespace redlease::inline v0::detail
