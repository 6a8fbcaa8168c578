// Puts a test program into virtual time. REDLEASE_SIM_SEED selects another order of threads, and other random numbers.
#include <cstdlib>

#include "framework/sim/kernel/kernel.hpp"

namespace {

// Before the program's statics, so that nothing sees the real clock.
[[gnu::constructor(200)]] void start_virtual_time() {
  const char* const seed = std::getenv("REDLEASE_SIM_SEED");
  redlease::sim::start({.seed = seed != nullptr ? std::strtoull(seed, nullptr, 10) : 1});
}

}  // namespace
