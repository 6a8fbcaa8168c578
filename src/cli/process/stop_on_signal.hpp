#pragma once
#include <atomic>
#include <stop_token>
#include <thread>

namespace redlease::cli {

/// Turns SIGINT, SIGTERM, SIGQUIT and SIGHUP into a stop request, so that a waiting command can clean up. Create it
/// before the first Client: threads created later must not take these signals. Only one at a time.
class StopOnSignal {
 public:
  StopOnSignal();
  ~StopOnSignal() { (void)end(); }
  StopOnSignal(const StopOnSignal&) = delete;
  StopOnSignal& operator=(const StopOnSignal&) = delete;

  std::stop_token token() const { return stop_.get_token(); }
  /// The latest signal that any of these objects received; 0: none.
  static int last() noexcept;
  /// The same, unless it was obeyed(). For code that is blocked by a slow reader or writer.
  static int pending() noexcept;
  /// What the signals so far were to end has ended. Output that follows is only interrupted by another signal.
  static void obeyed() noexcept;
  /// Keeps these signals from ending the process from now on. It is for code that polls has_come() instead of making
  /// such an object.
  static void block() noexcept;
  /// Whether one of these signals is pending(), or has come while it was blocked and nobody was listening.
  static bool has_come() noexcept;
  /// The first signal received, or 0.
  int signal() const noexcept { return signal_.load(); }
  /// Stops listening and returns signal(). Later signals stay pending.
  int end() noexcept;

 private:
  std::stop_source stop_;
  std::atomic<int> signal_{0};
  std::jthread listener_;
};

}  // namespace redlease::cli
