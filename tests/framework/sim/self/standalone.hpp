#pragma once
// A helper for the tests that compare the simulated Redis with a real server.
#include <map>
#include <string>
#include <utility>

#include "framework/sim/server/redis.hpp"

namespace redlease::sim {

/// A simulated Redis that runs without the simulated kernel and network. The test sets its clock through `now`.
struct Standalone final : Redis::Environment {
  /// Sends `bytes` as this client, and returns everything that the client has received since its previous request. A
  /// client is connected by its first request.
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
