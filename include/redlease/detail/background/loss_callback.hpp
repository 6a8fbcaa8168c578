#pragma once
#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <stop_token>
#include <thread>
#include <utility>

#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// Notifies the holder of one lease that it is lost: stops the work's stop_token and calls on_lost. Whoever drops the
// last reference destroys what on_lost captured.
class LossCallback {
 public:
  LossCallback() noexcept = default;
  // `stop`: a source that several leases share.
  explicit LossCallback(std::function<void(LossCause)> on_lost,
                        std::stop_source stop = std::stop_source(std::nostopstate))
      : on_lost_(std::move(on_lost)), stop_(std::move(stop)) {}

  // The next three functions need the renewal loop's lock.
  bool has_stop() const noexcept { return stop_.stop_possible(); }
  // `stopped`: the work was asked to stop before there was a token, so the first token is stopped already.
  void make_stop_source(bool stopped) {
    if (has_stop()) return;
    stop_ = std::stop_source();
    if (stopped) stop_.request_stop();
  }
  void set_loss(LossCause cause) noexcept {
    cause_ = cause;
    stop_first_ = has_stop();
  }

  bool has_on_lost() const noexcept { return static_cast<bool>(on_lost_); }
  // Never changes after make_stop_source().
  const std::stop_source& stop_source() const noexcept { return stop_; }

  // Stops the work, which calls the program's stop callbacks. Only if has_stop().
  void stop() noexcept { stop_.request_stop(); }

  // Stops the work because its guard is about to release the lease. Returns false if one of the stop callbacks has
  // released or destroyed that guard, which it notices because they have come through here too.
  bool stop_for_release() noexcept {
    const unsigned this_call = ++releases_begun_;
    stop();
    return releases_begun_ == this_call;
  }

  // Stops the work, then calls on_lost, unless the lease was released before. Called once, after set_loss().
  void lose() noexcept {
    if (stop_first_) stop();
    runner_ = std::this_thread::get_id();
    if (!begun_.exchange(true)) {
      try {
        on_lost_(cause_);
      } catch (...) {
        // There is no caller to report it to.
      }
    }
    runner_ = std::thread::id{};
    runner_.notify_all();
  }

  // The lease was released, so on_lost will not be called any more. If it is running on another thread, this waits for
  // its end, as the destructor of a std::stop_callback does.
  void withdraw() noexcept {
    if (!begun_.exchange(true)) return;
    const std::thread::id runner = runner_;
    if (runner != std::thread::id{} && runner != std::this_thread::get_id()) runner_.wait(runner);
  }

 private:
  const std::function<void(LossCause)> on_lost_;
  std::stop_source stop_{std::nostopstate};
  std::atomic<std::thread::id> runner_{};  // the thread that runs on_lost
  std::atomic<bool> begun_{false};
  unsigned releases_begun_{0};  // only the thread that has the guard uses it
  bool stop_first_{false};
  LossCause cause_{};

 public:
  std::shared_ptr<LossCallback> next_stop, next_loss;  // links of a LossCallbackQueue
};

// A queue of notices, as a linked list. A notice can be in one queue of each kind, once. push() allocates nothing.
template <std::shared_ptr<LossCallback> LossCallback::*next>
class LossCallbackQueue {
 public:
  LossCallbackQueue() noexcept = default;
  LossCallbackQueue(const LossCallbackQueue&) = delete;
  LossCallbackQueue& operator=(const LossCallbackQueue&) = delete;
  ~LossCallbackQueue() {
    while (!empty()) (void)pop();  // one by one: otherwise each notice would destroy the next, recursively
  }

  bool empty() const noexcept { return first_ == nullptr; }

  void push(std::shared_ptr<LossCallback> loss_callback) noexcept {
    LossCallback* const last = loss_callback.get();
    (empty() ? first_ : last_->*next) = std::move(loss_callback);
    last_ = last;
  }
  std::shared_ptr<LossCallback> pop() noexcept {
    std::shared_ptr<LossCallback> loss_callback = std::move(first_);
    first_ = std::move((*loss_callback).*next);
    return loss_callback;
  }
  // Appends all notices of the other queue.
  void take(LossCallbackQueue& other) noexcept {
    if (other.empty()) return;
    (empty() ? first_ : last_->*next) = std::move(other.first_);
    last_ = other.last_;
  }

 private:
  std::shared_ptr<LossCallback> first_;
  LossCallback* last_{nullptr};  // valid unless empty()
};

using StopQueue = LossCallbackQueue<&LossCallback::next_stop>;
using LossQueue = LossCallbackQueue<&LossCallback::next_loss>;

}  // namespace redlease::inline v0::detail
