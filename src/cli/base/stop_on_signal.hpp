#pragma once
// Lets the tool's commands end in an orderly way on Ctrl-C and similar signals. A command creates a StopOnSignal on the
// main thread, and passes its token to whatever waits. A separate thread receives the signals and requests the stop.
#include <atomic>
#include <stop_token>
#include <thread>

namespace redlease::cli {

/// Turns SIGINT, SIGTERM, SIGQUIT and SIGHUP into a stop request, so that a waiting command can clean up. Create it
/// before the first Client, so that later threads inherit the blocked signals. Only one may exist at a time.
class StopOnSignal {
 public:
  StopOnSignal();
  ~StopOnSignal() { (void)end(); }
  StopOnSignal(const StopOnSignal&) = delete;
  StopOnSignal& operator=(const StopOnSignal&) = delete;

  std::stop_token token() const { return stop_.get_token(); }
  /// Returns the latest signal that any StopOnSignal has received, or 0 if there was none.
  static int last() noexcept;
  /// Returns the latest signal since the last call of obeyed(), or 0. Code that waits for slow input or output polls
  /// this to know when to give up.
  static int pending() noexcept;
  /// Marks the signals so far as handled, so that they do not interrupt the output that the command still has to write.
  static void obeyed() noexcept;
  /// Blocks the stop signals on the calling thread, so that they no longer end the process. This is for code that polls
  /// has_come() instead of creating a StopOnSignal.
  static void block() noexcept;
  /// Whether a stop signal awaits handling: either pending() reports it, or it is blocked and no thread has taken it.
  static bool has_come() noexcept;
  /// Returns the first signal that this object has received, or 0.
  int signal() const noexcept { return signal_.load(); }
  /// Stops listening and returns signal(). Later signals stay pending.
  int end() noexcept;

 private:
  std::stop_source stop_;
  std::atomic<int> signal_{0};
  std::jthread listener_;
};

}  // namespace redlease::cli
