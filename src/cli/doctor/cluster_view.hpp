#pragma once
// Asks the nodes of a cluster what they know about it, with CLUSTER INFO, NODES and SLOTS. Nodes can disagree, so the
// checks in cluster.cpp get a separate view from each node. They use the views on the main thread.
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/detail/base/cancellation.hpp"
#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/route/cluster/slots.hpp"
#include "redlease/error.hpp"

namespace redlease::cli::doctor {
using namespace detail;

/// A node as one line of the reply to CLUSTER NODES describes it.
struct KnownNode {
  std::string id;
  std::string primary;  ///< the ID of this replica's primary, or "-" if the node is no replica
  std::string host, address;
  bool myself;         ///< whether this is the node that was asked
  bool can_take_over;  ///< whether the node is connected, has not failed, and may be promoted in a failover
  /// The slots that are migrating from the node ("93->-<id>") or to it ("77-<-<id>"). A node lists only its own.
  std::vector<std::string> open_slots;
};
std::vector<KnownNode> known_nodes(std::string_view cluster_nodes);

/// What one node says about its cluster.
struct NodeView {
  ServerConfig at;
  std::optional<Error> error{};  ///< why the node did not report the slots; the fields below are empty then
  std::vector<SlotRange> slots{};
  std::vector<KnownNode> nodes{};             ///< the reply to CLUSTER NODES, or empty if the node refused it
  std::map<std::string, std::string> info{};  ///< the reply to CLUSTER INFO, or empty if the node refused it

  /// Returns each primary once, with the address that this node gives clients. Those without an address are left out.
  std::vector<ServerConfig> primaries() const;
  /// Returns the slots that this primary serves.
  std::vector<SlotRange> slots_of(const ServerConfig& primary) const;
  /// Returns the node's own entry in `nodes`, or null if there is none.
  const KnownNode* itself() const;
};

/// Asks all nodes at the same time, each on its own thread. Returns their views in the order of the nodes.
std::vector<NodeView> ask_nodes(const std::vector<ServerConfig>&, const Cancellation&);

}  // namespace redlease::cli::doctor
