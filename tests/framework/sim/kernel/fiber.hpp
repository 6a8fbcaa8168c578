#pragma once
#include <ucontext.h>

#include <cstddef>

namespace redlease::sim::kernel {

/// The execution context of one simulated thread. A switch saves and restores its stack and registers, and also the
/// per-thread state of the C++ runtime (the current exception) and of the library (the pool of coroutine frames).
class Fiber {
 public:
  Fiber() = default;                ///< represents the real thread, and uses that thread's stack
  explicit Fiber(void (*entry)());  ///< `entry` must not return
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  /// Runs `next`, and returns when another fiber switches back to this one. Pass `exiting` if this fiber has finished
  /// and will never run again.
  void switch_to(Fiber& next, bool exiting) noexcept;

 private:
  static void on_arrival(void* fake_stack) noexcept;

  ucontext_t context_{};
  void (*entry_)(){nullptr};
  char* mapping_{nullptr};
  const void* stack_{nullptr};
  std::size_t stack_size_{0};
};

}  // namespace redlease::sim::kernel
