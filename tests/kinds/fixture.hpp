#pragma once
// Each kind of backend, in virtual time.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>

#include "redlease/redlease.hpp"
#include "sim/server/deployment.hpp"
#include "support/outcome.hpp"

namespace redlease::kinds_test {

using namespace std::chrono_literals;
using std::this_thread::sleep_for;

struct BackendUnderTest {
  explicit BackendUnderTest(const std::string& kind)
      : servers({.topology = topology_of(kind), .subnet = next_subnet()}),
        url(kind == "memory" ? "memory:kinds"
                             : fmt::format("{}{}", kind == "quorum" ? "quorum:" : "", fmt::join(servers.urls(), ","))) {
  }

  static std::string next_subnet() {
    static int count = 0;
    ++count;
    return fmt::format("10.{}.{}.", 7 + count / 256, count % 256);
  }
  static sim::Topology topology_of(const std::string& kind) {
    if (kind == "sentinel") return sim::Topology::sentinel;
    if (kind == "cluster") return sim::Topology::cluster;
    return kind == "quorum" ? sim::Topology::quorum : sim::Topology::single;
  }

  LeaseInfo info(const LeaseKey& key) {
    sleep_for(10ms);  // for what is sent in the background
    return other.inspect(key).value();
  }
  void break_lease(const LeaseKey& key) { EXPECT_TRUE(other.break_lease(key).value()); }
  /// Returns once the thread has had time to join a queue.
  static std::jthread start(std::function<void()> function) {
    std::jthread thread(std::move(function));
    sleep_for(50ms);
    return thread;
  }

  sim::Deployment servers;
  const std::string url;
  const std::shared_ptr<Metrics> metrics{std::make_shared<Metrics>()};
  Client client{url, {.quarantine = 0ms, .observer = metrics}};
  Client other{url, {.quarantine = 0ms}};
};

struct EachBackend : ::testing::TestWithParam<std::string>, BackendUnderTest {
  EachBackend() : BackendUnderTest(GetParam()) {}
};
struct OneServer : ::testing::Test, BackendUnderTest {
  OneServer() : BackendUnderTest("server") {}
};

inline const auto backends_with_queue = ::testing::Values("memory", "server", "sentinel", "cluster");
inline const auto all_backends = ::testing::Values("memory", "server", "sentinel", "cluster", "quorum");
inline std::string backend_name(const ::testing::TestParamInfo<std::string>& backend) { return backend.param; }

template <class Exception = AcquireError>
Exception thrown_by(const std::function<void()>& function) {
  try {
    function();
  } catch (const Exception& exception) {
    return exception;
  }
  throw std::runtime_error("nothing was thrown");
}

inline ::testing::AssertionResult says(const std::exception& exception, const char* text) {
  return ::testing::IsSubstring("text", "what()", text, exception.what());
}

}  // namespace redlease::kinds_test
