#pragma once
// Lets a test count memory allocations and make one of them fail. The test program must include allocation_hook.cpp.
// Sanitizers bring their own malloc, so with a sanitizer only the allocations of operator new are seen.
#include <cstdint>

namespace redlease::testing_support {

// Returns how many allocations the calling thread has made so far.
std::uint64_t allocations() noexcept;

// Makes one allocation of the calling thread fail. If `which` is 1, it is the first allocation after this object's
// construction, if it is 2 the second, and so on.
class FailingAllocation {
 public:
  explicit FailingAllocation(int which) noexcept;
  FailingAllocation(const FailingAllocation&) = delete;
  FailingAllocation& operator=(const FailingAllocation&) = delete;
  ~FailingAllocation() { end(); }

  void end() noexcept;
  // Returns whether the chosen allocation was reached, and so has failed.
  bool has_failed() const noexcept;
};

}  // namespace redlease::testing_support
