#pragma once
// Loop is the library's event loop, and the only place where it waits for sockets. Every operation on a server is a
// coroutine (a Task) that runs on a Loop. A Client has two loops: the call loop for the program's calls, and the
// renewal loop for the Renewer.
//
// A loop is not tied to one thread. Its tasks run one at a time, on whichever thread holds the loop's lock. A thread
// that is inside Loop::run(), waiting for the result of a task, is called a caller. The thread that currently polls the
// sockets and timers is said to drive the loop.
#include <condition_variable>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/backoff.hpp"
#include "redlease/detail/base/event_queue.hpp"
#include "redlease/detail/base/function_ref.hpp"
#include "redlease/detail/io/signal.hpp"
#include "redlease/detail/io/system.hpp"
#include "redlease/detail/io/task.hpp"
#include "redlease/detail/os/semaphore.hpp"
#include "redlease/detail/os/waker.hpp"

namespace redlease::inline v0::detail {

struct FlushTag;

// The base class for objects, such as a Connection, that want the loop to tell them when a file descriptor is ready.
class Pollable : public ListHook<Pollable>, public ListHook<FlushTag> {
 public:
  virtual ~Pollable() { unwatch(); }
  Loop& loop() const noexcept { return loop_; }

 protected:
  explicit Pollable(Loop& loop) noexcept : loop_(loop) {}

  // Makes the loop call on_ready() whenever the descriptor has one of these poll(2) events, or an error.
  void watch(int descriptor, short events) noexcept;
  void unwatch() noexcept;
  // Asks the loop to call flush() after all ready tasks have run, so that their requests leave in one write. If another
  // thread is polling the loop's sockets, that thread normally calls flush() once it has woken up, so more requests can
  // collect meanwhile. With `at_once`, the current thread calls flush() itself when it unlocks the loop.
  void schedule_flush(bool at_once) noexcept;

 private:
  friend class Loop;
  // An implementation of on_ready() or flush() is allowed to destroy this object.
  virtual void on_ready(short events) noexcept = 0;
  virtual void flush() noexcept {}

  Loop& loop_;
  pollfd interest_{-1, 0, 0};
  // The position that this object had in Loop::polled_ during the latest poll.
  std::size_t index_{0};
};

// The awaitable that Loop::on_caller() returns. It suspends a task until the thread that called Loop::run() for that
// task has executed the function.
class CallerJob : public ListHook<> {
 public:
  CallerJob(Loop& loop, FunctionRef<void()> function) noexcept : loop_(loop), function_(function) {}

  bool await_ready() const noexcept { return false; }
  template <class P>
  void await_suspend(std::coroutine_handle<P> task) noexcept {
    // A background task has no thread in Loop::run() that could execute the function.
    REDLEASE_ASSERT(task.promise().caller != nullptr);
    task_ = task;
    submit(*task.promise().caller);
  }
  void await_resume() const {
    if (exception_) std::rethrow_exception(exception_);
  }

 private:
  friend class Loop;
  void submit(Caller&) noexcept;

  Loop& loop_;
  const FunctionRef<void()> function_;
  std::coroutine_handle<> task_;
  std::exception_ptr exception_;
};

// The state of one thread that is blocked in Loop::run(). It lives on that thread's stack.
struct Caller : ListHook<> {
  // The thread sleeps on this semaphore while another thread polls the loop's sockets.
  Semaphore wakeup;
  // The functions that tasks have passed to Loop::on_caller(), and that this thread has yet to execute.
  IntrusiveList<CallerJob> jobs;
  // The exception that the task has thrown, which Loop::run() will rethrow.
  std::exception_ptr exception;
  // The events that this thread will pass to the observer once it has released the loop's lock.
  EventQueue events;
  // When the loop's own thread takes over the polling of the sockets, this thread may still be inside poll(2).
  // Loop::take_over() moves the descriptor list and the waker of that poll here, so that they remain valid.
  std::vector<pollfd> descriptors;
  std::unique_ptr<Waker> waker;
  bool done{false};
  bool sleeping{false};
  // True if the task had finished when the thread was woken. The thread can then return without locking the loop again.
  bool woken_with_result{false};
};

// Only one thread at a time drives the loop, that is, polls its sockets and timers. If nobody is doing so, a thread
// that calls run() does it itself, because handing the call to another thread and back would add two context switches.
//
// The loop also has a thread of its own, which starts on demand and ends when it is idle. That thread drives for
// background tasks, and when several callers are waiting. It also takes over from a caller that has driven for too long
// while others wait, since that caller may be stuck in a signal handler or have a low priority.
class Loop {
 public:
  // `thread_name` names the loop's own thread. It is not copied, so pass a string literal. `observer` receives the
  // events that tasks pass to report().
  explicit Loop(const char* thread_name, std::shared_ptr<Observer> observer = nullptr, System& = System::real());
  ~Loop() { stop(); }

