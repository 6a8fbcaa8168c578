#pragma once
// Internal operations that may have to wait take a Cancellation from their caller, and pass it on to the operations
// that they call. Any thread may request the stop.
#include <stop_token>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// Says when an operation must give up: when the deadline has passed, or when a stop is requested.
struct Cancellation {
  // This is a time of the real LeaseClock, even if the Client has another clock. Deadline::max() means no timeout.
  Deadline deadline{Deadline::max()};
  std::stop_token stop{};
};

}  // namespace redlease::inline v0::detail
