#pragma once
// The requests of the scripts in src/lua/quorum.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/detail/backend/quorum/quorum_grants.hpp"
#include "redlease/detail/backend/redis/commands.hpp"

namespace redlease::inline v0::detail {

// `proposed_time`: of the fence, the same for all servers.
void encode_quorum_acquire(Encoder&, Millis retention, const AcquireRequest&, Deadline deadline,
                           std::int64_t proposed_time);
void encode_quorum_raise(Encoder&, std::string_view key, std::string_view token, FencingToken);

// A server that lacks the lease gets it back with this fence, if the request arrives by then.
struct Repair {
  FencingToken fence;
  Deadline until;
};
void encode_quorum_renew(Encoder&, Millis retention, const RenewRequest&, const QuorumGrants::Grant&, Repair,
                         Deadline now);

struct QuorumRelease {
  std::string key, token;
  Deadline ordered_since{Deadline::min()};  // see QuorumGrants::Grant
  bool notifies{true};                      // waiters are notified that the lease may be free
  std::optional<Millis> min_hold{};
  Unanswered unanswered{};
};
void encode_quorum_release(Encoder&, Millis retention, const QuorumRelease&);
void encode_quorum_break(Encoder&, Millis retention, std::string_view key, BreakMode);

}  // namespace redlease::inline v0::detail
