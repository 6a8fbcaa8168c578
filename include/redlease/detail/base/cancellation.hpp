#pragma once
#include <stop_token>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// How long one call may go on: until an absolute time, or until somebody asks it to stop.
struct Cancellation {
  Deadline deadline{Deadline::max()};  // of LeaseClock, whatever clock the Client has; max(): no limit
  std::stop_token stop{};
};

}  // namespace redlease::inline v0::detail
