#pragma once
#include <cstddef>
#include <memory>

#include "redlease/clock.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/export.hpp"
#include "redlease/store/server_store.hpp"

namespace redlease::inline v0 {

/// Leases on a Redis or Valkey cluster. Each lease is on the node that has its slot, and stays held when the slot moves
/// to another node. A failover may lose the latest leases, as with any replica (docs/cluster.md).
class REDLEASE_EXPORT ClusterStore final : public ServerStore {
 public:
  /// Throws std::invalid_argument if Endpoint::cluster is empty. The other parameters are those of RedisStore, for each
  /// node.
  explicit ClusterStore(Endpoint, std::size_t max_connections = 16, std::shared_ptr<Observer> observer = nullptr,
                        const Clock& clock = Clock::real(), unsigned acks = 0, bool on_disk = false,
                        Millis fence_retention = Millis(600'000));
};

}  // namespace redlease::inline v0
