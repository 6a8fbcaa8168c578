#pragma once
#include <ucontext.h>

#include <cstddef>

namespace redlease::sim::kernel {

/// A stack and its registers, with the per-thread state of libc, the C++ runtime and the library.
class Fiber {
 public:
  Fiber() = default;                ///< stands for the real thread
  explicit Fiber(void (*entry)());  ///< `entry` must not return
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  /// Returns when another fiber switches back. `exiting`: none will.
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
