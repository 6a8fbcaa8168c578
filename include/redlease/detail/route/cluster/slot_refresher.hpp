#pragma once
// SlotRefresher asks a cluster's nodes for the slot map, and stores it in the ClusterTopology. Each ClusterRouter has
// one, which runs as a task on the router's loop and is used under that loop's lock.
#include <optional>

#include "redlease/detail/resp/background_timeout.hpp"
#include "redlease/detail/resp/reconnect_backoff.hpp"
#include "redlease/detail/route/cluster/cluster_topology.hpp"
#include "redlease/detail/route/cluster/map_connections.hpp"

namespace redlease::inline v0::detail {

// Fetches the slot map in the background, while callers go on using the previous one. Each loop has its own refresher,
// so that neither loop waits for the other.
//
// A refresh normally asks on open connections. But those may lead to former nodes, whose map never changes again. So a
// few seconds later, the map is confirmed on a new connection.
class SlotRefresher {
 public:
  SlotRefresher(Loop&, ClusterTopology&, MapConnections::FindForCommands) noexcept;

  // Starts a refresh, unless one is running.
  void start();
  // Like start(), but the map is not confirmed on a new connection afterwards.
  void start_unconfirmed();
  // Like start(), for when a node has answered CLUSTERDOWN.
  void on_cluster_down();
  // Like start(), for when a new connection has met another server than expected. This refresh uses new connections,
  // unless such a one has confirmed the map within the last few seconds.
  void start_anew();
  // Calls start_anew(), and waits for the refresh to end. It fails with `timed_out`, `cancelled`, or the reason why
  // no node sent a map.
  Task<std::optional<Error>> refresh(const Cancellation&);
  // Raises the longest timeout of a refresh to this caller's remaining time, so that a slow node can still reply.
  void allow(const Cancellation& cancellation) noexcept {
    max_timeout_.extend_to(time_left(cancellation.deadline, loop_.now()));
  }

 private:
  class Search;

  Task<void> run();
  Task<void> confirm_later();
  Task<std::optional<Error>> fetch_from_any();
  Millis max_timeout() const noexcept;

  Loop& loop_;
  ClusterTopology& topology_;
  MapConnections connections_;
  bool wants_new_connections_{false};  // whether the next request for a map must open a connection
  bool wants_confirmation_{false};     // whether start() has been called since a refresh last began
  BackgroundTimeout max_timeout_;
  Millis first_timeout_;  // how long each node is waited for in the first pass over the nodes
  ReconnectBackoff backoff_;
  Error error_;  // why the last refresh failed, or the errors that the running one has met so far
  Broadcast finished_;
  TaskGroup task_, confirmation_;
};

}  // namespace redlease::inline v0::detail
