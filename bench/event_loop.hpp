#pragma once
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <redlease/async.hpp>
#include <stop_token>
#include <vector>

namespace bench {

// The least that an AsyncClient needs: a queue of functions, which the thread in run_for() calls.
class EventLoop {
 public:
  redlease::AsyncClient::Post post() {
    return [this](std::function<void()> function) {
      std::unique_lock lock(mutex_);
      queue_.push_back(std::move(function));
      lock.unlock();
      posted_.notify_one();
    };
  }

  void run_for(redlease::Millis time) {
    const auto end = std::chrono::steady_clock::now() + time;
    for (std::vector<std::function<void()>> batch; std::chrono::steady_clock::now() < end; batch.clear()) {
      std::unique_lock lock(mutex_);
      posted_.wait_until(lock, end, [this] { return !queue_.empty(); });
      batch.swap(queue_);
      lock.unlock();
      for (const auto& function : batch) function();
    }
  }

  void run_until(const std::stop_token& stop) {
    while (!stop.stop_requested()) run_for(redlease::Millis(100));
  }

 private:
  std::mutex mutex_;
  std::condition_variable posted_;
  std::vector<std::function<void()>> queue_;
};

}  // namespace bench
