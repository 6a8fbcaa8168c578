#pragma once
// Asks a server whether its replicas have what it has executed, and whether it is on disk.
#include <optional>
#include <string>
#include <string_view>

#include "redlease/clock.hpp"
#include "redlease/detail/resp/encoder.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// What must have a lease, and each renewal, besides the memory of the server that grants it.
struct Acks {
  unsigned replicas{0};  // ClientOptions::acks
  bool on_disk{false};   // ClientOptions::on_disk

  explicit operator bool() const noexcept { return replicas > 0 || on_disk; }
};

// A server may answer a WAIT up to this long after its timeout.
constexpr Millis wait_overrun{100};

// How long to wait for replicas if a call has this much time left. The rest is for giving the lease back.
LeaseClock::duration time_for_replicas(LeaseClock::duration left) noexcept;

// A lease that replicas must have.
struct AckedLease {
  std::string_view key, token;
  Millis ttl{};
  Deadline counted_from{};  // when the request left that made it last for ttl
  bool asking{false};       // see Encoder
};

// Whether the server still has the lease with the ttl that was granted or renewed. `left`: from the script touch.lua.
// `passed`: the time since the request left.
bool has_its_ttl(long long left, Millis ttl, LeaseClock::duration passed) noexcept;

// From when the ttl may be counted, given that `left` remained at some time after `touched_at`. That is earlier than
// `counted_from` if a failover has lost the renewal, and the one before it was too close for has_its_ttl to tell.
Deadline proven_start(const AckedLease&, long long left, Deadline touched_at) noexcept;

// Appends the command that waits, for at most `limit`, until everything that the server had executed when this
// connection last wrote something is where `acks` wants it.
void encode_wait(Encoder&, const Acks&, LeaseClock::duration limit);

// What the reply means. Empty: there are enough.
std::optional<Error> too_few_acks(const Reply&, const Acks&, std::string_view server);

}  // namespace redlease::inline v0::detail
