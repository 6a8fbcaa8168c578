#pragma once
#include <dlfcn.h>

#include <cerrno>
#include <ctime>

#include "scheduler.hpp"

/// The function of libc that this program's function of the same name hides.
#define REDLEASE_REAL(name)                              \
  [] {                                                   \
    static void* const real = ::dlsym(RTLD_NEXT, #name); \
    return reinterpret_cast<decltype(&::name)>(real);    \
  }()

namespace redlease::sim::kernel {

/// Turns -errno into libc's way to fail.
template <class Number>
Number with_errno(Number result) noexcept {
  if (result >= 0) return result;
  errno = static_cast<int>(-result);
  return -1;
}

// The true time at which a timeout of the current host ends. Null: never.
Duration deadline_after(const timespec* timeout) noexcept;
Duration deadline_at(clockid_t, const timespec* time) noexcept;

}  // namespace redlease::sim::kernel
