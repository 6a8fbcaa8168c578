#pragma once
// WAIT and WAITAOF ask a server whether its replicas or its disk have what it has executed. This file writes those
// commands and interprets their replies for AckGroup. Its functions do no I/O and keep no state, so any thread may call
// them.
#include <optional>
#include <string>
#include <string_view>

#include "redlease/clock.hpp"
#include "redlease/detail/resp/encoder.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// Says who must confirm each grant and each renewal before it counts: a number of replicas, the disk, or both.
struct Acks {
  unsigned replicas{0};
  bool on_disk{false};

  explicit operator bool() const noexcept { return replicas > 0 || on_disk; }
};

// A server may answer a WAIT up to this long after its timeout.
constexpr Millis wait_overrun{100};

// Returns how long to wait for replicas if a call has this much time left. The rest of the time is kept for releasing
// the lease if the replicas do not confirm it.
LeaseClock::duration time_for_replicas(LeaseClock::duration left) noexcept;

// A lease that has just been granted or renewed, and that replicas or the disk must confirm.
struct AckedLease {
  std::string_view key, token;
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

// Appends WAIT or WAITAOF. The command blocks for at most `limit`, until the replicas or the disk have everything up to
// this connection's last write.
void encode_wait(Encoder&, const Acks&, LeaseClock::duration limit);

// Interprets the reply to WAIT or WAITAOF. Returns no error if it has all the confirmations that are required.
std::optional<Error> too_few_acks(const Reply&, const Acks&, std::string_view server);

}  // namespace redlease::inline v0::detail
