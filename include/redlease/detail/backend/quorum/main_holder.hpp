#pragma once
#include <algorithm>
#include <cstddef>
#include <vector>

#include "redlease/lease_info.hpp"

namespace redlease::inline v0::detail {

// Combines the replies of several servers that report the lease as held. Returns the holder that most of them name.
// `remaining` is the time until `needed` of these servers are free. `Held`: Busy or LeaseInfo. `same`: whether two
// answers name the same holder.
template <class Held, class Same>
Held main_holder(std::vector<const Held*> held, std::size_t needed, Same same) {
  // A released lease may linger on a minority for its min_hold. It must not be reported as the holder.
  const auto named_by = [&](const Held* one) {
    return one->released ? 0 : std::ranges::count_if(held, [&](const Held* other) { return same(*one, *other); });
  };
  Held main = **std::ranges::max_element(held, {}, named_by);
  // A key without an expiry comes last.
  std::ranges::sort(held, {}, [](const Held* one) { return one->remaining.value_or(Millis::max()); });
  main.remaining = held[needed - 1]->remaining;
  return main;
}

}  // namespace redlease::inline v0::detail
