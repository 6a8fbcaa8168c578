#pragma once
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// Timers, the earliest first. A timer is not removed before its time: the user ignores one that is no longer valid, and
// sweep() removes all such timers at once. So a change touches only its own node. That matters because with very many
// timers most of the time goes into fetching memory. For the same reason only the timers that come soon are in a heap,
// which has four children to a node and fits into the cache. The others are not sorted until their turn comes.
class TimerHeap {
 public:
  struct Node {
    Deadline at;
    std::uint32_t slot, generation;
  };

  bool empty() const noexcept { return soon_.empty(); }
  std::size_t size() const noexcept { return soon_.size() + later_.size(); }
  Deadline next() const noexcept { return soon_.empty() ? Deadline::max() : soon_.front().at; }
  const Node& top() const noexcept { return soon_.front(); }

  // Reserves room for `count` nodes in all, so that pushing them does not allocate. Throws std::bad_alloc.
  void make_room(std::size_t count) {
    for (auto* nodes : {&soon_, &later_}) {
      if (nodes->capacity() < count) nodes->reserve(count + count / 8 + 64);
    }
  }

  // Throws std::bad_alloc, and then has changed nothing.
  void push(const Node& node) {
    make_room(size() + 1);
    if (soon_.empty()) soon_until_ = deadline_after(node.at, LeaseClock::duration(1));
    if (node.at < soon_until_) {
      push_soon(node);
    } else {
      later_.push_back(node);
    }
  }

  void pop() noexcept {
    const Node last = soon_.back();
    soon_.pop_back();
    if (!soon_.empty()) {
      sink(0, last);
    } else if (!later_.empty()) {
      move_on();
    }
  }

  void clear() noexcept {
    soon_.clear();
    later_.clear();
  }

  template <class Stale>
  void sweep(Stale stale) noexcept {
    std::erase_if(later_, stale);
    std::erase_if(soon_, stale);
    for (std::size_t place = soon_.size() / 4 + 1; place-- > 0;) {
      if (place < soon_.size()) sink(place, soon_[place]);
    }
    if (soon_.empty() && !later_.empty()) move_on();
  }

 private:
  void push_soon(const Node& node) noexcept {
    soon_.push_back(node);
    std::size_t place = soon_.size() - 1;
    for (; place > 0 && node.at < soon_[(place - 1) / 4].at; place = (place - 1) / 4) {
      soon_[place] = soon_[(place - 1) / 4];
    }
    soon_[place] = node;
  }

  // Fills the heap with the next sixteenth of the time span that `later_` covers.
  void move_on() noexcept {
    Deadline first = Deadline::max(), last = Deadline::min();
    for (const Node& node : later_) {
      first = std::min(first, node.at);
      last = std::max(last, node.at);
    }
    soon_until_ = deadline_after(first, (last - first) / 16 + LeaseClock::duration(1));
    const auto moved =
        std::partition(later_.begin(), later_.end(), [this](const Node& node) { return node.at >= soon_until_; });
    std::for_each(moved, later_.end(), [this](const Node& node) { push_soon(node); });
    later_.erase(moved, later_.end());
  }

  void sink(std::size_t place, const Node node) noexcept {
    for (;;) {
      const std::size_t first = place * 4 + 1;
      if (first >= soon_.size()) break;
      std::size_t smallest = first;
      for (std::size_t i = first + 1; i < std::min(first + 4, soon_.size()); ++i) {
        if (soon_[i].at < soon_[smallest].at) smallest = i;
      }
      if (soon_[smallest].at >= node.at) break;
      soon_[place] = soon_[smallest];
      place = smallest;
    }
    soon_[place] = node;
  }

  // Each has room for all nodes, so that moving them does not allocate.
  std::vector<Node> soon_;   // the heap; empty only if there are no nodes at all
  std::vector<Node> later_;  // not sorted; at soon_until_ or later
  Deadline soon_until_{};
};

}  // namespace redlease::inline v0::detail
