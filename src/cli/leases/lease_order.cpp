#include "cli/leases/lease_order.hpp"

#include <algorithm>
#include <functional>
#include <optional>

namespace redlease::cli {

std::vector<std::string> sorted_names(const std::map<std::string, LeaseInfo>& leases, SortBy order) {
  struct Ranked {
    const std::string* name;
    std::size_t waiters;
    std::optional<Millis> age;
  };
  std::vector<Ranked> ranking;
  ranking.reserve(leases.size());
  for (const auto& [name, info] : leases) {
    ranking.push_back({&name, info.waiters, std::nullopt});
    if (!info.holders.empty() && !info.released) ranking.back().age = info.holders.front().held_for;
  }
  // The map is sorted by name, and each stable sort keeps the previous order among equals.
  if (order != SortBy::name) std::ranges::stable_sort(ranking, std::greater<>(), &Ranked::age);
  if (order == SortBy::waiters) std::ranges::stable_sort(ranking, std::greater<>(), &Ranked::waiters);

  std::vector<std::string> names;
  names.reserve(ranking.size());
  for (const Ranked& lease : ranking) names.push_back(*lease.name);
  return names;
}

}  // namespace redlease::cli
