#pragma once
// LeaseCalls is what a lease shares with the reads and writes that run under it. An asynchronous one may outlive the
// Lease or guard, or end only after a guard has taken the Lease over. Any thread may use it.
#include <atomic>
#include <memory>
#include <optional>

#include "redlease/detail/background/renewer.hpp"
#include "redlease/detail/lease/call_queue.hpp"

namespace redlease::inline v0::detail {

class LeaseCalls {
 public:
  // How a read or write has found a Lease lost. Those of a guard tell the Renewer instead.
  std::optional<LossCause> loss() const noexcept { return loss_.load(); }
  void set_loss(LossCause cause) noexcept {
    if (!loss_.load()) loss_.store(cause);
    tell_guard();
  }
  // Passes the loss on to the guard that has taken the Lease over, now or when it is found.
  void on_taken_over(Renewer& renewer, Registration guard) noexcept {
    guard_ = guard;
    renewer_ = &renewer;
    tell_guard();
  }

  CallQueue queue;
  // A guard that ends while it is held sets this to its deadline, before its renewals end. Its pending calls go on
  // until then, unless one of them finds a loss or has an unknown outcome, and sets `has_failed`.
  std::atomic<Deadline> held_after_end_until{Deadline::min()};
  std::atomic<bool> has_failed{false};

 private:
  void tell_guard() const noexcept {
    Renewer* const renewer = renewer_;
    const std::optional<LossCause> cause = loss_.load();
    if (renewer != nullptr && cause) renewer->declare_lost(guard_, *cause);
  }

  AtomicLoss loss_;
  Registration guard_;
  std::atomic<Renewer*> renewer_{nullptr};  // is set after guard_
};

// A lease's pointer to its LeaseCalls, which are allocated on first use, since most leases never need them.
class SharedCalls {
 public:
  SharedCalls() noexcept = default;
  SharedCalls(SharedCalls&& other) noexcept : shared_(other.shared_.load(std::memory_order_relaxed)) {
    other.shared_.store(nullptr, std::memory_order_relaxed);
  }
  ~SharedCalls() { delete shared_.load(); }

  // Returns null unless share() has been called.
  LeaseCalls* existing() const noexcept {
    const Shared* const shared = shared_.load();
    return shared != nullptr ? shared->get() : nullptr;
  }
  std::optional<LossCause> loss() const noexcept {
    const LeaseCalls* const calls = existing();
    return calls != nullptr ? calls->loss() : std::nullopt;
  }
  // Returns whether asynchronous calls are pending.
  bool are_pending() const noexcept {
    LeaseCalls* const calls = existing();
    return calls != nullptr && !calls->queue.empty();
  }
  std::shared_ptr<LeaseCalls> share() const {
    const Shared* shared = shared_.load();
    if (shared == nullptr) {
      auto made = std::make_unique<const Shared>(std::make_shared<LeaseCalls>());
      if (shared_.compare_exchange_strong(shared, made.get())) shared = made.release();
    }
    return *shared;
  }

 private:
  using Shared = std::shared_ptr<LeaseCalls>;
  mutable std::atomic<const Shared*> shared_{nullptr};
};

}  // namespace redlease::inline v0::detail
