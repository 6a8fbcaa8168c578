#pragma once
// Future passes one result from another thread to a task of a Loop, which can wait for it without blocking the loop.
// TlsLoader uses it to wait for a helper thread, and the Renewer to wait for a renewal that runs on the call loop.
#include <atomic>
#include <exception>
#include <optional>
#include <utility>

#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

// The task may stop waiting before the result is ready, so the task and the producing thread must share ownership of
// the Future.
template <class T>
class Future {
 public:
  // Calls `work`, stores its result or exception, and wakes the waiting task. Call it once, from any thread.
  template <class Work>
  void fulfil(const Work& work) noexcept {
    try {
      value_.emplace(work());
    } catch (...) {
      exception_ = std::current_exception();
    }
    ready_ = true;
    changed_.notify_all();
  }

  // Waits for the result, and rethrows the exception if the work threw one. Returns std::nullopt if the deadline passes
  // or a stop is requested first.
  Task<std::optional<T>> get(Loop& loop, const Cancellation& cancellation) {
    Broadcast::Listener changed(loop, changed_);
    if (!ready_) co_await changed.wait(cancellation);
    if (!ready_) co_return std::nullopt;
    if (exception_) std::rethrow_exception(std::exchange(exception_, nullptr));
    co_return std::move(value_);
  }

 private:
  Broadcast changed_;
  std::atomic<bool> ready_{false};
  std::optional<T> value_;
  std::exception_ptr exception_;
};

}  // namespace redlease::inline v0::detail
