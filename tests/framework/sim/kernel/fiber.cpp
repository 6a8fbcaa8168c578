#include "fiber.hpp"

#include <cxxabi.h>
#include <dlfcn.h>
#include <gnu/lib-names.h>
#include <sys/mman.h>

#include <new>
#include <utility>

#include "redlease/detail/io/task.hpp"

// These declarations are weak, so that has_asan() can tell at run time whether the program links AddressSanitizer. It
// may do so even if this file was compiled without it.
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" {
[[gnu::weak]] void __sanitizer_start_switch_fiber(void** fake_stack, const void* stack, std::size_t);
[[gnu::weak]] void __sanitizer_finish_switch_fiber(void* fake_stack, const void** former_stack, std::size_t*);
[[gnu::weak]] void __asan_unpoison_memory_region(const volatile void*, std::size_t);
[[gnu::weak]] void __lsan_register_root_region(const void*, std::size_t);
[[gnu::weak]] void __lsan_unregister_root_region(const void*, std::size_t);
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

namespace redlease::sim::kernel {
namespace {

constexpr std::size_t stack_bytes = 1 << 20, guard_bytes = 1 << 17;

// The exceptions that a thread is handling. This has the layout of __cxa_eh_globals in the Itanium C++ ABI.
struct ExceptionState {
  void* caught;
  unsigned uncaught;
};

Fiber* leaving = nullptr;
Fiber* arriving = nullptr;

bool has_asan() noexcept { return __sanitizer_start_switch_fiber != nullptr; }

}  // namespace

Fiber::Fiber(void (*entry)()) : entry_(entry), stack_size_(stack_bytes) {
  mapping_ = static_cast<char*>(
      ::mmap(nullptr, guard_bytes + stack_bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0));
  if (mapping_ == MAP_FAILED || ::mprotect(mapping_ + guard_bytes, stack_bytes, PROT_READ | PROT_WRITE) != 0) {
    throw std::bad_alloc();
  }
  ::getcontext(&context_);
  stack_ = context_.uc_stack.ss_sp = mapping_ + guard_bytes;
  context_.uc_stack.ss_size = stack_bytes;
  const auto begin = [] {
    on_arrival(nullptr);
    arriving->entry_();
  };
  ::makecontext(&context_, begin, 0);
  if (has_asan()) __lsan_register_root_region(stack_, stack_bytes);
}

Fiber::~Fiber() {
  if (mapping_ == nullptr) return;
  if (has_asan()) {
    __lsan_unregister_root_region(stack_, stack_bytes);
    __asan_unpoison_memory_region(stack_, stack_bytes);
  }
  ::munmap(mapping_, guard_bytes + stack_bytes);
}

void Fiber::switch_to(Fiber& next, bool exiting) noexcept {
  // swapcontext is taken directly from libc, because AddressSanitizer's wrapper clears the stack's red zones, which are
  // what detects buffer overflows.
  static const auto swap_context =
      reinterpret_cast<int (*)(ucontext_t*, const ucontext_t*)>(::dlsym(::dlopen(LIBC_SO, RTLD_LAZY), "swapcontext"));
  auto& exceptions = *reinterpret_cast<ExceptionState*>(abi::__cxa_get_globals());
  const ExceptionState own_exceptions = std::exchange(exceptions, {});
  detail::FramePool* const own_frames = detail::FramePool::use(nullptr);
  leaving = this;
  arriving = &next;
  void* fake_stack = nullptr;
  if (has_asan()) __sanitizer_start_switch_fiber(exiting ? nullptr : &fake_stack, next.stack_, next.stack_size_);
  swap_context(&context_, &next.context_);
  on_arrival(fake_stack);
  detail::FramePool::use(own_frames);
  exceptions = own_exceptions;
}

void Fiber::on_arrival(void* fake_stack) noexcept {
  if (has_asan()) __sanitizer_finish_switch_fiber(fake_stack, &leaving->stack_, &leaving->stack_size_);
}

}  // namespace redlease::sim::kernel
