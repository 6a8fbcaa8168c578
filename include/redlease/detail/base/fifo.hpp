#pragma once
// A first-in, first-out queue for code that runs for every request, such as a Connection's list of requests in flight.
// It is not thread-safe.
#include <cstddef>
#include <span>
#include <type_traits>
#include <vector>

#include "redlease/detail/base/assertion.hpp"

namespace redlease::inline v0::detail {

// A queue that reuses its memory, so that adding an item normally allocates nothing. Creating it, moving it and
// removing items never allocate; a std::deque would.
template <class T>
class Fifo {
  static_assert(std::is_trivially_copyable_v<T>);

 public:
  bool empty() const noexcept { return first_ == items_.size(); }
  std::size_t size() const noexcept { return items_.size() - first_; }
  const T& front() const noexcept {
    REDLEASE_ASSERT(!empty());
    return items_[first_];
  }
  std::span<T> all() noexcept { return std::span(items_).subspan(first_); }
  std::span<const T> all() const noexcept { return std::span(items_).subspan(first_); }

  void push_back(const T& item) {
    // If the vector is full but most of its items have been removed, move the rest to the front instead of growing it.
    if (items_.size() == items_.capacity() && first_ > items_.size() / 2) {
      items_.erase(items_.begin(), items_.begin() + static_cast<std::ptrdiff_t>(first_));
      first_ = 0;
    }
    items_.push_back(item);
  }
  void pop_front() noexcept {
    REDLEASE_ASSERT(!empty());
    ++first_;
    if (empty()) clear();
  }
  void clear() noexcept {
    items_.clear();
    first_ = 0;
  }

 private:
  std::vector<T> items_;  // items before first_ have been removed
  std::size_t first_{0};
};

}  // namespace redlease::inline v0::detail
