#pragma once

#include <stop_token>
#include <utility>

#include "redlease/clock.hpp"
#include "redlease/detail/base/cancellation.hpp"

namespace redlease::inline v0 {

/// Returns a Cancellation that ends a call after `limit`, or when a stop is requested.
inline detail::Cancellation within(Millis limit, std::stop_token stop = {}) {
  return {deadline_in(limit), std::move(stop)};
}

}  // namespace redlease::inline v0
