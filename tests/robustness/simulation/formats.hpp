#pragma once
#include <chrono>
#include <optional>
#include <string_view>
#include <vector>

#include "framework/sim/server/keyspace.hpp"
#include "redlease/types.hpp"

// Reads the formats that docs/protocol.md promises. The checks know nothing else about the scripts, so they stay valid
// when a script is rewritten. They do not use the library's parsers either, whose mistakes they would then share.
// All results point into the text or the entry that they were read from.
namespace redlease::sim {

/// Returns the name of the lease that a key belongs to. No name of the workload has a hash tag.
std::string_view name_of(std::string_view key);

/// Convert between a fence and the time of a server's clock that it stands for.
std::chrono::nanoseconds time_of(FencingToken);
FencingToken fence_at(std::chrono::nanoseconds wall_time);

/// The holder of an exclusive lease, or of a share.
struct StoredHolder {
  std::string_view token;
  std::int64_t expires_at;  ///< its last millisecond. A share has its own, apart from that of the key
  FencingToken fence{0};    ///< of a share. The fence of an exclusive lease is in the helper key `meta`
};
/// Returns all holders in the key of a lease, including shares that have expired but have not been removed yet.
std::vector<StoredHolder> holders_in(const Entry& lease);

/// The last grant of a name.
struct StoredGrant {
  FencingToken fence;
  std::string_view token;
};
StoredGrant grant_in(const Entry& meta);

/// A member of the queue.
struct StoredWaiter {
  std::string_view token;
  std::int64_t lifetime_ms;  ///< how long it counts as alive after its arrival
  std::string_view channel;  ///< empty if it polls
};
StoredWaiter waiter_in(std::string_view queue_member);

/// The record of a job's last run.
struct StoredRecord {
  std::optional<FencingToken> cancelled;  ///< the fence of a start that was taken back. The rest is the run before it
  std::string_view token;
  FencingToken fence{0};
  bool has_result{false};
};
StoredRecord record_in(const Entry& once);

/// Returns the fence of a value that fenced_set has written, or nothing for any other entry.
std::optional<FencingToken> fence_of_value(const Entry&);

}  // namespace redlease::sim
