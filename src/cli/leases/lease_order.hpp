#pragma once
// Sorts leases into the orders in which ls and watch can list them. Any thread may call sorted_names().
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "redlease/lease_info.hpp"

namespace redlease::cli {

enum class SortBy : std::uint8_t {
  name,
  waiters,  ///< the most waiters first, and then as for `age`
  age,      ///< the longest held first, and then by name
};

/// Returns the names of the leases in this order. A lease with several holders is as old as the oldest of them.
std::vector<std::string> sorted_names(const std::map<std::string, LeaseInfo>&, SortBy);

}  // namespace redlease::cli
