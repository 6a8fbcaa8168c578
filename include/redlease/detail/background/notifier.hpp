#pragma once
#include <cstddef>
#include <memory>
#include <string_view>

#include "redlease/clock.hpp"
#include "redlease/detail/background/loss_callback.hpp"
#include "redlease/detail/base/event_queue.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0::detail {

// Calls the program's functions on threads of its own, and destroys there what they captured. So a slow function delays
// nothing else. There are as many threads as calls in progress, within limits. Idle threads end after a second.
// Thread-safe.
class Notifier {
 public:
  // The most stop requests that run at once, and the most on_lost. Stop requests go first. Events are reported one at a
  // time.
  static constexpr std::size_t max_threads = 64;

  // The calls that are to be made.
  struct Calls {
    StopQueue stops;
    LossQueue losses;
    EventQueue events;
  };

  // `observer` may be null if no event is posted. `server`: the name that events carry.
  Notifier(std::shared_ptr<Observer>, std::string_view server);
  Notifier(const Notifier&) = delete;
  Notifier& operator=(const Notifier&) = delete;
  ~Notifier() { close(Deadline::min()); }

  // Whether one thread stays even if there is nothing to call. Calls are then made even if no thread can be started
  // later. Throws std::system_error if no thread can be started now.
  void stand_by(bool);

  // Takes all calls and makes them soon. Waits neither for the program's functions nor for threads to
  // end. False: no thread is free for the first call and none can be started; call it again soon.
  bool post(Calls&) noexcept;

  // Whether all calls that were posted have returned.
  bool is_caught_up() const noexcept;

  // Waits until everything posted was called. Events that were not delivered by `events_until` are dropped. From inside
  // one of the program's functions it does not wait for that function. What is posted
  // later is not called.
  void close(Deadline events_until) noexcept;

 private:
  struct State;
  const std::shared_ptr<State> state_;  // shared with the threads: a call may destroy the Notifier
};

}  // namespace redlease::inline v0::detail
