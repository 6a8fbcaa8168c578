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

#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {

struct Notifier::State : std::enable_shared_from_this<State> {
  static constexpr std::chrono::seconds linger{1};

  State(std::shared_ptr<Observer> target, std::string_view of) : observer(std::move(target)), server(of) {}

  const std::shared_ptr<Observer> observer;
  const std::string server;
  std::atomic<Deadline> events_until{Deadline::max()};
  EventQueue in_delivery;  // used without the mutex, by the one thread that calls the Observer

  std::mutex mutex;
  std::condition_variable posted;
  StopQueue stops;
  LossQueue losses;
  EventQueue events;
  std::size_t stopping{0}, losing{0}, delivering{0};  // calls in progress, by kind
  std::vector<std::jthread> threads;
  std::size_t free{0};  // threads that are not in a call
  std::jthread ended;   // the last thread that ended, not joined yet
  bool closing{false};
  bool standing_by{false};  // the last free threads do not end

  bool ready() const noexcept {
    return (!stops.empty() && stopping < max_threads) || (!losses.empty() && losing < max_threads) ||
           (!events.empty() && delivering == 0);
  }

  // Gets a thread for the next call: if one is ready, or to stand by. False: a call is ready, but no thread is free and
  // none can be started.
  bool ensure_worker() noexcept {
    const bool needed = ready();
    if (free > 0) {
      if (needed) posted.notify_one();
      return true;
    }
    if (!needed && (!standing_by || closing)) return true;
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
      if (!ready() && !closing) posted.wait_for(lock, linger, [&] { return closing || ready(); });
      if (!ready()) {
        // With an Observer, two: else each renewal would start a thread, to stand by while the Observer is notified of
        // it.
        if (standing_by && free <= (observer ? 2U : 1U) && !closing) continue;
        break;
      }
      --free;
      call_next(lock);
      ++free;
    }
    --free;
    const auto self = std::find_if(threads.begin(), threads.end(),
                                   [](const auto& t) { return t.get_id() == std::this_thread::get_id(); });
    if (self == threads.end()) return;  // close() joins it
    // Each thread joins the one that ended before it, without the mutex: a thread's end destroys the program's
    // thread_local objects, which may take long.
    std::jthread before = std::exchange(ended, std::move(*self));
    threads.erase(self);
    lock.unlock();
    join(before);
  }

  // Makes the next call; at least one must be posted. If every kind has reached its limit, the limits are ignored.
  void call_next(std::unique_lock<std::mutex>& lock) noexcept {
    if (!stops.empty() && (stopping < max_threads || !ready())) {
      call(lock, stopping, [loss_callback = stops.pop()]() mutable {
        loss_callback->stop();
        loss_callback.reset();
      });
    } else if (!losses.empty() && (losing < max_threads || !ready())) {
      call(lock, losing, [loss_callback = losses.pop()]() mutable {
        loss_callback->lose();
        loss_callback.reset();  // may destroy what on_lost captured
      });
    } else {
      in_delivery.take(events);
      call(lock, delivering, [this] { in_delivery.deliver(*observer, server, events_until); });
    }
  }

  void call(std::unique_lock<std::mutex>& lock, std::size_t& going, auto function) noexcept {
    ++going;
    (void)ensure_worker();  // each call gets a thread for the next, so that post() starts at most one
    lock.unlock();
    function();
    lock.lock();
    --going;
  }
};

Notifier::Notifier(std::shared_ptr<Observer> observer, std::string_view server)
    : state_(std::make_shared<State>(std::move(observer), server)) {}

void Notifier::stand_by(bool wanted) {
  const std::scoped_lock lock(state_->mutex);
  if (wanted && state_->free == 0 && !state_->closing) state_->start();
  state_->standing_by = wanted;
}

bool Notifier::post(Calls& calls) noexcept {
  const std::scoped_lock lock(state_->mutex);
  if (state_->closing) return true;
  state_->stops.take(calls.stops);
  state_->losses.take(calls.losses);
  state_->events.take(calls.events);
  return state_->ensure_worker();
}

bool Notifier::is_caught_up() const noexcept {
  const std::scoped_lock lock(state_->mutex);
  return !state_->ready() && state_->stopping + state_->losing + state_->delivering == 0;
}

void Notifier::close(Deadline events_until) noexcept {
  const std::shared_ptr<State> state = state_;  // a function that is called here may destroy this object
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
    } else if (!state->stops.empty() || !state->losses.empty() || (!state->events.empty() && state->delivering == 0)) {
      state->call_next(lock);  // no thread could be started
    } else {
      break;
    }
  }
  state->events_until = Deadline::min();  // a thread that could not be joined drops its events
}

}  // namespace redlease::inline v0::detail
