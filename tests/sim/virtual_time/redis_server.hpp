#pragma once
#include <redlease/testing/redis_server.hpp>

#include "sim/server/node.hpp"

namespace redlease::sim {

/// What a RedisServer is in virtual time: for its host's clocks, its replication lag, or a restart with loading.
Node& node_of(const RedisServer&);

}  // namespace redlease::sim
