#pragma once
// What a task can wait for: a signal, a deadline or a stop request, whichever comes first.
#include <atomic>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/detail/base/cancellation.hpp"
#include "redlease/detail/base/intrusive_list.hpp"
#include "redlease/detail/base/mutex.hpp"

namespace redlease::inline v0::detail {

class Loop;
struct ReadyTag;
struct PostedTag;

// A flag that one task waits for. Everything but post() needs the loop's lock.
class Signal : public ListHook<ReadyTag>, public ListHook<PostedTag> {
 public:
  struct Awaiter {
    Signal& signal;
    bool await_ready() const noexcept { return signal.set_ || signal.stopped_.load(std::memory_order_relaxed); }
    void await_suspend(std::coroutine_handle<> task) const noexcept { signal.suspend(task); }
    bool await_resume() const noexcept { return signal.consume(); }
  };

  // Reserves a timer, so that waiting never fails. Throws std::bad_alloc.
  explicit Signal(Loop&);
  ~Signal();

  Loop& loop() const noexcept { return loop_; }
  // The task is resumed later, never inside this call.
  void set() noexcept;
  // The same from any thread, whatever locks it holds.
  void post() noexcept;

  // co_await returns whether the flag was set, and resets it. Even after the deadline, the loop first reads the replies
  // that have arrived.
  [[nodiscard]] Awaiter wait(Deadline deadline = Deadline::max()) noexcept {
    deadline_ = deadline;
    return {*this};
  }
  [[nodiscard]] Awaiter wait(Deadline deadline, const std::stop_token& stop) noexcept {
    if (stop.stop_possible()) on_stop_.emplace(stop, OnStop{*this});
    return wait(deadline);
  }
  [[nodiscard]] Awaiter wait(const Cancellation& cancellation) noexcept {
    return wait(cancellation.deadline, cancellation.stop);
  }

 private:
  friend class Loop;
  friend class TimerQueue;
  static constexpr std::uint32_t no_timer = ~0U;
  struct OnStop {
    Signal& signal;
    void operator()() const noexcept;
  };

  void suspend(std::coroutine_handle<>) noexcept;
  void schedule() noexcept;
  bool consume() noexcept;

  Loop& loop_;
  std::coroutine_handle<> task_;
  Deadline deadline_{};
  std::uint32_t timer_{no_timer};  // the index in the TimerQueue
  bool set_{false};
  std::atomic<bool> posted_{false}, stopped_{false};
  std::atomic<bool> shared_{false};  // another thread has queued it at some time
  std::optional<std::stop_callback<OnStop>> on_stop_;
};

// The waiting signals by deadline, in a binary heap.
class TimerQueue {
 public:
  Deadline next() const noexcept { return heap_.empty() ? Deadline::max() : heap_.front().deadline; }
  Signal& top() const noexcept { return *heap_.front().signal; }
  void reserve_one();
  void release_one() noexcept { --reserved_; }
  void add(Signal&) noexcept;
  void remove(Signal&) noexcept;

 private:
  struct Timer {
    Deadline deadline;
    Signal* signal;
  };
  void sift(std::size_t hole, Timer) noexcept;

  std::vector<Timer> heap_;
  std::size_t reserved_{0};
};

// Notifies tasks on any loop that shared state has changed. Thread-safe.
class Broadcast {
 public:
  // Create it before reading the state, so that no change is missed.
  class Listener : public Signal, public ListHook<Broadcast> {
   public:
    Listener(Loop&, Broadcast&);
    ~Listener();

   private:
    Broadcast& source_;
  };

  void notify_all() noexcept;

 private:
  Mutex mutex_;
  IntrusiveList<Listener, Broadcast> listeners_ REDLEASE_GUARDED_BY(mutex_);
};

}  // namespace redlease::inline v0::detail
