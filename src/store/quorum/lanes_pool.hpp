#pragma once
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "../../base/mutex.hpp"
#include "lanes.hpp"
#include "quorum_nodes.hpp"
#include "redlease/clock.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// Lends connections to all servers of a quorum, to one call at a time. The last ones returned are lent first, so that
// one thread always has the same. Thread-safe.
class LanesPool {
 public:
  // At most `bound` are lent at once; a further taker waits within its limits.
  LanesPool(QuorumNodes& nodes, std::size_t bound) noexcept : nodes_(nodes), bound_(bound) {}

  // Must not outlive the pool.
  class Lent {
   public:
    Lent(LanesPool& pool, std::unique_ptr<Lanes> lanes, bool fresh) noexcept
        : pool_(&pool), lanes_(std::move(lanes)), fresh_(fresh) {}
    Lent(Lent&&) noexcept = default;
    Lent& operator=(Lent&&) = delete;
    ~Lent() {
      if (lanes_) pool_->give_back(std::move(lanes_), counted_);
    }
    Lanes& operator*() const noexcept { return *lanes_; }
    Lanes* operator->() const noexcept { return lanes_.get(); }
    // They were not used before.
    bool fresh() const noexcept { return fresh_; }
    // For one who may keep them for long: they no longer count towards the bound.
    void keep() noexcept {
      if (std::exchange(counted_, false)) pool_->give_back(nullptr, true);
    }

   private:
    LanesPool* pool_;
    std::unique_ptr<Lanes> lanes_;
    bool fresh_;
    bool counted_{true};
  };

  // Those with this Lanes::serial() if they are not lent, so that a request follows the earlier ones of its lease. 0:
  // any. Errors: cancelled, connect_failed, too_many_connections.
  Result<Lent> take(const Limits&, std::uint64_t preferred = 0);

 private:
  std::optional<Error> reserve(const Limits&, std::uint64_t preferred, std::unique_ptr<Lanes>& idle);
  void give_back(std::unique_ptr<Lanes>, bool counted) noexcept;

  QuorumNodes& nodes_;
  const std::size_t bound_;
  Mutex mutex_;
  std::condition_variable_any returned_;
  std::vector<std::unique_ptr<Lanes>> idle_ REDLEASE_GUARDED_BY(mutex_);
  std::size_t lent_ REDLEASE_GUARDED_BY(mutex_){0};
};

}  // namespace redlease::inline v0::detail
