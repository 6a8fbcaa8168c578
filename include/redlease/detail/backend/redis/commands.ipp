#include "redlease/detail/backend/redis/commands.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>

#include "redlease/detail/backend/redis/guarded_scripts.hpp"
#include "redlease/detail/backend/redis/meta_refresh.hpp"
#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::inline v0::detail {
namespace {

// To list more holders than this, an inspection needs a connection that accepts large replies.
constexpr std::int64_t shares_in_a_small_reply = 256;

// Returns the ttl for the helper key `meta`, which stores the name's last fence. That key must outlive the lease by
// `retention` (ClientOptions::fence_retention). The result is the lease's ttl plus twice `retention`, so that few
// renewals need to extend `meta`.
Millis meta_ttl(Millis lease_ttl, Millis retention) noexcept { return lease_ttl + 2 * retention; }

// Returns when the helper key `meta`, which stores the name's last fence, may expire after a release, in milliseconds
// on the server's clock. The result is the time of the grant, plus the time for which the lease was held, plus
// `retention`. The time of the grant is read from the fence, which encodes that time or a later one (see
// src/lua/acquire.lua), and is rounded up. So `meta` remains until the server's clock has passed the fence, even if
// that clock has jumped since the grant.
Millis meta_expiry(FencingToken fence, Millis held_for, Millis retention) noexcept {
  constexpr std::uint64_t per_second = std::uint64_t{1} << 20;
  const std::uint64_t number = to_integer(fence);
  const std::uint64_t seconds = number / per_second;
  const std::uint64_t microseconds = number % per_second;
  return Millis(seconds * 1'000 + microseconds / 1'000 + 2) + held_for + retention;
}

std::string_view word_for(QueueRequest::Action action) noexcept {
  switch (action) {
    case QueueRequest::Action::join: return "join";
    case QueueRequest::Action::join_and_probe: return "join_and_probe";
    case QueueRequest::Action::leave: return "leave";
    case QueueRequest::Action::try_once: break;
  }
  return "try";
}

// Extends the helper key `meta`, which stores the name's last fence. The script is sent in front of a renewal, which is
// not repeated if only this script gets NOSCRIPT. It is short and seldom needed, so it always carries its text.
void encode_keep_meta(Encoder& out, Millis retention, const RenewRequest& request) {
  out.connection.missing_scripts |= Scripts::keep_meta.bit();
  out.script(Scripts::keep_meta, 1, {HelperNames(request.key).meta(), Decimal(meta_ttl(request.ttl, retention))});
}

// Appends a script that uses the queue. Such a script may empty a key and use it again, so in a cluster it declares
// the key that never exists: see absent_suffix. Only queue/acquire.lua can be sent with a read.
void encode_with_queue(Encoder& out, const Script& script, std::string_view key,
                       std::initializer_list<std::string_view> arguments, const ReadWithAcquire* read = nullptr) {
  const HelperNames names(key);
  const std::string absent = out.in_cluster ? helper_name(key, absent_suffix) : std::string();
  const std::array<std::string_view, 5> all_keys{key, names.meta(), names.queue(), names.seen(), absent};
  const auto keys = std::span(all_keys).first(out.in_cluster ? 5 : 4);
  if (read != nullptr) {
    encode_acquire_with_read(out, keys, arguments, read->request);
  } else {
    out.script(script, keys, arguments);
  }
}

void encode_uncontended_release(Encoder& out, Millis retention, const ReleaseRequest& request) {
  const HelperNames names(request.key);
  out.script(Scripts::release, 3,
             {request.key, names.meta(), names.queue(), request.token, MetaExpiryText(request, retention)});
}

void encode_queue_release(Encoder& out, Millis retention, const ReleaseRequest& request) {
  const Decimal min_hold(request.min_hold.value_or(Millis(0)));
  const std::string_view min_hold_ms = request.min_hold ? std::string_view(min_hold) : "none";
  encode_with_queue(out, Scripts::queue_release, request.key,
                    {request.token, Decimal(retention), request.queue_entry, min_hold_ms, word_for_hold(request)});
}

}  // namespace