  // A thread must hold this lock to use the loop, or any state that its tasks use. Before unlock() releases the lock,
  // it runs the tasks that have become ready.
  void lock() noexcept;
  void unlock() noexcept;
  // Allows a thread to lock this loop while it holds the lock of `outer`. Any other nesting of loops' locks could
  // deadlock, and fails an assertion.
  void allow_lock_inside(const Loop& outer) noexcept { outer_ = &outer; }

  // Asserts that this thread holds the loop's lock, and has not locked another loop since. After stop(), only the
  // loop's owner is left, who needs no lock to destroy what the tasks have used. A failure names the caller's line.
  void assert_locked(const char* file = __builtin_FILE(), int line = __builtin_LINE()) const noexcept {
    if (assertions_enabled && !is_locked_last() && !stopping_)
      assertion_failed("this thread holds the loop's lock", file, line);
  }
  // Asserts that this thread holds the lock of no loop. That is necessary for blocking, and for calling the program's
  // code, which may block or use the Client again.
  static void assert_none_locked(const char* file = __builtin_FILE(), int line = __builtin_LINE()) noexcept {
    if (assertions_enabled && is_any_locked()) assertion_failed("this thread holds no loop's lock", file, line);
  }

  // Runs the Task that `start` returns, and blocks until it has a result or throws.
  template <class Start>
  auto run(const Start& start) {
    std::optional<typename std::invoke_result_t<Start>::value_type> result;
    const auto root = [&](Caller& caller) { return complete(start(), result, caller); };
    block(root);
    return *std::move(result);
  }

  // Ends the loop's own thread and keeps it from starting again. Call it before destroying any object that the tasks
  // use.
  void stop() noexcept;

  // The remaining functions may be called only with the loop's lock held, as it always is inside a task.

  System& system() const noexcept { return system_; }
  bool is_driven() const noexcept {
    assert_locked();
    return driven_;
  }
  Deadline now() noexcept {
    assert_locked();
    return now_ = system_.now();
  }
  // Returns the time without reading the clock again. It is updated by now(), and whenever a thread locks the loop.
  Deadline cached_now() const noexcept {
    assert_locked();
    return now_;
  }
  bool expired(const Cancellation& cancellation) noexcept {
    return cancellation.stop.stop_requested() || now() >= cancellation.deadline;
  }
  std::uint64_t random() noexcept {
    assert_locked();
    return random_();
  }
  LeaseClock::duration random_below(LeaseClock::duration max) noexcept;
  // Returns the delay plus a random amount of up to a quarter of it, so that clients which fail together do not retry
  // together.
  LeaseClock::duration jittered(LeaseClock::duration delay) noexcept { return delay + random_below(delay / 4); }
  Task<void> sleep_until(Deadline);
  Task<void> sleep_until(Deadline, const Cancellation&);
  // Waits until the stream has one of the poll(2) events, or an error. Returns false if the deadline passes or a stop
  // is requested first.
  Task<bool> wait_ready(const Stream&, short events, const Cancellation&);

  // Starts the loop's own thread unless it is running. Background tasks need that thread to make progress while nobody
  // is inside run(). Throws std::system_error if it cannot be started.
  void ensure_thread();

  // Awaiting the result executes `job` without the loop's lock, on the thread that called run() for the current task.
  // Tasks must call the program's code in this way, because that code may block or use the Client again.
  [[nodiscard]] CallerJob on_caller(FunctionRef<void()> job) noexcept { return {*this, job}; }

  // Queues an event that belongs to no particular call. The next thread that returns from run(), or executes an
  // on_caller() job, passes it to the observer without holding the lock.
  void report(const Event& event) noexcept {
    assert_locked();
    events_.add(event);
  }
  // Queues the event for the observer, unless this function has been given an event of the same kind before.
  void report_once(const Event& event) noexcept {
    if ((reported_kinds_ & bit_of(event.kind)) == 0) report(event);
    reported_kinds_ |= bit_of(event.kind);
  }
  // Whether the loop has an observer, and report_once() would still accept an event of this kind.
  bool wants_report(Event::Kind kind) const noexcept { return observer_ && (reported_kinds_ & bit_of(kind)) == 0; }
  // Moves the queued events to `into`. Events are normally delivered by threads inside run(). No thread calls run() on
  // the renewal loop, so the Renewer collects that loop's events with this function.
  void take_events(EventQueue& into) noexcept {
    assert_locked();
    if (!events_.empty()) into.take(events_);
  }

 private:
  friend class CallerJob;
  friend class Pollable;
  friend class Signal;

  // Says how soon the loop's own thread must look for work: at once, or at its next periodic check, which is a few
  // milliseconds later.
  enum class Urgency : std::uint8_t { now, next_check };

  // While a thread holds a loop's lock, it uses that loop's FramePool. So the pool shows which loop it has locked last.
  static bool is_any_locked() noexcept { return FramePool::current() != nullptr; }
  bool is_locked_last() const noexcept { return FramePool::current() == &frames_; }
  bool is_outer_locked_last() const noexcept { return outer_ != nullptr && outer_->is_locked_last(); }

