#include "waits_for.hpp"

#include <cstdint>
#include <mutex>

#include "../os/fork.hpp"

namespace redlease::inline v0::detail {

namespace {

// A spin lock that stores which process holds it, by fork_generation(). So a forked child does not wait for a thread of
// its parent.
class ForkableLock {
 public:
  void lock() noexcept {
    const std::uint64_t mine = fork_generation() + 1;
    std::uint64_t holder = 0;
    while (!holder_.compare_exchange_weak(holder, mine)) {
      if (holder != mine) continue;  // free, or a parent's: the next exchange expects that value and succeeds
      std::this_thread::yield();
      holder = 0;
    }
  }
  void unlock() noexcept { holder_.store(0); }

 private:
  std::atomic<std::uint64_t> holder_{0};
};

// All threads that wait now. There are few, and not for long.
struct Waiting {
  ForkableLock lock;
  WaitsFor* first{nullptr};
  std::uint64_t generation{0};  // of the process that the threads belong to
};
constinit Waiting waiting;

}  // namespace

WaitsFor::WaitsFor(const Whom& whom) noexcept : who_(std::this_thread::get_id()), whom_(whom) {
  const std::scoped_lock lock(waiting.lock);
  if (waiting.generation != fork_generation()) {
    waiting.first = nullptr;  // they are threads of the parent process
    waiting.generation = fork_generation();
  }
  // This loop ends, because a wait that would close a circle is never registered.
  for (std::thread::id whose = whom_.load(); whose != std::thread::id{};) {
    if (whose == who_) {
      would_deadlock_ = true;
      return;
    }
    const WaitsFor* wait = waiting.first;
    while (wait != nullptr && wait->who_ != whose) wait = wait->next_;
    whose = wait == nullptr ? std::thread::id{} : wait->whom_.load();
  }
  next_ = waiting.first;
  waiting.first = this;
}

WaitsFor::~WaitsFor() {
  if (would_deadlock_) return;
  const std::scoped_lock lock(waiting.lock);
  WaitsFor** link = &waiting.first;
  while (*link != this) link = &(*link)->next_;
  *link = next_;
}

void join(std::jthread& thread) noexcept {
  if (!thread.joinable()) return;
  const WaitsFor::Whom whom{thread.get_id()};
  const WaitsFor wait(whom);
  if (wait.would_deadlock()) {
    thread.detach();
  } else {
    thread.join();
  }
}

}  // namespace redlease::inline v0::detail
