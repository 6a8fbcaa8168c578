#pragma once
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <thread>

#include "framework/dice.hpp"

// A simulated operating system. A program that links it gets its own versions of libc's functions for threads, locks,
// clocks, random numbers, sockets and name lookups. All threads share one real thread, a seed decides which one runs,
// and time jumps ahead when all are blocked. Files and pipes stay real. Threads share their thread_local objects.
namespace redlease::sim {

using Duration = std::chrono::nanoseconds;

struct KernelOptions {
  std::uint64_t seed{1};
  unsigned preempt_one_in{16};                  ///< at locks, clock reads and I/O
  Duration max_preemption{0};                   ///< how long a preempted thread may stay off the processor
  Duration time_limit{std::chrono::hours(24)};  ///< a longer run counts as a livelock
  /// Is told of a deadlock or a livelock. Then the process prints the report and aborts.
  std::function<void(const std::string& report)> on_stuck{};
};

/// From here on the process is simulated, and the caller is a thread of a host at 127.0.0.1. There is no way back:
/// fork for each run. Until then clocks and descriptors are real, and no thread can be started.
void start(KernelOptions = {});

Duration now() noexcept;  ///< the true time since start(). Reading it takes no time, and switches no threads
Dice& dice() noexcept;

/// Runs `callback` between two steps of threads. A callback must not block, so it must not call the library.
void after(Duration, std::function<void()> callback);

/// A process with its own clocks. Several may have one address. Threads and sockets belong to their creator's host.
/// Hosts share their memory, and so the library's cache of host names.
class Host {
 public:
  static Host& add(std::string ip);  ///< it lives for ever
  static Host& current() noexcept;
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  /// Join or detach it. A thread that was killed counts as finished.
  std::jthread spawn(std::function<void()>);
  /// As sim::after(), by this host's clock. The callback waits during a pause, and kill() drops it.
  void after(Duration, std::function<void()> callback);

  /// As SIGSTOP and SIGCONT: the clocks go on, and connections and bytes are still accepted.
  void pause() noexcept { paused_ = true; }
  void resume();
  bool is_paused() const noexcept { return paused_; }

  enum class Peers : bool {
    notified,  ///< as after SIGKILL
    unaware,   ///< as after a power failure: they get a reset when they next send
  };
  /// Ends its threads without unwinding, and closes its sockets. The host can be used again, with a new pid.
  void kill(Peers = Peers::notified);
  int pid() const noexcept { return pid_; }

  Duration monotonic_time() const noexcept;  ///< what LeaseClock and steady_clock show here
  Duration wall_time() const noexcept { return monotonic_time() + wall_offset_; }
  /// The now() at which monotonic_time() has that value, at the current rate.
  Duration true_time(Duration monotonic) const noexcept;
  /// Of both clocks; 1.01 is 1 % fast. Timeouts that have begun keep the old rate.
  void set_clock_rate(double) noexcept;
  void step_wall_clock(Duration step) noexcept { wall_offset_ += step; }

  std::string ip;  ///< may change: its listeners move along, and open connections stay
  /// A packet takes the latencies of both hosts, and a random part of their jitters. 50 us each, but 0 at 127.0.0.1.
  Duration latency{0}, jitter{0};
  unsigned short_io_percent{0};  ///< of its calls of send() and recv() transfer only a part
  Duration time_suspended{0};    ///< only LeaseClock counts it, and no timeout does

 private:
  explicit Host(std::string address);
  void run_deferred();

  int pid_;
  bool paused_{false};
  std::deque<std::function<void()>> deferred_;
  double rate_{1};
  Duration rate_since_{0}, monotonic_base_{std::chrono::hours(1'000)};
  Duration wall_offset_{std::chrono::seconds(1'800'000'000) - monotonic_base_};
};

}  // namespace redlease::sim
