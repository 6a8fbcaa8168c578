#pragma once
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

/// A line of CLUSTER NODES.
struct KnownNode {
  std::string id, primary;  ///< `primary`: the id of a replica's primary, else "-"
  std::string host, address;
  bool myself, able;                    ///< `able`: connected, not failed, and a replica of it may take over
  std::vector<std::string> open_slots;  ///< only of the node itself: "93->-<id>", "77-<-<id>"
};
std::vector<KnownNode> known_nodes(std::string_view cluster_nodes);

/// What one node says about its cluster.
struct NodeView {
  ServerConfig at;
  std::optional<Error> error{};  ///< why it does not report the slots; the rest is empty then
  std::vector<SlotRange> slots{};
  std::vector<KnownNode> nodes{};             ///< empty: refused
  std::map<std::string, std::string> info{};  ///< CLUSTER INFO; empty: refused

  /// The endpoints of the primaries that have one, each once, as this node tells them to clients.
  std::vector<ServerConfig> primaries() const;
  /// The slots of one of them.
  std::vector<SlotRange> slots_of(const ServerConfig& primary) const;
  /// The node itself; null: not told.
  const KnownNode* itself() const;
};

/// Asks all of them at the same time.
std::vector<NodeView> ask_nodes(const std::vector<ServerConfig>&, const Cancellation&);

}  // namespace redlease::cli::doctor
