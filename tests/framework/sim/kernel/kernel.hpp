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
  /// At each lock operation, clock read and I/O call, the thread is preempted with a chance of one in this number.
  unsigned preempt_one_in{16};
  Duration max_preemption{0};                   ///< the longest time for which a preempted thread does not run
  Duration time_limit{std::chrono::hours(24)};  ///< a longer run counts as a livelock
  /// Called when a deadlock or a livelock is detected. Afterwards the process prints the report and aborts.
  std::function<void(const std::string& report)> on_stuck{};
};

/// Starts the simulation. The caller becomes a simulated thread on a host at 127.0.0.1. A simulation cannot be ended,
/// so a program that wants several runs must fork for each. Before this call, clocks and descriptors are real, and no
/// thread can be started.
void start(KernelOptions = {});

/// Returns the simulated time since start(). This is the "true time", which no host's clock drift affects. Unlike
/// reading a host's clock, this call takes no time and never switches threads.
Duration now() noexcept;
Dice& dice() noexcept;

/// Runs `callback` after the delay, at a point where the scheduler switches threads. A callback must not block, so it
/// must not call the library.
void after(Duration, std::function<void()> callback);

/// A simulated process with its own clocks. Several hosts may have the same IP address. Threads and sockets belong to
/// the host that created them. All hosts share their memory, and therefore the library's cache of host names.
class Host {
 public:
  static Host& add(std::string ip);  ///< creates a host, which is never destroyed
  static Host& current() noexcept;
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  /// Starts a thread on this host. Joining the thread also succeeds if the host was killed.
  std::jthread spawn(std::function<void()>);
  /// Like sim::after(), but the delay is measured by this host's clock. A pause postpones the callback, and kill()
  /// drops it.
  void after(Duration, std::function<void()> callback);

  /// These act like SIGSTOP and SIGCONT. While a host is paused, its clocks keep running, and its sockets still accept
  /// connections and bytes.
  void pause() noexcept { paused_ = true; }
  void resume();
  bool is_paused() const noexcept { return paused_; }

  enum class Peers : bool {
    notified,  ///< peers see the connections close, as after SIGKILL
    unaware,   ///< peers notice only when they next send, or after a minute, as after a power failure
  };
  /// Ends the host's threads without unwinding their stacks, and closes its sockets. The host can be used again
  /// afterwards, and then has a new pid.
  void kill(Peers = Peers::notified);
  int pid() const noexcept { return pid_; }

  Duration monotonic_time() const noexcept;  ///< what LeaseClock and steady_clock show on this host
  Duration wall_time() const noexcept { return monotonic_time() + wall_offset_; }
  /// Converts a time of this host's monotonic clock to the scale of now(), assuming that the clock keeps its rate.
  Duration true_time(Duration monotonic) const noexcept;
  /// Sets the speed of the monotonic clock and the wall clock. For example, 1.01 is 1 % fast. Timeouts that are already
  /// running keep the old rate.
  void set_clock_rate(double) noexcept;
  void step_wall_clock(Duration step) noexcept { wall_offset_ += step; }

  /// The address may be changed. The host's listeners then move to the new address, and its connections stay open.
  std::string ip;
  /// A packet is delayed by the latencies of both hosts, plus a random part of their jitters. The default for both
  /// values is 50 us, or 0 for a host with a loopback address.
  Duration latency{0}, jitter{0};
  /// The percentage of this host's send() and recv() calls that transfer only a part of the bytes.
  unsigned short_io_percent{0};
  /// How long the machine has been suspended. This time is added to LeaseClock, but not to other clocks or timeouts.
  Duration time_suspended{0};
  /// How long a thread waits for a core after it has started another thread, or has yielded, as on a busy machine.
  Duration wait_for_core{0};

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
