#include "redlease/detail/background/notifier.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <list>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

// A Notifier's thread stores its own ID here. A flag would not do, since simulated threads share each thread_local.
thread_local std::thread::id notifier_thread;

}  // namespace

struct Notifier::State : std::enable_shared_from_this<State> {
  static constexpr std::chrono::seconds idle_timeout{1};
  // This many callbacks may run at a time, so any number of quick ones needs no further threads. Only if they block is
  // the limit raised.
  static constexpr std::size_t batch_size = 16;
  static constexpr std::chrono::microseconds patience_for_each{50};
  static constexpr int turns_to_yield = 16;

  State(std::shared_ptr<Observer> target, std::string_view of) : observer(std::move(target)), server(of) {}

  const std::shared_ptr<Observer> observer;
  const std::string server;
  std::atomic<Deadline> events_until{Deadline::max()};
  // The events that are being passed to the Observer. Only one thread at a time does that, so it needs no mutex.
  EventQueue in_delivery;

  // The renewal thread needs this mutex, so nobody holds it while starting or waking a thread. On a busy machine,
  // either can cost the caller its core for long.
  std::mutex mutex;
  std::condition_variable posted;
  StopQueue stops;
  LossQueue losses;
  EventQueue events;
  // The numbers of threads that are running stop callbacks or on_lost functions, and that are delivering events.
  std::size_t calling{0}, delivering{0};
  // How many callbacks may run at a time, and when they count as blocked unless another one begins before.
  std::size_t max_calling{batch_size};
  std::chrono::steady_clock::time_point blocked_at;
  std::list<std::jthread> threads;
  // The number of threads that are not running the program's code, and so can take the next call.
  std::size_t free{0};
  // The number of calls of start() in progress. Their threads count as free already, but are not in `threads` yet.
  std::size_t starting{0};
  // The thread that ended most recently. The next thread that ends joins it, or else close() does.
  std::jthread ended;
  bool closing{false};
  // True between reserve_thread() and release_reserved_thread(). The last idle threads then do not end.
  bool has_reservation{false};

  bool has_callbacks() const noexcept { return !stops.empty() || !losses.empty(); }
  bool can_call() const noexcept { return has_callbacks() && calling < max_calling; }
  bool can_deliver() const noexcept { return !events.empty() && delivering == 0; }
  // Whether a free thread has something to do, if only to watch whether the running callbacks block.
  bool has_work() const noexcept { return has_callbacks() || can_deliver(); }

  // Call this when a callback begins. The more of them run, the longer they must stand still to count as blocked. So
  // callbacks that only take turns, at a mutex or on the cores, soon get no further threads.
  void note_progress() noexcept {
    blocked_at = std::chrono::steady_clock::now() + patience_for_each * static_cast<std::int64_t>(calling + 1);
  }

  // Waits for a while, and returns whether the running callbacks block the queued ones. Callbacks that only wait for a
  // core stand still too, but further threads would then keep the renewal thread from getting one. So this thread lets
  // them have the core a few times first, which takes no time if nobody wants it.
  bool finds_callbacks_blocked(std::unique_lock<std::mutex>& lock) noexcept {
    const auto until = blocked_at;
    if (std::chrono::steady_clock::now() < until) {
      posted.wait_until(lock, until);
      return false;
    }
    lock.unlock();
    for (int i = 0; i < turns_to_yield; ++i) std::this_thread::yield();
    lock.lock();
    return blocked_at == until && has_callbacks() && !can_call();
  }

  // The limit rises in larger steps as the patience gets longer, so the delay behind blocked callbacks stays in
  // proportion to their number.
  std::size_t limit_if_blocked() const noexcept { return calling + batch_size + calling / 2; }

  // Whether an idle thread must stay alive because of reserve_thread(), or because it may not be in `threads` yet. With
  // an Observer, two threads stay in reserve. If there were only one, each event would occupy it, and a new thread
  // would be started to take its place.
  bool must_stay() const noexcept {
    const std::size_t reserved = observer ? 2 : 1;
    return !closing && (starting > 0 || (has_reservation && free <= reserved));
  }

  // Makes sure that a thread is free if there is work, or if a spare thread is wanted for reporting future losses, and
  // unlocks the mutex. Returns false if there is work, and it is not certain that a thread is free.
  bool ensure_worker_and_unlock(std::unique_lock<std::mutex>& lock) noexcept {
    if (free == 0 && (has_work() || (has_reservation && !closing))) (void)try_start(lock);
    const bool needed = has_work();
    const bool has_worker = free > starting;
    lock.unlock();
    if (needed) posted.notify_one();
    return has_worker || !needed;
  }

  // Lets more callbacks run, and gets a thread ready for each. If each thread started or woke only the next one, every
  // callback would wait for the scheduler once more than the one before, which takes long on a busy machine.
  void raise_limit(std::unique_lock<std::mutex>& lock) noexcept {
    max_calling = limit_if_blocked();
    const std::size_t to_wake = std::min(free, max_calling - calling);
    lock.unlock();
    for (std::size_t i = 0; i < to_wake; ++i) posted.notify_one();
    lock.lock();
    while (has_callbacks() && calling + free <= max_calling) {
      if (!try_start(lock)) return;
    }
  }

