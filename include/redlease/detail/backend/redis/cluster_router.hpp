#pragma once
// ClusterRouter is the Router for Redis Cluster. Each of a Client's two loops has one, which execute() uses under that
// loop's lock. The two routers share the slot map in a ClusterTopology.
#include <atomic>
#include <memory>
#include <optional>
#include <string_view>
#include <thread>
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
        refresher_(loop, *topology_, [this](Deadline deadline) { probe_both_loops(deadline); }) {}

  // Lets a Client's two routers probe each other's connections. Call it before either is used. `renewals` must be
  // destroyed first, and only after both loops have stopped.
  static void pair(ClusterRouter& calls, ClusterRouter& renewals) noexcept {
    calls.renewals_ = &renewals;
    renewals.calls_ = &calls;
  }

  bool has_slots() const noexcept override { return true; }
  Node* node_for(std::string_view key) override;
  std::vector<Node*> nodes() override;
  Task<std::optional<Error>> discover(const Cancellation&) override;
  std::optional<Error> validate(std::string_view key) const override;
  Node* on_redirection(Node& from, const Redirection&) override;
  bool on_failure(Node&) override;

 private:
  Node& node_of(ClusterTopology::Member&);
  void probe_both_loops(Deadline);
  void lock_and_probe(Deadline);
  void probe_open_connections(Deadline);

  const std::shared_ptr<ClusterTopology> topology_;
  ClusterRouter* calls_{nullptr};     // set only in the router of the renewal loop
  ClusterRouter* renewals_{nullptr};  // set only in the router of the call loop
  SlotRefresher refresher_;
  std::vector<std::unique_ptr<Node>> nodes_;  // indexed by Member::number; an element is null until it is needed
  TaskGroup probes_;                          // declared after the nodes, because its tasks use them
  std::atomic<bool> is_probe_starter_busy_{false};
  std::jthread probe_starter_;  // see probe_both_loops()
};

}  // namespace redlease::inline v0::detail
