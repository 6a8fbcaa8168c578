#pragma once
// The scheduler runs the simulated threads one at a time on the real thread, and advances the simulated time.
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "fiber.hpp"
#include "kernel.hpp"

namespace redlease::sim::kernel {

inline constexpr Duration never = Duration::max();

struct Thread;
using Channel = const void*;  ///< the address of an object that a thread waits for, such as a mutex
// A multimap keeps entries with equal keys in insertion order. So the order in which threads wake up does not depend on
// memory addresses, which differ from run to run.
using Waiters = std::multimap<Channel, Thread*>;
using Timers = std::multimap<Duration, std::function<void()>>;

struct Thread {
  bool is_killed() const noexcept { return pid != host->pid(); }
  bool may_run() const noexcept { return blocks_other_host || (!is_killed() && !host->is_paused()); }

  int id;  ///< threads are numbered from 1
  Host* host;
  int pid;
  std::unique_ptr<Fiber> fiber;  ///< null once the thread has finished
  std::function<void()> body{};
  std::string name{"unnamed"};
  int locks{0};
  /// Set if a thread of another host waits for a mutex that this thread holds. Real processes would not share that
  /// mutex, so this thread runs until it has unlocked its mutexes, even if its host is paused or killed.
  bool blocks_other_host{false};
  const char* blocked_in{nullptr};
  std::vector<Waiters::iterator> waits{};
  std::optional<Timers::iterator> timeout{};
};

class Scheduler {
 public:
  explicit Scheduler(KernelOptions);

  Thread& current() const noexcept { return *current_; }
  Thread& thread(std::size_t id) { return threads_.at(id - 1); }
  Thread& spawn(std::function<void()> body);
  Timers::iterator at(Duration time, std::function<void()> callback);
  /// Runs `callback` at once and without preemption. Meanwhile, the given host counts as the current one.
  void run_as(Host*, const std::function<void()>& callback) noexcept;
  Host& host() const noexcept { return callback_host_ != nullptr ? *callback_host_ : *current_->host; }

  /// Advances the time a little, so that spin loops end, and may switch to another thread.
  void step() noexcept;
  /// Blocks the current thread until one of the channels is woken, or until the deadline. Returns false if the deadline
  /// has passed. Wake-ups can be spurious. `call` names the blocking function in the report of a deadlock.
  bool wait(const char* call, std::span<const Channel>, Duration deadline = never) noexcept;
  bool wait(const char* call, Channel, Duration deadline = never) noexcept;
  void sleep_until(Duration deadline) noexcept;
  bool wake_one(Channel);
  void wake_all(Channel);
  void wake(Thread&);
  /// Stops all threads for good, except for the current one.
  void kill_other_threads() noexcept;

  Duration now{0};
  Duration cpu_time{0};  ///< the time that all calls of step() have added
  Dice dice;

 private:
  void dispatch(bool exiting = false) noexcept;
  Thread& pick_next();
  [[noreturn]] void report_stuck(const char* why);

  const KernelOptions options_;
  std::deque<Thread> threads_;
  Thread* current_;
  std::vector<Thread*> ready_;
  Waiters waiters_;
  Timers timers_;
  // The fiber of the thread that finished last. It is freed later, because a fiber cannot free its own stack.
  std::unique_ptr<Fiber> exited_;
  bool in_callback_{false};
  Host* callback_host_{nullptr};
};

/// The scheduler is null until start() is called. It is never destroyed, because the destructors of static objects may
/// still join threads.
inline constinit Scheduler* scheduler = nullptr;

const std::vector<Host*>& hosts();

}  // namespace redlease::sim::kernel
