#pragma once
// In an outage, every Client reads the slot map several times a second. A new connection for each reading could keep
// the remaining nodes too busy to fail over. So MapConnections finds an open connection where it can, and keeps those
// that it has to open. Each SlotRefresher has one, and uses it under its loop's lock.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "redlease/detail/resp/dialer.hpp"
#include "redlease/detail/route/cluster/cluster_topology.hpp"

namespace redlease::inline v0::detail {

class MapConnections {
 public:
  // Returns this loop's open connection for commands to a node, even if it has stalled, or null.
  using FindForCommands = std::function<Connection*(const ServerConfig&)>;

  // An attempt to connect to a node and read its slot map. It may outlast the refresh that has started it.
  struct Dial {
    Dial(Loop& loop, ServerConfig node) : dialer(loop, std::move(node)) {}

    Dialer dialer;
    std::optional<Result<SlotMap>> map;
    Broadcast ended;  // is notified when `map` has been set
  };

  MapConnections(Loop&, ClusterTopology&, FindForCommands) noexcept;

  // Returns an open connection on which the node can be asked, or null.
  Connection* find(const ServerConfig& node);
  // Keeps all further requests off the connection with this ID, because its node has left our cluster.
  void retire(const ServerConfig& node, std::uint64_t id);
  // Moves the nodes that have a working connection to the front, and each time begins with another one of them.
  void put_connected_first(std::span<ServerConfig> nodes);
  // All nodes that the program uses may be in the minority of a divided cluster. So after this call, the next
  // put_connected_first() leaves the order alone, unless connections to enough other nodes have been kept.
  void on_cluster_down() noexcept { is_cluster_down_ = true; }
  // Starts to connect to the node. If a slow handshake with it is still running, this returns that attempt instead.
  std::shared_ptr<Dial> dial(const ServerConfig& node, Deadline);
  // Reads the node's map on a new connection that is not kept, and returns whether it has the same owners as ours.
  Task<bool> confirms(ServerConfig node, Deadline);

 private:
  struct Kept {
    NodeAddress node;
    std::unique_ptr<Connection> connection;
  };

  Task<void> run(std::shared_ptr<Dial>, Deadline);
  void keep(const ServerConfig& node, std::unique_ptr<Connection>);
  Task<void> close_when_unused();

  Loop& loop_;
  ClusterTopology& topology_;
  const FindForCommands find_for_commands_;
  std::vector<std::shared_ptr<Dial>> dials_;  // those that are running
  std::vector<Kept> kept_;                    // the oldest comes first
  Deadline used_at_{};
  std::ptrdiff_t turn_{0};
  bool is_cluster_down_{false};
  TaskGroup dialing_, closing_;  // declared last, because their tasks use the other members
};

}  // namespace redlease::inline v0::detail
