#pragma once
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
using Channel = const void*;  ///< the address of what a thread waits for
// Equal keys keep the order of their insertion, so addresses have no effect on a run.
using Waiters = std::multimap<Channel, Thread*>;
using Timers = std::multimap<Duration, std::function<void()>>;

struct Thread {
  bool is_killed() const noexcept { return pid != host->pid(); }
  bool may_run() const noexcept { return blocks_other_host || (!is_killed() && !host->is_paused()); }

  int id;  ///< from 1
  Host* host;
  int pid;
  std::unique_ptr<Fiber> fiber;  ///< null once it has finished
  std::function<void()> body{};
  std::string name{"unnamed"};
  int locks{0};
  /// It holds a mutex that real processes would not share. So it runs until it unlocks, even if paused or killed.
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
  /// Runs `callback` now, as that host and without preemption.
  void run_as(Host*, const std::function<void()>& callback) noexcept;
  Host& host() const noexcept { return callback_host_ != nullptr ? *callback_host_ : *current_->host; }

  /// A little time passes, so that spin loops end, and another thread may run.
  void step() noexcept;
  /// False: the deadline has passed. It may return for no reason. `call` is for the report of a deadlock.
  bool wait(const char* call, std::span<const Channel>, Duration deadline = never) noexcept;
  bool wait(const char* call, Channel, Duration deadline = never) noexcept;
  void sleep_until(Duration deadline) noexcept;
  bool wake_one(Channel);
  void wake_all(Channel);
  void wake(Thread&);
  /// Stops all threads for good, except for the current one.
  void kill_other_threads() noexcept;

  Duration now{0};
  Duration cpu_time{0};  ///< of all steps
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
  std::unique_ptr<Fiber> exited_;  // a fiber cannot free the stack that it runs on
  bool in_callback_{false};
  Host* callback_host_{nullptr};
};

/// Null until start(). Never destroyed: destructors of statics still join threads.
inline constinit Scheduler* scheduler = nullptr;

const std::vector<Host*>& hosts();

}  // namespace redlease::sim::kernel
