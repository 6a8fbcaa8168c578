#pragma once
// What the asynchronous operations share.
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <utility>

#include "redlease/async.hpp"
#include "redlease/detail/lease/guard_builder.hpp"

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
    std::function<void()> function = [receiver = std::move(continuation_.receiver), call = std::move(deliver)] {
      call(*receiver);
    };
    try {
      scheduler->post(std::move(function));
    } catch (...) {
      // The loop takes nothing any more. Destroying the function has released its lease.
    }
  }

 private:
  std::recursive_mutex mutex_;  // a handler that is destroyed in post() may own the AsyncScope
  Continuation<Outcome> continuation_;
};

}  // namespace redlease::inline v0::detail
