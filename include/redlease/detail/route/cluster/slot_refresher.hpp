#pragma once
// SlotRefresher asks a cluster's nodes for the slot map, and stores it in the ClusterTopology. Each ClusterRouter has
// one, which runs as a task on the router's loop and is used under that loop's lock.
#include <functional>
#include <optional>

#include "redlease/detail/resp/background_timeout.hpp"
#include "redlease/detail/resp/dialer.hpp"
#include "redlease/detail/resp/link.hpp"
#include "redlease/detail/resp/reconnect_backoff.hpp"
#include "redlease/detail/route/cluster/cluster_topology.hpp"

namespace redlease::inline v0::detail {

// Takes the slot map that a new connection has received in its handshake. The map is empty if the user lacks the
// permission for CLUSTER SLOTS. It fails if the server is not in a cluster.
Task<Result<SlotMap>> read_slot_map(Connection&, const Cancellation&);

// Asks a node for its slot map on the Link's open connection, if it has one. If the map is our cluster's, this adopts
// it and sets Member::confirmed_at. A PING would not do, because a node that has left the cluster answers that too.
Task<void> probe_member(Link&, ClusterTopology&, ClusterTopology::Member&, Deadline);

// Fetches the slot map in the background, while callers go on using the previous one. Each loop has its own refresher,
// so that neither loop waits for the other.
class SlotRefresher {
 public:
  // Starts probe_member() for the open connections, and does not wait for the replies.
  using StartProbes = std::function<void(Deadline)>;

  SlotRefresher(Loop&, ClusterTopology&, StartProbes) noexcept;

  // Starts a refresh, unless one is running.
  void start();
  // Starts a refresh unless one is running, and waits for it to end. It fails with `timed_out`, `cancelled`, or the
  // reason why no node sent a map.
  Task<std::optional<Error>> refresh(const Cancellation&);
  // Raises the longest timeout of a refresh to this caller's remaining time, so that a slow node can still reply.
  void allow(const Cancellation& cancellation) noexcept {
    max_timeout_.extend_to(time_left(cancellation.deadline, loop_.now()));
  }

 private:
  class Search;

  Task<void> run();
  Task<std::optional<Error>> fetch_from_any();

  Loop& loop_;
  ClusterTopology& topology_;
  const StartProbes start_probes_;
  BackgroundTimeout max_timeout_;
  Millis first_timeout_;  // how long each node is waited for in the first pass over the nodes
  ReconnectBackoff backoff_;
  Error error_;  // why the last refresh failed, or the errors that the running one has met so far
  Broadcast finished_;
  TaskGroup task_;
};

}  // namespace redlease::inline v0::detail
