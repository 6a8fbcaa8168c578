#pragma once
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <redlease/async.hpp>
#include <stop_token>
#include <vector>

namespace bench {

// The least that an AsyncClient needs: a queue of functions, which one thread calls.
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
    while (std::chrono::steady_clock::now() < end) run_batch(end);
  }

  // Only the posted functions may change the condition.
  void run_while(const std::function<bool()>& condition) {
    while (condition()) run_batch(std::chrono::steady_clock::now() + std::chrono::seconds(1));
  }

  void run_until(const std::stop_token& stop) {
    while (!stop.stop_requested()) run_for(redlease::Millis(100));
  }

 private:
  void run_batch(std::chrono::steady_clock::time_point end) {
    std::unique_lock lock(mutex_);
    posted_.wait_until(lock, end, [this] { return !queue_.empty(); });
    batch_.swap(queue_);
    lock.unlock();
    for (const auto& function : batch_) function();
    batch_.clear();
  }

  std::mutex mutex_;
  std::condition_variable posted_;
  std::vector<std::function<void()>> queue_;
  std::vector<std::function<void()>> batch_;  // a member, so that its memory is reused
};

}  // namespace bench
