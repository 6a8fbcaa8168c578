// The part of Loop that decides which thread drives it, that is, polls its sockets and timers. This is either a caller
// (a thread that is blocked in Loop::run()) or the loop's own thread. The other callers sleep until they are needed.
#include <algorithm>
#include <exception>
#include <mutex>
#include <system_error>
#include <utility>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis loop_thread_idle_timeout{1'000};
// After a call has ended, the loop's own thread waits this long before it drives the loop for background tasks.
// Otherwise a program that makes one call after another would always find that thread driving, and each call would pay
// for switching threads.
constexpr Millis caller_precedence{5};
// How long a thread of the program may drive the loop, if other callers depend on it, before the loop's own thread
// takes over.
constexpr Millis max_caller_drive{20};

}  // namespace

void Loop::lock() noexcept {
  REDLEASE_ASSERT(!is_any_locked() || is_outer_locked_last());
  mutex_.lock();
  outer_frames_ = FramePool::use(&frames_);
  now();
}

void Loop::unlock() noexcept {
  run_ready();
  if (!driven_ || flush_at_once_) run_and_flush();
  if (!driven_) {
    if (has_work()) find_driver();
  } else if (poll_outdated_ || !unflushed_.empty() || timers_.next() < poll_until_) {
    // Another thread is polling the sockets. Wake it, or it would miss the sockets, output or timers that have changed
    // since its poll began.
    const MutexLock lock(post_mutex_);
    interrupt_poll();
  }
  release_mutex();
}

// Unlocks the mutex without running any tasks, and then wakes the threads in to_wake_. If they were woken first, they
// would only block on the mutex.
void Loop::release_mutex() noexcept {
  REDLEASE_ASSERT(is_locked_last());
  IntrusiveList<Caller> callers;
  while (Caller* const caller = to_wake_.front()) callers.push_back(*caller);
  FramePool::use(outer_frames_);
  mutex_.unlock();
  while (Caller* const caller = callers.pop_front()) caller->wakeup.post();
}

// Tells a thread in run() that its task has finished, that it has an on_caller() job, or that it should drive the loop.
void Loop::wake(Caller& caller) noexcept {
  take_events(caller.events);
  if (driven_) reserved_until_ = now_ + caller_precedence;
  if (&caller == driving_caller_) poll_outdated_ = true;
  if (!caller.sleeping) return;
  caller.sleeping = false;
  caller.woken_with_result = caller.done;
  to_wake_.push_back(caller);
}

// Implements run(). It starts the task, and until that has finished, the calling thread executes the task's on_caller()
// jobs, drives the loop if nobody else does, and otherwise sleeps.
void Loop::block(FunctionRef<Task<void>(Caller&)> root) {
  assert_none_locked();
  Caller caller;
  const auto is_needed = [&caller] { return caller.done || !caller.jobs.empty(); };
  std::unique_lock lock(*this);
  calls_.spawn(root(caller), &caller);
  while (!caller.done) {
    if (!caller.jobs.empty()) {
      run_jobs(caller);
    } else if (!driven_) {
      driving_caller_ = &caller;
      take_over_at_ = now_ + max_caller_drive;
      drive(is_needed);
    } else {
      // If another thread of the program is polling the sockets, this call depends on it. The loop's own thread must be
      // ready to take over in case that thread stalls.
      if (driving_caller_ != nullptr) wake_thread(Urgency::next_check);
      caller.sleeping = true;
      sleeping_callers_.push_back(caller);
      lock.unlock();
      caller.wakeup.wait();
      if (caller.woken_with_result) break;
      lock.lock();
    }
  }
  if (lock) lock.unlock();
  deliver(caller.events);
  if (caller.exception) std::rethrow_exception(caller.exception);
}

void CallerJob::submit(Caller& caller) noexcept {
  caller.jobs.push_back(*this);
  loop_.wake(caller);
}

// Executes the caller's on_caller() jobs without the lock, and then resumes their tasks. The jobs and events are first
// moved to local lists, because other tasks of this caller may add more while the lock is released.
void Loop::run_jobs(Caller& caller) noexcept {
  IntrusiveList<CallerJob> jobs;
  while (CallerJob* const job = caller.jobs.front()) jobs.push_back(*job);
  EventQueue events;
  events.take(caller.events);
  unlock();
  deliver(events);
  jobs.for_each([](CallerJob& job) {
    assert_none_locked();
    try {
      job.function_();
    } catch (...) {
      job.exception_ = std::current_exception();
    }
  });
  lock();
  while (CallerJob* const job = jobs.pop_front()) job->task_.resume();
}

void Loop::deliver(EventQueue& events) const noexcept {
  assert_none_locked();
  if (observer_ && !events.empty()) events.deliver(*observer_, {}, Deadline::max());
}

