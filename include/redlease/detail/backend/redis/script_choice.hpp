#pragma once
// These functions tell RedisBackend which script to send for an acquire or a release. They keep no state, so any
// thread may call them.
//
// Both operations have several scripts, and the more cases a script can deal with, the more it costs the server. A call
// starts with the cheapest script that may be enough. If that script meets a case that it cannot handle, it leaves the
// lease unchanged and says so in its reply, and the call goes on with the next script.
#include <cstdint>
#include <optional>

#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/resp/response.hpp"

namespace redlease::inline v0::detail {

enum class ScriptKind : std::uint8_t {
  uncontended,        // acquire.lua and release.lua: an exclusive lease that nobody waits for
  queue,              // in src/lua/queue: an exclusive lease whose waiters are exclusive too
  uncontended_share,  // in src/lua/shares: a read lock or a semaphore's permits, while nobody waits
  shares,             // in src/lua/shares: any holders and any waiters
};

// Whether the token is that of a semaphore's holder or of a reader.
bool is_share_token(std::string_view token) noexcept;

ScriptKind first_release_script(const ReleaseRequest&) noexcept;

// These return the script that must follow this response, or nothing if the response ends the request.
std::optional<ScriptKind> next_acquire_script(ScriptKind sent, const Response&, std::string_view token) noexcept;
std::optional<ScriptKind> next_release_script(ScriptKind sent, const Response&) noexcept;

}  // namespace redlease::inline v0::detail