  static std::uint64_t bit_of(Event::Kind kind) noexcept { return std::uint64_t{1} << static_cast<unsigned>(kind); }

  // The outermost task of a run() call. It stores the result or exception of `task`, and wakes the calling thread.
  template <class T>
  Task<void> complete(Task<T> task, std::optional<T>& result, Caller& caller) {
    try {
      T&& value = co_await task.in_place();
      result.emplace(std::move(value));
    } catch (...) {
      caller.exception = std::current_exception();
    }
    caller.done = true;
    wake(caller);
  }

  // These functions decide which thread drives the loop, that is, polls its sockets. They are defined in
  // loop_driver.ipp.
  void block(FunctionRef<Task<void>(Caller&)> root);
  void run_jobs(Caller&) noexcept;
  void deliver(EventQueue&) const noexcept;
  void drive(FunctionRef<bool()> should_stop) noexcept;
  void run_thread() noexcept;
  bool thread_should_drive() const noexcept;
  void find_driver() noexcept;
  bool wake_thread(Urgency) noexcept;
  void take_over() noexcept;
  void wake(Caller&) noexcept;
  void release_mutex() noexcept;
  bool has_work() const noexcept { return suspended_tasks_ > 0 || writers_ > 0; }

  // These functions poll the sockets and run the tasks. They are defined in loop.ipp.
  void run_ready() noexcept;
  void run_and_flush() noexcept;
  void poll() noexcept;
  bool prepare_poll() noexcept;
  void post(Signal&) noexcept;
  void interrupt_poll() noexcept REDLEASE_REQUIRES(post_mutex_);

  System& system_;
  const char* const thread_name_;
  const std::shared_ptr<Observer> observer_;
  const Loop* outer_{nullptr};

  std::mutex mutex_;
  FramePool frames_;
  // The pool of coroutine frames that the thread used before it locked this loop, and gets back when it unlocks. It is
  // null unless the thread also holds the lock of another loop.
  FramePool* outer_frames_{nullptr};
  Deadline now_{};
  std::minstd_rand random_;
  TimerQueue timers_;
  // The signals whose waiting tasks are to be resumed.
  IntrusiveList<Signal, ReadyTag> ready_;
  std::size_t suspended_tasks_{0};
  // The number of sockets that are waiting to become writable.
  std::size_t writers_{0};
  EventQueue events_;
  // Has a bit set for each kind of event that report_once() has seen.
  std::uint64_t reported_kinds_{0};

  IntrusiveList<Pollable, Pollable> pollables_;
  IntrusiveList<Pollable, FlushTag> unflushed_;
  std::vector<pollfd> descriptors_;
  // polled_[i] is the owner of descriptors_[i], or null if it has called unwatch() since the poll began.
  std::vector<Pollable*> polled_;
  // The time at which the current poll will time out.
  Deadline poll_until_{};
  // True if something has changed that the polling thread must see, so that unlock() has to interrupt its poll.
  bool poll_outdated_{false};
  bool flush_at_once_{false};

  TaskGroup calls_;
  IntrusiveList<Caller> sleeping_callers_;
  // The sleeping threads that will be woken as soon as the mutex is released.
  IntrusiveList<Caller> to_wake_;
  // The thread inside run() that is driving the loop, that is, polling its sockets. The pointer is null if the loop's
  // own thread is driving, or nobody is.
  Caller* driving_caller_{nullptr};
  // From this time on, the loop's own thread may take over the driving from driving_caller_.
  Deadline take_over_at_{};
  // Counts the calls of take_over(). If it changes while the driving thread has the lock released, that thread knows
  // that it has been replaced.
  std::size_t takeovers_{0};
  bool driven_{false};
  bool stopping_{false};
  // Another call often follows soon after one has ended, and a call is fastest if its thread polls the sockets itself.
  // So until this time, the loop's own thread does not poll and leaves that to the next caller, even if background
  // tasks are waiting.
  Deadline reserved_until_{};
  std::condition_variable thread_wakeup_;
  bool thread_running_{false};
  // True if the loop's own thread has stopped checking for work every few milliseconds, and so has to be notified.
  bool thread_parked_{false};
  std::jthread thread_;

  // Guards what Signal::post() uses. No other lock is ever taken while it is held, so a thread can post a signal
  // without risking a deadlock, whatever locks it holds.
  Mutex post_mutex_;
  IntrusiveList<Signal, PostedTag> posted_ REDLEASE_GUARDED_BY(post_mutex_);
  // True while a thread is waiting in poll(2) and nobody has interrupted it yet.
  bool in_poll_ REDLEASE_GUARDED_BY(post_mutex_){false};
  std::unique_ptr<Waker> waker_;
};

}  // namespace redlease::inline v0::detail
