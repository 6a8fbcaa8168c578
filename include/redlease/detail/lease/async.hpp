#pragma once
// What async_acquire.ipp and async_release.ipp share: the state behind an AsyncClient or AsioClient, and the way in
// which a result is posted to the program's event loop. Both the program's threads and the Dispatcher's use them.
#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <utility>

#include "redlease/async.hpp"
#include "redlease/detail/lease/guard_builder.hpp"

namespace redlease::inline v0::detail {

// Shared by the copies of one AsyncClient or AsioClient. Pending operations watch `destroyed`, and abort when the last
// copy is gone.
struct AsyncScope::State {
  explicit State(std::shared_ptr<Core> of) : core(std::move(of)) {}
  ~State() {
    if (std::stop_source* const source = destroyed.existing()) source->request_stop();
  }

  const std::shared_ptr<Core> core;
  PerProcess<std::stop_source> destroyed{[] { return new std::stop_source; }};
};

// Makes the options' on_lost do nothing until the returned flag is set. A guard that the program has not received is
// released by the Dispatcher, which must not wait for the program's code, and the program's loop may be gone by then.
// Returns null if there is no on_lost.
inline std::shared_ptr<std::atomic<bool>> disarm_on_lost(LeaseOptions& options) {
  if (!options.on_lost) return nullptr;
  auto is_armed = std::make_shared<std::atomic<bool>>(false);
  options.on_lost = [is_armed, on_lost = std::move(options.on_lost)](LossCause cause) {
    if (*is_armed) on_lost(cause);
  };
  return is_armed;
}

// Makes sure that an operation completes only once, even if its result and the destruction of its client come at the
// same time. Thread-safe.
template <class Outcome>
class Completion {
 public:
  explicit Completion(Continuation<Outcome> continuation) noexcept : continuation_(std::move(continuation)) {}

  // The first call posts `deliver(receiver)` to the program's loop. A later call posts nothing, but waits until the
  // first has finished. So once any call has returned, this object no longer uses the program's loop.
  template <class Deliver>
  void post(Deliver deliver) noexcept {
    Loop::assert_none_locked();
    const std::scoped_lock lock(mutex_);
    const std::shared_ptr<Scheduler> scheduler = std::move(continuation_.scheduler);
    if (!scheduler) return;
    std::function<void()> function = [receiver = std::move(continuation_.receiver), call = std::move(deliver)] {
      call(*receiver);
    };
    try {
      scheduler->post(std::move(function));
    } catch (...) {
      // The program's loop accepts no more work. If the function owned a lease, destroying it releases that lease.
    }
  }

 private:
  // The mutex is recursive because post() may destroy a handler that owns the last AsyncScope, whose destructor calls
  // post() again.
  std::recursive_mutex mutex_;
  Continuation<Outcome> continuation_;
};

}  // namespace redlease::inline v0::detail
