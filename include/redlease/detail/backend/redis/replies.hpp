#pragma once
// The meaning of each script's replies: see src/lua. A reply that the script never gives puts the response in doubt.
#include <cstdint>
#include <optional>
#include <string_view>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/redis/script_reply.hpp"

namespace redlease::inline v0::detail {

struct AcquireReply {
  Acquisition outcome;
  std::int64_t server_time{0};  // in microseconds; 0: the server did not say
  // If a waiter finds the lease busy: its position, and its arrival by the server's clock.
  std::optional<QueuePosition> position{};
  std::int64_t arrival{0};
  bool subscribers_unknown{false};  // the server does not say whether the waiter is subscribed
  bool queue_refused{false};        // see Waiter
  bool too_late{false};             // it was not executed; sending it again may succeed
};

// `token`: that of the request, which says how many permits it has asked for.
AcquireReply decode_acquire(Response&, std::string_view token);
// Returns nothing if the plain commands have not settled the matter, so that the script must be sent.
std::optional<Acquisition> decode_plain_acquire(Response&, std::string_view token);
Renewal decode_renew(Response&);
Renewal decode_adopt(Response&);
Released decode_release(Response&, ReleaseKind);
Result<bool> decode_break(Response&);
REDLEASE_EXPORT Result<LeaseInfo> decode_inspect(Response&);
// Whether the inspection must be repeated with a large reply.
bool has_too_many_shares(const Reply&) noexcept;
Result<Fenced> decode_fenced_set(Response&);
Result<std::optional<std::string>> decode_fenced_get(Response&);

// The error for the reply "no_fence_left".
Error no_higher_fence(std::string_view server);

}  // namespace redlease::inline v0::detail
