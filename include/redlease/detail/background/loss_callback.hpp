#pragma once
// A LossCallback holds the two ways in which the program learns that a lease is lost: the guard's stop token and the
// on_lost function. The Renewer queues it when the work must stop or the lease is lost, and a thread of the Notifier
// then calls it. If the guard is released before that, the releasing thread calls on_lost instead.
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>
#include <utility>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/os/thread.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// The guard and the queues share a LossCallback. Dropping the last reference destroys what on_lost has captured, which
// runs the program's destructors, so it must not happen on the renewal thread.
class LossCallback {
 public:
  LossCallback() noexcept = default;
  // A guard for several names passes the same `stop` source for each of its leases, so that losing any of them stops
  // the work.
  explicit LossCallback(std::function<void(LossCause)> on_lost,
                        std::stop_source stop = std::stop_source(std::nostopstate))
      : on_lost_(std::move(on_lost)), stop_(std::move(stop)) {}
  ~LossCallback() {
    if (on_lost_) Loop::assert_none_locked();
  }

  // has_stop(), make_stop_source() and set_loss() may be called only with the renewal loop's lock held.
  bool has_stop() const noexcept { return stop_.stop_possible(); }
  // Creates the stop source unless there is one. `stopped` says that the work should already have been stopped before
  // the program asked for a stop token. The new source is then stopped from the start.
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
  // The source is never replaced after make_stop_source(), so from then on it can be used without a lock.
  const std::stop_source& stop_source() const noexcept { return stop_; }

  // Stops the guard's stop token, which runs the program's stop callbacks on this thread. It does nothing if there is
  // no stop source, or if it has been stopped already.
  void stop() noexcept {
    if (stop_.stop_possible() && !stop_.stop_requested()) call_program([this] { stop_.request_stop(); });
  }

  // Stops the guard's stop token, and then calls on_lost unless cancel() came first. The Notifier calls this once,
  // after the Renewer has called set_loss().
  void lose() noexcept {
    if (stop_first_) stop();
    runner_ = std::this_thread::get_id();
    if (change(State::pending, State::called)) call_on_lost(cause_);
    runner_ = std::thread::id{};
    runner_.notify_all();
  }

  // Keeps the Notifier from calling on_lost, because the lease is being released. If on_lost is already running on
  // another thread, this waits for it to return, as the destructor of a std::stop_callback does.
  void cancel() noexcept {
    Loop::assert_none_locked();
    change(State::pending, State::cancelled);
    if (state_ != State::called) return;
    const std::thread::id runner = runner_;
    if (runner != std::thread::id{} && runner != std::this_thread::get_id()) runner_.wait(runner);
  }

  // Calls on_lost on this thread, which releases the guard, unless it has been called before. Call cancel() first.
  void lose_at_release(LossCause cause) noexcept {
    if (change(State::cancelled, State::called)) call_on_lost(cause);
  }

 private:
  enum class State : std::uint8_t { pending, cancelled, called };

  bool change(State from, State to) noexcept { return state_.compare_exchange_strong(from, to); }

  void call_on_lost(LossCause cause) const noexcept {
    call_program([&] { on_lost_(cause); });
  }

  // All callbacks run through this function, on whichever thread.
  static void call_program(const auto& callbacks) noexcept {
    Loop::assert_none_locked();
    const RaisedSignalsPassedOn signals;
    try {
      callbacks();
    } catch (...) {
      // An exception from on_lost is dropped, because neither a background thread nor a release can pass it on.
    }
  }

  const std::function<void(LossCause)> on_lost_;
  std::stop_source stop_{std::nostopstate};
  std::atomic<std::thread::id> runner_{};  // the Notifier's thread that runs on_lost
  std::atomic<State> state_{State::pending};
  // What has_stop() returned at the time of the loss. lose() runs without the lock, and so cannot call has_stop()
  // itself.
  bool stop_first_{false};
  LossCause cause_{};

 public:
  // The next element in the StopQueue and in the LossQueue that this object is in.
  std::shared_ptr<LossCallback> next_stop, next_loss;

  // What the threads that end the guard have in common: see GuardEnd. It is kept here because it must outlive a guard
  // that a callback destroys. A guard with several names uses that of its first name.
  struct {
    std::recursive_mutex mutex;
    bool has_begun{false};           // whether a thread has begun to end the guard; the mutex protects it
    std::atomic<unsigned> moves{0};  // how often the leases have been taken out of a Guard, also by its destructor
  } guard_end;
};

// A first-in, first-out queue of LossCallbacks. They are linked through their own member `next`, so queueing a loss
// needs no memory and cannot fail. A LossCallback can therefore be in only one StopQueue and one LossQueue at a time.
template <std::shared_ptr<LossCallback> LossCallback::* next>
class LossCallbackQueue {
 public:
  LossCallbackQueue() noexcept = default;
  LossCallbackQueue(const LossCallbackQueue&) = delete;
  LossCallbackQueue& operator=(const LossCallbackQueue&) = delete;
  ~LossCallbackQueue() {
    // The elements are removed one by one. Otherwise each would destroy the next recursively, and could overflow the
    // stack.
    while (!empty()) (void)pop();
  }

  bool empty() const noexcept { return first_ == nullptr; }

  void push(std::shared_ptr<LossCallback> loss_callback) noexcept {
    LossCallback* const last = loss_callback.get();
    // Each element of a queue has a successor, except for the last one.
    REDLEASE_ASSERT(last->*next == nullptr && (empty() || last != last_));
    end_link() = std::move(loss_callback);
    last_ = last;
  }
  std::shared_ptr<LossCallback> pop() noexcept {
    std::shared_ptr<LossCallback> loss_callback = std::move(first_);
    first_ = std::move((*loss_callback).*next);
    return loss_callback;
  }
  // Moves all elements of the other queue to the end of this one.
  void take(LossCallbackQueue& other) noexcept {
    if (other.empty()) return;
    end_link() = std::move(other.first_);
    last_ = other.last_;
  }

 private:
  // Returns the null pointer at the end of the list, where a new element is attached.
  std::shared_ptr<LossCallback>& end_link() noexcept { return empty() ? first_ : last_->*next; }

  std::shared_ptr<LossCallback> first_;
  // The last element. This pointer may dangle while the queue is empty.
  LossCallback* last_{nullptr};
};

using StopQueue = LossCallbackQueue<&LossCallback::next_stop>;
using LossQueue = LossCallbackQueue<&LossCallback::next_loss>;

}  // namespace redlease::inline v0::detail
