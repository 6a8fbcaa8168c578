// Replaces HelperPool::get(), so that each simulated process has its own helper threads. A shared pool would give one
// host's jobs to the threads of another host, which may be paused or killed.
#include <unistd.h>

#include <map>

#include "redlease/detail/io/helper_pool.hpp"

namespace redlease::inline v0::detail {

HelperPool& HelperPool::get() {
  // The pools are never destroyed, because their threads may outlive the static objects.
  static auto& pools = *new std::map<pid_t, HelperPool>;
  return pools[::getpid()];
}

}  // namespace redlease::inline v0::detail
