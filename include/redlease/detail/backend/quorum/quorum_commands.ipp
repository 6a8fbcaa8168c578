#include "redlease/detail/backend/quorum/quorum_commands.hpp"

#include <algorithm>
#include <chrono>

#include "redlease/detail/backend/redis/commands.hpp"
#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::inline v0::detail {

void encode_quorum_acquire(Encoder& out, Millis retention, const AcquireRequest& request, Deadline deadline,
                           std::int64_t proposed_time) {
  const HelperNames names(request.key);
  const Decimal not_after(out.not_after(deadline).value_or(largest_number));
  out.script(Scripts::quorum_acquire, /*keys=*/2,
             {request.key, names.meta(), request.token, Decimal(request.ttl), RequesterText(request),
              Decimal(request.floor.value_or(FencingToken{})), not_after, Decimal(retention), Decimal(proposed_time)});
}

void encode_quorum_raise(Encoder& out, std::string_view key, std::string_view token, FencingToken fence) {
  const HelperNames names(key);
  out.script(Scripts::quorum_raise, /*keys=*/2, {key, names.meta(), token, Decimal(fence)});
}

void encode_quorum_renew(Encoder& out, Millis retention, const RenewRequest& request, const QuorumGrants::Grant& grant,
                         Repair repair, Deadline now) {
  const HelperNames names(request.key);
  // A renewal recreates the key at a server that lacks it. That key must last as long as the others, which may have
  // more than this ttl left: because of a min_hold, or because the holder relies on a longer ttl that it had before.
  const Millis ttl = std::max(request.ttl, std::chrono::floor<Millis>(time_left(grant.until, now)));
  const Millis age = std::chrono::floor<Millis>(time_left(now, grant.granted_at));
  // The server recreates a missing key only until `not_after`, by its own clock. While we do not know that clock, we
  // send 0, so the server extends an existing key but does not recreate a missing one. If the key is missing, the
  // server replies "late" and reports its time, so that the next request can compute `not_after` and recreate the key.
  const Decimal not_after(repair.until ? out.not_after(*repair.until).value_or(0) : 0);
  out.script(Scripts::quorum_renew, /*keys=*/2,
             {request.key, names.meta(), request.token, Decimal(ttl), grant.who, Decimal(repair.fence), not_after,
              Decimal(retention), Decimal(age), request.adopt ? "min_hold" : "none"});
}

void encode_quorum_release(Encoder& out, Millis retention, const QuorumRelease& release) {
  const HelperNames names(release.key);
  const std::string_view order = out.connection.opened_at > release.ordered_since ? "may_overtake" : "in_order";
  const std::string_view notification = release.notifies ? "announce" : "silent";
  const Decimal min_hold_ms(release.min_hold.value_or(Millis(0)));
  const std::string_view min_hold = release.min_hold ? std::string_view(min_hold_ms) : "none";
  out.distrusts_cache = release.is_in_background;
  out.script(Scripts::quorum_release, /*keys=*/2,
             {release.key, names.meta(), release.token, Decimal(retention), order, notification, min_hold});
}

void encode_quorum_break(Encoder& out, Millis retention, std::string_view key, BreakMode mode, Deadline deadline) {
  const HelperNames names(key);
  const std::string_view target = mode == BreakMode::force ? "force" : "all";
  out.script(Scripts::quorum_break, /*keys=*/2,
             {key, names.meta(), target, Decimal(retention), Decimal(break_not_after(out, deadline))});
}

}  // namespace redlease::inline v0::detail
