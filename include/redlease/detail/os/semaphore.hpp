#pragma once
// Semaphore lets one thread sleep until another wakes it. A thread in Loop::run() uses it to wait for its result, and
// start_thread() to wait for the new thread.
#include <semaphore.h>

#include <condition_variable>
#include <mutex>
#include <utility>

#include "redlease/detail/os/config.hpp"

namespace redlease::inline v0::detail {

// The waiting thread may destroy the Semaphore as soon as wait() has returned, even if the other thread is still inside
// post(). std::binary_semaphore does not allow that, and it also spins before it sleeps.
class Semaphore {
 public:
  Semaphore(const Semaphore&) = delete;
  Semaphore& operator=(const Semaphore&) = delete;

#if REDLEASE_LINUX_CALLS
  Semaphore() noexcept { ::sem_init(&semaphore_, 0, 0); }
  ~Semaphore() { ::sem_destroy(&semaphore_); }
  void post() noexcept { ::sem_post(&semaphore_); }
  void wait() noexcept {
    // sem_wait() fails when a signal handler interrupts it, and then has to be repeated.
    while (::sem_wait(&semaphore_) != 0) continue;
  }

 private:
  sem_t semaphore_;
#else
  // macOS does not implement sem_init(), so the portable version uses a condition variable.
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
