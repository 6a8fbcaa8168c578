#pragma once
// The fixture for tests of the `memory:` backend's queue of waiters. The tests make each waiter's requests themselves,
// and move the time with a ManualClock.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "framework/clients/blocking_waiter.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease::testing_support {

using namespace std::chrono_literals;

class MemoryQueue : public testing::Test {
 protected:
  // Each test begins with the lease held by the owner token "another".
  void SetUp() override { ASSERT_TRUE(try_is_granted("another", 1min)); }

  std::unique_ptr<BlockingWaiter> make_waiter(std::string_view label = {}, Millis ttl = 1min,
                                              std::optional<FencingToken> floor = {}) {
    return std::make_unique<BlockingWaiter>(
        backend, AcquireRequest{.key = key, .token = {}, .ttl = ttl, .floor = floor, .holder = "h:1", .label = label});
  }
  // Returns a new waiter that has already joined the queue.
  std::unique_ptr<BlockingWaiter> queued(std::string_view label = {}, Millis ttl = 1min,
                                         std::optional<FencingToken> floor = {}) {
    auto one = make_waiter(label, ttl, floor);
    EXPECT_TRUE(ahead_of(*one));
    return one;
  }
  static Acquisition ask(BlockingWaiter& one, QueueMode how = QueueMode::queue) {
    return one.request(how, 3s, {}).outcome;
  }
  static std::optional<std::size_t> ahead_of(BlockingWaiter& one, QueueMode how = QueueMode::queue) {
    const auto position = one.request(how, 3s, {}).position;
    return position ? std::optional(position->ahead) : std::nullopt;
  }
  static bool acquires(BlockingWaiter& one) { return std::holds_alternative<Granted>(ask(one)); }
  // Returns the waiter's pending notification, if it has one, without blocking.
  static std::optional<detail::Notification> receive(BlockingWaiter& one) {
    return one.listen({.deadline = LeaseClock::now(), .stop = {}});
  }
  static bool granted(BlockingWaiter& one) {
    const auto grant = receive(one);
    return grant && grant->fence != FencingToken{};
  }

  Acquisition take(std::string_view token, Millis ttl = 1min) {
    return backend.acquire({.key = key, .token = token, .ttl = ttl, .floor = {}, .holder = "h:2", .label = {}}, {});
  }
  bool try_is_granted(std::string_view token, Millis ttl = 1min) {
    return std::holds_alternative<Granted>(take(token, ttl));
  }
  Released release(std::string_view token = "another") { return backend.release(key, token, {}); }
  Released release(const BlockingWaiter& of) { return release(of.token().str()); }
  LeaseInfo info() { return backend.inspect(key, {}).value(); }
  bool free_and_nobody_waits() { return !info().held && info().waiters == 0; }

  const std::string key{"k"};
  ManualClock clock;
  BlockingBackend backend{"memory:", {.clock = &clock}};
};

}  // namespace redlease::testing_support
