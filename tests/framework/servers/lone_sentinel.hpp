#pragma once
#include <string>

#include <fmt/format.h>
#include "framework/fixtures/leases.hpp"

namespace redlease::testing_support {

// A real sentinel that behaves as if a partition had cut it off from the others. It names the given primary with the
// given epoch, and never starts a failover, because it cannot reach its quorum of 9.
struct LoneSentinel : RedisServer {
  explicit LoneSentinel(const RedisServer& primary, int epoch = 0, const std::string& more_config = "")
      : RedisServer(
            RedisServerOptions{.config = {fmt::format("sentinel monitor mymaster 127.0.0.1 {} 9", primary.port()),
                                          fmt::format("sentinel config-epoch mymaster {}", epoch), more_config},
                               .arguments = {"--sentinel"}}) {}
};

inline std::string sentinel_url(std::uint16_t port) {
  return fmt::format("redis+sentinel://127.0.0.1:{}/mymaster", port);
}

// Acquires a lease with a new name, and returns whether that succeeded and the lease is stored on `server`.
inline bool acquires_at(Client& client, const RedisServer& server, Millis op_timeout = 5s) {
  const std::string key = fresh_key();
  const auto result = client.try_acquire<Lease>(key, with_op_timeout(op_timeout, 10min));
  return result.outcome() == AcquireOutcome::acquired && RawClient(server.unix_url()).exists(key);
}

inline void disconnect_clients(const RedisServer& server) {
  RawClient(server.unix_url()).command({"CLIENT", "KILL", "TYPE", "normal"});
}

}  // namespace redlease::testing_support
