#pragma once
#include <optional>

#include "redlease/detail/resp/background_timeout.hpp"
#include "redlease/detail/resp/dialer.hpp"
#include "redlease/detail/resp/reconnect_backoff.hpp"
#include "redlease/detail/route/cluster/cluster_topology.hpp"

namespace redlease::inline v0::detail {

// Asks a server for CLUSTER SLOTS. The map is empty if the user lacks that permission. An error if the server is in no
// cluster.
Task<Result<SlotMap>> read_slot_map(Connection&, const Cancellation&);

// Fetches the slot map in the background, while callers use the one that is known. Each loop has its own, so that
// neither waits for the other.
class SlotRefresher {
 public:
  SlotRefresher(Loop& loop, ClusterTopology& topology) noexcept;

  // Does nothing if a refresh is running.
  void start();
  // The same, and waits for its end. Errors: timed_out, cancelled, or why no node sent a map.
  Task<std::optional<Error>> refresh(const Cancellation&);
  // A caller allows a node this much time.
  void allow(const Cancellation& cancellation) noexcept {
    max_timeout_.extend_to(time_left(cancellation.deadline, loop_.now()));
  }

 private:
  Task<void> run();
  Task<std::optional<Error>> fetch_from_any();

  Loop& loop_;
  ClusterTopology& topology_;
  BackgroundTimeout max_timeout_;
  Millis first_timeout_;  // for each node, in the first pass
  ReconnectBackoff backoff_;
  Error error_;  // why the last refresh failed, if so, or this one so far
  Broadcast finished_;
  TaskGroup task_;
};

}  // namespace redlease::inline v0::detail
