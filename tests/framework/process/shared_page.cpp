#include "shared_page.hpp"

#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <new>
#include <stdexcept>

#include "framework/test_kit.hpp"
#include "resources.hpp"

namespace redlease::inline v0 {

// `inside` is a robust mutex, so the kernel frees it as soon as its owner dies, even before the dead process has been
// reaped. Nobody ever blocks on it, because enter() only tries to lock it.
struct SharedPage::Content {
  pthread_mutex_t inside{};
  std::atomic<pid_t> owner{0};
  std::atomic<std::uint64_t> entries{0}, violations{0}, died_inside{0};
  std::array<std::atomic<std::int64_t>, counters> counts{};
};

SharedPage::SharedPage() {
  static_assert(std::atomic<std::int64_t>::is_always_lock_free, "a lock would not be shared with other processes");
  void* memory = ::mmap(nullptr, sizeof(Content), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) throw_errno("mmap");
  content_ = new (memory) Content;
  pthread_mutexattr_t attributes;
  ::pthread_mutexattr_init(&attributes);
  ::pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
  ::pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
  ::pthread_mutex_init(&content_->inside, &attributes);
  ::pthread_mutexattr_destroy(&attributes);
}

SharedPage::~SharedPage() { ::munmap(content_, sizeof(Content)); }

bool SharedPage::enter() {
  ++content_->entries;
  const int result = ::pthread_mutex_trylock(&content_->inside);
  if (result == EOWNERDEAD) {
    ::pthread_mutex_consistent(&content_->inside);
    ++content_->died_inside;
  } else if (result == EBUSY) {
    ++content_->violations;
    return false;
  } else if (result != 0) {
    throw std::runtime_error("pthread_mutex_trylock: error " + std::to_string(result));
  }
  content_->owner = ::gettid();
  return true;
}

void SharedPage::leave() {
  if (content_->owner != ::gettid()) return;  // this thread's enter() was a violation, so it does not own the mutex
  content_->owner = 0;
  ::pthread_mutex_unlock(&content_->inside);
}

std::uint64_t SharedPage::entries() const { return content_->entries; }
std::uint64_t SharedPage::violations() const { return content_->violations; }
std::uint64_t SharedPage::died_inside() const { return content_->died_inside; }

std::atomic<std::int64_t>& SharedPage::counter(std::size_t index) { return content_->counts.at(index); }

void SharedPage::raise(std::size_t index, std::int64_t value) {
  std::atomic<std::int64_t>& cell = counter(index);
  std::int64_t known = cell;
  while (known < value && !cell.compare_exchange_weak(known, value)) {
  }
}

}  // namespace redlease::inline v0
