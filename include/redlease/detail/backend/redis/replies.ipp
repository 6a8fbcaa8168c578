#include "redlease/detail/backend/redis/replies.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>
#include <utility>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/redis/commands.hpp"
#include "redlease/detail/backend/redis/holders.hpp"
#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/share.hpp"

namespace redlease::inline v0::detail {
namespace {

// Returns whether the key holds something that fenced_set did not write. If the key is some other hash, the scripts
// reply "not_a_fenced_value". If it is no hash at all, their HGET fails with WRONGTYPE.
bool is_no_fenced_value(const Response& response) noexcept {
  const bool has_wrong_type = response.was_received() && response.error.code == Errc::not_a_lease;
  return has_wrong_type || matches(response.reply, "not_a_fenced_value");
}

Error no_fenced_value(std::string_view server) {
  return {Errc::not_a_lease,
          fmt::format("the key at {} holds something that fenced_set did not write; it was left alone", server)};
}

AcquireReply not_acquired(Response& response) {
  reject_reply(response);
  if (response.delivery == Delivery::not_executed) {
    const bool lasting = response.error.code != Errc::not_ready && response.error.code != Errc::connection_closed;
    return {.outcome = response.error, .queue_refused = lasting && refused_command(response) == "ZADD"};
  }
  const std::string_view consequence =
      response.was_received() ? "The lease may be ours on the server"
                              : "The request was sent but no reply arrived, so the lease may be ours on the server";
  return {InDoubt{{Errc::unknown_outcome, with_sentence(response.error.detail, consequence)}}};
}

std::optional<AcquireReply> read_grant(const Response& response) {
  Granted granted{.counted_from = response.counted_from};
  std::int64_t fence = 0;
  std::int64_t now_us = 0;
  std::int64_t slot = 0;
  std::string_view fence_and_slot;
  if (matches(response.reply, "granted", fence, now_us) || matches(response.reply, "granted", fence, now_us, slot)) {
    if (!std::in_range<std::uint32_t>(slot)) return std::nullopt;
    granted.fence = to_fence(fence);
    granted.slot = static_cast<std::uint32_t>(slot);
  } else if (matches(response.reply, "granted_before", fence_and_slot, now_us)) {
    const FenceText share(fence_and_slot);
    granted.fence = share.fence;
    granted.slot = share.slot.value_or(0);
  }
  if (granted.fence == FencingToken{} || now_us <= 0) return std::nullopt;
  return AcquireReply{granted, to_server_time(now_us)};
}

std::optional<AcquireReply> read_place_in_queue(const Response& response, std::string_view token) {
  const Reply* state = nullptr;
  std::int64_t now_us = 0;
  std::int64_t arrival_us = 0;
  std::int64_t ahead = 0;
  std::string_view subscription;
  if (!matches(response.reply, "queued", state, now_us, arrival_us, ahead, subscription)) return std::nullopt;
  std::optional<BusyState> found = read_busy_state(*state, token);
  if (!found) return std::nullopt;

  const QueuePosition position{.remaining = found->busy.remaining,
                               .ahead = static_cast<std::size_t>(std::max<std::int64_t>(ahead, 0)),
                               .foreign = found->is_foreign,
                               .subscribed = subscription != "unsubscribed",
                               .sent = response.counted_from,
                               .server_time = to_server_time(now_us),
                               .must_poll = subscription == "publish_refused"};
  return AcquireReply{.outcome = std::move(found->busy),
                      .server_time = position.server_time,
                      .position = position,
                      .arrival = to_server_time(arrival_us),
                      .subscribers_unknown = subscription == "unknown",
                      .holder_fence = found->fence};
}

// If the reply says that the token does not hold the lease, returns whether the key is gone or taken.
std::optional<LossCause> loss_in(const Reply& reply) noexcept {
  if (matches(reply, "gone")) return LossCause::gone;
  if (matches(reply, "taken")) return LossCause::taken;
  return std::nullopt;
}

Renewal not_renewed(Response& response) {
  if (const std::optional<LossCause> cause = loss_in(response.reply)) return {RenewOutcome::lost, cause};
  reject_reply(response);
  // The key has another Redis type now, so it stores another kind of lease or somebody's data.
  if (response.error.code == Errc::not_a_lease) return {RenewOutcome::lost, LossCause::taken};
  return {.outcome = response.delivery == Delivery::in_doubt ? RenewOutcome::unknown : RenewOutcome::unavailable,
          .error = failure_of(response)};
}

// Returns the result of a release that got no reply, was sent again, and then found no lease.
Released gone_after_resend(std::string_view server) {
  return {
      ReleaseOutcome::unknown,
      {},
      {Errc::unknown_outcome,
       fmt::format("the connection to {} broke after the first release was sent; the second found the lease no longer "
                   "there, so either the first released it or it was lost before",
                   server)}};
}

// This error and the next explain why break_lease() has left a key alone. They never quote its value, which may be
// private data.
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
                        "left alone. Find out which program writes it. Use BreakMode::force only for a lock whose "
                        "users have all stopped",
                        server)};
  }
  return {Errc::not_a_lease,
          fmt::format("the value of the key at {} is not a redlease token, so it was left alone. It is another "
                      "library's lock or data, and expires in {} ms. Use BreakMode::force only for a lock whose users "
                      "have all stopped",
                      server, remaining_ms)};
}

