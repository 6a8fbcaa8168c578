#pragma once
#include <chrono>
#include <optional>
#include <string_view>
#include <vector>

#include "framework/sim/server/keyspace.hpp"
#include "redlease/types.hpp"

// Parses the stored formats that docs/protocol.md describes. The checks know nothing else about the scripts, so they
// stay valid when a script is rewritten. We do not use the library's parsers, because the checks would then share their
// bugs. All string_views in the results point into the text or entry that was parsed.
namespace redlease::sim {

/// Returns the name of the lease that a key belongs to. No name of the workload has a hash tag.
std::string_view name_of(std::string_view key);

/// These two convert between a fence and the time on a server's clock that the fence stands for.
std::chrono::nanoseconds time_of(FencingToken);
FencingToken fence_at(std::chrono::nanoseconds wall_time);

/// The holder of an exclusive lease, or of a share.
struct StoredHolder {
  std::string_view token;
  std::int64_t expires_at;  ///< the last millisecond of the hold. A share has its own expiry, apart from the key's
  FencingToken fence{0};    ///< set only for a share. The fence of an exclusive lease is in the helper key `meta`
};
/// Returns all holders in the key of a lease, including shares that have expired but have not been removed yet.
std::vector<StoredHolder> holders_in(const Entry& lease);

/// The last grant of a name.
struct StoredGrant {
  FencingToken fence;
  std::string_view token;
};
StoredGrant grant_in(const Entry& meta);

/// A waiter's entry in the queue.
struct StoredWaiter {
  std::string_view token;
  std::int64_t lifetime_ms;  ///< how long it counts as alive after its arrival
  std::string_view channel;  ///< empty if it polls
};
StoredWaiter waiter_in(std::string_view queue_member);

/// The record of a job's last run.
struct StoredRecord {
  /// If the last start was cancelled, this is its fence, and the other members describe the run before it.
  std::optional<FencingToken> cancelled;
  std::string_view token;
  FencingToken fence{0};
  bool has_result{false};
};
StoredRecord record_in(const Entry& once);

/// Returns the fence of a value that fenced_set has written, or nothing for any other entry.
std::optional<FencingToken> fence_of_value(const Entry&);

/// A value as update_value() writes it: the holder's owner token, and a number that grows with its writes.
struct NumberedValue {
  std::string_view token;
  std::int64_t number;
};
/// Returns the value that fenced_set has written, or nothing if the entry has none.
std::optional<NumberedValue> numbered_value_in(const Entry&);

}  // namespace redlease::sim
