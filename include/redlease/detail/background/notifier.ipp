#include "redlease/detail/background/notifier.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

// A Notifier's thread stores its own ID here. A flag would not do, since simulated threads share each thread_local.
thread_local std::thread::id notifier_thread;

}  // namespace

struct Notifier::State : std::enable_shared_from_this<State> {
  static constexpr std::chrono::seconds idle_timeout{1};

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
  // The numbers of threads that are running stop callbacks, running on_lost functions, and delivering events.
  std::size_t stopping{0}, losing{0}, delivering{0};
  std::vector<std::jthread> threads;
  // The number of threads that are not running the program's code, and so can take the next call.
  std::size_t free{0};
  // The thread that ended most recently. The next thread that ends joins it, or else close() does.
  std::jthread ended;
  bool closing{false};
  // True between reserve_thread() and release_reserved_thread(). The last idle threads then do not end.
  bool has_reservation{false};

  // Whether a call is queued that may start now, given the limit on threads for its kind.
  bool ready() const noexcept {
    if (!stops.empty() && stopping < max_threads) return true;
    if (!losses.empty() && losing < max_threads) return true;
    return can_deliver();
  }

  bool can_deliver() const noexcept { return !events.empty() && delivering == 0; }

  // Whether an idle thread must stay alive because of reserve_thread(). With an Observer, two threads stay. If there
  // were only one, each event would occupy it, and a new thread would be started to take its place in reserve.
  bool must_stay_in_reserve() const noexcept {
    const std::size_t reserved = observer ? 2 : 1;
    return has_reservation && !closing && free <= reserved;
  }

  // Makes sure that a thread is free if a call is ready to start, or if a spare thread is wanted for reporting future
  // losses. Returns false if a call is ready, but no thread is free and none can be started.
  bool ensure_worker() noexcept {
    const bool needed = ready();
    if (free > 0) {
      if (needed) posted.notify_one();
      return true;
    }
    if (!needed && (!has_reservation || closing)) return true;
    try {
      start();
      return true;
    } catch (const std::system_error&) {
      return !needed;
    }
  }

  void start() {
    threads.reserve(threads.size() + 1);
    threads.push_back(start_thread("redlease-notify", [self = shared_from_this()] { self->work(); }));
    ++free;
  }

  void work() noexcept {
    std::unique_lock lock(mutex);
    for (;;) {
      if (!ready() && !closing) posted.wait_for(lock, idle_timeout, [&] { return closing || ready(); });
      if (!ready()) {
        if (must_stay_in_reserve()) continue;
        break;
      }
      --free;
      notifier_thread = std::this_thread::get_id();
      call_next(lock);
      ++free;
    }
    --free;
    const auto self = std::find_if(threads.begin(), threads.end(),
                                   [](const auto& t) { return t.get_id() == std::this_thread::get_id(); });
    // If this thread is no longer in the list, close() has taken its std::jthread and is responsible for joining it.
    if (self == threads.end()) return;
    // Each thread joins the one that ended before it, without the mutex: a thread's end destroys the program's
    // thread_local objects, which may take long.
    std::jthread before = std::exchange(ended, std::move(*self));
    threads.erase(self);
    lock.unlock();
    join(before);
  }

  // Runs the next queued call on this thread. At least one must be queued. If max_threads holds back all queued calls,
  // only close() calls this function, and the limit is then ignored.
  void call_next(std::unique_lock<std::mutex>& lock) noexcept {
    if (!stops.empty() && (stopping < max_threads || !ready())) {
      call(lock, stopping, [loss_callback = stops.pop()]() mutable {
        loss_callback->stop();
        loss_callback.reset();
      });
    } else if (!losses.empty() && (losing < max_threads || !ready())) {
      call(lock, losing, [loss_callback = losses.pop()]() mutable {
        loss_callback->lose();
        // This may destroy what on_lost has captured, which has to happen before the mutex is locked again.
        loss_callback.reset();
      });
    } else {
      in_delivery.take(events);
      call(lock, delivering, [this] { in_delivery.deliver(*observer, server, events_until); });
    }
  }

  void call(std::unique_lock<std::mutex>& lock, std::size_t& running, auto function) noexcept {
    Loop::assert_none_locked();
    ++running;
    // This call may block for long, so first make sure that another thread is free for the next call. Since each thread
    // does this, post() never has to start more than one thread.
    (void)ensure_worker();
    lock.unlock();
    function();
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
  return state_->ensure_worker();
}

bool Notifier::is_callback_thread() noexcept { return notifier_thread == std::this_thread::get_id(); }

bool Notifier::is_caught_up() const noexcept {
  const std::scoped_lock lock(state_->mutex);
  return !state_->ready() && state_->stopping + state_->losing + state_->delivering == 0;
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
    std::vector<std::jthread> threads = std::exchange(state->threads, {});
    std::jthread last = std::exchange(state->ended, {});
    if (!threads.empty() || last.joinable()) {
      lock.unlock();
      for (std::jthread& thread : threads) join(thread);
      join(last);
      lock.lock();
    } else if (!state->stops.empty() || !state->losses.empty() || state->can_deliver()) {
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
