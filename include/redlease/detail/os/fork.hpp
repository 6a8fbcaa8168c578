#pragma once
// Detects fork() without taking a lock.
#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

namespace redlease::inline v0::detail {

// Increases by one in the child of every fork. Costs one atomic load.
std::uint64_t fork_generation() noexcept;

// Owns a descriptor that forked children must not keep open. The fork handler closes all registered descriptors in the
// child, so that no child keeps a connection of its parent alive. A socket is shut down before it is closed, since a
// child made by other means (vfork, clone) may still hold a copy.
class OwnedFd {
 public:
  OwnedFd() noexcept = default;
  // A descriptor of 0, 1 or 2 is replaced by a higher one. On failure get() is -1, and errno says why.
  explicit OwnedFd(int fd) noexcept;
  OwnedFd(OwnedFd&& other) noexcept : slot_(std::exchange(other.slot_, nullptr)) {}
  OwnedFd& operator=(OwnedFd&& other) noexcept {
    std::swap(slot_, other.slot_);
    return *this;
  }
  ~OwnedFd();
  int get() const noexcept;  // -1: no descriptor, or closed by fork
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
    delete fresh->value;
    delete fresh;
    return *made->value;
  }
  // Null if this process has not made one.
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
