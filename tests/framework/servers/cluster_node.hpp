#pragma once
// The tests start their cluster nodes with the same settings as the benchmarks.
#include "../../../bench/cluster_node.hpp"

namespace redlease::inline v0 {

using bench::cluster_node;

}  // namespace redlease::inline v0
