#include "redlease/detail/backend/redis/replies.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <utility>

#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/base/share.hpp"

namespace redlease::inline v0::detail {
namespace {

void read_place(AcquireReply& busy, const Reply& reply, Deadline sent) {
  const auto& items = reply.items;
  busy.server_time = to_number(items[3].text);
  busy.position = QueuePosition{.remaining = std::get<Busy>(busy.outcome).remaining,
                                .ahead = static_cast<std::size_t>(std::max(items[4].integer, 0LL)),
                                .foreign = items[2].text.empty(),
                                .subscribed = items[6].integer != 0,
                                .sent = sent,
                                .server_time = busy.server_time,
                                .must_poll = items[6].integer == -2};
  busy.arrival = to_number(items[5].text);
  busy.subscribers_unknown = items[6].integer == -1;
}

// The last element of a busy reply, if the name has shares.
void read_usage(Busy& busy, const Reply& usage) {
  if (!has_shape(usage, "iiit")) return;
  busy.shares = static_cast<std::uint32_t>(usage.items[0].integer);
  busy.permits_held = static_cast<std::uint32_t>(usage.items[1].integer);
  busy.limit = static_cast<std::uint32_t>(usage.items[2].integer);
  busy.kind = usage.items[3].text == "reader" ? Share::Kind::reader : Share::Kind::semaphore;
}

// A share as lua/inspect.lua reports it.
LeaseInfo::Holder read_share(std::string_view line, std::int64_t now) {
  LeaseInfo::Holder holder{.share = share_of(take_word(line))};
  holder.remaining = Millis(to_number(take_word(line)));
  const FenceText granted(line);
  holder.fence = granted.fence;
  holder.slot = granted.slot;
  holder.held_for = elapsed(to_number(take_word(line)), now);
  holder.holder = take_word(line);
  holder.label = line;
  return holder;
}

bool is_acquire_refusal(const Reply& reply) noexcept {
  using Form = std::pair<int, std::string_view>;
  static constexpr std::array forms{Form{0, "iit"},      Form{0, "iita"}, Form{0, "iittiti"},
                                    Form{0, "iittitia"}, Form{-1, "it"},  Form{-3, "i"}};
  return std::ranges::any_of(
      forms, [&](const Form& form) { return has_shape(reply, form.second) && reply.items[0].integer == form.first; });
}

Error no_fenced_value(std::string_view server) {
  return {Errc::not_a_lease,
          fmt::format("the key at {} holds something that fenced_set did not write; it was left alone", server)};
}

AcquireReply not_acquired(const Response& response) {
  if (response.delivery == Delivery::not_executed) {
    const bool lasting = response.error.code != Errc::not_ready && response.error.code != Errc::connection_closed;
    return {.outcome = response.error, .queue_refused = lasting && refused_command(response.reply) == "ZADD"};
  }
  return {
      InDoubt{{Errc::unknown_outcome,
               fmt::format("{}. {} lease may be ours on the server", response.error.detail,
                           response.was_received() ? "The" : "The request was sent but no reply arrived, so the")}}};
}

// 1 renewed, 0 gone, -1 taken.
Renewal renewal_of(long long code, Deadline counted_from) {
  if (code == 1) return {.outcome = RenewOutcome::renewed, .counted_from = counted_from};
  return {RenewOutcome::lost, code == 0 ? LossCause::gone : LossCause::taken};
}

Renewal not_renewed(const Response& response) {
  if (response.error.code == Errc::not_a_lease) return {RenewOutcome::lost, LossCause::taken};
  return {.outcome = response.delivery == Delivery::in_doubt ? RenewOutcome::unknown : RenewOutcome::unavailable,
          .error = failure_of(response)};
}

constexpr bool is_code(long long code) noexcept { return code >= -1 && code <= 1; }

// The release was sent twice, since the first got no reply, and then found no lease.
Released gone_after_doubt(std::string_view server) {
  return {
      ReleaseOutcome::unknown,
      {},
      {Errc::unknown_outcome,
       fmt::format("the connection to {} broke after the first release was sent; the second found the lease no longer "
                   "there, so either the first released it or it was lost before",
                   server)}};
}

// The two refusals of a break never quote the value, since it may be private data.
Error no_lock_has_that_size(std::string_view server, long long size) {
  return {Errc::not_a_lease,
          fmt::format("the key at {} holds a value of {} bytes, but a lock has 1 to 256. It may be data, so it was "
                      "left alone, and even a forced break does not delete it. Check the name and the prefix",
                      server, size)};
}

Error foreign_value(std::string_view server, long long remaining_ms) {
  if (remaining_ms < 0) {
    return {Errc::not_a_lease,
            fmt::format("the key at {} may be data: its value is not a redlease token, and it never expires. It was "
                        "left alone. Give your lease another name or a prefix. If you are sure that the key is a "
                        "lock, delete it with BreakMode::force",
                        server)};
  }
  return {Errc::not_a_lease,
          fmt::format("the value of the key at {} is not a redlease token, so it was left alone. It is another "
                      "library's lock or data, and expires in {} ms. If you are sure that it is a lock, delete it "
                      "with BreakMode::force",
                      server, remaining_ms)};
}

}  // namespace

Busy busy_of(const Reply& reply) {
  Busy busy;
  if (reply.items[1].integer >= 0) busy.remaining = Millis(reply.items[1].integer);
  const HolderText holder(reply.items[2].text);
  busy.holder = holder.who;
  busy.released = holder.released;
  // The scripts send at least a space for one of our tokens, even if they do not know its holder.
  const bool is_foreign = reply.items[2].text.empty();
  busy.may_be_data = is_foreign && !busy.remaining;
  return busy;
}

Error no_higher_fence(std::string_view server) {
  return {Errc::server_error,
          fmt::format("{} has no fencing token above the last one (2^53 - 2); nothing was granted. Choose another name",
                      server)};
}

AcquireReply decode_acquire(Response& response) {
  const Reply& reply = response.reply;
  if (response.has_reply() && reply.kind == Reply::Kind::text) {
    if (const GrantText grant(reply.text); grant.valid()) {
      return {Granted{.fence = grant.fence, .counted_from = response.counted_from, .slot = grant.slot.value_or(0)},
              grant.server_time};
    }
  }
  if (!understood(response, is_acquire_refusal)) return not_acquired(response);
  switch (reply.items[0].integer) {
    case 0: {
      AcquireReply busy{busy_of(reply)};
      read_usage(std::get<Busy>(busy.outcome), reply.items[reply.elements - 1]);
      if (reply.elements >= 7) read_place(busy, reply, response.counted_from);
      return busy;
    }
    case -1:
      return {.outcome = Error{Errc::timed_out,
                               fmt::format("the request reached {} too late and was refused; nothing was executed",
                                           response.server)},
              .server_time = to_number(reply.items[1].text),
              .too_late = true};
    default: return {no_higher_fence(response.server)};
  }
}

std::optional<Acquisition> decode_plain_acquire(Response& response, std::string_view token) {
  const auto fits = [](const Reply& reply) {
    return reply.kind == Reply::Kind::text || reply.kind == Reply::Kind::nil;
  };
  // The script can deal with a key of another type, which may be the hash of shares. It also works for a user or a
  // proxy that has no GETRANGE.
  const std::error_code refusal = response.was_received() ? response.error.code : std::error_code();
  if (refusal == Errc::not_a_lease || refusal == Errc::denied || refusal == Errc::unsupported) return std::nullopt;
  if (!understood(response, fits)) return not_acquired(response).outcome;
  if (response.reply.text != token) return std::nullopt;
  return Granted{.counted_from = response.counted_from};
}

Renewal decode_renew(Response& response) {
  const auto fits = [](const Reply& reply) { return reply.kind == Reply::Kind::integer && is_code(reply.integer); };
  if (!understood(response, fits)) return not_renewed(response);
  return renewal_of(response.reply.integer, response.counted_from);
}

Renewal decode_adopt(Response& response) {
  constexpr long long no_fence_left = -3;
  const auto fits = [](const Reply& reply) {
    if (has_shape(reply, "it")) return reply.items[0].integer == 1 && to_number(reply.items[1].text) > 0;
    if (!has_shape(reply, "i")) return false;
    const long long code = reply.items[0].integer;
    return code == 0 || code == -1 || code == no_fence_left;
  };
  if (!understood(response, fits)) return not_renewed(response);
  const auto& items = response.reply.items;
  if (items[0].integer == no_fence_left) {
    Renewal renewal;
    renewal.error = {Errc::server_error, fmt::format("{} has no fencing token left (2^53 - 2)", response.server)};
    return renewal;
  }
  Renewal renewal = renewal_of(items[0].integer, response.counted_from);
  if (renewal.outcome == RenewOutcome::renewed) {
    renewal.fence = static_cast<FencingToken>(to_number(items[1].text));
  }
  return renewal;
}

Released decode_release(Response& response, ReleaseKind kind) {
  const auto fits = [](const Reply& reply) {
    return reply.kind == Reply::Kind::integer && reply.integer >= -1 && reply.integer <= 3;
  };
  if (!understood(response, fits)) {
    if (response.error.code == Errc::not_a_lease) return {ReleaseOutcome::not_held, LossCause::taken, {}};
    const bool doubt = response.delivery == Delivery::in_doubt;
    return {doubt ? ReleaseOutcome::unknown : ReleaseOutcome::unavailable, {}, failure_of(response)};
  }
  const long long code = response.reply.integer;
  const bool released_before = code == 3;
  // If the lease was given back before, an earlier attempt or another withdrawal did it.
  const bool by_us = response.resent || kind == ReleaseKind::withdraw;
  if (code >= 1 && (!released_before || by_us)) return {ReleaseOutcome::released, {}, {}, code == 2};
  if (response.resent && kind != ReleaseKind::withdraw) return gone_after_doubt(response.server);
  return {ReleaseOutcome::not_held, code == -1 ? LossCause::taken : LossCause::gone, {}};
}

Result<bool> decode_break(Response& response) {
  const auto fits = [](const Reply& reply) {
    return has_shape(reply, "ii") || (reply.kind == Reply::Kind::integer && reply.integer >= 0 && reply.integer <= 2);
  };
  if (!understood(response, fits)) return failure_of(response);
  if (response.reply.kind == Reply::Kind::integer) return response.reply.integer >= 1;
  constexpr long long is_foreign = -5;
  const auto& items = response.reply.items;
  if (items[0].integer == is_foreign) return foreign_value(response.server, items[1].integer);
  return no_lock_has_that_size(response.server, items[1].integer);
}

Result<LeaseInfo> decode_inspect(Response& response) {
  constexpr long long held = 1;
  constexpr long long foreign = 2;
  const auto fits = [](const Reply& reply) { return has_shape(reply, "iittttia") || has_shape(reply, "iittttiaa"); };
  if (!understood(response, fits)) return failure_of(response);
  const auto& items = response.reply.items;
  const std::int64_t now = to_number(items[4].text);
  LeaseInfo info;
  if (items[1].integer >= 0) info.remaining = Millis(items[1].integer);
  info.fence = static_cast<FencingToken>(to_number(items[2].text));
  info.waiters = static_cast<std::size_t>(std::max(items[6].integer, 0LL));
  const Reply& entries = items[7];  // each entry is followed by its arrival
  for (std::size_t i = 0; i + 1 < entries.elements; i += 2) {
    const std::string_view entry = entries.items[i].text;
    std::string_view who = QueueEntry::holder(entry);
    const std::string_view holder = take_word(who);
    const auto arrival = score_to_number(entries.items[i + 1].text);
    info.waiting.push_back(
        {std::string(holder), std::string(who), elapsed(arrival, now), share_of(QueueEntry::token(entry))});
  }
  if (response.reply.elements == 9) {
    for (std::size_t i = 0; i < items[8].elements; ++i) info.holders.push_back(read_share(items[8].items[i].text, now));
    std::ranges::sort(info.holders, {}, &LeaseInfo::Holder::fence);
  } else if (items[0].integer == held || items[0].integer == foreign) {
    info.foreign = items[0].integer == foreign;
    info.may_be_data = info.foreign && !info.remaining;
    LeaseInfo::Holder& holder = info.holders.emplace_back(LeaseInfo::Holder{.remaining = info.remaining});
    HolderText text(items[5].text);
    holder.holder = take_word(text.who);
    holder.label = text.who;
    info.released = text.released;
    if (!items[3].text.empty()) {  // else the server knows nothing about the holder
      holder.fence = info.fence;
      holder.held_for = elapsed(to_number(items[3].text), now);
    }
  }
  summarize_holders(info);
  return info;
}

bool has_too_many_shares(const Reply& reply) noexcept {
  constexpr long long too_many_shares = -6;
  return has_shape(reply, "i") && reply.items[0].integer == too_many_shares;
}

Result<Fenced> decode_fenced_set(Response& response) {
  const auto fits = [](const Reply& reply) {
    return has_shape(reply, "it") || (has_shape(reply, "i") && reply.items[0].integer == -4);
  };
  if (!understood(response, fits)) return failure_of(response);
  const auto& items = response.reply.items;
  if (response.reply.elements == 2) {
    return Fenced{items[0].integer == 1, static_cast<FencingToken>(to_number(items[1].text))};
  }
  return no_fenced_value(response.server);
}

Result<std::optional<std::string>> decode_fenced_get(Response& response) {
  const auto fits = [](const Reply& reply) { return has_shape(reply, "it") || has_shape(reply, "i"); };
  if (!understood(response, fits)) return response.error;  // a read leaves nothing in doubt
  auto& items = response.reply.items;
  if (response.reply.elements == 2) return std::optional(std::move(items[1].text));
  if (items[0].integer == 0) return std::optional<std::string>();
  return no_fenced_value(response.server);
}

}  // namespace redlease::inline v0::detail
