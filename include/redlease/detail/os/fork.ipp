#include "redlease/detail/os/fork.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <new>

namespace redlease::inline v0::detail {

// An entry in the process-wide list of descriptors to close in a forked child. Entries are reused but never freed, so
// the list can be walked without a lock.
struct OwnedFd::Slot {
  std::atomic<int> fd;
  Slot* next;
};

namespace {

// The values of Slot::fd when the slot has no descriptor. Only a `vacant` slot may be reused. A slot that is
// `closed_by_fork` must not be, because an inherited OwnedFd still points to it, and its destructor would close the new
// descriptor.
constexpr int closed_by_fork = -1;
constexpr int vacant = -2;

// The fork handler must be async-signal-safe, so it may use atomics only if they are lock-free.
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

// The fork handler is registered when the library is loaded. Registering it on first use would need a lock, which a
// fork could leave locked. Registering early also makes it run in the child before the handlers that the program adds.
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

// Moves a descriptor of 0, 1 or 2 to a higher number. A program that was started with a closed stderr gets descriptor 2
// for its next socket, and its log lines would then go to the server. Returns -1 and sets errno on failure.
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
  // The order matters if another thread forks meanwhile. The socket is shut down before its slot is vacated, so a child
  // never keeps a live connection. The descriptor is closed only after the slot is vacated, so the child's fork handler
  // never closes a descriptor number that has been reused for something else.
  if (const int fd = slot_->fd.load(); fd >= 0) ::shutdown(fd, SHUT_RDWR);
  if (const int fd = slot_->fd.exchange(vacant); fd >= 0) ::close(fd);
}

int OwnedFd::get() const noexcept { return slot_ == nullptr ? -1 : slot_->fd.load(); }

}  // namespace redlease::inline v0::detail
