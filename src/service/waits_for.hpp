#pragma once
#include <atomic>
#include <thread>

namespace redlease::inline v0::detail {

// Registers, as long as it lives, that this thread waits for another one. Two threads could otherwise wait for each
// other: a function of the program may end the lease that another function is being called for, and the reverse.
// Allocates nothing.
class WaitsFor {
 public:
  // The thread that is waited for. The default id: it has finished.
  using Whom = std::atomic<std::thread::id>;

  explicit WaitsFor(const Whom&) noexcept;
  WaitsFor(const WaitsFor&) = delete;
  WaitsFor& operator=(const WaitsFor&) = delete;
  ~WaitsFor();

  // True if that thread is this one or waits for this one, maybe through others. Do not wait then: it would be a
  // deadlock.
  bool would_deadlock() const noexcept { return would_deadlock_; }

 private:
  const std::thread::id who_;
  const Whom& whom_;
  bool would_deadlock_{false};
  WaitsFor* next_{nullptr};
};

// Joins the thread. Detaches it if joining would be a deadlock.
void join(std::jthread&) noexcept;

}  // namespace redlease::inline v0::detail
