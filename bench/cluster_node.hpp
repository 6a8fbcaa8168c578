#pragma once
// The settings with which the benchmarks and the tests start a cluster node. They are here because this folder must
// also work when it is copied into the checkout of another commit.
#include <stdexcept>
#include <string>
#include <vector>

#include "redlease/testing/redis_server.hpp"

namespace bench {

/// Whether the server starts with this line in its redis.conf, which it does not if it lacks the setting.
inline bool server_accepts(const std::string& line) {
  try {
    const redlease::RedisServer server({line});
    return true;
  } catch (const std::runtime_error&) {
    return false;
  }
}

/// Returns the lines of redis.conf for a cluster node, followed by `more`.
inline std::vector<std::string> cluster_node(const std::vector<std::string>& more = {}) {
  // The cluster bus has no login, so it listens on loopback only. Redis 8.12 must also be told that this is enough.
  std::vector<std::string> lines{"cluster-enabled yes", "bind 127.0.0.1"};
  constexpr const char* bus_without_tls = "cluster-bus-port-protected-mode no";
  static const bool protects_bus = server_accepts(bus_without_tls);
  if (protects_bus) lines.emplace_back(bus_without_tls);
  lines.insert(lines.end(), more.begin(), more.end());
  return lines;
}

}  // namespace bench
