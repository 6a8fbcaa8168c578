#pragma once
// Encodes the calls of the scripts in src/lua/quorum, whose opening comments describe the arguments and replies. The
// quorum backend calls these functions once for each server, under its loop's lock. `retention` is always the option
// fence_retention: how long a server remembers the last fence after the lease has ended.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/detail/backend/quorum/quorum_grants.hpp"
#include "redlease/detail/backend/redis/commands.hpp"

namespace redlease::inline v0::detail {

// `proposed_time` is the time, in microseconds, from which the server should derive the fence. All servers get the same
// value, so that they usually choose the same fence. It is 0 if the client does not know the servers' time yet.
void encode_quorum_acquire(Encoder&, Millis retention, const AcquireRequest&, Deadline deadline,
                           std::int64_t proposed_time);
void encode_quorum_raise(Encoder&, std::string_view key, std::string_view token, FencingToken);

// Lets a renewal restore the lease, with this fence, at a server that lacks it. The server does so only if the request
// arrives by `until`, because a request that was delayed for long could revive a lease that has ended. Without
// `until`, the server restores nothing, and only reports that it lacks the lease.
struct Repair {
  FencingToken fence;
  std::optional<Deadline> until;
};
void encode_quorum_renew(Encoder&, Millis retention, const RenewRequest&, const QuorumGrants::Grant&, Repair,
                         Deadline now);

// A release, with its own copies of the key and token, since it can continue in the background after the call.
struct QuorumRelease {
  std::string key;
  std::string token;
  // Requests on different connections can arrive out of order. If the release uses a connection that was opened after
  // this time, it may overtake an earlier acquire or renewal. The server is then told to revoke the owner token, which
  // makes it reject that late request instead of creating the key again.
  Deadline ordered_since{Deadline::min()};
  bool notifies{true};  // whether the server announces the release to waiting Clients
  std::optional<Millis> min_hold{};
  Unanswered unanswered{};
  bool is_in_background{false};  // see ReleaseRequest::is_in_background()
};
void encode_quorum_release(Encoder&, Millis retention, const QuorumRelease&);
void encode_quorum_break(Encoder&, Millis retention, std::string_view key, BreakMode, Deadline);

}  // namespace redlease::inline v0::detail
