#include "redlease/detail/backend/redis/commands.hpp"

#include <array>
#include <cstddef>
#include <optional>
#include <span>
#include <string>

#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::inline v0::detail {
namespace {

// A grant gives meta hours to spare, which cover this: see lua/lib/write_meta.lua.
constexpr Millis max_spared_retention{9'999'999};

// More shares than this need a connection whose ReplyReader has raised limits.
constexpr std::string_view shares_in_a_small_reply = "256", any_number_of_shares = "0";

// The server's millisecond at which meta may expire. A fence is no earlier than the server's time at its grant: see
// lua/lib/next_fence.lua. So this time, rounded up, is safe even if the server's clock has jumped since.
Millis meta_expiry(FencingToken fence, Millis held_for, Millis retention) noexcept {
  constexpr std::uint64_t per_second = std::uint64_t{1} << 20;
  const std::uint64_t number = to_integer(fence);
  return Millis(number / per_second * 1'000 + number % per_second / 1'000 + 2) + held_for + retention;
}

}  // namespace

void encode_acquire(Encoder& out, Millis retention, const AcquireRequest& request, Deadline deadline,
                    const WaiterWords* waiter) {
  const HelperNames names(request.key);
  const Decimal ttl(request.ttl), not_after = out.not_after(deadline), floor(request.floor.value_or(FencingToken{}));
  const Decimal keep(retention);
  const RequesterText who(request);
  const std::array<std::string_view, 10> words{request.key, names.meta(), names.queue(), names.seen(), request.token,
                                               ttl,         not_after,    floor,         who,          keep};
  if (waiter == nullptr) return out.script(Scripts::acquire, 4, words);
  const Decimal arrival(waiter->arrival), lifetime(waiter->lifetime);
  const std::array<std::string_view, 5> more{waiter->how, waiter->queue_entry, arrival, lifetime, waiter->channel};
  out.script(Scripts::acquire, 4, words, more);
}

// The value is read back because the reply "OK" could answer any request, while only this one can have stored its
// token.
//
// The key may hold somebody's data of any size, which must not travel over the connection that all calls share. So
// GETRANGE reads only one byte more than the token has. That byte tells the token from a longer value that begins with
// it.
void encode_plain_acquire(Encoder& out, const AcquireRequest& request) {
  const Decimal last_offset(static_cast<std::int64_t>(request.token.size()));
  out.command({"SET", request.key, request.token, "NX", "PX", Decimal(request.ttl)});
  out.command({"GETRANGE", request.key, "0", last_offset});
  out.refused_after = Deadline::max();
}

void encode_renew(Encoder& out, Millis retention, const RenewRequest& request, bool refresh_meta) {
  out.must_run = true;  // after a restart, the lease may expire during the round trip that NOSCRIPT would cost
  if (!refresh_meta || out.single_key)
    return out.script(Scripts::renew, 1, {request.key, request.token, Decimal(request.ttl)});
  const HelperNames names(request.key);
  out.script(Scripts::renew, 2, {request.key, names.meta(), request.token, Decimal(request.ttl), Decimal(retention)});
}

void encode_adopt(Encoder& out, Millis retention, const RenewRequest& request) {
  const HelperNames names(request.key);
  out.script(Scripts::adopt, 2, {request.key, names.meta(), request.token, Decimal(request.ttl), Decimal(retention)});
}

void encode_release(Encoder& out, Millis retention, const ReleaseRequest& request) {
  if (request.kind == ReleaseKind::withdraw) out.must_run = true;  // the process may end before the reply
  // This ignores the queue. The first waiter finds the lease free with its next request.
  if (out.single_key) return out.script(Scripts::free, 1, {request.key, request.token});
  // A server replies to the client whose script it ran before it writes to subscribers, unless that client has a reply
  // pending already. So with a PING the next holder is notified first.
  if (request.kind == ReleaseKind::hand_over && !out.by_text) out.command({"PING"});

  const HelperNames names(request.key);
  std::array<std::string_view, 9> words{request.key, names.meta(), names.queue(), names.seen(), request.token};
  const bool is_known = request.fence && !request.min_hold;
  const bool has_meta = !is_known || request.fence != FencingToken{};
  // Each argument costs the server 4 % of a plain lock. Without meta, the retention is only for that of the next
  // holder.
  if (!has_meta && retention <= max_spared_retention) return out.script(Scripts::release, 4, std::span(words).first(5));

  const Decimal keep(retention);
  const Decimal expiry(is_known ? meta_expiry(*request.fence, request.held_for, retention) : Millis(0));
  words[5] = keep;
  if (is_known) words[6] = expiry;
  words[7] = request.queue_entry;
  std::optional<Decimal> min_hold;
  if (request.min_hold) words[8] = min_hold.emplace(*request.min_hold);
  const std::size_t count = request.min_hold ? 9 : !request.queue_entry.empty() ? 8 : has_meta ? 7 : 6;
  out.script(Scripts::release, 4, std::span(words).first(count));
}

void encode_break(Encoder& out, Millis retention, std::string_view key, BreakMode mode,
                  std::optional<FencingToken> only) {
  const HelperNames names(key);
  const Decimal keep(retention), fence(only.value_or(FencingToken{}));
  const std::array<std::string_view, 5> words{key, names.meta(), names.queue(), names.seen(), keep};
  if (!only && mode != BreakMode::force) return out.script(Scripts::break_lease, 4, words);
  const std::array<std::string_view, 1> more{only ? std::string_view(fence) : "force"};
  out.script(Scripts::break_lease, 4, words, more);
}

void encode_inspect(Encoder& out, std::string_view key, bool large_reply) {
  const HelperNames names(key);
  out.script(Scripts::inspect, 3,
             {key, names.meta(), names.queue(), large_reply ? any_number_of_shares : shares_in_a_small_reply});
}

void encode_fenced_set(Encoder& out, std::string_view key, std::string_view value, FencingToken fence) {
  out.script(Scripts::fenced_set, 1, {key, Decimal(fence), value});
}

void encode_fenced_get(Encoder& out, std::string_view key) { out.script(Scripts::fenced_get, 1, {key}); }

}  // namespace redlease::inline v0::detail
