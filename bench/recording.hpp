#pragma once
// Records the library's requests with MONITOR, so that a replay follows changes of the protocol.
#include <functional>
#include <redlease/testing/redis_server.hpp>
#include <vector>

#include "baseline.hpp"

namespace bench {

// What clients send to the server while `work` runs, without the calls that scripts make.
std::vector<Command> record_commands(const redlease::RedisServer&, const std::function<void()>& work);

// Records `cycle(0)` to `cycle(count - 1)`. The result can be replayed for an hour.
std::vector<Cycle> record_cycles(const redlease::RedisServer&, std::size_t count,
                                 const std::function<void(std::size_t)>& cycle);

}  // namespace bench
