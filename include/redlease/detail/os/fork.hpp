#pragma once
// These helpers keep the library safe in a program that calls fork(). The child inherits the parent's sockets and
// mutexes but not its other threads, so it must use neither the parent's connections nor its event loops. Any thread
// may use the helpers. They take no lock, because a lock that is held during a fork would stay locked in the child.
#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

namespace redlease::inline v0::detail {

// Returns a number that is one higher in a forked child than in its parent. An object can store it, to find out later
// whether it has been inherited through a fork. The call costs one atomic load.
std::uint64_t fork_generation() noexcept;

// Owns a descriptor that forked children must not keep open. The fork handler closes all registered descriptors in the
// child, so that no child keeps a connection of its parent alive. A socket is shut down before it is closed, since a
// child made by other means (vfork, clone) may still hold a copy.
class OwnedFd {
 public:
  OwnedFd() noexcept = default;
  // Takes ownership of `fd`. If it is 0, 1 or 2, it is replaced by a higher number, so that the program does not use it
  // as a standard stream. On failure, get() returns -1 and errno says why.
  explicit OwnedFd(int fd) noexcept;
  OwnedFd(OwnedFd&& other) noexcept : slot_(std::exchange(other.slot_, nullptr)) {}
  OwnedFd& operator=(OwnedFd&& other) noexcept {
    std::swap(slot_, other.slot_);
    return *this;
  }
  ~OwnedFd();
  // Returns the descriptor, or -1 if there is none. In a forked child, an inherited OwnedFd has none.
  int get() const noexcept;
  struct Slot;

 private:
  Slot* slot_{nullptr};
};

// One T per process, created on first use and again in a forked child. The child leaks the parent's T on purpose: its
// mutexes may be locked, and its threads do not exist.
template <class T>
class PerProcess {
 public:
  explicit PerProcess(std::function<T*()> make) : make_(std::move(make)) {}
  PerProcess(const PerProcess&) = delete;
  PerProcess& operator=(const PerProcess&) = delete;
  ~PerProcess() {
    Made* made = made_.load(std::memory_order_acquire);
    if (made != nullptr && made->generation == fork_generation()) {
      delete made->value;
      delete made;
    }
  }
  T& get() {
    const std::uint64_t now = fork_generation();
    Made* made = made_.load(std::memory_order_acquire);
    if (made != nullptr && made->generation == now) return *made->value;
    Made* fresh = new Made{now, make_()};
    if (made_.compare_exchange_strong(made, fresh, std::memory_order_acq_rel)) return *fresh->value;
    // Another thread has created the object first, and the failed exchange has made `made` point to that one.
    delete fresh->value;
    delete fresh;
    return *made->value;
  }
  // Returns the object without creating it, or null if get() has not been called in this process.
  T* existing() const noexcept {
    const Made* const made = made_.load(std::memory_order_acquire);
    return made != nullptr && made->generation == fork_generation() ? made->value : nullptr;
  }

 private:
  struct Made {
    std::uint64_t generation;
    T* value;
  };
  std::function<T*()> make_;
  std::atomic<Made*> made_{nullptr};
};

}  // namespace redlease::inline v0::detail
