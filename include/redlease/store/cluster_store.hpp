#pragma once
#include <cstddef>
#include <memory>
#include <string_view>

#include "redlease/clock.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/export.hpp"
#include "redlease/store/lease_store.hpp"

namespace redlease::inline v0 {

class Observer;

/// Leases on a Redis or Valkey cluster. Each lease is on the node that has its slot, and stays held when the slot moves
/// to another node. A failover may lose the latest leases, as with any replica (docs/cluster.md). Thread-safe; makes no
/// connection before it needs one; a forked child starts afresh.
class REDLEASE_EXPORT ClusterStore final : public LeaseStore {
 public:
  /// Throws std::invalid_argument if Endpoint::cluster is empty. The other parameters are those of RedisStore, for each
  /// node.
  explicit ClusterStore(Endpoint, std::size_t max_connections = 16, std::shared_ptr<Observer> observer = nullptr,
                        const Clock& clock = Clock::real(), std::size_t max_inboxes = 64, unsigned acks = 0,
                        bool on_disk = false, Millis fence_retention = Millis(600'000));
  ~ClusterStore() override;

  Acquisition acquire(const AcquireRequest&, const Limits&) override;
  Renewal renew(std::string_view key, std::string_view token, Millis ttl, const Limits&) override;
  Renewal adopt(std::string_view key, std::string_view token, Millis ttl, const Limits&) override;
  Released release(std::string_view key, std::string_view token, const Limits&) override;
  Released hand_over(std::string_view key, std::string_view token, const Limits&) override;
  Released release_after(std::string_view key, std::string_view token, Millis min_hold, const Limits&) override;
  Result<LeaseInfo> inspect(std::string_view key, const Limits&) override;
  Result<bool> break_lease(std::string_view key, const Limits&) override;
  Result<Fenced> fenced_set(std::string_view key, std::string_view value, FencingToken, const Limits&) override;
  /// Whether all nodes that have slots answer.
  Result<Unit> ping(const Limits&) override;
  /// Over a connection to each node that has one of the leases.
  std::unique_ptr<BatchExecutor> batch_executor() override;
  std::unique_ptr<WaitSession> wait_session(const AcquireRequest&) override;
  std::string_view server() const noexcept override;

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace redlease::inline v0
