#pragma once
// Sets the flags of a new socket or pipe, on systems that cannot set them in the call that opens it. open_socket() and
// Waker use it, on any thread.
#include <fcntl.h>

namespace redlease::inline v0::detail {

// Makes the descriptor non-blocking and close-on-exec. Returns false and sets errno on failure. If another thread
// starts a program between the opening of the descriptor and this call, that program still inherits the descriptor.
inline bool set_cloexec_nonblocking(int fd) noexcept {
  return ::fcntl(fd, F_SETFD, FD_CLOEXEC) != -1 && ::fcntl(fd, F_SETFL, O_NONBLOCK) != -1;
}

}  // namespace redlease::inline v0::detail
