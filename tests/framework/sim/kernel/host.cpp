#include <cmath>
#include <utility>

#include "scheduler.hpp"
#include "stream_socket.hpp"

namespace redlease::sim {
namespace {

// Simulated pids are higher than any real pid, so that passing one to kill(2) by mistake cannot hit a real process.
int last_pid = 5'000'000;

std::vector<Host*>& all_hosts() {
  static auto* const all = new std::vector<Host*>;
  return *all;
}

Duration scaled(Duration duration, double factor) {
  return Duration(static_cast<Duration::rep>(std::ceil(static_cast<double>(duration.count()) * factor)));
}

}  // namespace

const std::vector<Host*>& kernel::hosts() { return all_hosts(); }

Host::Host(std::string address) : ip(std::move(address)), pid_(++last_pid) {
  if (!kernel::is_loopback(ip)) latency = jitter = std::chrono::microseconds(50);
}

Host& Host::add(std::string ip) { return *all_hosts().emplace_back(new Host(std::move(ip))); }
Host& Host::current() noexcept { return kernel::scheduler->host(); }

std::jthread Host::spawn(std::function<void()> body) {
  std::jthread thread;
  kernel::scheduler->run_as(this, [&] { thread = std::jthread(std::move(body)); });
  return thread;
}

void Host::after(Duration delay, std::function<void()> callback) {
  sim::after(scaled(delay, 1 / rate_), [this, pid = pid_, run = std::move(callback)]() mutable {
    if (pid != pid_) return;
    deferred_.push_back(std::move(run));
    run_deferred();
  });
}

void Host::run_deferred() {
  while (!paused_ && !deferred_.empty()) {
    const std::function<void()> callback = std::move(deferred_.front());
    deferred_.pop_front();
    kernel::scheduler->run_as(this, callback);
  }
}

void Host::resume() {
  paused_ = false;
  kernel::scheduler->wake_all(this);
  sim::after({}, [this] { run_deferred(); });
}

void Host::kill(Peers peers) {
  kernel::StreamSocket::close_all(*this, peers);
  pid_ = ++last_pid;
  deferred_.clear();
  resume();
  if (kernel::scheduler->current().is_killed()) kernel::scheduler->step();
}

Duration Host::monotonic_time() const noexcept { return monotonic_base_ + scaled(now() - rate_since_, rate_); }

Duration Host::true_time(Duration monotonic) const noexcept {
  return rate_since_ + scaled(monotonic - monotonic_base_, 1 / rate_);
}

void Host::set_clock_rate(double rate) noexcept {
  monotonic_base_ = monotonic_time();
  rate_since_ = now();
  rate_ = rate;
}

}  // namespace redlease::sim
