#pragma once
// What doctor knows about a Redis Cluster. On the main thread, doctor.cpp calls explore() to find the primaries, has
// each of them examined, and then runs cluster_checks() on the cluster as a whole.
#include <span>
#include <stop_token>
#include <vector>

#include "cli/doctor/cluster_view.hpp"
#include "cli/doctor/finding.hpp"
#include "cli/doctor/group.hpp"

namespace redlease::cli::doctor {

/// A Group whose members are the primaries of a cluster.
struct Cluster : Group {
  std::vector<NodeView> seeds{};  ///< what each node in the URL says about the cluster
  /// The entry of `seeds` whose slot map, which says which primary serves which slots, is used to find the primaries.
  const NodeView* map{nullptr};
  std::vector<NodeView> primaries{};  ///< what each primary says about the cluster, in the order of `members`
};

/// Asks the nodes in the URL for the primaries, and adds a member for each primary without examining it yet. If no node
/// reports its slot map, this throws a Failure with the first node's error.
void explore(Cluster&, const std::stop_token&);

std::span<const CheckOf<Cluster>> cluster_checks();

}  // namespace redlease::cli::doctor
