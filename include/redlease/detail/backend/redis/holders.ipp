#include "redlease/detail/backend/redis/holders.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <limits>
#include <span>
#include <string>
#include <utility>

#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/backend/redis/script_reply.hpp"
#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/share.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::string_view current_format = "v1 ";
// This name is reported as the holder if a later version of redlease has stored a format that we cannot read.
constexpr std::string_view newer_holder = "newer-redlease-version";

bool has_newer_format(std::string_view meta) noexcept {
  return meta.size() >= 2 && meta[0] == 'v' && meta[1] >= '2' && meta[1] <= '9';
}

// Our exclusive tokens have 16 hexadecimal digits, a dot, and 32 more. src/lua/lib/foreign.lua has the same rule.
bool has_form_of_our_token(std::string_view value) noexcept {
  constexpr std::string_view hexadecimal = "0123456789abcdefABCDEF";
  constexpr std::size_t dot = 16;
  constexpr std::size_t size = 49;
  return value.size() == size && value[dot] == '.' && value.find_first_not_of(hexadecimal) == dot &&
         value.find_last_not_of(hexadecimal) == dot;
}

std::optional<Millis> remaining_of(std::int64_t remaining_ms) noexcept {
  if (remaining_ms < 0) return std::nullopt;  // the key never expires
  return Millis(remaining_ms);
}

BusyState held_by(std::int64_t remaining_ms, std::string_view value, std::string_view meta) {
  const StoredOwner owner = read_owner(value, meta);
  BusyState state{.busy = {}, .is_foreign = owner.is_foreign, .value = value};
  if (!owner.is_foreign && !owner.is_revoked)
    state.granted_by_us = owner.granted_us.value_or(std::numeric_limits<std::int64_t>::max());
  if (owner.granted_us) state.fence = last_fence_in(meta);
  if (owner.is_foreign) state.fence = FencingToken{};
  state.busy.remaining = remaining_of(remaining_ms);
  state.busy.holder = owner.holder_name;
  state.busy.released = owner.is_revoked;
  state.busy.may_be_data = owner.is_foreign && !state.busy.remaining;
  return state;
}

// Returns how long it takes until enough holders have expired for the `wanted` permits or lock to be granted. The
// holders must be sorted by their remaining time, the longest first.
Millis time_until_it_fits(const Share& wanted, std::span<const LeaseInfo::Holder> holders) noexcept {
  std::uint64_t permits = wanted.permits;
  std::uint32_t limit = wanted.limit;
  for (const LeaseInfo::Holder& holder : holders) {
    permits += holder.share.permits;
    limit = std::min(limit, holder.share.limit);
    if (permits > limit || holder.share.kind != wanted.kind) return holder.remaining.value_or(Millis(0));
  }
  return Millis(0);
}

// Fills in the holder and the remaining time of a busy semaphore or read lock. Each holder has stated how many permits
// the semaphore has, and these limits may differ. The holder that is reported is the oldest of those with the lowest
// limit. The remaining time is the time until enough holders have expired to admit this request. If the script has
// reported the first waiter in the queue, enough must also have expired to admit that waiter.
void explain_shares(Busy& busy, std::vector<LeaseInfo::Holder> holders, std::string_view token,
                    std::string_view first_waiter) {
  const auto has_lowest_limit = [&](const LeaseInfo::Holder& holder) { return holder.share.limit == busy.limit; };
  if (const auto oldest = std::ranges::find_if(holders, has_lowest_limit); oldest != holders.end())
    busy.holder = shown_holder(oldest->holder + ' ' + oldest->label);

  std::ranges::sort(holders, std::greater<>(), &LeaseInfo::Holder::remaining);
  Millis remaining = time_until_it_fits(share_of(token), holders);
  if (!first_waiter.empty()) remaining = std::max(remaining, time_until_it_fits(share_of(first_waiter), holders));
  busy.remaining = remaining;
}

