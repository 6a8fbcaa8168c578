#pragma once
#include "framework/fixtures/queue_scripts.hpp"
#include "framework/servers/preload.hpp"

namespace redlease::testing_support {

// A QueueTest at a server whose clock moves only a little with each command. Every hold is a short one there, however
// busy the machine is, so a hand-over always grants the whole ttl and publishes that grant.
class QuickHandOverTest : public QueueTest {
 protected:
  QuickHandOverTest() : QueueTest(server_with_creeping_clock()) {}

 private:
  static RedisServer& server_with_creeping_clock() {
    static RedisServer creeping(
        RedisServerOptions{.program = "env CLOCK_CREEPS=1 " + server_with_preload(REDLEASE_FROZEN_CLOCK_SHIM)});
    return creeping;
  }
};

}  // namespace redlease::testing_support
