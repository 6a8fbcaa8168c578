#pragma once
#include <semaphore.h>

#include <condition_variable>
#include <mutex>
#include <utility>

#include "redlease/detail/os/config.hpp"

namespace redlease::inline v0::detail {

// Lets one thread sleep until another posts. The sleeper may destroy it as soon as wait() has returned, which
// std::binary_semaphore does not allow. That one also spins.
class Semaphore {
 public:
  Semaphore(const Semaphore&) = delete;
  Semaphore& operator=(const Semaphore&) = delete;

#if REDLEASE_LINUX_CALLS
  Semaphore() noexcept { ::sem_init(&semaphore_, 0, 0); }
  ~Semaphore() { ::sem_destroy(&semaphore_); }
  void post() noexcept { ::sem_post(&semaphore_); }
  void wait() noexcept {
    while (::sem_wait(&semaphore_) != 0) continue;  // interrupted by a signal
  }

 private:
  sem_t semaphore_;
#else  // macOS has no sem_init
  Semaphore() = default;
  void post() noexcept {
    const std::scoped_lock lock(mutex_);
    posted_ = true;
    changed_.notify_one();
  }
  void wait() noexcept {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return std::exchange(posted_, false); });
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool posted_{false};
#endif
};

}  // namespace redlease::inline v0::detail
