#include "redlease/detail/os/waker.hpp"

#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <system_error>

#include "redlease/detail/os/config.hpp"
#include "redlease/detail/os/descriptor.hpp"

#if REDLEASE_LINUX_CALLS
#include <sys/eventfd.h>
#endif

namespace redlease::inline v0::detail {
namespace {

[[noreturn]] void throw_waker_error() {
  const int error = errno;
  throw std::system_error(error, std::system_category(), "redlease: cannot create a wakeup descriptor");
}

}  // namespace

#if REDLEASE_LINUX_CALLS

Waker::Waker() : read_end_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  if (read_end_.get() < 0) throw_waker_error();
}

void Waker::set() const noexcept {
  const std::uint64_t one = 1;
  (void)!::write(read_end_.get(), &one, sizeof one);
}

void Waker::clear() const noexcept {
  std::uint64_t count = 0;
  // NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): the descriptor is non-blocking
  (void)!::read(read_end_.get(), &count, sizeof count);
}

#else

Waker::Waker() {
  std::array<int, 2> ends{};
  if (::pipe(ends.data()) != 0) throw_waker_error();
  read_end_ = OwnedFd(ends[0]);
  write_end_ = OwnedFd(ends[1]);
  for (const int fd : {read_end_.get(), write_end_.get()}) {
    if (fd < 0 || !set_cloexec_nonblocking(fd)) throw_waker_error();
  }
}

// The write fails if the pipe is full, and then the pipe is readable anyway.
void Waker::set() const noexcept { (void)!::write(write_end_.get(), "!", 1); }

void Waker::clear() const noexcept {
  std::array<char, 256> bytes{};
  while (::read(read_end_.get(), bytes.data(), bytes.size()) == std::ssize(bytes)) {
  }
}

#endif

}  // namespace redlease::inline v0::detail