std::optional<BusyState> read_shared_state(const Reply& state, std::string_view token) {
  std::string_view kind;
  std::int64_t holders = 0;
  std::int64_t permits = 0;
  std::int64_t limit = 0;
  std::int64_t sweep_in_ms = 0;
  std::string_view first_waiter;
  const Reply* shares = nullptr;
  std::int64_t fence = 0;
  if (!matches(state, "shared", kind, holders, permits, limit, sweep_in_ms, first_waiter, shares, fence))
    return std::nullopt;

  Busy busy;
  busy.kind = kind == "reader" ? Share::Kind::reader : Share::Kind::semaphore;
  busy.shares = static_cast<std::uint32_t>(holders);
  busy.permits_held = static_cast<std::uint32_t>(permits);
  busy.limit = static_cast<std::uint32_t>(limit);
  // If there are many holders, the script lists none, and tells only when one of them may have expired.
  busy.remaining = remaining_of(sweep_in_ms);
  if (shares->elements > 0) explain_shares(busy, read_shares(*shares, 0), token, first_waiter);
  // Only the lock delay is admitted beside other shares with a limit of 1.
  if (limit == 1 && holders > 1) busy.holder = lock_delay_holder;
  return BusyState{.busy = std::move(busy), .fence = to_fence(fence)};
}

}  // namespace

FencingToken last_fence_in(std::string_view meta) noexcept {
  if (!meta.starts_with(current_format)) return {};
  return static_cast<FencingToken>(to_number(meta.substr(current_format.size())));
}

StoredOwner read_owner(std::string_view value, std::string_view meta) noexcept {
  if (has_newer_format(meta)) return {.holder_name = newer_holder};
  const StoredOwner unnamed{.is_foreign = !has_form_of_our_token(value)};
  if (!meta.starts_with(current_format)) return unnamed;

  // The helper key `meta` describes the last grant as "v1 FENCE TOKEN SINCE_US WHO". A token that was adopted from
  // another program may contain spaces, so it is compared with the key's value instead of being read as a word.
  meta.remove_prefix(current_format.size());
  take_word(meta);
  if (!meta.starts_with(value)) return unnamed;
  meta.remove_prefix(value.size());
  if (!take_char(meta, ' ')) return unnamed;

  const std::optional<std::int64_t> granted_us = take_digits(meta);
  const bool is_revoked = take_char(meta, '-');
  if (!granted_us) return unnamed;
  const bool has_separator = is_revoked || take_char(meta, ' ');
  if (!has_separator) return unnamed;
  return {.holder_name = shown_holder(meta), .granted_us = to_server_time(*granted_us), .is_revoked = is_revoked};
}

std::optional<LeaseInfo::LastHolder> last_holder_in(std::string_view meta, std::int64_t now_us) {
  std::string_view words = meta;
  take_word(words);  // skip the format's version
  take_word(words);  // skip the fence
  const std::string_view token = take_word(words);
  const StoredOwner owner = read_owner(token, meta);
  // The helper key `meta` normally describes the last grant. But a script may also write `meta` just to revoke a token
  // that never got the lease, so that later requests with that token do nothing. In that case `meta` names no holder.
  if (!owner.granted_us || owner.holder_name.empty()) return std::nullopt;
  std::string_view who = owner.holder_name;
  const std::string_view holder = take_word(who);
  return LeaseInfo::LastHolder{std::string(holder), std::string(who), elapsed(*owner.granted_us, now_us)};
}

std::vector<LeaseInfo::Holder> read_shares(const Reply& shares, std::int64_t now_us) {
  std::vector<LeaseInfo::Holder> holders;
  for (const Reply& share : elements_of(shares)) {
    std::string_view token;
    std::int64_t remaining_ms = 0;
    std::string_view grant;
    std::string_view details;
    if (!matches(share, "share", token, remaining_ms, grant, details)) continue;

    LeaseInfo::Holder& holder = holders.emplace_back(LeaseInfo::Holder{.share = share_of(token)});
    const FenceText granted(grant);
    holder.remaining = remaining_of(remaining_ms);
    holder.fence = granted.fence;
    holder.slot = granted.slot;
    holder.held_for = elapsed(to_number(take_word(details)), now_us);
    holder.holder = take_word(details);
    holder.label = details;
  }
  std::ranges::sort(holders, {}, &LeaseInfo::Holder::fence);
  return holders;
}

std::optional<BusyState> read_busy_state(const Reply& state, std::string_view token) {
  std::int64_t remaining_ms = 0;
  std::string_view value;
  std::string_view meta;
  if (matches(state, "held", remaining_ms, value, meta)) return held_by(remaining_ms, value, meta);
  BusyState nobody_holds;
  if (matches(state, "free")) {
    // The lease is free, but it was not this request's turn. Another request may succeed at once.
    nobody_holds.busy.remaining = Millis(0);
    return nobody_holds;
  }
  if (matches(state, "newer_format", remaining_ms)) {
    nobody_holds.busy.remaining = remaining_of(remaining_ms);
    nobody_holds.busy.holder = newer_holder;
    return nobody_holds;
  }
  return read_shared_state(state, token);
}

}  // namespace redlease::inline v0::detail
