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
  // If no node has the slot, any node can say why.
  return known_ ? &members_[owners_[slot] == nobody ? 0 : owners_[slot]] : nullptr;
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
  if (member.primary.stop_requested()) member.primary = std::stop_source();  // it is needed again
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
  return {target, redirection.kind == Redirection::Kind::moved &&
                      std::exchange(owners_[redirection.slot], target.number) != target.number};
}

void ClusterTopology::on_failure(const Member& member) noexcept {
  const MutexLock lock(mutex_);
  // If CLUSTER SLOTS is refused, the next node that replies gets the requests for this node's slots.
  if (map_.ranges.empty()) std::ranges::replace(owners_, member.number, nobody);
}

std::optional<Error> ClusterTopology::check_member(const ServerConfig& server, const SlotMap& map) {
  const MutexLock lock(mutex_);
  return membership_error(server, map);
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

// The nodes that are known to have slots, then those of the URL, then replicas. Each time another one comes first,
// because a node that is cut off from the others may have an outdated map.
std::vector<ServerConfig> ClusterTopology::sources() {
  std::vector<ServerConfig> nodes;
  const auto add = [&](const NodeAddress& address) {
    const auto same = [&](const ServerConfig& other) { return same_address(other, address); };
    if (address.usable() && std::ranges::none_of(nodes, same))
      nodes.push_back(node_endpoint(seeds_, address.host, address.port));
  };
  for (const Member* member : owners()) add({member->endpoint.host, member->endpoint.port});
  const MutexLock lock(mutex_);
  if (!nodes.empty())
    std::rotate(nodes.begin(), nodes.begin() + static_cast<std::ptrdiff_t>(++refreshes_ % nodes.size()), nodes.end());
  for (const ServerConfig& seed : seeds_.cluster) add({seed.host, seed.port});
  for (const auto& [id, address] : map_.nodes) add(address);
  return nodes;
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
    // Compared with the last list: a node that has just got its first slots may be missing in this one.
    if (rebuilt || (is_among(listed_owners_, member) && !is_among(owners_, member))) member.primary.request_stop();
  }
  if (listed) listed_owners_ = owners_;
}

}  // namespace redlease::inline v0::detail
