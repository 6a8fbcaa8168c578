#pragma once
// This file decides which cluster a server belongs to. An address can pass to an unrelated server, so the decision
// rests on node IDs, not on addresses. SlotRefresher makes a SeedVote for each pass over the nodes, and uses it under
// its loop's lock. There is no I/O here.
#include <cstddef>
#include <span>
#include <vector>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::inline v0::detail {

// Returns whether two slot maps describe the same cluster: they have a node ID in common, or both list no nodes.
bool same_cluster(const SlotMap&, const SlotMap&);

// Finds the cluster that a URL means. Some of the URL's addresses (the seeds) may lead to another cluster, so each seed
// votes with the slot map that it sends. A Ballot is one seed's reply.
class SeedVote {
 public:
  struct Ballot {
    ServerConfig seed;
    SlotMap map;
  };

  // The seeds must outlive this object.
  explicit SeedVote(std::span<const ServerConfig> seeds) : seeds_(seeds) {}

  // Records the slot map that a seed has sent, and ignores any other server. It invalidates the pointers that
  // majority() and unopposed() have returned.
  void add(const ServerConfig& from, SlotMap);
  // If more than half of the seeds (the nodes named in the URL) belong to one cluster, returns the reply of one of
  // them, and otherwise null. A seed that has not replied counts for a cluster that lists its address, so one reply
  // usually decides.
  const Ballot* majority() const;
  // If all seeds that have replied are in the same cluster, returns one of their replies, and otherwise null. While
  // slow seeds may still reply, that cluster also needs the votes of at least half of the seeds.
  const Ballot* unopposed(bool more_may_reply) const;

 private:
  std::size_t votes_for(const SlotMap&) const;

  std::span<const ServerConfig> seeds_;
  std::vector<Ballot> ballots_;
};

}  // namespace redlease::inline v0::detail
