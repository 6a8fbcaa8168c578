#pragma once
#include <fcntl.h>

namespace redlease::inline v0::detail {

// For descriptors that cannot be opened with these flags. A program that another thread spawns before this call
// inherits the descriptor. Returns false and sets errno on failure.
inline bool set_cloexec_nonblocking(int fd) noexcept {
  return ::fcntl(fd, F_SETFD, FD_CLOEXEC) != -1 && ::fcntl(fd, F_SETFL, O_NONBLOCK) != -1;
}

}  // namespace redlease::inline v0::detail
