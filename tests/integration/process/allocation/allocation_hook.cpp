// Replaces the allocation functions of the test program, so that tests can count allocations and make one fail.
#include "allocation_hook.hpp"

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <new>

#include "framework/process/sanitized.hpp"

namespace redlease::testing_support {
namespace {

thread_local std::uint64_t allocated = 0;
thread_local std::uint64_t failing = 0;  // the sequence number of the allocation that is to fail, or 0 for none
thread_local bool failed = false;

// Counts an allocation, and returns whether it is to fail. This runs inside malloc, so it must not allocate.
bool fails() noexcept {
  if (++allocated != failing) return false;
  failed = true;
  return true;
}

}  // namespace

std::uint64_t allocations() noexcept { return allocated; }

FailingAllocation::FailingAllocation(int which) noexcept {
  failing = allocated + static_cast<std::uint64_t>(which);
  failed = false;
}

void FailingAllocation::end() noexcept { failing = 0; }

bool FailingAllocation::has_failed() const noexcept { return failed; }

}  // namespace redlease::testing_support

using redlease::testing_support::fails;

#ifdef REDLEASE_SANITIZED

void* operator new(std::size_t size) {
  void* const memory = fails() ? nullptr : std::malloc(size);
  if (memory == nullptr) throw std::bad_alloc();
  return memory;
}
void* operator new(std::size_t size, const std::nothrow_t&) noexcept { return fails() ? nullptr : std::malloc(size); }
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }

#else

// We replace malloc and its relatives, because operator new, hiredis and the C library all allocate through them.
extern "C" {
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): glibc's own names
void* __libc_malloc(std::size_t) noexcept;
void* __libc_calloc(std::size_t, std::size_t) noexcept;
void* __libc_realloc(void*, std::size_t) noexcept;
void* __libc_memalign(std::size_t, std::size_t) noexcept;
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

static void* none() noexcept {
  errno = ENOMEM;
  return nullptr;
}
void* malloc(std::size_t size) noexcept { return fails() ? none() : __libc_malloc(size); }
void* calloc(std::size_t number, std::size_t size) noexcept { return fails() ? none() : __libc_calloc(number, size); }
void* realloc(void* memory, std::size_t size) noexcept { return fails() ? none() : __libc_realloc(memory, size); }
void* aligned_alloc(std::size_t alignment, std::size_t size) noexcept {
  return fails() ? none() : __libc_memalign(alignment, size);
}
}

#endif
