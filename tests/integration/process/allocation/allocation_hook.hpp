#pragma once
// Every allocation of a test program that has allocation_hook.cpp goes through it: it is counted, and fails if a test
// wants that. Under a sanitizer, which brings a malloc of its own, only those of operator new are seen.
#include <cstdint>

namespace redlease::testing_support {

// Of this thread so far.
std::uint64_t allocations() noexcept;

// Lets one allocation of this thread fail: the `which`-th, counted from here.
class ShortMemory {
 public:
  explicit ShortMemory(int which) noexcept;
  ShortMemory(const ShortMemory&) = delete;
  ShortMemory& operator=(const ShortMemory&) = delete;
  ~ShortMemory() { end(); }

  void end() noexcept;
  // Whether there were enough allocations for one to fail.
  bool came() const noexcept;
};

}  // namespace redlease::testing_support
