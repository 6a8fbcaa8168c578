#pragma once
// Provides the objects that all Clients of a process share, such as the cache of TLS contexts. Any thread may ask for
// one, but the object must do its own locking.
#include <atomic>
#include <cstdint>

#include "redlease/detail/os/fork.hpp"

namespace redlease::inline v0::detail {

// Returns the only T of this process, and creates it on first use. A forked child gets a new one, because the mutexes
// in the parent's object may be locked.
//
// The object is never destroyed, since threads may still use it during exit(). It is not an ordinary static variable,
// because the compiler initializes those under a lock, which a fork could leave locked.
template <class T>
T& process_wide() {
  struct Instance {
    std::uint64_t generation;
    const Instance* inherited;  // keeps the parent process's instance reachable, so that leak checkers do not report it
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
