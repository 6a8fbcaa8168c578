#pragma once
// Signal is how a task of a Loop waits: until somebody sets the signal, a deadline passes or a stop is requested,
// whichever comes first. Waiting for a socket and sleeping are both built on it. Broadcast lets any thread wake several
// such tasks, even on different loops.
#include <atomic>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/cancellation.hpp"
#include "redlease/detail/base/intrusive_list.hpp"
#include "redlease/detail/base/mutex.hpp"

namespace redlease::inline v0::detail {

class Loop;
struct ReadyTag;
struct PostedTag;

// A flag that one task at a time can wait for. All functions except post() need the loop's lock, including the
// constructor and the destructor.
class Signal : public ListHook<ReadyTag>, public ListHook<PostedTag> {
 public:
  struct Awaiter {
    Signal& signal;
    bool await_ready() const noexcept { return signal.set_ || signal.stopped_.load(std::memory_order_relaxed); }
    void await_suspend(std::coroutine_handle<> task) const noexcept { signal.suspend(task); }
    bool await_resume() const noexcept { return signal.consume(); }
  };

  // Reserves memory in the loop's timer queue, so that wait() cannot fail later. Throws std::bad_alloc.
  explicit Signal(Loop&);
  ~Signal();

  Loop& loop() const noexcept { return loop_; }
  // Sets the flag. The loop resumes the waiting task later, never inside this call.
  void set() noexcept;
  // Asks the thread that polls the loop's sockets to set the flag. Any thread may call this, whatever locks it holds.
  void post() noexcept;

  // Waits for the flag. co_await returns true and clears the flag if it was set, and returns false if the deadline or a
  // stop request ended the wait. Even if the deadline has already passed, the loop polls its sockets once, so that a
  // reply which has arrived is not missed.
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
  // Queues the waiting task, if there is one, for the loop to resume. It does not set the flag.
  void schedule() noexcept;
  bool consume() noexcept;

  Loop& loop_;
  std::coroutine_handle<> task_;
  Deadline deadline_{};
  // The position of this signal in the TimerQueue's heap, while a task waits for it with a deadline.
  std::uint32_t timer_{no_timer};
  bool set_{false};
  std::atomic<bool> posted_{false}, stopped_{false};
  // True once post() or a stop request has put this signal into Loop::posted_. Only then does the destructor have to
  // lock that list.
  std::atomic<bool> was_ever_posted_{false};
  std::optional<std::stop_callback<OnStop>> on_stop_;
};

// A binary heap of the signals that tasks are waiting for, with the earliest deadline on top. Unlike
// std::priority_queue it can remove any element, which is needed because most waits end before their deadline.
class TimerQueue {
 public:
  Deadline next() const noexcept { return heap_.empty() ? Deadline::max() : heap_.front().deadline; }
  Signal& top() const noexcept { return *heap_.front().signal; }
  void reserve_one();
  void release_one() noexcept {
    --reserved_;
    REDLEASE_ASSERT(heap_.size() <= reserved_);  // otherwise a timer has outlived its signal
  }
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
  // A Signal that is set by each notify_all(). Create the Listener before reading the shared state, or a change between
  // the two steps would be missed.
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
