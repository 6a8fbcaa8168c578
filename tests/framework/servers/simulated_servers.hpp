#pragma once
#include <fmt/core.h>

#include <array>

#include "framework/fixtures/leases.hpp"
#include "framework/sim/server/deployment.hpp"

namespace redlease::testing_support {

/// Simulated servers in the given topology. Use them only in programs that run entirely in virtual time.
struct SimulatedServers : sim::Deployment {
  using Deployment::Deployment;
  explicit SimulatedServers(sim::Topology topology, std::size_t size = 3) : Deployment({topology, size}) {}

  std::string url() const {
    const auto all = urls();
    return all.size() == 1 ? all[0] : fmt::format("quorum:{},{},{}", all[0], all[1], all[2]);
  }
  std::string key_at(std::size_t shard) const {
    std::string key = fresh_key();
    while (shard_of(key) != shard) key = fresh_key();
    return key;
  }
  /// Acquires a lease with a new name, and returns whether that succeeded and the first shard's primary stores it.
  bool grants(Client& client, Millis op_timeout) const {
    const std::string key = key_at(0);
    const auto result = client.try_acquire<Lease>(key, with_op_timeout(op_timeout, 10min));
    return result.outcome() == AcquireOutcome::acquired && primary().redis().find(key) != nullptr;
  }
};

inline std::string topology_name(const ::testing::TestParamInfo<sim::Topology>& test) {
  return std::array{"single", "sentinel", "cluster", "quorum"}[static_cast<std::size_t>(test.param)];
}

/// Returns whether the guard's next renewal succeeds within the limit.
inline bool await_renewal(const LeaseGuard& guard, Millis limit = 15s) {
  const Deadline before = guard.deadline();
  return eventually([&] { return guard.deadline() > before; }, limit) && guard.held();
}

/// Returns whether a guard with the default ttl is renewed again. It waits until a regular renewal has been due too.
inline bool renewed_again(const LeaseGuard& guard) {
  const Deadline before = guard.deadline();
  std::this_thread::sleep_for(11s);
  return guard.deadline() > before ? guard.held() : await_renewal(guard, 4s);
}

}  // namespace redlease::testing_support
