#pragma once
// These functions write the requests for the scripts in src/lua/data, and read their replies. RedisBackend calls them
// under the lock of its loop.
#include <optional>
#include <span>
#include <string_view>

#include "redlease/detail/backend/guarded_request.hpp"
#include "redlease/detail/resp/encoder.hpp"
#include "redlease/detail/resp/response.hpp"

namespace redlease::inline v0::detail {

// Writes a read or a write. `retention` is ClientOptions::fence_retention.
void encode_guarded(Encoder&, const GuardedRequest&, Millis retention);
// Writes the acquire of an exclusive lease together with a read. The keys and arguments are those of acquire.lua or of
// queue/acquire.lua.
void encode_acquire_with_read(Encoder&, std::span<const std::string_view> keys,
                              std::span<const std::string_view> arguments, const GuardedRequest&);
// Writes the read that follows a plain SET NX. It compares the token, and so also shows whether SET has stored it.
void encode_read_after_set(Encoder&, const AcquireRequest&);

GuardedReply decode_guarded(Response&, const GuardedRequest&);
// These two take the answer to the read out of a response, and leave the reply that the acquire would have got alone.
GuardedReply take_read_of_acquire(Response&, const GuardedRequest&);
GuardedReply take_read_after_set(Response&, const AcquireRequest&);

}  // namespace redlease::inline v0::detail
