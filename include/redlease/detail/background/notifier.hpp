#pragma once
// The Notifier calls the program's code on behalf of the Renewer and Withdrawals: stop callbacks, on_lost functions and
// the Observer. It does so on threads of its own, named redlease-notify, so that a slow callback cannot delay a
// renewal. Any thread may use it.
#include <memory>
#include <string_view>

#include "redlease/clock.hpp"
#include "redlease/detail/background/loss_callback.hpp"
#include "redlease/detail/base/event_queue.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0::detail {

// Each running callback has a thread to itself. Quick callbacks share a few threads, and more are started only while
// the running ones block, so a slow callback does not delay the others. Stop callbacks go first, and only one thread at
// a time delivers events to the Observer. A callback's thread also drops the Notifier's reference to it, which may
// destroy what it captured. Idle threads end after a second.
class Notifier {
 public:
  // A batch of work for post(): stop tokens to stop, on_lost functions to call, and events for the Observer.
  struct Calls {
    StopQueue stops;
    LossQueue losses;
    EventQueue events;
  };

  // The observer may be null if no event will ever be posted. `server` is the server name that is put into the events.
  Notifier(std::shared_ptr<Observer>, std::string_view server);
  Notifier(const Notifier&) = delete;
  Notifier& operator=(const Notifier&) = delete;
  ~Notifier() { close(Deadline::min()); }

  // Keeps a thread alive even while there is nothing to call, so that a loss can be reported even if the process cannot
  // start threads by then. Throws std::system_error if that thread cannot be started now.
  void reserve_thread();
  // Undoes reserve_thread(), so that all threads end when they are idle.
  void release_reserved_thread();

  // Moves the calls into the Notifier's queues, and returns without waiting for them. Returns false if no thread is
  // free and none can be started. The calls then remain queued, and post() should be called again soon to retry.
  bool post(Calls&) noexcept;

  // Whether the calling thread belongs to a Notifier, of any Client.
  static bool is_callback_thread() noexcept;

  // Whether all calls that were posted have returned.
  bool is_caught_up() const noexcept;

  // Waits until all posted callbacks have returned. Events that have not been delivered by `events_until` are dropped,
  // and anything that is posted later is ignored. If a callback itself calls close(), that callback is not waited for.
  void close(Deadline events_until) noexcept;

 private:
  struct State;
  // The threads share ownership of the state, because a callback may destroy the Client, and with it this Notifier.
  const std::shared_ptr<State> state_;
};

}  // namespace redlease::inline v0::detail
