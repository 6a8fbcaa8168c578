#pragma once
#include <atomic>
#include <exception>
#include <optional>
#include <utility>

#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

// The result of blocking work on another thread. Both sides share it, since the task may give up first.
template <class T>
class Future {
 public:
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

  // Empty: the limits were reached. Throws what the work threw.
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
