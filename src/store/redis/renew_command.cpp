#include "renew_command.hpp"

#include <string>
#include <utility>

#include <fmt/format.h>
#include "scripts.hpp"

namespace redlease::inline v0::detail {

namespace {

Renewal lost(LossCause cause) {
  Renewal renewal;
  renewal.outcome = RenewOutcome::lost;
  renewal.cause = cause;
  return renewal;
}

// 1 renewed, 0 gone, -1 taken.
Renewal renewal_of(long long code, Deadline sent) {
  if (code != 1) return lost(code == 0 ? LossCause::gone : LossCause::taken);
  Renewal renewal;
  renewal.outcome = RenewOutcome::renewed;
  renewal.counted_from = sent;
  return renewal;
}

Renewal not_renewed(ScriptAnswer&& answer) {
  if (answer.error.code == Errc::not_a_lease) return lost(LossCause::taken);  // the key holds something else
  Renewal renewal;
  renewal.outcome = answer.delivery == Delivery::in_doubt ? RenewOutcome::unknown : RenewOutcome::unavailable;
  renewal.error = failure_of(std::move(answer));
  return renewal;
}

constexpr bool is_code(long long code) noexcept { return code >= -1 && code <= 1; }

}  // namespace

RenewCommand::RenewCommand(Millis retention, std::string_view key, std::string_view token, Millis ttl,
                           MetaRefresh refresh)
    : ttl_(ttl.count()), words_{key, token, ttl_}, call_{Scripts::renew, 1, std::span(words_).first(3)} {
  if (refresh == MetaRefresh::no) return;
  words_ = {key, names_.emplace(key).meta(), token, ttl_, retention_.emplace(retention.count())};
  call_.keys = 2;
  call_.words = words_;
}

Renewal RenewCommand::decode(ScriptAnswer&& answer) {
  const auto fits = [](const Reply& reply) { return reply.kind == Reply::Kind::integer && is_code(reply.integer); };
  if (!understood(answer, fits)) return not_renewed(std::move(answer));
  return renewal_of(answer.reply->integer, answer.sent);
}

AdoptCommand::AdoptCommand(Millis retention, std::string_view key, std::string_view token, Millis ttl)
    : names_(key),
      retention_(retention.count()),
      ttl_(ttl.count()),
      words_{key, names_.meta(), token, ttl_, retention_},
      call_{Scripts::adopt, 2, words_} {}

Renewal AdoptCommand::decode(ScriptAnswer&& answer) {
  constexpr long long no_fence_left = -3;
  const auto fits = [](const Reply& reply) {
    if (has_shape(reply, "it")) return reply.items[0].integer == 1 && to_number(reply.items[1].text) > 0;
    if (!has_shape(reply, "i")) return false;
    const long long code = reply.items[0].integer;
    return code == 0 || code == -1 || code == no_fence_left;
  };
  if (!understood(answer, fits)) return not_renewed(std::move(answer));
  const auto& items = answer.reply->items;
  if (items[0].integer == no_fence_left) {
    Renewal renewal;
    renewal.error = {Errc::server_error, fmt::format("{} has no fencing token left (2^53 - 2)", answer.server)};
    return renewal;
  }
  Renewal renewal = renewal_of(items[0].integer, answer.sent);
  if (renewal.outcome == RenewOutcome::renewed) {
    renewal.fence = static_cast<FencingToken>(to_number(items[1].text));
  }
  return renewal;
}

}  // namespace redlease::inline v0::detail
