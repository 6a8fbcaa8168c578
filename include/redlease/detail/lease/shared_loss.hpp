#pragma once
// Lets a read or write tell a Lease that it is lost. An asynchronous one may outlive the Lease, so the two share the
// place where that is noted. Any thread may use it.
#include <atomic>
#include <memory>
#include <optional>

#include "redlease/detail/background/renewal_entry.hpp"

namespace redlease::inline v0::detail {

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
  std::shared_ptr<AtomicLoss> share() const {
    const Shared* shared = shared_.load();
    if (shared == nullptr) {
      auto made = std::make_unique<const Shared>(std::make_shared<AtomicLoss>());
      if (shared_.compare_exchange_strong(shared, made.get())) shared = made.release();
    }
    return *shared;
  }

 private:
  // This is allocated on first use, since most leases never need it.
  using Shared = std::shared_ptr<AtomicLoss>;
  mutable std::atomic<const Shared*> shared_{nullptr};
};

}  // namespace redlease::inline v0::detail
