#pragma once
// The request of each script in lua/. replies.hpp reads their replies. `retention`: ClientOptions::fence_retention.
#include <cstdint>
#include <optional>
#include <string_view>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/resp/encoder.hpp"

namespace redlease::inline v0::detail {

// What a waiter adds to an acquire: see lua/acquire.lua.
struct WaiterWords {
  std::string_view how, queue_entry;
  std::int64_t arrival{0};
  Millis lifetime{0};
  std::string_view channel{"-"};
};

// The server refuses it shortly after `deadline`.
void encode_acquire(Encoder&, Millis retention, const AcquireRequest&, Deadline deadline, const WaiterWords* = nullptr);
// Takes a free lease without a script, and so without a fence.
void encode_plain_acquire(Encoder&, const AcquireRequest&);
// `refresh_meta`: see meta_refresh.hpp.
void encode_renew(Encoder&, Millis retention, const RenewRequest&, bool refresh_meta);
void encode_adopt(Encoder&, Millis retention, const RenewRequest&);
void encode_release(Encoder&, Millis retention, const ReleaseRequest&);
// With `only`, the mode does not matter, since no foreign value has a fence.
void encode_break(Encoder&, Millis retention, std::string_view key, BreakMode, std::optional<FencingToken> only = {});
// Without `large_reply`, the server reports only a few hundred shares: see has_too_many_shares().
REDLEASE_EXPORT void encode_inspect(Encoder&, std::string_view key, bool large_reply = false);
void encode_fenced_set(Encoder&, std::string_view key, std::string_view value, FencingToken);
void encode_fenced_get(Encoder&, std::string_view key);

}  // namespace redlease::inline v0::detail
