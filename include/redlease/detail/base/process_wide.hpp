#pragma once
#include <atomic>
#include <cstdint>

#include "redlease/detail/os/fork.hpp"

namespace redlease::inline v0::detail {

// The only T of this process. Leaked on purpose: at exit a thread may outlive every static, and in a forked child the
// parent's mutexes may be locked. Not a static with an initialiser, since a fork could leave its guard locked as well.
template <class T>
T& process_wide() {
  struct Instance {
    std::uint64_t generation;
    const Instance* inherited;  // stays reachable, so that leak checkers do not report it
    T value{};
  };
  static constinit std::atomic<Instance*> current{nullptr};
  const std::uint64_t now = fork_generation();
  Instance* known = current.load();
  if (known != nullptr && known->generation == now) return known->value;
  auto* made = new Instance{now, known};
  if (current.compare_exchange_strong(known, made)) return made->value;
  delete made;
  return known->value;
}

}  // namespace redlease::inline v0::detail
