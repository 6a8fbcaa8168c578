#pragma once
// Writes the request of each script in src/lua, and replies.hpp reads their replies. A parameter `retention` is always
// ClientOptions::fence_retention.
#include <cstdint>
#include <optional>
#include <string_view>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/redis/script_choice.hpp"
#include "redlease/detail/resp/encoder.hpp"

namespace redlease::inline v0::detail {

// What an acquire does in the queue if the lease is busy. The defaults are those of a single try.
struct QueueRequest {
  enum class Action : std::uint8_t {
    try_once,
    join,            // joins the queue, or stays in it
    join_and_probe,  // the same, and finds out whether scripts may publish
    leave,
  };
  Action action{Action::try_once};
  std::string_view entry{};
  std::int64_t arrival{0};  // by the server's clock, in microseconds; 0: no reply has told it yet
  Millis lifetime{0};
  std::string_view channel_id{"-"};  // "-": the waiter polls
};

// The server refuses the request shortly after `deadline`. The uncontended scripts ignore the QueueRequest.
void encode_acquire(Encoder&, ScriptKind, Millis retention, const AcquireRequest&, Deadline deadline,
                    const QueueRequest& = {});
// Takes a free lease without a script, and so without a fence.
void encode_plain_acquire(Encoder&, const AcquireRequest&);
void encode_renew(Encoder&, Millis retention, const RenewRequest&);
void encode_adopt(Encoder&, Millis retention, const RenewRequest&);
void encode_release(Encoder&, ScriptKind, Millis retention, const ReleaseRequest&);
void encode_touch(Encoder&, std::string_view key, std::string_view token);
// With `only`, the mode does not matter, since no foreign value has a fence.
void encode_break(Encoder&, Millis retention, std::string_view key, BreakMode, std::optional<FencingToken> only = {});
// Without `large_reply`, the server reports only a few hundred shares: see has_too_many_shares().
REDLEASE_EXPORT void encode_inspect(Encoder&, std::string_view key, bool large_reply = false);
void encode_fenced_set(Encoder&, std::string_view key, std::string_view value, FencingToken);
void encode_fenced_get(Encoder&, std::string_view key);

}  // namespace redlease::inline v0::detail
