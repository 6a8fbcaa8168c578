#pragma once
#include <chrono>

#include "redlease/clock.hpp"

namespace redlease::testing_support {

// The time at which the lease or the wait of each test begins.
inline constexpr Deadline start = Deadline{} + std::chrono::hours(1);

}  // namespace redlease::testing_support
