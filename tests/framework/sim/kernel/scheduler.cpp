#include "scheduler.hpp"

#include <fmt/core.h>
#include <pthread.h>
#include <sys/single_threaded.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <utility>

namespace redlease::sim {
namespace kernel {

Scheduler::Scheduler(KernelOptions options) : dice(options.seed), options_(std::move(options)) {
  Host& local = Host::add("127.0.0.1");
  current_ = &threads_.emplace_back(Thread{1, &local, local.pid(), std::make_unique<Fiber>(), {}, "main"});
}

Thread& Scheduler::spawn(std::function<void()> body) {
  auto fiber = std::make_unique<Fiber>([] {
    Thread& self = scheduler->current();
    self.body();
    scheduler->wake_all(&self);
    scheduler->dispatch(true);
  });
  const int id = static_cast<int>(threads_.size()) + 1;
  const int pid = in_callback_ ? host().pid() : current_->pid;
  return *ready_.emplace_back(&threads_.emplace_back(Thread{id, &host(), pid, std::move(fiber), std::move(body)}));
}

Timers::iterator Scheduler::at(Duration time, std::function<void()> callback) {
  return timers_.emplace(time, std::move(callback));
}

void Scheduler::run_as(Host* host, const std::function<void()>& callback) noexcept {
  const bool nested = std::exchange(in_callback_, true);
  Host* const outer = std::exchange(callback_host_, host);
  callback();
  callback_host_ = outer;
  in_callback_ = nested;
}

void Scheduler::step() noexcept {
  constexpr Duration step_time{250};
  if (in_callback_) return;
  now += step_time;
  cpu_time += step_time;
  if (current_->may_run() && !dice.one_in(options_.preempt_one_in)) return;
  if (options_.max_preemption > Duration::zero()) return sleep_until(now + dice.span(options_.max_preemption));
  ready_.push_back(current_);
  dispatch();
}

bool Scheduler::wait(const char* call, std::span<const Channel> channels, Duration deadline) noexcept {
  if (in_callback_) report_stuck(fmt::format("a callback would block in {}", call).c_str());
  Thread& self = *current_;
  self.blocked_in = call;
  for (const Channel channel : channels) self.waits.push_back(waiters_.emplace(channel, &self));
  if (deadline != never) {
    self.timeout = at(deadline, [this, &self] {
      self.timeout.reset();
      wake(self);
    });
  }
  dispatch();
  return now < deadline;
}

bool Scheduler::wait(const char* call, Channel channel, Duration deadline) noexcept {
  return wait(call, std::span(&channel, 1), deadline);
}

void Scheduler::sleep_until(Duration deadline) noexcept {
  while (wait("sleep", std::span<const Channel>(), deadline)) continue;
}

bool Scheduler::wake_one(Channel channel) {
  const auto first = waiters_.lower_bound(channel);
  if (first == waiters_.end() || first->first != channel) return false;
  wake(*first->second);
  return true;
}

void Scheduler::wake_all(Channel channel) {
  while (wake_one(channel)) continue;
}

void Scheduler::wake(Thread& thread) {
  if (std::exchange(thread.blocked_in, nullptr) == nullptr) return;
  for (const auto entry : thread.waits) waiters_.erase(entry);
  thread.waits.clear();
  if (thread.timeout) timers_.erase(*thread.timeout);
  thread.timeout.reset();
  ready_.push_back(&thread);
}

void Scheduler::kill_other_threads() noexcept {
  for (Thread& thread : threads_) {
    if (&thread != current_) thread.pid = 0;
  }
}

void Scheduler::dispatch(bool exiting) noexcept {
  const int own_errno = errno;
  Fiber& own = *current_->fiber;
  if (exiting) exited_ = std::move(current_->fiber);
  current_ = &pick_next();
  if (current_->fiber.get() != &own) own.switch_to(*current_->fiber, exiting);
  errno = own_errno;
}

Thread& Scheduler::pick_next() {
  while (now <= options_.time_limit) {
    if (!timers_.empty() && (ready_.empty() || timers_.begin()->first <= now)) {
      now = std::max(now, timers_.begin()->first);
      run_as(threads_.front().host, [this] { timers_.extract(timers_.begin()).mapped()(); });
      continue;
    }
    if (ready_.empty()) report_stuck("deadlock: all threads are blocked, and no timer is set");
    std::swap(ready_[dice.one_of(ready_.size())], ready_.back());
    Thread& next = *ready_.back();
    ready_.pop_back();
    if (next.may_run()) return next;
    next.blocked_in = "a pause";
    next.waits.push_back(waiters_.emplace(next.host, &next));
  }
  report_stuck("livelock: the time limit has passed");
}

void Scheduler::report_stuck(const char* why) {
  std::string report =
      fmt::format("simulation with seed {}, after {} ms: {}\n", options_.seed, now.count() / 1'000'000, why);
  for (const Thread& one : threads_) {
    if (!one.fiber || one.is_killed()) continue;
    report += fmt::format("  thread {} ({}) at {} is in {}\n", one.id, one.name, one.host->ip,
                          one.blocked_in != nullptr ? one.blocked_in : "the run queue");
  }
  in_callback_ = true;
  if (options_.on_stuck) options_.on_stuck(report);
  std::fputs(report.c_str(), stderr);
  std::abort();
}

}  // namespace kernel

void start(KernelOptions options) {
  // No real thread is ever started, so libstdc++ would consider the program single-threaded and skip wake-ups.
  __libc_single_threaded = 0;
  kernel::scheduler = new kernel::Scheduler(std::move(options));
  // A forked child gets a copy of all simulated threads, but a real child has only the thread that called fork().
  ::pthread_atfork(nullptr, nullptr, [] { kernel::scheduler->kill_other_threads(); });
}

Duration now() noexcept { return kernel::scheduler->now; }
Dice& dice() noexcept { return kernel::scheduler->dice; }
void after(Duration delay, std::function<void()> callback) {
  kernel::scheduler->at(now() + delay, std::move(callback));
}

}  // namespace redlease::sim
