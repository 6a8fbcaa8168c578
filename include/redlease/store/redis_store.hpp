#pragma once
#include <cstddef>
#include <memory>

#include "redlease/clock.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/export.hpp"
#include "redlease/store/server_store.hpp"

namespace redlease::inline v0 {

/// Leases on one Redis or Valkey server.
class REDLEASE_EXPORT RedisStore final : public ServerStore {
 public:
  /// `clock` stamps what is granted and must outlive the store; limits are always LeaseClock time.
  /// For the other arguments see ClientOptions.
  explicit RedisStore(Endpoint, std::size_t max_connections = 16, std::shared_ptr<Observer> observer = nullptr,
                      const Clock& clock = Clock::real(), unsigned acks = 0, bool on_disk = false,
                      Millis fence_retention = Millis(600'000));
};

}  // namespace redlease::inline v0
