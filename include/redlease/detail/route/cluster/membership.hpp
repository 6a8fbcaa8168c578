#pragma once
// Which cluster a server belongs to. Addresses are reused, so only node IDs tell. No I/O.
#include <cstddef>
#include <span>
#include <vector>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::inline v0::detail {

// Whether the maps have a node ID in common, or neither has any.
bool same_cluster(const SlotMap&, const SlotMap&);

// Finds the cluster that a URL means, although some of its addresses (the seeds) may lead to another one.
class SeedVote {
 public:
  struct Ballot {
    ServerConfig seed;
    SlotMap map;
  };

  // The seeds must outlive this object.
  explicit SeedVote(std::span<const ServerConfig> seeds) : seeds_(seeds) {}

  // Ignores a server that is not a seed. Invalidates the pointers returned below.
  void add(const ServerConfig& from, SlotMap);
  // The cluster that more than half of the seeds belong to, or null. A seed that has not replied counts for a cluster
  // that lists its address, so one reply usually decides.
  const Ballot* majority() const;
  // The only cluster that seeds have named, or null. While slow seeds may still reply, it needs half of the votes.
  const Ballot* unopposed(bool more_may_reply) const;

 private:
  std::size_t votes_for(const SlotMap&) const;

  std::span<const ServerConfig> seeds_;
  std::vector<Ballot> ballots_;
};

}  // namespace redlease::inline v0::detail
