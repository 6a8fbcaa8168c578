#pragma once
// Waker lets one thread interrupt another that is waiting in poll(2). A Loop polls the Waker's descriptor together with
// its sockets, so that other threads can tell it about new work.
#include "redlease/detail/os/fork.hpp"

namespace redlease::inline v0::detail {

// After set(), the descriptor is readable until clear() is called. Any thread may call either, and neither blocks. The
// woken thread must call clear() before it looks for work, or a set() between the two steps would be lost.
class Waker {
 public:
  // Throws std::system_error if there is no descriptor left.
  Waker();
  int descriptor() const noexcept { return read_end_.get(); }
  void set() const noexcept;
  void clear() const noexcept;

 private:
  OwnedFd read_end_;
  // Only the portable version, which is a pipe, has a write end. On Linux, read_end_ is an eventfd that is both read
  // and written.
  OwnedFd write_end_;
};

}  // namespace redlease::inline v0::detail
