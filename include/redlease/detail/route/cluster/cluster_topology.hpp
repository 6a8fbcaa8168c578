#pragma once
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

// The nodes of a cluster, and which of them has a slot. Both loops of a Client share it. Thread-safe. No I/O.
class ClusterTopology {
 public:
  // One address. It exists as long as the topology, even if its node leaves the cluster.
  struct Member {
    Member(std::uint16_t index, ServerConfig at) : number(index), endpoint(std::move(at)) {}
    const std::uint16_t number;
    const ServerConfig endpoint;        // without a usable address, the port is 0 and the host is the node ID
    std::atomic<bool> verified{false};  // at least one connection was
    std::stop_source primary;           // needs the mutex: see primary_of()
  };

  // `seeds`: see ServerConfig::cluster.
  explicit ClusterTopology(ServerConfig seeds);

  const ServerConfig& seeds() const noexcept { return seeds_; }
  // Null before the first map.
  Member* owner(std::uint16_t slot);
  bool is_known() { return owner(0) != nullptr; }
  std::vector<Member*> owners();
  bool has_slots(const Member&);
  // Stopped when the node is no longer a primary, which closes all connections to it.
  std::stop_source primary_of(Member&);
  // An error unless the server that sent this map is in our cluster.
  std::optional<Error> check_member(const ServerConfig& server, const SlotMap&);

  // Of MOVED or ASK. Returns the node that it names, and whether the slot has a new owner.
  std::pair<Member&, bool> on_redirection(const ServerConfig& from, const Redirection&);
  void on_failure(const Member&) noexcept;

  // Whom to ask for the map, in this order.
  std::vector<ServerConfig> sources();
  // Takes the map if it is our cluster's, or returns why not.
  std::optional<Error> on_map(const ServerConfig& from, SlotMap, SeedVote&);
  // Takes it in any case.
  void adopt(const ServerConfig& from, SlotMap);

 private:
  static constexpr std::uint16_t nobody = 0xffff;
  using Owners = std::array<std::uint16_t, slot_count>;

  std::optional<Error> membership_error(const ServerConfig& server, const SlotMap&) const REDLEASE_REQUIRES(mutex_);
  Member& member_at(const NodeAddress&, const ServerConfig& from) REDLEASE_REQUIRES(mutex_);

  const ServerConfig seeds_;
  Mutex mutex_;
  SlotMap map_ REDLEASE_GUARDED_BY(mutex_);  // the latest. Empty: slots are learned from redirections only
  Owners owners_ REDLEASE_GUARDED_BY(mutex_);
  Owners listed_owners_ REDLEASE_GUARDED_BY(mutex_);  // by the last list of slots
  std::deque<Member> members_ REDLEASE_GUARDED_BY(mutex_);
  std::size_t refreshes_ REDLEASE_GUARDED_BY(mutex_){0};
  bool known_ REDLEASE_GUARDED_BY(mutex_){false};
};

}  // namespace redlease::inline v0::detail
