#pragma once
// Provides servers for tests that need a quorum with a quarantine, but should not wait for the quarantine to end.
#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "quorum_servers.hpp"
#include "wall_clock.hpp"

namespace redlease::inline v0 {

// Returns servers that report an uptime of one hour. To achieve that, each is restarted with its clock set back by an
// hour, and then its clock is corrected.
inline QuorumServers servers_past_quarantine(std::size_t count, const std::vector<std::string>& config = {}) {
  const ServersWithOwnClocks own;
  QuorumServers servers(count, config);
  for (std::size_t i = 0; i < count; ++i) {
    WallClock clock(servers[i].dir());
    clock.set_ahead(std::chrono::hours(-1));
    servers[i].restart();
    clock.set_ahead({});
  }
  return servers;
}

}  // namespace redlease::inline v0
