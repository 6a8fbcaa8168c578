#pragma once
// ClusterRouter is the Router for Redis Cluster. Each of a Client's two loops has one, which execute() uses under that
// loop's lock. The two routers share the slot map in a ClusterTopology.
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/backend/redis/node.hpp"
#include "redlease/detail/route/cluster/slot_refresher.hpp"

namespace redlease::inline v0::detail {

// Sends each command to the node that owns its key's slot. The slot map is refreshed after a redirection, after a
// node has failed, and when a new connection tells of an unknown primary.
class ClusterRouter final : public Router {
 public:
  ClusterRouter(Loop& loop, std::shared_ptr<ClusterTopology> topology, const NodeConfig& config)
      : Router(loop, config),
        topology_(std::move(topology)),
        refresher_(loop, *topology_, [this](const ServerConfig& node) { return connection_to(node); }) {}

  bool has_slots() const noexcept override { return true; }
  Node* node_for(std::string_view key) override;
  std::vector<Node*> nodes() override;
  Task<std::optional<Error>> discover(const Cancellation&) override;
  std::optional<Error> validate(std::string_view key) const override;
  Node* on_redirection(Node& from, const Redirection&) override;
  bool on_failure(Node&) override;
  void on_early_failure() override;

 private:
  Node& node_of(ClusterTopology::Member&);
  Connection* connection_to(const ServerConfig&);

  const std::shared_ptr<ClusterTopology> topology_;
  SlotRefresher refresher_;
  Deadline next_early_search_{Deadline::min()};
  std::vector<std::unique_ptr<Node>> nodes_;  // indexed by Member::number; an element is null until it is needed
};

}  // namespace redlease::inline v0::detail
