// Which thread drives a Loop.
#include <algorithm>
#include <exception>
#include <mutex>
#include <system_error>
#include <utility>

#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis thread_linger{1'000};
// After a call, background tasks wait this long for the next caller to drive them. Otherwise a thread that calls in a
// loop would always find the loop's thread driving.
constexpr Millis caller_precedence{5};
// How long a caller may drive if others wait for it.
constexpr Millis max_caller_drive{20};

}  // namespace

void Loop::lock() noexcept {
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
    const MutexLock lock(post_mutex_);
    interrupt_poll();
  }
  release_mutex();
}

// Callers are woken without the mutex, since their next call needs it.
void Loop::release_mutex() noexcept {
  IntrusiveList<Caller> callers;
  while (Caller* const caller = to_wake_.front()) callers.push_back(*caller);
  FramePool::use(outer_frames_);
  mutex_.unlock();
  while (Caller* const caller = callers.pop_front()) caller->wakeup.post();
}

void Loop::wake(Caller& caller) noexcept {
  take_events(caller.events);
  if (driven_) reserved_until_ = now_ + caller_precedence;
  if (&caller == driving_caller_) poll_outdated_ = true;
  if (!std::exchange(caller.sleeping, false)) return;
  caller.dismissed = caller.done;
  to_wake_.push_back(caller);
}

void Loop::block(FunctionRef<Task<void>(Caller&)> root) {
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
      if (driving_caller_ != nullptr) wake_thread(false);
      caller.sleeping = true;
      sleepers_.push_back(caller);
      lock.unlock();
      caller.wakeup.wait();
      if (caller.dismissed) break;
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

// The caller's other tasks may add jobs and events while the lock is released.
void Loop::run_jobs(Caller& caller) noexcept {
  IntrusiveList<CallerJob> jobs;
  while (CallerJob* const job = caller.jobs.front()) jobs.push_back(*job);
  EventQueue events;
  events.take(caller.events);
  unlock();
  deliver(events);
  jobs.for_each([](CallerJob& job) {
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
  if (observer_ && !events.empty()) events.deliver(*observer_, {}, Deadline::max());
}

void Loop::drive(FunctionRef<bool()> should_stop) noexcept {
  const std::size_t takeovers = takeovers_;
  driven_ = true;
  for (run_and_flush(); !should_stop(); run_and_flush()) {
    if (to_wake_.empty()) {
      poll();
    } else {
      release_mutex();
      lock();
    }
    if (takeovers != takeovers_) return;
  }
  driving_caller_ = nullptr;
  driven_ = false;
}

// It needs no help from the caller, which keeps its waker: the next driver could clear that before the caller saw it.
void Loop::take_over() noexcept {
  Caller& caller = *std::exchange(driving_caller_, nullptr);
  const MutexLock lock(post_mutex_);
  interrupt_poll();
  caller.descriptors.swap(descriptors_);
  caller.waker = std::move(waker_);
  ++takeovers_;
  driven_ = false;
}

// False: there is no thread. Then callers drive, and background tasks go on with the next call.
bool Loop::wake_thread(bool at_once) noexcept {
  try {
    ensure_thread();
  } catch (const std::system_error&) {
    return false;
  }
  if (std::exchange(thread_parked_, false) || at_once) thread_wakeup_.notify_one();
  return true;
}

// A lone caller drives for itself, and so does the first of many if there is no thread.
void Loop::find_driver() noexcept {
  if ((sleepers_.empty() || sleepers_.has_several()) && wake_thread(!sleepers_.empty())) return;
  if (Caller* const first = sleepers_.front()) wake(*first);
}

void Loop::ensure_thread() {
  if (thread_running_ || stopping_) return;
  // The new thread joins the former one, which may still be destroying thread_local objects of the program's Clock.
  thread_ = start_thread(thread_name_, [this, former = std::move(thread_)] { run_thread(); });
  thread_running_ = true;
}

void Loop::run_thread() noexcept {
  const auto is_idle = [this] {
    if (stopping_) return true;
    return sleepers_.empty() && !to_wake_.has_several() && (!has_work() || now_ < reserved_until_);
  };
  lock();
  for (Deadline active_at = now_; !stopping_;) {
    const bool watching = driving_caller_ != nullptr && !sleepers_.empty();
    if (watching && now_ >= take_over_at_) take_over();
    if (!driven_ && !is_idle()) {
      drive(is_idle);
      active_at = now_;
      release_mutex();
      lock();
      continue;
    }
    if (!watching && now_ >= std::max(active_at, reserved_until_) + thread_linger) break;
    // While blocking calls arrive back to back, this thread wakes every 5 ms, which saves each call a notify.
    thread_parked_ = !watching && now_ >= reserved_until_;
    std::unique_lock held(mutex_, std::adopt_lock);
    thread_wakeup_.wait_for(held, thread_parked_ ? thread_linger : caller_precedence);
    held.release();
    outer_frames_ = nullptr;
    now();
  }
  thread_running_ = false;
  release_mutex();
}

void Loop::stop() noexcept {
  {
    const std::scoped_lock lock(*this);
    stopping_ = poll_outdated_ = flush_at_once_ = true;
    thread_wakeup_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
}

}  // namespace redlease::inline v0::detail
