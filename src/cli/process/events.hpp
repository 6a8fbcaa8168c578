#pragma once
// The event loop of the Supervisor sleeps in this class while the user's command runs. It is used on the main thread,
// and the library's threads wake it when the lease is renewed or lost.
#include "redlease/clock.hpp"

namespace redlease::cli {

/// Waits for signals, a deadline and wake() calls in one place, for a process that runs a command. While it exists, it
/// receives all signals except SIGPIPE, those of profiling timers, and those that report a fault or an exceeded
/// resource limit. Create it when no other thread is receiving signals. Only one may exist at a time.
class Events {
 public:
  Events();
  ~Events();
  Events(const Events&) = delete;
  Events& operator=(const Events&) = delete;

  /// Waits until a signal comes, wake() is called or `until` is reached. Time that the host spends suspended counts.
  void wait(Deadline until);
  /// Returns the next signal that was received, or 0 if there is none. It does not block.
  int next_signal();
  /// Ends wait(). May be called on any thread.
  void wake() noexcept;

  /// Unblocks a signal for a moment. If it is pending, it takes its default action, and stops or ends this process.
  static void let_through(int signal);

 private:
  int signals_{-1}, timer_{-1}, event_fd_{-1};
};

}  // namespace redlease::cli
