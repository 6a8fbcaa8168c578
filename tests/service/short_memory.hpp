#pragma once
// Every allocation of a test program that has short_memory.cpp goes through it: it is counted, and fails if a test
// wants that. Under a sanitizer, which brings a malloc of its own, only those of operator new are seen.
#include <cstdint>

#include "redlease/clock.hpp"
#include "support/sanitized.hpp"

namespace redlease::testing_support {

// With AddressSanitizer the library allocates each coroutine frame anew.
#if defined(REDLEASE_SANITIZED) && !defined(REDLEASE_THREAD_SANITIZED)
inline constexpr bool frames_are_pooled = false;
#else
inline constexpr bool frames_are_pooled = true;
#endif

// Of this thread so far.
std::uint64_t allocations() noexcept;

// Memory is short from the `first`-th allocation on, counted from here, for as long as `lasts`, or for that one alone.
// One at a time.
class ShortMemory {
 public:
  enum class For : std::uint8_t {
    this_thread,
    the_library,  // all threads but the first of the process and those that called spare_this_thread()
  };
  ShortMemory(For, int first, LeaseClock::duration lasts = {}) noexcept;
  ShortMemory(const ShortMemory&) = delete;
  ShortMemory& operator=(const ShortMemory&) = delete;
  ~ShortMemory() { end(); }

  void end() noexcept;
  // How many allocations there were, and whether that was enough for one to fail.
  int seen() const noexcept;
  bool came() const noexcept { return seen() >= first_; }

 private:
  const int first_;
};

// For the threads that a test starts itself.
void spare_this_thread() noexcept;

}  // namespace redlease::testing_support
