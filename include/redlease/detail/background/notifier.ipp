#include "redlease/detail/background/notifier.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <exception>
#include <list>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

// A Notifier's thread stores its own ID here. A flag would not do, since simulated threads share each thread_local.
thread_local std::thread::id notifier_thread;

}  // namespace

struct Notifier::State : std::enable_shared_from_this<State> {
  static constexpr std::chrono::seconds idle_timeout{1};
  // This many callbacks may run at a time. If none has returned after `patience`, the running ones count as
  // blocked, and as many more may start. So any number of quick callbacks needs no further threads.
  static constexpr std::size_t batch_size = 16;
  static constexpr std::chrono::milliseconds patience{1};

  State(std::shared_ptr<Observer> target, std::string_view of) : observer(std::move(target)), server(of) {}

  const std::shared_ptr<Observer> observer;
  const std::string server;
  std::atomic<Deadline> events_until{Deadline::max()};
  // The events that are being passed to the Observer. Only one thread at a time does that, so it needs no mutex.
  EventQueue in_delivery;

  std::mutex mutex;
  std::condition_variable posted;
  StopQueue stops;
  LossQueue losses;
  EventQueue events;
  // The numbers of threads that are running stop callbacks or on_lost functions, and that are delivering events.
  std::size_t calling{0}, delivering{0};
  // How many callbacks may run at a time, when that limit is reviewed next, and how many have returned since the last
  // review.
  std::size_t max_calling{0};
  std::chrono::steady_clock::time_point review_at;
  std::size_t returned{0};
  std::list<std::jthread> threads;
  // The number of threads that are not running the program's code, and so can take the next call.
  std::size_t free{0};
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

  // Raises max_calling if the running callbacks block, and lowers it again after they have returned. Returns whether it
  // has found them blocked.
  bool review_limit() noexcept {
    const auto now = std::chrono::steady_clock::now();
    if (now < review_at) return false;
    const bool are_blocked = returned == 0;
    max_calling = are_blocked ? calling + batch_size : std::max(calling, batch_size);
    review_at = now + patience;
    returned = 0;
    return are_blocked;
  }

  // Whether an idle thread must stay alive because of reserve_thread(). With an Observer, two threads stay. If there
  // were only one, each event would occupy it, and a new thread would be started to take its place in reserve.
  bool must_stay_in_reserve() const noexcept {
    const std::size_t reserved = observer ? 2 : 1;
    return has_reservation && !closing && free <= reserved;
  }

  // Makes sure that a thread is free if there is work, or if a spare thread is wanted for reporting future losses.
  // Returns false if there is work, but no thread is free and none can be started.
  bool ensure_worker() noexcept {
    const bool needed = has_work();
    if (free > 0) {
      if (needed) posted.notify_one();
      return true;
    }
    if (!needed && (!has_reservation || closing)) return true;
    return try_start() || !needed;
  }

  // Gets a thread ready for each callback of the next batch. If each thread started or woke only the next one, every
  // callback would wait for the scheduler once more than the one before, which takes long on a busy machine.
  void prepare_batch() noexcept {
    for (std::size_t i = 0; i < batch_size; ++i) posted.notify_one();
    while (free <= batch_size) {
      if (!try_start()) return;
    }
  }

  bool try_start() noexcept {
    try {
      start();
      return true;
    } catch (const std::exception&) {
      return false;
    }
  }

  void start() {
    std::list<std::jthread> added(1);
    added.front() =
        start_thread("redlease-notify", [self = shared_from_this(), own = added.begin()] { self->work(own); });
    threads.splice(threads.end(), added);
    ++free;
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
        posted.wait_until(lock, review_at);
        if (has_callbacks() && review_limit()) prepare_batch();
      } else if (!must_stay_in_reserve()) {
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
    ++returned;
  }

  void call(std::unique_lock<std::mutex>& lock, std::size_t& running, auto function) noexcept {
    Loop::assert_none_locked();
    ++running;
    // This call may block for long, so first make sure that another thread is free for the next call. Since each thread
    // does this, post() never has to start more than one thread.
    (void)ensure_worker();
    lock.unlock();
    function();
    pass_on_raised_signals();
    lock.lock();
    --running;
  }
};

Notifier::Notifier(std::shared_ptr<Observer> observer, std::string_view server)
    : state_(std::make_shared<State>(std::move(observer), server)) {}

void Notifier::reserve_thread() {
  const std::scoped_lock lock(state_->mutex);
  if (state_->free == 0 && !state_->closing) state_->start();
  state_->has_reservation = true;
}

void Notifier::release_reserved_thread() {
  const std::scoped_lock lock(state_->mutex);
  state_->has_reservation = false;
}

bool Notifier::post(Calls& calls) noexcept {
  const std::scoped_lock lock(state_->mutex);
  if (state_->closing) return true;
  state_->stops.take(calls.stops);
  state_->losses.take(calls.losses);
  state_->events.take(calls.events);
  if (state_->has_callbacks()) (void)state_->review_limit();
  return state_->ensure_worker();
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
  // If the Observer itself has called close(), its thread is still delivering events. This makes it drop the rest.
  state->events_until = Deadline::min();
}

}  // namespace redlease::inline v0::detail
