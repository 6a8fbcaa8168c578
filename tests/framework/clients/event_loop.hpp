#pragma once
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <utility>

#include "redlease/async.hpp"

namespace redlease::testing_support {

/// Stands in for the event loop of a user's program. Posted functions run only when the test runs them. If the test
/// waits for one and nothing is posted within two minutes, the loop throws.
class EventLoop {
 public:
  AsyncClient::Post post() {
    return [this](std::function<void()> function) {
      const std::scoped_lock lock(mutex_);
      queue_.push_back(std::move(function));
      posted_.notify_one();
    };
  }

  bool has_work(Millis timeout = {}) {
    std::unique_lock lock(mutex_);
    return posted_.wait_for(lock, timeout, [this] { return !queue_.empty(); });
  }

  /// Waits for the next posted function, and returns it without calling it.
  std::function<void()> take() {
    if (!has_work(Millis(120'000))) throw std::runtime_error("nothing was posted");
    const std::scoped_lock lock(mutex_);
    std::function<void()> function = std::move(queue_.front());
    queue_.pop_front();
    return function;
  }
  void run_one() { take()(); }

  /// Runs posted functions until `result` has a value. Returns that value, and leaves `result` empty.
  template <class T>
  T await(std::optional<T>& result) {
    while (!result) run_one();
    return *std::exchange(result, std::nullopt);
  }

 private:
  std::mutex mutex_;
  std::condition_variable posted_;
  std::deque<std::function<void()>> queue_;
};

/// Returns a completion handler that stores its argument in `result`. It throws if `result` already has a value.
template <class T>
auto into(std::optional<T>& result) {
  return [&result](T value) {
    if (result) throw std::logic_error("a second completion");
    result.emplace(std::move(value));
  };
}

/// An AsyncClient together with its event loop. The methods start an operation and run the loop until it completes.
struct AsyncCaller {
  explicit AsyncCaller(const Client& client) : leases(std::in_place, client, loop.post()) {}

  AsyncResult acquire(const LeaseKey& key, const LeaseOptions& options, const std::stop_token& stop = {}) {
    std::optional<AsyncResult> result;
    leases->try_acquire(key, options, stop, into(result));
    return loop.await(result);
  }
  /// Acquires a guard. Like LeaseGuard's constructor, it throws AcquireError if that fails.
  AsyncGuard hold(const LeaseKey& key, const LeaseOptions& options, const std::stop_token& stop = {}) {
    return *acquire(key, options, stop);
  }
  ReleaseOutcome release(Guard guard) {
    std::optional<ReleaseOutcome> outcome;
    leases->release(std::move(guard), into(outcome));
    return loop.await(outcome);
  }

  EventLoop loop;
  std::optional<AsyncClient> leases;
};

}  // namespace redlease::testing_support
