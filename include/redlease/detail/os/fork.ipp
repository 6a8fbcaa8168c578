#include "redlease/detail/os/fork.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <new>

namespace redlease::inline v0::detail {

struct OwnedFd::Slot {
  std::atomic<int> fd;
  Slot* next;
};

namespace {

// Values of a slot without a descriptor. A slot closed by fork still has an owner, so it is not vacant.
constexpr int closed_by_fork = -1;
constexpr int vacant = -2;

// The handler in the child may only use lock-free atomics and close(2).
static_assert(std::atomic<int>::is_always_lock_free && std::atomic<std::uint64_t>::is_always_lock_free &&
              std::atomic<OwnedFd::Slot*>::is_always_lock_free);
std::atomic<std::uint64_t> forks{0};
std::atomic<OwnedFd::Slot*> slots{nullptr};

void in_child() {
  forks.fetch_add(1);
  for (OwnedFd::Slot* slot = slots.load(); slot != nullptr; slot = slot->next) {
    int fd = slot->fd.load();
    if (fd >= 0 && slot->fd.compare_exchange_strong(fd, closed_by_fork)) ::close(fd);
  }
}

// Registered at load, not on first use. A guard against registering twice would be a lock, and a fork could leave it
// locked. Besides, handlers registered first run first in the child.
[[gnu::constructor]] void watch_forks() { ::pthread_atfork(nullptr, nullptr, in_child); }

OwnedFd::Slot* take_slot(int fd) noexcept {
  for (OwnedFd::Slot* slot = slots.load(); slot != nullptr; slot = slot->next) {
    int expected = vacant;
    if (slot->fd.compare_exchange_strong(expected, fd)) return slot;
  }
  auto* slot = new (std::nothrow) OwnedFd::Slot{{fd}, slots.load()};
  if (slot == nullptr) return nullptr;
  while (!slots.compare_exchange_weak(slot->next, slot)) {
  }
  return slot;
}

// A program that was started with a closed stderr gets descriptor 2 for its next socket, and its log lines would then
// go to the server. Returns -1 and sets errno on failure.
int above_standard_streams(int fd) noexcept {
  if (fd < 0 || fd > STDERR_FILENO) return fd;
  const int moved = ::fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  const int error = errno;
  ::close(fd);
  errno = error;
  return moved;
}

}  // namespace

std::uint64_t fork_generation() noexcept { return forks.load(); }

OwnedFd::OwnedFd(int fd) noexcept {
  fd = above_standard_streams(fd);
  if (fd < 0) return;
  slot_ = take_slot(fd);
  if (slot_ != nullptr) return;
  ::close(fd);
  errno = ENOMEM;
}

OwnedFd::~OwnedFd() {
  if (slot_ == nullptr) return;
  // Shut down while it is registered, closed afterwards. A fork in between leaves the child with no socket or a dead
  // one, and the child never closes a descriptor number that is in use again.
  if (const int fd = slot_->fd.load(); fd >= 0) ::shutdown(fd, SHUT_RDWR);
  if (const int fd = slot_->fd.exchange(vacant); fd >= 0) ::close(fd);
}

int OwnedFd::get() const noexcept { return slot_ == nullptr ? -1 : slot_->fd.load(); }

}  // namespace redlease::inline v0::detail