Error blocked_by_newer_format(std::string_view server) {
  return {Errc::not_a_lease,
          fmt::format("a newer version of redlease has used this name at {}, so this version neither grants nor breaks "
                      "it. Use BreakMode::force once no newer client is running",
                      server)};
}

Error came_too_late(std::string_view server) {
  return {Errc::timed_out,
          fmt::format("the request reached {} too late and was refused; nothing was executed", server)};
}

// Unlike other requests without a reply, a break cannot run after its call has ended.
Error failure_of_break(const Response& response) {
  if (response.delivery != Delivery::in_doubt || response.was_received()) return failure_of(response);
  return {Errc::unknown_outcome,
          with_sentence(response.error.detail,
                        "The request was sent but no reply arrived, so it may have been executed. Look who holds the "
                        "lease before you break it again")};
}

// Adds the waiters to `info`. In `entries`, each queue entry is followed by the time at which its waiter arrived.
void read_waiters(LeaseInfo& info, std::span<const Reply> entries, std::int64_t now_us) {
  for (std::size_t i = 0; i + 1 < entries.size(); i += 2) {
    const std::string_view entry = entries[i].text;
    std::string_view who = QueueEntry::holder(entry);
    const std::string_view holder = take_word(who);
    const std::int64_t arrival_us = score_to_number(entries[i + 1].text);
    info.waiting.push_back(
        {std::string(holder), std::string(who), elapsed(arrival_us, now_us), share_of(QueueEntry::token(entry))});
  }
}

void read_exclusive_holder(LeaseInfo& info, const StoredOwner& owner, std::int64_t now_us) {
  info.foreign = owner.is_foreign;
  info.may_be_data = owner.is_foreign && !info.remaining;
  info.released = owner.is_revoked;
  LeaseInfo::Holder& holder = info.holders.emplace_back(LeaseInfo::Holder{.remaining = info.remaining});
  std::string_view who = owner.holder_name;
  holder.holder = take_word(who);
  holder.label = who;
  if (!owner.granted_us) return;  // the server knows nothing else about this holder
  holder.fence = info.fence;
  holder.held_for = elapsed(*owner.granted_us, now_us);
}

}  // namespace

Error no_higher_fence(std::string_view server) {
  return {Errc::server_error,
          fmt::format("{} has no fencing token above the last one (2^53 - 2); nothing was granted. Choose another name",
                      server)};
}

