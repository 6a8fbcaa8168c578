#pragma once
// For the tests that compare Redis with a real server.
#include <map>
#include <string>
#include <utility>

#include "framework/sim/server/redis.hpp"

namespace redlease::sim {

/// A Redis outside of any simulation. The test sets its clock.
struct Standalone final : Redis::Environment {
  /// Returns all that the client has received since its last request. Its first request connects it.
  std::string request(ClientId client, std::string_view bytes) {
    if (received.try_emplace(client).second) redis.on_connect(client, "test");
    redis.on_bytes(client, bytes);
    if (timer) std::exchange(timer, nullptr)();
    return std::exchange(received[client], {});
  }

  std::chrono::microseconds wall_time() override { return std::chrono::microseconds(now); }
  void send(ClientId client, std::string_view bytes) override { received[client] += bytes; }
  void close(ClientId) override {}
  void set_timer(std::chrono::milliseconds, std::function<void()> action) override { timer = std::move(action); }
  void propagate(Changes) override {}
  void on_replicaof(const std::optional<Peer>&) override {}

  std::int64_t now{0};
  std::map<ClientId, std::string> received;
  std::function<void()> timer;
  Redis redis{*this, "standalone"};
};

}  // namespace redlease::sim
