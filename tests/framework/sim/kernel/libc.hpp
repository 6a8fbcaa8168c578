#pragma once
// Helpers for the files that replace libc's functions.
#include <dlfcn.h>

#include <cerrno>
#include <ctime>

#include "scheduler.hpp"

/// Returns libc's own version of a function that the simulation has replaced.
#define REDLEASE_REAL(name)                              \
  [] {                                                   \
    static void* const real = ::dlsym(RTLD_NEXT, #name); \
    return reinterpret_cast<decltype(&::name)>(real);    \
  }()

namespace redlease::sim::kernel {

/// Reports a result as libc does. A negative result is an error number, so it sets errno and returns -1.
template <class Number>
Number with_errno(Number result) noexcept {
  if (result >= 0) return result;
  errno = static_cast<int>(-result);
  return -1;
}

// These convert a relative or an absolute timeout on the current host's clock to the scale of sim::now(). They return
// `never` for a null pointer.
Duration deadline_after(const timespec* timeout) noexcept;
Duration deadline_at(clockid_t, const timespec* time) noexcept;

}  // namespace redlease::sim::kernel
