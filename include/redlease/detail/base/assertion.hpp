#pragma once
// REDLEASE_ASSERT checks a rule that only a mistake in this library can break, and ends the process if it is broken.
// Never use it for something that a server, the program or the environment can cause, which must remain an error.
//
// Assertions are checked only if REDLEASE_ASSERTIONS is defined, as it is in the tests' presets, and whether or not
// NDEBUG is. Otherwise a condition is still compiled but never evaluated, so it must have no side effects. Add no
// member that exists only with assertions: every type must have the same layout in both kinds of build.
#include <cstdio>
#include <cstdlib>

namespace redlease::inline v0::detail {

#ifdef REDLEASE_ASSERTIONS
inline constexpr bool assertions_enabled = true;
#else
inline constexpr bool assertions_enabled = false;
#endif

[[noreturn]] inline void assertion_failed(const char* condition, const char* file, int line) noexcept {
  (void)std::fprintf(stderr, "%s:%d: redlease assertion failed: %s\n", file, line, condition);
  std::abort();
}

}  // namespace redlease::inline v0::detail

#define REDLEASE_ASSERT(condition)                        \
  (!::redlease::detail::assertions_enabled || (condition) \
       ? void()                                           \
       : ::redlease::detail::assertion_failed(#condition, __FILE__, __LINE__))
