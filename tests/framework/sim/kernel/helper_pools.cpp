// Each simulated process has helper threads of its own. A shared pool would give one host's jobs to the threads of
// another, which may be paused or killed.
#include <unistd.h>

#include <map>

#include "redlease/detail/io/helper_pool.hpp"

namespace redlease::inline v0::detail {

HelperPool& HelperPool::get() {
  static auto& pools = *new std::map<pid_t, HelperPool>;  // leaked, since threads may outlive the statics
  return pools[::getpid()];
}

}  // namespace redlease::inline v0::detail
