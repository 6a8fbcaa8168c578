#pragma once
// The servers of a quorum can disagree about who holds a lease. This function picks the one holder that the quorum
// backend reports from a busy acquire or from inspect(). It has no state, so any thread may call it.
#include <algorithm>
#include <cstddef>
#include <vector>

#include "redlease/lease_info.hpp"

namespace redlease::inline v0::detail {

// Takes the replies of the servers at which the lease is held, and returns one that names the most frequent holder. The
// result's `remaining` is the time until the key has expired at `needed` of these servers.
//
// `Held` is Busy or LeaseInfo. `same(a, b)` tells whether two replies name the same holder. `needed` must be between 1
// and the number of replies.
template <class Held, class Same>
Held main_holder(std::vector<const Held*> held, std::size_t needed, Same same) {
  // The key of a released lease can remain at some servers until its min_hold ends. Such replies are left out of the
  // count, so that a real holder is reported instead.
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