AcquireReply decode_acquire(Response& response, std::string_view token) {
  if (std::optional<AcquireReply> granted = read_grant(response)) return *std::move(granted);
  if (std::optional<AcquireReply> queued = read_place_in_queue(response, token)) return *std::move(queued);

  // acquire.lua replies with only the description of the holder. The other scripts put the word "busy" in front of it.
  const Reply* state = nullptr;
  if (!matches(response.reply, "busy", state)) state = &response.reply;
  if (std::optional<BusyState> found = read_busy_state(*state, token))
    return {.outcome = std::move(found->busy), .granted_by_us = found->granted_by_us, .holder_fence = found->fence};

  if (std::int64_t now_us = 0; matches(response.reply, "late", now_us)) {
    return {.outcome = came_too_late(response.server), .server_time = to_server_time(now_us), .too_late = true};
  }
  if (matches(response.reply, "no_fence_left")) return {no_higher_fence(response.server)};
  return not_acquired(response);
}

std::optional<Acquisition> decode_plain_acquire(Response& response, std::string_view token) {
  // After these errors, the caller repeats the acquire with a script instead of SET and GETRANGE. The scripts can deal
  // with a key that is no string, such as a semaphore's hash, and they work for a user or a proxy that does not allow
  // GETRANGE.
  const std::error_code refusal = response.was_received() ? response.error.code : std::error_code();
  if (refusal == Errc::not_a_lease || refusal == Errc::denied || refusal == Errc::unsupported) return std::nullopt;
  const Reply& reply = response.reply;
  const bool is_value = reply.kind == Reply::Kind::text || reply.kind == Reply::Kind::nil;
  if (!response.has_reply() || !is_value) return not_acquired(response).outcome;
  if (response.reply.text != token) return std::nullopt;
  return Granted{.counted_from = response.counted_from};
}

Renewal decode_renew(Response& response) {
  std::string_view grant_of_share;
  if (!matches(response.reply, "renewed") && !matches(response.reply, "renewed", grant_of_share))
    return not_renewed(response);
  return {.outcome = RenewOutcome::renewed, .counted_from = response.counted_from};
}

Renewal decode_adopt(Response& response) {
  FencingToken fence{};
  if (std::int64_t number = 0; matches(response.reply, "adopted", number)) fence = to_fence(number);
  if (std::string_view grant; matches(response.reply, "renewed", grant)) fence = FenceText(grant).fence;
  if (fence != FencingToken{})
    return {.outcome = RenewOutcome::renewed, .fence = fence, .counted_from = response.counted_from};
  if (!matches(response.reply, "no_fence_left")) return not_renewed(response);
  return {.error = {Errc::server_error, fmt::format("{} has no fencing token left (2^53 - 2)", response.server)}};
}

Released released_by_word(std::string_view word) noexcept {
  if (word == "released" || word == "released_to_waiters") return {ReleaseOutcome::released};
  if (word == "released_unannounced") return {.outcome = ReleaseOutcome::released, .notify_failed = true};
  if (word == "gone" || word == "released_before") return {ReleaseOutcome::not_held, LossCause::gone};
  if (word == "taken") return {ReleaseOutcome::not_held, LossCause::taken};
  return {ReleaseOutcome::unavailable};
}

Released decode_release(Response& response, ReleaseKind kind) {
  const Reply& reply = response.reply;
  const bool is_one_word = reply.kind == Reply::Kind::array && reply.elements == 1;
  const std::string_view word = is_one_word ? std::string_view(reply.items[0].text) : "";
  const bool is_withdrawal = kind == ReleaseKind::withdraw;
  // The lease was released earlier. If this request was sent twice, its first copy may have released the lease. If it
  // is a withdrawal, an earlier withdrawal may have done so. Both cases count as success.
  if (word == "released_before" && (response.resent || is_withdrawal)) return {ReleaseOutcome::released};
  Released released = released_by_word(word);
  if (released.outcome == ReleaseOutcome::not_held && response.resent && !is_withdrawal)
    return gone_after_resend(response.server);
  if (nothing_left(released.outcome)) return released;

  reject_reply(response);
  if (response.error.code == Errc::not_a_lease) {
    // The key is no longer a string. If an earlier attempt got no reply, that attempt may itself have handed the name
    // to readers or to a semaphore, which are stored as a hash.
    if (response.resent && !is_withdrawal) return gone_after_resend(response.server);
    return {ReleaseOutcome::not_held, LossCause::taken};
  }
  const bool is_in_doubt = response.delivery == Delivery::in_doubt;
  return {is_in_doubt ? ReleaseOutcome::unknown : ReleaseOutcome::unavailable, {}, failure_of(response)};
}

