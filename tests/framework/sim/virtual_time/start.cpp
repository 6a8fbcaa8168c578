// Starts the simulation when a test program begins, so that all its tests run in virtual time. Set REDLEASE_SIM_SEED to
// get a different order of threads and different random numbers.
#include <cstdlib>

#include "framework/sim/kernel/kernel.hpp"

namespace {

// This runs before the program's static objects are constructed, so that none of them sees the real clock.
[[gnu::constructor(200)]] void start_virtual_time() {
  const char* const seed = std::getenv("REDLEASE_SIM_SEED");
  redlease::sim::start({.seed = seed != nullptr ? std::strtoull(seed, nullptr, 10) : 1});
}

}  // namespace
