#pragma once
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

// A descriptor that a Loop polls.
class Pollable : public ListHook<Pollable>, public ListHook<FlushTag> {
 public:
  virtual ~Pollable() { unwatch(); }
  Loop& loop() const noexcept { return loop_; }

 protected:
  explicit Pollable(Loop& loop) noexcept : loop_(loop) {}

  void watch(int descriptor, short events) noexcept;
  void unwatch() noexcept;
  // flush() is called after the ready tasks have run, so their requests share one write. Unless `at_once`, a thread
  // leaves that to the one that drives the loop, and more requests can join.
  void schedule_flush(bool at_once) noexcept;

 private:
  friend class Loop;
  // Both may destroy this object.
  virtual void on_ready(short events) noexcept = 0;
  virtual void flush() noexcept {}

  Loop& loop_;
  pollfd interest_{-1, 0, 0};
  std::size_t index_{0};  // in the latest poll
};

// See Loop::on_caller().
class CallerJob : public ListHook<> {
 public:
  CallerJob(Loop& loop, FunctionRef<void()> function) noexcept : loop_(loop), function_(function) {}

  bool await_ready() const noexcept { return false; }
  template <class P>
  void await_suspend(std::coroutine_handle<P> task) noexcept {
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

// A thread that is blocked in Loop::run().
struct Caller : ListHook<> {
  Semaphore wakeup;
  IntrusiveList<CallerJob> jobs;
  std::exception_ptr exception;
  EventQueue events;
  // What it may still be polling after Loop::take_over().
  std::vector<pollfd> descriptors;
  std::unique_ptr<Waker> waker;
  bool done{false}, sleeping{false};
  bool dismissed{false};  // it was woken with its result, and needs the lock no more
};

// An event loop: the only place where the library waits for sockets. Its tasks run under one lock, on any thread.
//
// One thread at a time drives it. A caller that finds it idle does so itself, because a thread in between would add a
// third to a call on loopback. Otherwise the loop's own thread does, which starts on demand and ends when idle. It
// also takes over from a caller that others wait for, since that one may be in a signal handler or have a low priority.
class Loop {
 public:
  // `thread_name`: a literal. `observer`: see report().
  explicit Loop(const char* thread_name, std::shared_ptr<Observer> observer = nullptr, System& = System::real());
  ~Loop() { stop(); }

  // Lets a thread use the loop and its tasks' state. Unlocking runs the tasks that have become ready.
  void lock() noexcept;
  void unlock() noexcept;

  // Runs the Task that `start` returns, and blocks until it has a result or throws. Call it without the lock.
  template <class Start>
  auto run(const Start& start) {
    std::optional<typename std::invoke_result_t<Start>::value_type> result;
    const auto root = [&](Caller& caller) { return complete(start(), result, caller); };
    block(root);
    return *std::move(result);
  }

  // Ends the loop's thread for good. Call it without the lock, before destroying what the tasks use.
  void stop() noexcept;

  // All other members need the lock.
  System& system() const noexcept { return system_; }
  bool is_driven() const noexcept { return driven_; }
  Deadline now() noexcept { return now_ = system_.now(); }
  // The latest reading of the clock, from this turn of the loop.
  Deadline cached_now() const noexcept { return now_; }
  bool expired(const Cancellation& cancellation) noexcept {
    return cancellation.stop.stop_requested() || now() >= cancellation.deadline;
  }
  std::uint64_t random() noexcept { return random_(); }
  LeaseClock::duration random_below(LeaseClock::duration max) noexcept;
  // Up to a quarter longer, so that clients which fail together do not retry together.
  LeaseClock::duration jittered(LeaseClock::duration delay) noexcept { return delay + random_below(delay / 4); }
  Task<void> sleep_until(Deadline);
  Task<void> sleep_until(Deadline, const Cancellation&);
  // Waits for one of the poll events, or an error. False: the limits were reached.
  Task<bool> wait_ready(const Stream&, short events, const Cancellation&);

  // For tasks that must go on without a caller. Throws std::system_error.
  void ensure_thread();

  // Runs the program's code on the thread that called run() for this task, without the lock.
  [[nodiscard]] CallerJob on_caller(FunctionRef<void()> job) noexcept { return {*this, job}; }

  // Queues an event that belongs to no single call. The next caller passes it to the observer, without the lock.
  void report(const Event& event) noexcept { events_.add(event); }
  // The same for the first event of its kind. Later ones are ignored.
  void report_once(const Event& event) noexcept {
    if ((reported_kinds_ & bit_of(event.kind)) == 0) report(event);
    reported_kinds_ |= bit_of(event.kind);
  }
  // Whether callers would pass such an event of report_once() to an observer.
  bool wants_report(Event::Kind kind) const noexcept { return observer_ && (reported_kinds_ & bit_of(kind)) == 0; }
  // For a loop without callers.
  void take_events(EventQueue& into) noexcept {
    if (!events_.empty()) into.take(events_);
  }

 private:
  friend class CallerJob;
  friend class Pollable;
  friend class Signal;

  static std::uint64_t bit_of(Event::Kind kind) noexcept { return std::uint64_t{1} << static_cast<unsigned>(kind); }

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

  // Who drives: loop_driver.ipp.
  void block(FunctionRef<Task<void>(Caller&)> root);
  void run_jobs(Caller&) noexcept;
  void deliver(EventQueue&) const noexcept;
  void drive(FunctionRef<bool()> should_stop) noexcept;
  void run_thread() noexcept;
  void find_driver() noexcept;
  bool wake_thread(bool at_once) noexcept;
  void take_over() noexcept;
  void wake(Caller&) noexcept;
  void release_mutex() noexcept;
  bool has_work() const noexcept { return suspended_ > 0 || writers_ > 0; }

  // One turn: loop.ipp.
  void run_ready() noexcept;
  void run_and_flush() noexcept;
  void poll() noexcept;
  bool prepare_poll() noexcept;
  void post(Signal&) noexcept;
  void interrupt_poll() noexcept REDLEASE_REQUIRES(post_mutex_);

  System& system_;
  const char* const thread_name_;
  const std::shared_ptr<Observer> observer_;

  std::mutex mutex_;
  FramePool frames_;
  FramePool* outer_frames_{nullptr};  // of another loop that the thread has locked
  Deadline now_{};
  std::minstd_rand random_;
  TimerQueue timers_;
  IntrusiveList<Signal, ReadyTag> ready_;
  std::size_t suspended_{0}, writers_{0};  // tasks that wait, and sockets with unsent output
  EventQueue events_;
  std::uint64_t reported_kinds_{0};  // by report_once(): a bit for each kind

  IntrusiveList<Pollable, Pollable> pollables_;
  IntrusiveList<Pollable, FlushTag> unflushed_;
  std::vector<pollfd> descriptors_;
  std::vector<Pollable*> polled_;  // by descriptor; null if it has left since
  Deadline poll_until_{};
  bool poll_outdated_{false}, flush_at_once_{false};

  TaskGroup calls_;
  IntrusiveList<Caller> sleepers_, to_wake_;
  Caller* driving_caller_{nullptr};
  Deadline take_over_at_{};
  std::size_t takeovers_{0};  // a driver that finds it changed drives no more
  bool driven_{false}, stopping_{false};
  Deadline reserved_until_{};  // for the next caller: until then, background tasks alone do not make the thread drive
  std::condition_variable thread_wakeup_;
  bool thread_running_{false}, thread_parked_{false};
  std::jthread thread_;

  Mutex post_mutex_;  // no other lock is taken under it
  IntrusiveList<Signal, PostedTag> posted_ REDLEASE_GUARDED_BY(post_mutex_);
  bool in_poll_ REDLEASE_GUARDED_BY(post_mutex_){false};  // and not interrupted yet
  std::unique_ptr<Waker> waker_;
};

}  // namespace redlease::inline v0::detail
