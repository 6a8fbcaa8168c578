#pragma once
// Makes exit() wait for the releases that are sent in the background. The Client's destructor waits for them too, but
// it never runs if the Client was leaked, or is on a stack when the program calls exit(). Any thread may use this.
#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// While an ExitDelay exists, a normal exit of this process waits for it to be destroyed. However many there are, the
// exit is delayed by no more than the longest `limit` in total. A forked child does not wait for those of its parent,
// and must not destroy them.
class ExitDelay {
 public:
  explicit ExitDelay(Millis limit) noexcept;
  ExitDelay(const ExitDelay&) = delete;
  ExitDelay& operator=(const ExitDelay&) = delete;
  ~ExitDelay();

  static bool has_exit_begun() noexcept;
};

}  // namespace redlease::inline v0::detail
