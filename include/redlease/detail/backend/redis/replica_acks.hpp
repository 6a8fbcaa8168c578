#pragma once
// WAIT asks a server whether its replicas have what it has executed. This file writes that command and interprets its
// reply for AckGroup. Its functions do no I/O and keep no state, so any thread may call them.
#include <optional>
#include <string>
#include <string_view>

#include "redlease/clock.hpp"
#include "redlease/detail/resp/encoder.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// A server may answer a WAIT up to this long after its timeout.
constexpr Millis wait_overrun{100};

// Returns how long to wait for replicas if a call has this much time left. The rest of the time is kept for releasing
// the lease if the replicas do not confirm it.
LeaseClock::duration time_for_replicas(LeaseClock::duration left) noexcept;

// A lease that has just been granted or renewed, and that replicas must confirm. Without a token and a ttl, it stands
// for the record of a guarded write.
struct AckedLease {
  std::string_view key{}, token{};
  Millis ttl{};
  Deadline counted_from{};  // when the request that granted or renewed the lease was sent
  bool asking{false};       // the key's slot is moving to this node, so each script needs ASKING in front
};

// Returns whether the server still has the lease with the ttl that was granted or renewed. `left` is the key's
// remaining time in milliseconds, or -1 if it never expires. `passed` is the time since the acquire or renewal was
// sent.
bool has_its_ttl(long long left, Millis ttl, LeaseClock::duration passed) noexcept;

// Returns the time from which the holder may count its ttl, given that the key had `left` milliseconds at some moment
// after `touched_at`. This is normally `counted_from`. The result is earlier if the key expires sooner than expected,
// as when a failover has lost the latest renewal. has_its_ttl() alone can miss a lost renewal, because it tolerates
// small differences.
Deadline proven_start(const AckedLease&, long long left, Deadline touched_at) noexcept;

// Appends WAIT. The command blocks for at most `limit`, until `acks` replicas have everything up to this connection's
// last write.
void encode_wait(Encoder&, unsigned acks, LeaseClock::duration limit);

// Interprets the reply to WAIT. Returns no error if at least `acks` replicas have confirmed.
std::optional<Error> too_few_acks(const Reply&, unsigned acks, std::string_view server);

}  // namespace redlease::inline v0::detail