MetaExpiryText::MetaExpiryText(const ReleaseRequest& request, Millis retention) noexcept
    : fence_(request.fence.value_or(FencingToken{})), expiry_(meta_expiry(fence_, request.held_for, retention)) {}

std::string_view word_for_hold(const ReleaseRequest& request) noexcept {
  constexpr Millis max_brief_hold{100};
  return request.kind == ReleaseKind::hand_over && request.held_for < max_brief_hold ? "brief" : "";
}

void encode_acquire(Encoder& out, ScriptKind kind, Millis retention, const AcquireRequest& request, Deadline deadline,
                    const QueueRequest& queue) {
  const Decimal ttl(request.ttl);
  const RequesterText holder_name(request);
  const Decimal fence_floor(request.floor.value_or(FencingToken{}));
  const Decimal not_after(out.not_after(deadline).value_or(largest_number));
  if (kind == ScriptKind::uncontended) {
    const HelperNames names(request.key);
    const Decimal meta_ttl_ms(meta_ttl(request.ttl, retention));
    const std::array<std::string_view, 3> keys{request.key, names.meta(), names.queue()};
    const std::array<std::string_view, 6> arguments{request.token, ttl,       holder_name,
                                                    fence_floor,   not_after, meta_ttl_ms};
    if (request.read != nullptr) {
      encode_acquire_with_read(out, keys, arguments, request.read->request);
    } else {
      out.script(Scripts::acquire, keys, arguments);
    }
    return;
  }
  if (kind == ScriptKind::uncontended_share) {
    const HelperNames names(request.key);
    out.script(Scripts::shares_acquire_uncontended, 3,
               {request.key, names.meta(), names.queue(), request.token, ttl, holder_name, fence_floor, not_after,
                Decimal(retention)});
    return;
  }
  encode_with_queue(
      out, kind == ScriptKind::queue ? Scripts::queue_acquire : Scripts::shares_acquire, request.key,
      {request.token, ttl, holder_name, fence_floor, not_after, Decimal(retention), word_for(queue.action), queue.entry,
       Decimal(queue.arrival), Decimal(queue.lifetime), queue.channel_id, Decimal(queue.seen_fence)},
      kind == ScriptKind::queue ? request.read : nullptr);
}

// The key is read back after SET, because a bare "OK" could be a stray reply to any request. If the key contains this
// request's owner token, the lease was really granted.
//
// The key may hold somebody's data of any size, which must not travel over the connection that all calls share. So
// GETRANGE reads only one byte more than the token has. The extra byte is needed to distinguish the token from a longer
// value that begins with the token.
void encode_plain_acquire(Encoder& out, const AcquireRequest& request) {
  const Decimal last_offset(static_cast<std::int64_t>(request.token.size()));
  out.command({"SET", request.key, request.token, "NX", "PX", Decimal(request.ttl)});
  if (request.read != nullptr) {
    encode_read_after_set(out, request);
  } else {
    out.command({"GETRANGE", request.key, "0", last_offset});
  }
  out.refused_after = Deadline::max();
}

void encode_renew(Encoder& out, Millis retention, const RenewRequest& request) {
  // Send the script's text unless the server is known to have it. After a server's restart, the lease could expire
  // during the extra round trip that a NOSCRIPT error would cost.
  out.must_run = true;
  if (refreshes_meta(request, retention)) encode_keep_meta(out, retention, request);
  const Script& script = is_share_token(request.token) ? Scripts::shares_renew : Scripts::renew;
  out.script(script, 1, {request.key, request.token, Decimal(request.ttl)});
}

void encode_adopt(Encoder& out, Millis retention, const RenewRequest& request) {
  // Adopting a lease must return its fence. For a reader or a semaphore's holder, the fence is stored in the lease's
  // own key, so the ordinary renewal script returns it already.
  if (is_share_token(request.token)) {
    out.must_run = true;
    encode_keep_meta(out, retention, request);
    out.script(Scripts::shares_renew, 1, {request.key, request.token, Decimal(request.ttl)});
    return;
  }
  const HelperNames names(request.key);
  out.script(Scripts::exclusive_adopt, 2,
             {request.key, names.meta(), request.token, Decimal(request.ttl), Decimal(retention)});
}

