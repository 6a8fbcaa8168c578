#pragma once
// Lets a read or write tell a Lease that it is lost. An asynchronous one may outlive the Lease, or end only after a
// guard has taken it over, so they share the place where that is noted. Any thread may use it.
#include <atomic>
#include <memory>
#include <optional>

#include "redlease/detail/background/renewer.hpp"

namespace redlease::inline v0::detail {

class FoundLoss {
 public:
  std::optional<LossCause> load() const noexcept { return loss_.load(); }
  void store(LossCause cause) noexcept {
    if (!loss_.load()) loss_.store(cause);
    tell_guard();
  }
  // Passes the loss on to the guard that has taken the Lease over, now or when it is found.
  void on_taken_over(Renewer& renewer, Registration guard) noexcept {
    guard_ = guard;
    renewer_ = &renewer;
    tell_guard();
  }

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

// A Lease's pointer to its FoundLoss, which is allocated on first use, since most leases never need one.
class SharedLoss {
 public:
  SharedLoss() noexcept = default;
  SharedLoss(SharedLoss&& other) noexcept : shared_(other.shared_.load(std::memory_order_relaxed)) {
    other.shared_.store(nullptr, std::memory_order_relaxed);
  }
  ~SharedLoss() { delete shared_.load(); }

  std::optional<LossCause> load() const noexcept {
    const Shared* const shared = shared_.load();
    return shared != nullptr ? (*shared)->load() : std::nullopt;
  }
  void on_taken_over(Renewer& renewer, Registration guard) const noexcept {
    if (const Shared* const shared = shared_.load()) (*shared)->on_taken_over(renewer, guard);
  }
  std::shared_ptr<FoundLoss> share() const {
    const Shared* shared = shared_.load();
    if (shared == nullptr) {
      auto made = std::make_unique<const Shared>(std::make_shared<FoundLoss>());
      if (shared_.compare_exchange_strong(shared, made.get())) shared = made.release();
    }
    return *shared;
  }

 private:
  using Shared = std::shared_ptr<FoundLoss>;
  mutable std::atomic<const Shared*> shared_{nullptr};
};

}  // namespace redlease::inline v0::detail
