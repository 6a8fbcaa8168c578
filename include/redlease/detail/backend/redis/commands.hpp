#pragma once
// These functions write the request for each script in src/lua, with its keys and arguments. The backends and the tool
// call them when a connection is ready to send, while the lock of that connection's event loop is held. The functions
// that read the replies are in replies.hpp. A parameter named `retention` is always ClientOptions::fence_retention.
#include <cstdint>
#include <optional>
#include <string_view>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/redis/script_choice.hpp"
#include "redlease/detail/backend/write_id.hpp"
#include "redlease/detail/resp/encoder.hpp"

namespace redlease::inline v0::detail {

// What an acquire does in the queue if the lease is busy. The defaults are those of a single try.
struct QueueRequest {
  enum class Action : std::uint8_t {
    try_once,
    join,            // joins the queue, or stays in it
    join_and_probe,  // joins the queue too, and also tests whether the server lets scripts call PUBLISH
    leave,
  };
  Action action{Action::try_once};
  std::string_view entry{};
  std::int64_t arrival{0};  // when the waiter first joined, in microseconds on the server's clock; 0 if unknown
  Millis lifetime{0};       // how long the entry stays alive without another request
  std::string_view channel_id{"-"};  // the channel on which to notify the waiter, or "-" if it polls
  FencingToken seen_fence{};         // see Waiter::seen_fence
};

// Writes an acquire request. The request carries `deadline`, and the server refuses it if it arrives more than a little
// later. The scripts for leases that nobody waits for ignore the QueueRequest.
void encode_acquire(Encoder&, ScriptKind, Millis retention, const AcquireRequest&, Deadline deadline,
                    const QueueRequest& = {});
// Takes a free lease without a script, and so without a fence.
void encode_plain_acquire(Encoder&, const AcquireRequest&);
void encode_renew(Encoder&, Millis retention, const RenewRequest&);
void encode_adopt(Encoder&, Millis retention, const RenewRequest&);
void encode_release(Encoder&, ScriptKind, Millis retention, const ReleaseRequest&);
// The argument meta_expiry_ms of release.lua. A lease without a fence has not written the helper key `meta`. That key
// may still store the fence of an earlier lease, so its expiry is left alone.
class MetaExpiryText {
 public:
  MetaExpiryText(const ReleaseRequest&, Millis retention) noexcept;
  operator std::string_view() const noexcept { return fence_ == FencingToken{} ? "keep" : std::string_view(expiry_); }

 private:
  FencingToken fence_;
  Decimal expiry_;
};
// The last argument of the scripts that hand a lease over: see is_recent_grant in src/lua/lib/hand_over.lua.
std::string_view word_for_hold(const ReleaseRequest&) noexcept;
// Without a token, the key is the record of a guarded write.
void encode_touch(Encoder&, std::string_view key, std::string_view token);
// If `only` is set, the request breaks only the grant with that fence, and the BreakMode is ignored. The mode decides
// only whether another library's lock may be broken, and such a lock has no fence that `only` could match.
void encode_break(Encoder&, Millis retention, std::string_view key, BreakMode, std::optional<FencingToken> only,
                  Deadline);
// Returns the time on the server's clock, in microseconds, after which the server must refuse a break. Nothing can undo
// a break, so unlike Encoder::not_after() this errs on the early side. It is 0 while the server's clock is unknown.
std::int64_t break_not_after(const Encoder&, Deadline) noexcept;
// Each share is six elements of a reply, and this many fit into a large one (ReplyReader::raise_size_limits).
inline constexpr std::int64_t max_listed_shares = 87'000;
// The server lists at most max_listed_shares holders, and unless `large_reply` is true, only a few hundred. If the name
// has more, the server lists none, and has_too_many_shares() recognizes that reply.
REDLEASE_EXPORT void encode_inspect(Encoder&, std::string_view key, InspectScope = InspectScope::all,
                                    bool large_reply = false);
void encode_fenced_set(Encoder&, std::string_view key, std::string_view value, FencingToken, WriteId);
void encode_fenced_get(Encoder&, std::string_view key, std::optional<FencingToken>);

}  // namespace redlease::inline v0::detail