void encode_release(Encoder& out, ScriptKind kind, Millis retention, const ReleaseRequest& request) {
  // A withdrawal carries the script's text unless the server is known to have it. The process may end before the reply
  // comes, and nobody would then repeat the request after a NOSCRIPT error.
  if (request.kind == ReleaseKind::withdraw) out.must_run = true;
  out.distrusts_cache = request.is_in_background();
  if (out.single_key) {
    const Script& script = is_share_token(request.token) ? Scripts::shares_free : Scripts::exclusive_free;
    out.script(script, 1, {request.key, request.token});
    return;
  }
  if (kind == ScriptKind::uncontended) {
    encode_uncontended_release(out, retention, request);
    return;
  }

  // The PING speeds up a hand-over. The script makes the server send two things: a reply to this client, and a
  // notification to the next holder. Normally the reply is sent first. But if the server already has output waiting for
  // this client, here the reply to PING, it sends the notification first.
  if (request.kind == ReleaseKind::hand_over && !out.by_text) out.command({"PING"});

  if (kind == ScriptKind::uncontended_share) {
    const HelperNames names(request.key);
    out.script(Scripts::shares_release_uncontended, 3,
               {request.key, names.meta(), names.queue(), request.token, Decimal(retention)});
    return;
  }
  if (kind == ScriptKind::shares) {
    encode_with_queue(out, Scripts::shares_release, request.key,
                      {request.token, Decimal(retention), request.queue_entry, word_for_hold(request)});
    return;
  }
  encode_queue_release(out, retention, request);
}

void encode_touch(Encoder& out, std::string_view key, std::string_view token) {
  if (token.empty()) {
    out.script(Scripts::touch_record, 1, {key});
    return;
  }
  out.script(is_share_token(token) ? Scripts::shares_touch : Scripts::exclusive_touch, 1, {key, token});
}

void encode_break(Encoder& out, Millis retention, std::string_view key, BreakMode mode,
                  std::optional<FencingToken> only, Deadline deadline) {
  const Decimal fence(only.value_or(FencingToken{}));
  std::string_view target = mode == BreakMode::force ? "force" : "all";
  if (only) target = fence;
  encode_with_queue(out, Scripts::break_lease, key,
                    {target, Decimal(retention), Decimal(break_not_after(out, deadline))});
}

std::int64_t break_not_after(const Encoder& out, Deadline deadline) noexcept {
  if (deadline == Deadline::max()) return largest_number;
  const ServerClock& clock = out.connection.clock;
  const std::optional<std::int64_t> latest = clock.upper_bound(deadline);
  if (!latest) return 0;
  return *latest - std::chrono::ceil<std::chrono::microseconds>(clock.error(deadline)).count();
}

void encode_inspect(Encoder& out, std::string_view key, InspectScope scope, bool large_reply) {
  const HelperNames names(key);
  const Decimal max_shares(large_reply ? max_listed_shares : shares_in_a_small_reply);
  const std::string_view scope_name = scope == InspectScope::all ? "all" : "holders";
  out.script(Scripts::inspect, 4, {key, names.meta(), names.queue(), names.seen(), max_shares, scope_name});
}

void encode_fenced_set(Encoder& out, std::string_view key, std::string_view value, FencingToken fence, WriteId id) {
  out.script(Scripts::fenced_set, 1, {key, Decimal(fence), value, id.writer, Decimal(id.sequence)});
}

void encode_fenced_get(Encoder& out, std::string_view key, std::optional<FencingToken> fence) {
  const Decimal number(fence.value_or(FencingToken{}));
  out.script(Scripts::fenced_get, 1, {key, fence ? std::string_view(number) : "none"});
}

}  // namespace redlease::inline v0::detail
