#pragma once
// The priority queue that tells the Renewer which lease needs attention next. It is used under the renewal loop's lock.
//
// A priority queue cannot remove an element from its middle. So when a lease is released or gets an earlier timer, its
// old timer remains in the queue. Such a timer is called stale, and the Renewer skips it when it reaches the top.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <queue>
#include <vector>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

struct RenewalTimer {
  bool operator>(const RenewalTimer& other) const noexcept { return at > other.at; }

  Deadline at;
  // The lease may be destroyed before the timer fires, so the timer has no pointer to it. It has the lease's index in
  // Renewer::slots_ instead, and that slot's generation, which changes when the lease leaves the slot.
  std::uint32_t slot;
  std::uint32_t generation{0};
};

class RenewalTimers : public std::priority_queue<RenewalTimer, std::vector<RenewalTimer>, std::greater<>> {
 public:
  // Returns the time of the earliest timer, or Deadline::max() if the queue is empty.
  Deadline next() const noexcept { return empty() ? Deadline::max() : top().at; }

  template <class Predicate>
  void remove_if(Predicate predicate) noexcept {
    std::erase_if(c, predicate);
    std::ranges::make_heap(c, comp);
  }
};

}  // namespace redlease::inline v0::detail
