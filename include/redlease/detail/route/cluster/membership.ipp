#include "redlease/detail/route/cluster/membership.hpp"

#include <algorithm>
#include <utility>

namespace redlease::inline v0::detail {

bool same_cluster(const SlotMap& one, const SlotMap& other) {
  if (one.nodes.empty() && other.nodes.empty()) return true;
  return std::ranges::any_of(one.nodes, [&](const auto& node) { return other.nodes.contains(node.first); });
}

void SeedVote::add(const ServerConfig& from, SlotMap map) {
  if (std::ranges::none_of(seeds_, [&](const ServerConfig& seed) { return same_address(seed, from); })) return;
  ballots_.push_back({from, std::move(map)});
}

std::size_t SeedVote::votes_for(const SlotMap& map) const {
  return static_cast<std::size_t>(std::ranges::count_if(seeds_, [&](const ServerConfig& seed) {
    for (const Ballot& ballot : ballots_) {
      if (same_address(ballot.seed, seed)) return same_cluster(ballot.map, map);
    }
    return std::ranges::any_of(map.nodes, [&](const auto& node) { return same_address(node.second, seed); });
  }));
}

const SeedVote::Ballot* SeedVote::majority() const {
  for (const Ballot& ballot : ballots_) {
    if (2 * votes_for(ballot.map) > seeds_.size()) return &ballot;
  }
  return nullptr;
}

const SeedVote::Ballot* SeedVote::unopposed(bool more_may_reply) const {
  const Ballot* found = nullptr;
  for (const Ballot& ballot : ballots_) {
    // A node that refuses CLUSTER SLOTS has an empty slot map, which counts as agreeing with any other node's map.
    if (found == nullptr || found->map.nodes.empty()) {
      found = &ballot;
    } else if (!ballot.map.nodes.empty() && !same_cluster(found->map, ballot.map)) {
      return nullptr;
    }
  }
  if (found != nullptr && more_may_reply && 2 * votes_for(found->map) < seeds_.size()) return nullptr;
  return found;
}

}  // namespace redlease::inline v0::detail
