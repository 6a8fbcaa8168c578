#pragma once
// Every allocation of a test program that has allocation_hook.cpp goes through it: it is counted, and fails if a test
// wants that. Under a sanitizer, which brings a malloc of its own, only those of operator new are seen.
#include <cstdint>

namespace redlease::testing_support {

// Of this thread so far.
std::uint64_t allocations() noexcept;

// Lets one allocation of this thread fail: the `which`-th, counted from here.
class FailingAllocation {
 public:
  explicit FailingAllocation(int which) noexcept;
  FailingAllocation(const FailingAllocation&) = delete;
  FailingAllocation& operator=(const FailingAllocation&) = delete;
  ~FailingAllocation() { end(); }

  void end() noexcept;
  // Whether there were enough allocations for one to fail.
  bool has_failed() const noexcept;
};

}  // namespace redlease::testing_support
