#include "redlease/detail/route/cluster/cluster_topology.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string>

#include "redlease/detail/base/address_text.hpp"

namespace redlease::inline v0::detail {
namespace {

ServerConfig node_endpoint(const ServerConfig& seeds, std::string host, std::uint16_t port) {
  ServerConfig endpoint = seeds;
  endpoint.cluster.clear();
  endpoint.asks_for_slots = true;
  endpoint.host = std::move(host);
  endpoint.port = port;
  endpoint.display = address_text(endpoint);
  return endpoint;
}

bool is_among(std::span<const std::uint16_t> owners, const ClusterTopology::Member& member) noexcept {
  return std::ranges::find(owners, member.number) != owners.end();
}

}  // namespace

ClusterTopology::ClusterTopology(ServerConfig seeds) : seeds_(std::move(seeds)) {
  owners_.fill(nobody);
  listed_owners_ = owners_;
}

ClusterTopology::Member* ClusterTopology::owner(std::uint16_t slot) {
  const MutexLock lock(mutex_);
  if (!known_) return nullptr;
  // If the slot has no known owner, any node will do: it redirects the request, or says why the slot is not served.
  if (owners_[slot] == nobody) return &members_.front();
  return &members_[owners_[slot]];
}

std::vector<ClusterTopology::Member*> ClusterTopology::owners() {
  const MutexLock lock(mutex_);
  std::vector<bool> has_slot(members_.size());
  for (const std::uint16_t number : owners_) {
    if (number != nobody) has_slot[number] = true;
  }
  std::vector<Member*> all;
  for (Member& member : members_) {
    if (has_slot[member.number]) all.push_back(&member);
  }
  return all;
}

bool ClusterTopology::has_slots(const Member& member) {
  const MutexLock lock(mutex_);
  return is_among(owners_, member);
}

std::stop_source ClusterTopology::primary_of(Member& member) {
  const MutexLock lock(mutex_);
  // A former primary may be needed again, and a stop source cannot be reset, so it gets a new one.
  if (member.primary.stop_requested()) member.primary = std::stop_source();
  return member.primary;
}

ClusterTopology::Member& ClusterTopology::member_at(const NodeAddress& address, const ServerConfig& from) {
  const std::string& host = address.host.empty() ? from.host : address.host;
  for (Member& member : members_) {
    if (member.endpoint.host == host && member.endpoint.port == address.port) return member;
  }
  return members_.emplace_back(static_cast<std::uint16_t>(members_.size()), node_endpoint(seeds_, host, address.port));
}

std::pair<ClusterTopology::Member&, bool> ClusterTopology::on_redirection(const ServerConfig& from,
                                                                          const Redirection& redirection) {
  const MutexLock lock(mutex_);
  Member& target = member_at(redirection.to, from);
  const bool has_new_owner = redirection.kind == Redirection::Kind::moved && owners_[redirection.slot] != target.number;
  if (has_new_owner) owners_[redirection.slot] = target.number;
  return {target, has_new_owner};
}

void ClusterTopology::on_failure(const Member& member) noexcept {
  const MutexLock lock(mutex_);
  // If the nodes refuse CLUSTER SLOTS, no map will tell us who takes over from the failed node. So its slots are marked
  // as having no owner, and adopt() assigns them to the next node that replies.
  if (map_.ranges.empty()) std::ranges::replace(owners_, member.number, nobody);
}

std::optional<Error> ClusterTopology::check_member(const ServerConfig& server, const SlotMap& map) {
  const MutexLock lock(mutex_);
  return membership_error(server, map);
}

bool ClusterTopology::has_same_owners(const SlotMap& map) {
  const MutexLock lock(mutex_);
  return map.ranges == map_.ranges;
}

bool ClusterTopology::has_unknown_primary(const SlotMap& map) {
  const MutexLock lock(mutex_);
  for (const SlotRange& range : map.ranges) {
    if (!range.primary_id.empty() && !map_.nodes.contains(range.primary_id)) return true;
  }
  return false;
}

std::optional<Error> ClusterTopology::membership_error(const ServerConfig& server, const SlotMap& map) const {
  if (map_.nodes.empty() || same_cluster(map_, map)) return std::nullopt;
  return Error{
      Errc::connect_failed,
      fmt::format(
          "{} {}; nothing was executed. Has another server got the address of a node of {}?", server.display,
          map.ranges.empty() ? "does not allow +cluster|slots, unlike the other nodes" : "is in another cluster",
          seeds_.display)};
}

// The owners of slots are asked first, then the nodes in the URL, and then the replicas. Each refresh starts with a
// different owner, because a node that is cut off from the others may have an outdated map. The other nodes must
// stay a last resort: one of them may be a former primary that still claims its slots, and would grant leases again.
ClusterTopology::Sources ClusterTopology::sources() {
  std::vector<ServerConfig> nodes;
  const auto add = [&](const NodeAddress& address) {
    const auto same = [&](const ServerConfig& other) { return same_address(other, address); };
    if (address.usable() && std::ranges::none_of(nodes, same))
      nodes.push_back(node_endpoint(seeds_, address.host, address.port));
  };
  for (const Member* member : owners()) add({member->endpoint.host, member->endpoint.port});
  const std::size_t owner_count = nodes.size();
  const MutexLock lock(mutex_);
  if (!nodes.empty()) {
    ++refreshes_;
    std::ranges::rotate(nodes, nodes.begin() + static_cast<std::ptrdiff_t>(refreshes_ % nodes.size()));
  }
  for (const ServerConfig& seed : seeds_.cluster) add({seed.host, seed.port});
  for (const auto& [id, address] : map_.nodes) add(address);
  return {std::move(nodes), owner_count};
}

std::optional<Error> ClusterTopology::on_map(const ServerConfig& from, SlotMap map, SeedVote& vote) {
  vote.add(from, map);
  {
    const MutexLock lock(mutex_);
    if (auto error = membership_error(from, map)) return error;
    const SeedVote::Ballot* const majority = vote.majority();
    if (!known_ && (majority == nullptr || !same_cluster(majority->map, map))) {
      return Error{Errc::not_ready, fmt::format("{} is in a cluster that no majority of the URL's nodes confirms; "
                                                "nothing was executed. Name only nodes of one cluster",
                                                from.display)};
    }
  }
  adopt(from, std::move(map));
  return std::nullopt;
}

void ClusterTopology::adopt(const ServerConfig& from, SlotMap map) {
  const MutexLock lock(mutex_);
  const bool listed = !map.ranges.empty();
  const bool rebuilt = listed && membership_error(from, map).has_value();
  if (listed) {
    owners_.fill(nobody);
    for (const SlotRange& range : map.ranges) {
      const NodeAddress address = range.primary.usable() ? range.primary : NodeAddress{range.primary_id, 0};
      std::fill(owners_.begin() + range.first, owners_.begin() + range.last + 1, member_at(address, from).number);
    }
  } else {
    std::ranges::replace(owners_, nobody, member_at({from.host, from.port}, from).number);
  }
  map_ = std::move(map);
  known_ = true;
  for (Member& member : members_) {
    // Close the connections to the nodes that have lost all their slots. This applies only to nodes that the previous
    // map listed as owners. A node that we know only from a redirection may have got its first slots so recently that
    // the new map does not show them yet.
    if (rebuilt || (is_among(listed_owners_, member) && !is_among(owners_, member))) member.primary.request_stop();
  }
  if (listed) listed_owners_ = owners_;
}

}  // namespace redlease::inline v0::detail