Result<bool> decode_break(Response& response) {
  const Reply& reply = response.reply;
  if (matches(reply, "broken")) return true;
  if (matches(reply, "not_held")) return false;
  if (std::int64_t size = 0; matches(reply, "wrong_size", size)) return no_lock_has_that_size(response.server, size);
  if (std::int64_t remaining_ms = 0; matches(reply, "foreign", remaining_ms))
    return foreign_value(response.server, remaining_ms);
  if (matches(reply, "newer_format")) return blocked_by_newer_format(response.server);
  if (std::int64_t now_us = 0; matches(reply, "late", now_us)) return came_too_late(response.server);
  reject_reply(response);
  return failure_of_break(response);
}

Result<LeaseInfo> decode_inspect(Response& response) {
  std::int64_t now_us = 0;
  std::int64_t remaining_ms = 0;
  std::string_view value;
  std::string_view meta;
  std::int64_t waiters = 0;
  const Reply* entries = nullptr;
  const Reply* shares = nullptr;
  const auto has_state = [&](std::string_view word) {
    return matches(response.reply, word, now_us, remaining_ms, value, meta, waiters, entries, shares);
  };
  if (has_too_many_shares(response.reply)) {
    return Error{Errc::unsupported,
                 fmt::format("it has more than {} holders at {}, which is the most that can be listed. "
                             "The lease itself is not affected",
                             max_listed_shares, response.server)};
  }
  const bool is_exclusive = has_state("held");
  if (!is_exclusive && !has_state("shared") && !has_state("free")) {
    reject_reply(response);
    return failure_of(response);
  }
  now_us = to_server_time(now_us);

  LeaseInfo info;
  if (remaining_ms >= 0) info.remaining = Millis(remaining_ms);
  info.fence = last_fence_in(meta);
  info.waiters = static_cast<std::size_t>(std::max<std::int64_t>(waiters, 0));
  read_waiters(info, elements_of(*entries), now_us);
  if (is_exclusive) {
    read_exclusive_holder(info, read_owner(value, meta), now_us);
  } else {
    info.holders = read_shares(*shares, now_us);
  }
  summarize_holders(info);
  if (!info.held) info.last_holder = last_holder_in(meta, now_us);
  return info;
}

bool has_too_many_shares(const Reply& reply) noexcept { return matches(reply, "too_many_shares"); }

Result<Unit> decode_fenced_set(Response& response) {
  std::string_view highest;
  if (matches(response.reply, "written", highest)) return Unit{};
  if (matches(response.reply, "stale", highest))
    return stale_fence(response.server, static_cast<FencingToken>(to_number(highest)));
  if (is_no_fenced_value(response)) return no_fenced_value(response.server);
  reject_reply(response);
  return failure_of(response);
}

Result<std::optional<std::string>> decode_fenced_get(Response& response, bool stores_fence) {
  if (std::string_view value; matches(response.reply, "found", value)) return std::optional<std::string>(value);
  if (matches(response.reply, "missing")) return std::optional<std::string>();
  if (std::string_view highest; matches(response.reply, "stale", highest))
    return stale_fence(response.server, static_cast<FencingToken>(to_number(highest)));
  if (is_no_fenced_value(response)) return no_fenced_value(response.server);
  reject_reply(response);
  // A read without a fence changes nothing, so its error is never turned into `unknown_outcome`.
  return stores_fence ? failure_of(response) : response.error;
}

}  // namespace redlease::inline v0::detail
