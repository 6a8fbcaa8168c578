#pragma once
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "async/event_loop.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"
#include "support/outcome.hpp"
#include "testing/eventually.hpp"

namespace redlease::testing_support {

using namespace std::chrono_literals;

// No lease expires and no request times out within a test: a key that becomes free was released.
inline constexpr AsyncOptions no_wait{.ttl = 1h, .op_timeout = 15min};
inline constexpr AsyncOptions long_wait{.ttl = 1h, .wait = 1h, .op_timeout = 15min};

/// The Client under test, and another that contends with it and looks at the backend.
struct TwoClients {
  explicit TwoClients(const std::string& url) : other(url, options()), client(std::in_place, url, options()) {}
  static ClientOptions options() { return {.quarantine = 0ms, .call_timeout = 60s}; }

  LeaseInfo info() { return other.inspect(key).value(); }
  std::string label() { return info().holders.at(0).label; }
  LeaseGuard occupy() { return {other, key, {.ttl = 1h, .op_timeout = 60s}}; }
  bool queue_becomes(std::size_t length) {
    return detail::eventually([&] { return info().waiters == length; }, 60s);
  }
  bool becomes_free() {
    return queue_becomes(0) && detail::eventually([&] { return !info().held; }, 60s);
  }

  const std::string key{"a key that is too long for a short string:" + OwnerToken::generate().str()};
  Client other;
  std::optional<Client> client;
};

struct OwnServer {
  RedisServer server;
};

struct AsyncTest : ::testing::Test, OwnServer, TwoClients, AsyncCaller {
  AsyncTest() : TwoClients(server.url()), AsyncCaller(*client) {}

  std::optional<AsyncResult> result;
};

/// The outcome of a stop is unknown if the server is slow to confirm the withdrawal.
inline bool is_cancellation(std::error_code code) { return code == Errc::cancelled || code == Errc::unknown_outcome; }

}  // namespace redlease::testing_support
