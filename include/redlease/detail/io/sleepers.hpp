#pragma once
// Sleepers makes tests with a ManualClock deterministic. After a test has moved that clock, Core::catch_up() uses this
// class on the test's thread to wake all waiting acquires. catch_up() then waits until each acquire has either
// finished, or has reacted to the new time and gone back to sleep.
#include <atomic>
#include <cstddef>
#include <mutex>

#include "redlease/detail/base/intrusive_list.hpp"
#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

class Sleepers {
 public:
  // Counts one acquire as in progress, from its start until its result is ready for the program. An acquire has at most
  // one Sleeper at a time, so all acquires are asleep when there are as many sleeping tasks as Calls.
  class Call {
   public:
    // `sleepers` is null if the Client uses the real clock, and then nothing is counted. If `blocking` is true, the
    // object must be destroyed on the thread that created it.
    Call(Sleepers* sleepers, bool blocking) noexcept : sleepers_(sleepers), blocking_(blocking) {
      if (sleepers_ == nullptr) return;
      ++sleepers_->calls_;
      if (blocking_) ++calls_of_thread;
    }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;
    ~Call() {
      if (sleepers_ == nullptr) return;
      if (blocking_) --calls_of_thread;
      --sleepers_->calls_;
    }

   private:
    Sleepers* const sleepers_;
    const bool blocking_;
  };

  // Represents the task of a waiting acquire, from its first sleep until it ends. The loop's lock guards it.
  struct Sleeper : ListHook<> {
    Signal* wakeup{nullptr};
    bool has_seen_clock{false};
  };

  explicit Sleepers(Loop& loop) noexcept : loop_(loop) {}

  // Whether this thread is inside a blocking acquire, for example in an observer that the acquire has called. Such a
  // thread must not wait for all acquires to sleep, because it would wait for itself.
  static bool is_inside_call() noexcept { return calls_of_thread > 0; }

  // Records that a task has done everything that is due at the current time, and is about to sleep on `wakeup`.
  void add(Sleeper& sleeper, Signal& wakeup) noexcept {
    loop_.assert_locked();
    if (!sleeper.is_linked()) all_.push_back(sleeper);
    sleeper.wakeup = &wakeup;
    sleeper.has_seen_clock = true;
  }

  // Wakes all sleeping tasks so that they read the clock again.
  void wake_all() noexcept {
    const std::scoped_lock lock(loop_);
    all_.for_each([](Sleeper& sleeper) {
      sleeper.has_seen_clock = false;
      sleeper.wakeup->post();
    });
  }
  // Whether every acquire in progress has gone back to sleep since wake_all().
  bool are_all_asleep() noexcept {
    const std::scoped_lock lock(loop_);
    std::size_t asleep = 0;
    all_.for_each([&](const Sleeper& sleeper) {
      if (sleeper.has_seen_clock) ++asleep;
    });
    return asleep >= calls_;
  }

 private:
  static inline thread_local std::size_t calls_of_thread{0};
  Loop& loop_;
  std::atomic<std::size_t> calls_{0};
  IntrusiveList<Sleeper> all_;
};

}  // namespace redlease::inline v0::detail