  bool try_start(std::unique_lock<std::mutex>& lock) noexcept {
    try {
      start(lock);
      return true;
    } catch (const std::exception&) {
      return false;
    }
  }

  // Unlocks the mutex while it starts a thread.
  void start(std::unique_lock<std::mutex>& lock) {
    std::list<std::jthread> added;
    ++free;
    ++starting;
    lock.unlock();
    try {
      const auto own = added.emplace(added.end());
      *own = start_thread("redlease-notify", [self = shared_from_this(), own] { self->work(own); });
    } catch (...) {
      lock.lock();
      --starting;
      --free;
      throw;
    }
    lock.lock();
    --starting;
    threads.splice(threads.end(), added);
  }

  // `own` is this thread's element of `threads`.
  void work(std::list<std::jthread>::iterator own) noexcept {
    std::unique_lock lock(mutex);
    for (;;) {
      posted.wait_for(lock, idle_timeout, [&] { return closing || has_work(); });
      if (can_call() || can_deliver()) {
        --free;
        notifier_thread = std::this_thread::get_id();
        call_next(lock);
        ++free;
      } else if (has_callbacks()) {
        if (finds_callbacks_blocked(lock)) raise_limit(lock);
      } else if (!must_stay()) {
        break;
      }
    }
    --free;
    if (closing) return;  // close() takes this thread's std::jthread, and joins it.
    // Each thread joins the one that ended before it, without the mutex: a thread's end destroys the program's
    // thread_local objects, which may take long.
    std::jthread before = std::exchange(ended, std::move(*own));
    threads.erase(own);
    lock.unlock();
    join(before);
  }

  // Runs the next queued call on this thread. At least one must be queued. If max_calling holds back all queued calls,
  // only close() calls this function, and the limit is then ignored.
  void call_next(std::unique_lock<std::mutex>& lock) noexcept {
    if (can_deliver() && !can_call()) {
      in_delivery.take(events);
      call(lock, delivering, [this] { in_delivery.deliver(*observer, server, events_until); });
      return;
    }
    note_progress();
    if (!stops.empty()) {
      call(lock, calling, [loss_callback = stops.pop()]() mutable {
        loss_callback->stop();
        loss_callback.reset();
      });
    } else {
      call(lock, calling, [loss_callback = losses.pop()]() mutable {
        loss_callback->lose();
        // This may destroy what on_lost has captured, which has to happen before the mutex is locked again.
        loss_callback.reset();
      });
    }
    // A raised limit falls again as the blocked callbacks return.
    max_calling = std::min(max_calling, limit_if_blocked());
  }

  void call(std::unique_lock<std::mutex>& lock, std::size_t& running, auto function) noexcept {
    Loop::assert_none_locked();
    ++running;
    // This call may block for long, so first make sure that another thread is free for the next call. Since each thread
    // does this, post() never has to start more than one thread.
    (void)ensure_worker_and_unlock(lock);
    function();
    lock.lock();
    --running;
  }
};

Notifier::Notifier(std::shared_ptr<Observer> observer, std::string_view server)
    : state_(std::make_shared<State>(std::move(observer), server)) {}

void Notifier::reserve_thread() {
  std::unique_lock lock(state_->mutex);
  if (state_->free == 0 && !state_->closing) state_->start(lock);
  state_->has_reservation = true;
}

void Notifier::release_reserved_thread() {
  const std::scoped_lock lock(state_->mutex);
  state_->has_reservation = false;
}

bool Notifier::post(Calls& calls) noexcept {
  std::unique_lock lock(state_->mutex);
  if (state_->closing) return true;
  state_->stops.take(calls.stops);
  state_->losses.take(calls.losses);
  state_->events.take(calls.events);
  return state_->ensure_worker_and_unlock(lock);
}

bool Notifier::is_callback_thread() noexcept { return notifier_thread == std::this_thread::get_id(); }

bool Notifier::is_caught_up() const noexcept {
  const std::scoped_lock lock(state_->mutex);
  return !state_->has_work() && state_->calling + state_->delivering == 0;
}

void Notifier::close(Deadline events_until) noexcept {
  Loop::assert_none_locked();
  // This copy keeps the state alive, because a callback that runs below may destroy the Notifier.
  const std::shared_ptr<State> state = state_;
  state->events_until = events_until;
  std::unique_lock lock(state->mutex);
  state->closing = true;
  state->posted.notify_all();
  for (;;) {
    std::list<std::jthread> threads = std::exchange(state->threads, {});
    std::jthread last = std::exchange(state->ended, {});
    if (!threads.empty() || last.joinable()) {
      lock.unlock();
      for (std::jthread& thread : threads) join(thread);
      join(last);
      lock.lock();
    } else if (state->has_work()) {
      // Calls remain for which no thread could be started, so the closing thread runs them itself.
      state->call_next(lock);
    } else {
      break;
    }
  }
  // The Notifier's own threads have been joined, and its users must have stopped posting.
  REDLEASE_ASSERT(state->starting == 0);
  // If the Observer itself has called close(), its thread is still delivering events. This makes it drop the rest.
  state->events_until = Deadline::min();
}

}  // namespace redlease::inline v0::detail
