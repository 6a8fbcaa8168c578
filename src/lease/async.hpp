#pragma once
// What the asynchronous operations share.
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>
#include <utility>

#include "guard_sequence.hpp"
#include "redlease/async.hpp"

namespace redlease::inline v0::detail {

struct AsyncScope::State {
  explicit State(std::shared_ptr<Core> of) : core(std::move(of)) {}
  ~State() {
    if (std::stop_source* const source = destroyed.existing()) source->request_stop();
  }

  const std::shared_ptr<Core> core;
  PerProcess<std::stop_source> destroyed{[] { return new std::stop_source; }};
};

// The one completion of an operation. Thread-safe.
template <class Outcome>
class Completion {
 public:
  explicit Completion(Continuation<Outcome> continuation) noexcept : continuation_(std::move(continuation)) {}

  // The first call posts `deliver(receiver)`. A later one waits for that, so the scheduler is never used after it.
  template <class Deliver>
  void post(Deliver deliver) noexcept {
    const std::scoped_lock lock(mutex_);
    const std::shared_ptr<Scheduler> scheduler = std::move(continuation_.scheduler);
    if (!scheduler) return;
    try {
      scheduler->post(
          allocate([receiver = std::move(continuation_.receiver), call = std::move(deliver)] { call(*receiver); }));
    } catch (...) {
      // The loop takes nothing any more. Destroying the function has released its lease.
    }
  }

 private:
  // Waits for memory, since the program would wait for ever for a completion that is dropped.
  template <class Function>
  static std::function<void()> allocate(Function&& function) {
    for (;;) {
      try {
        return std::forward<Function>(function);  // it is moved only after the allocation
      } catch (const std::bad_alloc&) {
        std::this_thread::sleep_for(Millis(2));
      }
    }
  }

  std::recursive_mutex mutex_;  // a handler that is destroyed in post() may own the AsyncScope
  Continuation<Outcome> continuation_;
};

}  // namespace redlease::inline v0::detail
