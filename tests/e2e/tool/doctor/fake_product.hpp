#pragma once
// Provides a fake server, with which the tests imitate other Redis-like products and wrong clocks.
#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "framework/servers/scripted_server.hpp"

namespace redlease::inline v0 {

inline std::int64_t wall_micros() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::microseconds>(now).count();
}

/// Answers INFO with `info` and EVAL with `scripts`, and also answers TIME and CONFIG GET active-replica. All other
/// commands get an error.
class FakeProduct {
 public:
  explicit FakeProduct(std::string info, std::string scripts = "-ERR no such thing here\r\n")
      : info_(std::move(info)), scripts_(std::move(scripts)) {}
  std::string url() const { return server_.url(); }

  std::atomic<std::int64_t> offset{0};  ///< how far its clock is ahead, in microseconds
  std::atomic<double> rate{1};          ///< how fast its clock runs, relative to real time

 private:
  std::string reply(const ScriptedServer::Command& command) const {
    if (command[0] == "INFO") return bulk_string(info_);
    if (command[0] == "EVAL") return scripts_;
    if (command[0] == "TIME") {
      const auto since = static_cast<double>(wall_micros() - begun_);
      const auto now = begun_ + static_cast<std::int64_t>(since * rate) + offset;
      return "*2\r\n" + bulk_string(std::to_string(now / 1'000'000)) + bulk_string(std::to_string(now % 1'000'000));
    }
    if (command[0] == "CONFIG" && command[2] == "active-replica")
      return "*2\r\n" + bulk_string("active-replica") + bulk_string("yes");
    return "-ERR no such thing here\r\n";
  }

  const std::string info_, scripts_;
  const std::int64_t begun_{wall_micros()};
  ScriptedServer server_{[this](const ScriptedServer::Command& command) { return reply(command); }};
};

inline const std::string healthy_info = "redis_mode:standalone\r\nrole:master\r\nmaxmemory:0\r\n";

}  // namespace redlease::inline v0
