#pragma once
#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/export.hpp"
#include "redlease/store/server_store.hpp"

namespace redlease::inline v0 {

/// Leases that a majority of independent Redis or Valkey servers grants, so that they outlast the failure of the
/// others. docs/quorum.md says what this buys and what it does not.
///
/// The servers keep no queue. The waiters for a name queue in the process, and the first competes with other stores'.
/// A renewal also repairs the lease at servers that have lost it.
class REDLEASE_EXPORT QuorumStore final : public ServerStore {
 public:
  /// The servers must not replicate each other. std::invalid_argument: fewer than 3, more than 15, an even number, the
  /// same one twice, or an Endpoint with `sentinels` or a `cluster`. `quarantine`: see ClientOptions; the other
  /// arguments are those of RedisStore, for each server.
  explicit QuorumStore(std::vector<Endpoint>, Millis quarantine = Millis(60'000), std::size_t max_connections = 16,
                       std::shared_ptr<Observer> observer = nullptr, const Clock& clock = Clock::real(),
                       Millis fence_retention = Millis(600'000));

  /// What each server says, in the order in which they were given. Waits for the slow ones too, until the limit.
  std::vector<Result<LeaseInfo>> inspect_each(std::string_view key, const Limits&);
};

}  // namespace redlease::inline v0
