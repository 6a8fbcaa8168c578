#pragma once
#include "framework/fixtures/queue_scripts.hpp"
#include "framework/servers/preload.hpp"

namespace redlease::testing_support {

// A QueueTest at a server whose clock stands still. Every hold is a short one there, however busy the machine is, so a
// hand-over always grants the whole ttl and publishes that grant.
class QuickHandOverTest : public QueueTest {
 protected:
  QuickHandOverTest() : QueueTest(server_with_frozen_clock()) {}

 private:
  static RedisServer& server_with_frozen_clock() {
    static RedisServer frozen(RedisServerOptions{.program = server_with_preload(REDLEASE_FROZEN_CLOCK_SHIM)});
    return frozen;
  }
};

}  // namespace redlease::testing_support
