#include "redlease/detail/backend/redis/script_choice.hpp"

#include <cstdint>
#include <string_view>

#include "redlease/detail/backend/redis/script_reply.hpp"
#include "redlease/detail/base/share.hpp"

namespace redlease::inline v0::detail {
namespace {

// Returns whether the server has refused EXISTS inside a script. Of the scripts that acquire or release a lease, only
// those for leases without waiters use that command. So the caller can fall back to the scripts that handle waiters.
bool was_refused_exists(const Response& response) noexcept {
  const bool is_lasting = response.error.code == Errc::denied || response.error.code == Errc::unsupported;
  return is_lasting && refused_command(response) == "EXISTS";
}

bool is_held_by(const Reply& reply, std::string_view token) noexcept {
  std::int64_t remaining_ms = 0;
  std::string_view owner;
  std::string_view meta;
  return matches(reply, "held", remaining_ms, owner, meta) && owner == token;
}

}  // namespace

bool is_share_token(std::string_view token) noexcept { return share_of(token).kind != Share::Kind::exclusive; }

ScriptKind first_release_script(const ReleaseRequest& request) noexcept {
  // Only queue/release.lua can keep a key until its min_hold is over.
  if (request.min_hold && !is_share_token(request.token)) return ScriptKind::queue;
  // A withdrawal must take effect even if nobody reads its reply. So it uses the most general script, which handles
  // every kind of lease and never asks for a second request.
  if (request.kind == ReleaseKind::withdraw) return ScriptKind::shares;
  const bool is_simple = request.kind == ReleaseKind::release && request.queue_entry.empty();
  if (is_share_token(request.token)) return is_simple ? ScriptKind::uncontended_share : ScriptKind::shares;
  // release.lua must be told when the helper key `meta`, which stores the last fence, may expire. The client computes
  // that expiry from the lease's fence, which encodes the time of the grant. If the request does not give the fence,
  // queue/release.lua is used instead.
  return is_simple && request.fence ? ScriptKind::uncontended : ScriptKind::queue;
}

std::optional<ScriptKind> next_acquire_script(ScriptKind sent, const Response& response,
                                              std::string_view token) noexcept {
  const Reply& reply = response.reply;
  if (sent == ScriptKind::queue && matches(reply, "not_exclusive")) return ScriptKind::shares;
  if (sent == ScriptKind::uncontended_share && (matches(reply, "contended") || was_refused_exists(response)))
    return ScriptKind::shares;
  if (sent != ScriptKind::uncontended) return std::nullopt;

  // If the script's GET has failed with WRONGTYPE, the key may be the hash that stores a semaphore or readers.
  if (response.was_received() && response.error.code == Errc::not_a_lease) return ScriptKind::shares;
  if (matches(reply, "waiters") || matches(reply, "unknown_meta") || matches(reply, "raced")) return ScriptKind::queue;
  // If an earlier request of this token has got the lease, queue/acquire.lua returns that grant again and extends it.
  if (is_held_by(reply, token) || was_refused_exists(response)) return ScriptKind::queue;
  return std::nullopt;
}

std::optional<ScriptKind> next_release_script(ScriptKind sent, const Response& response) noexcept {
  if (sent == ScriptKind::queue && matches(response.reply, "not_exclusive")) return ScriptKind::shares;
  const bool needs_queue = matches(response.reply, "waiters") || was_refused_exists(response);
  if (needs_queue && sent == ScriptKind::uncontended) return ScriptKind::queue;
  if (needs_queue && sent == ScriptKind::uncontended_share) return ScriptKind::shares;
  return std::nullopt;
}

}  // namespace redlease::inline v0::detail