// Alternates between running tasks and polling, until should_stop() returns true or another thread takes over.
void Loop::drive(FunctionRef<bool()> should_stop) noexcept {
  REDLEASE_ASSERT(!driven_);
  const std::size_t takeovers = takeovers_;
  driven_ = true;
  run_and_flush();
  while (!should_stop()) {
    if (to_wake_.empty()) {
      poll();
    } else {
      // Releasing the mutex wakes the threads in to_wake_. That can change the result of should_stop(), so it is
      // checked again.
      release_mutex();
      lock();
    }
    if (takeovers != takeovers_) return;
    run_and_flush();
  }
  driving_caller_ = nullptr;
  driven_ = false;
}

// Takes the polling of the sockets away from a thread of the program, without waiting for that thread, which may be
// stalled. The replaced thread keeps the Waker that interrupts its poll, and the loop will create a new one. If both
// used the same Waker, the next thread to poll could clear it before the replaced thread had woken up.
void Loop::take_over() noexcept {
  Caller& caller = *std::exchange(driving_caller_, nullptr);
  const MutexLock lock(post_mutex_);
  interrupt_poll();
  caller.descriptors.swap(descriptors_);
  caller.waker = std::move(waker_);
  ++takeovers_;
  driven_ = false;
}

// Makes the loop's own thread look for work, and starts it if necessary. Returns false if it cannot be started. Callers
// then have to drive the loop, and background tasks make progress only during calls.
bool Loop::wake_thread(Urgency urgency) noexcept {
  try {
    ensure_thread();
  } catch (const std::system_error&) {
    return false;
  }
  const bool was_parked = std::exchange(thread_parked_, false);
  if (was_parked || urgency == Urgency::now) thread_wakeup_.notify_one();
  return true;
}

// Finds a thread to drive the loop (poll its sockets and timers) when there is work and no thread is doing so.
void Loop::find_driver() noexcept {
  if (sleeping_callers_.empty()) {
    wake_thread(Urgency::next_check);
    return;
  }
  if (sleeping_callers_.has_several()) {
    const bool has_thread = wake_thread(Urgency::now);
    if (has_thread) return;
  }
  // A single caller drives the loop itself. So does the first of several if the loop's own thread cannot be started.
  if (Caller* const first = sleeping_callers_.front()) wake(*first);
}

void Loop::ensure_thread() {
  assert_locked();
  if (thread_running_ || stopping_) return;
  // The loop's previous thread may still be ending: it destroys any thread_local objects that the program's Clock has
  // created on it. Joining it here would mean waiting under the lock. So its std::jthread is moved to the new thread,
  // which joins it as its own last step.
  thread_ = start_thread(thread_name_, [this, former = std::move(thread_)] { run_thread(); });
  thread_running_ = true;
}

// Whether the loop's own thread is needed to drive the loop, either for callers or for background tasks.
bool Loop::thread_should_drive() const noexcept {
  if (stopping_) return false;
  if (!sleeping_callers_.empty()) return true;
  // Several threads are about to get their results, so more concurrent calls are likely to follow.
  if (to_wake_.has_several()) return true;
  return has_work() && now_ >= reserved_until_;
}

// The main function of the loop's own thread.
void Loop::run_thread() noexcept {
  const auto is_idle = [this] { return !thread_should_drive(); };
  lock();
  Deadline active_at = now_;
  while (!stopping_) {
    const bool others_wait_for_driver = driving_caller_ != nullptr && !sleeping_callers_.empty();
    if (others_wait_for_driver && now_ >= take_over_at_) take_over();
    if (!driven_ && thread_should_drive()) {
      drive(is_idle);
      active_at = now_;
      release_mutex();
      lock();
      continue;
    }
    if (!others_wait_for_driver && now_ >= std::max(active_at, reserved_until_) + loop_thread_idle_timeout) break;
    // While calls keep arriving, this thread checks for work every 5 ms, so that the calls need not spend time on
    // notifying it. Otherwise it parks: it sleeps until it is notified or its idle timeout has passed.
    thread_parked_ = !others_wait_for_driver && now_ >= reserved_until_;
    std::unique_lock held(mutex_, std::adopt_lock);
    thread_wakeup_.wait_for(held, thread_parked_ ? loop_thread_idle_timeout : caller_precedence);
    held.release();
    // The condition variable has locked the mutex directly, so Loop::lock() has not saved this thread's FramePool.
    // outer_frames_ may still hold the pool that another thread saved there.
    outer_frames_ = nullptr;
    now();
  }
  thread_running_ = false;
  release_mutex();
}

void Loop::stop() noexcept {
  assert_none_locked();
  {
    const std::scoped_lock lock(*this);
    stopping_ = true;
    // These flags make unlock() interrupt a poll that is in progress, and write any pending output.
    poll_outdated_ = true;
    flush_at_once_ = true;
    thread_wakeup_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
}

}  // namespace redlease::inline v0::detail
