#pragma once
// ClusterTopology is what a Client knows about its cluster: the nodes, and which of them owns each slot. ClusterRouter
// looks keys up in it, and SlotRefresher keeps it up to date. Both loops of a Client share it, so it is thread-safe. It
// does no I/O.
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/route/cluster/membership.hpp"

namespace redlease::inline v0::detail {

class ClusterTopology {
 public:
  // The address of one node. A Member exists as long as the topology, even if its node leaves the cluster.
  struct Member {
    Member(std::uint16_t index, ServerConfig at) : number(index), endpoint(std::move(at)) {}
    const std::uint16_t number;
    const ServerConfig endpoint;        // if the node has no usable address, the port is 0 and the host is its node ID
    std::atomic<bool> verified{false};  // some connection to this address has proved that it reached our cluster
    // This is stopped when the node is no longer a primary. The topology's mutex guards it, so get it through
    // primary_of().
    std::stop_source primary;
  };

  // `seeds` is the parsed URL. Its member `cluster` lists the nodes that the URL names.
  explicit ClusterTopology(ServerConfig seeds);

  const ServerConfig& seeds() const noexcept { return seeds_; }
  // Returns the node that owns the slot, or null until the first slot map has arrived.
  Member* owner(std::uint16_t slot);
  bool is_known() { return owner(0) != nullptr; }
  std::vector<Member*> owners();
  bool has_slots(const Member&);
  // When either loop last got our cluster's slot map on a new connection.
  Deadline confirmed_at() const noexcept { return confirmed_at_; }
  void on_confirmed(Deadline now) noexcept { confirmed_at_ = now; }
  // Returns a stop source that is stopped when the node is no longer a primary. The node's connections watch this
  // source, and close themselves when it is stopped.
  std::stop_source primary_of(Member&);
  // Returns an error unless the server that sent this slot map is in our cluster.
  std::optional<Error> check_member(const ServerConfig& server, const SlotMap&);
  // Returns whether this slot map has slots, and is our cluster's.
  bool is_ours(const SlotMap& map) { return !map.ranges.empty() && !check_member(seeds_, map); }
  // Returns whether this slot map gives all slots to the same nodes as ours.
  bool has_same_owners(const SlotMap&);
  // Returns whether this slot map lists a primary whose node ID is not in ours.
  bool has_unknown_primary(const SlotMap&);

  // Takes note of a MOVED or ASK redirection. Returns the node that it names, and whether the slot has a new owner.
  std::pair<Member&, bool> on_redirection(const ServerConfig& from, const Redirection&);
  void on_failure(const Member&) noexcept;

  // The nodes to ask for the slot map, in the order in which to try them.
  struct Sources {
    std::vector<ServerConfig> nodes;
    std::size_t owner_count;  // the number of nodes that own slots, which come first
  };
  Sources sources();
  // Adopts the slot map if it is our cluster's. Otherwise it returns the reason for rejecting it.
  std::optional<Error> on_map(const ServerConfig& from, SlotMap, SeedVote&);
  // Adopts the slot map, even if it belongs to another cluster than the previous one.
  void adopt(const ServerConfig& from, SlotMap);

 private:
  static constexpr std::uint16_t nobody = 0xffff;
  using Owners = std::array<std::uint16_t, slot_count>;

  std::optional<Error> membership_error(const ServerConfig& server, const SlotMap&) const REDLEASE_REQUIRES(mutex_);
  Member& member_at(const NodeAddress&, const ServerConfig& from) REDLEASE_REQUIRES(mutex_);

  const ServerConfig seeds_;
  std::atomic<Deadline> confirmed_at_{Deadline::min()};
  Mutex mutex_;
  // The latest slot map. It is empty if the nodes refuse CLUSTER SLOTS, and then only redirections tell the owners.
  SlotMap map_ REDLEASE_GUARDED_BY(mutex_);
  // The Member::number of each slot's owner.
  Owners owners_ REDLEASE_GUARDED_BY(mutex_);
  // The owners according to the latest reply to CLUSTER SLOTS, without the changes that redirections have made since.
  Owners listed_owners_ REDLEASE_GUARDED_BY(mutex_);
  std::deque<Member> members_ REDLEASE_GUARDED_BY(mutex_);
  std::size_t refreshes_ REDLEASE_GUARDED_BY(mutex_){0};
  bool known_ REDLEASE_GUARDED_BY(mutex_){false};
};

}  // namespace redlease::inline v0::detail
