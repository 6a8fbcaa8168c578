#pragma once
#include "redlease/detail/os/fork.hpp"

namespace redlease::inline v0::detail {

// Wakes a thread that polls descriptors: after set() the descriptor is readable until clear(). Any thread may call
// either, and neither blocks. Clear first and look for work afterwards, or a wake-up can be lost.
class Waker {
 public:
  // Throws std::system_error if there is no descriptor left.
  Waker();
  int descriptor() const noexcept { return read_end_.get(); }
  void set() const noexcept;
  void clear() const noexcept;

 private:
  OwnedFd read_end_;
  OwnedFd write_end_;  // of a pipe; an eventfd needs none
};

}  // namespace redlease::inline v0::detail
