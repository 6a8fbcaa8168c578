#pragma once
// These functions turn the reply of each script in src/lua into a Backend's result. The backends and the tool call
// them. They do no I/O and can run on any thread. If a reply has an unexpected form, they mark the Response as in
// doubt, since the script may have run.
#include <cstdint>
#include <optional>
#include <string_view>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/redis/script_reply.hpp"

namespace redlease::inline v0::detail {

struct AcquireReply {
  Acquisition outcome;
  std::int64_t server_time{0};  // the server's time in microseconds, or 0 if the reply does not tell it
  // If the waiter is in the queue, these are its position and the time at which it joined, by the server's clock.
  std::optional<QueuePosition> position{};
  std::int64_t arrival{0};
  bool subscribers_unknown{false};  // the server does not say whether the waiter is subscribed
  // The server forbids this user to join the queue, or the queue's key has a wrong type.
  bool queue_refused{false};
  bool too_late{false};           // the server refused the request as too late; sending it again may succeed
  std::int64_t granted_by_us{0};  // if the lease is busy, BusyState::granted_by_us
  std::optional<FencingToken> holder_fence{};  // if the lease is busy, BusyState::fence
};

// `token` is the request's owner token, whose suffix says how many permits it has asked for.
AcquireReply decode_acquire(Response&, std::string_view token);
// Decodes the reply to encode_plain_acquire(). Returns nothing if a script must be sent to decide the outcome, for
// example because another client holds the key.
std::optional<Acquisition> decode_plain_acquire(Response&, std::string_view token);
Renewal decode_renew(Response&);
Renewal decode_adopt(Response&);
// Returns what the word in the reply of a release's script means. Any word that leaves the lease is `unavailable`.
Released released_by_word(std::string_view word) noexcept;
Released decode_release(Response&, ReleaseKind);
Result<bool> decode_break(Response&);
REDLEASE_EXPORT Result<LeaseInfo> decode_inspect(Response&);
// Returns whether the name has too many holders for a normal reply, so that encode_inspect() must be repeated with
// `large_reply`.
bool has_too_many_shares(const Reply&) noexcept;
Result<Unit> decode_fenced_set(Response&);
Result<std::optional<std::string>> decode_fenced_get(Response&, bool stores_fence);

// Returns the error for a name that has run out of fencing tokens, which scripts report as "no_fence_left".
Error no_higher_fence(std::string_view server);

}  // namespace redlease::inline v0::detail
