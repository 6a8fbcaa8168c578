#pragma once
#include <algorithm>
#include <cstddef>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "lease/lease_support.hpp"
#include "support/blocking_backend.hpp"
#include "support/script_result.hpp"
#include "support/scripted_server.hpp"

namespace redlease::testing_support {

inline Cancellation within(Millis limit) { return {deadline_in(limit), {}}; }

inline AcquireRequest request_for(std::string_view key) {
  return {.key = key, .token = "token", .ttl = 60s, .holder = "host:1", .op_timeout = 10s};
}

// A connected backend whose server says what the test wants.
class ScriptedBackend : public ::testing::Test {
 protected:
  ScriptedBackend() { EXPECT_TRUE(backend.ping(within(20s)).has_value()); }

  static std::string bulk(const std::string& text) {
    return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
  }

  // The replies to the next scripts and WAITs, in order; the last of them to all that follow.
  void set_replies(std::vector<std::string> replies) {
    const std::lock_guard lock(mutex);
    scripted = std::move(replies);
  }
  // What the server publishes to each subscriber at once.
  void push(std::vector<std::string> messages) {
    const std::lock_guard lock(mutex);
    pushed = std::move(messages);
  }
  std::ptrdiff_t scripts() const {
    return std::ranges::count_if(server.commands(), [](const auto& each) { return each.at(0).starts_with("EVAL"); });
  }

  std::string reply_to(const ScriptedServer::Command& command) {
    const std::lock_guard lock(mutex);
    if (command.at(0) == "TIME") return "*2\r\n" + bulk("1700000000") + bulk("0");
    if (command[0] == "SUBSCRIBE") {
      std::string reply = "*3\r\n" + bulk("subscribe") + bulk(command.at(1)) + ":1\r\n";
      for (const std::string& message : pushed) reply += "*3\r\n" + bulk("message") + bulk(command[1]) + bulk(message);
      return reply;
    }
    if (!command[0].starts_with("EVAL") && command[0] != "WAIT") return "+OK\r\n";
    std::string next = scripted.front();
    if (scripted.size() > 1) scripted.erase(scripted.begin());
    return next;
  }

  static constexpr std::int64_t server_time = 1'700'000'000'000'000;
  const std::string silence, closed{hang_up}, granted{script_result({"granted", 7, server_time})};
  const std::string renewed{script_result({"renewed"})}, released{script_result({"released"})};
  const std::string gone{script_result({"gone"})};
  const AcquireRequest request{request_for("key")};
  std::mutex mutex;
  std::vector<std::string> scripted{silence}, pushed;
  ScriptedServer server{[this](const ScriptedServer::Command& command) { return reply_to(command); }};
  FaultProxy proxy{server.url()};
  BlockingBackend backend{proxy.url()};
};

}  // namespace redlease::testing_support
