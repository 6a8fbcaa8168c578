// Tests that a program which exits normally has released the leases of all guards that it has destroyed, wherever it
// keeps its Client.
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdint>
#include <string>
#include <vector>

#include "framework/process/in_child.hpp"
#include "framework/servers/tls_redis_server.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease::inline v0 {
namespace {

// Each of these texts tells exiting_program.cpp where to keep its Client and its guard, and how to exit.
const std::vector<std::string> ways_to_end{
    "global Client, return",
    "global Client, exit",
    "global Client, asynchronous, return",
    "global Client, observer, return",
    "static Client, return",
    "leaked Client, return",
    "leaked Client, asynchronous, exit",
    "local Client, return",
    "local Client, exit",
    "global Client, global guard, return",
    "global Client, global guard, awaited, return",
    "global Client, global guard, awaited, own OpenSSL, return",
    "leaked Client, global guard, asynchronous, return",
    "local Client, global guard, own OpenSSL, exit",
};

// Runs exiting_program in each of the ways above, and checks that its lease is free afterwards. A proxy delays all
// requests, so a program that does not wait for its release ends before the release reaches the server.
void expect_no_lease_left(const std::string& scheme, std::uint16_t port, const ClientOptions& options) {
  const auto url_of = [&](std::uint16_t at) { return scheme + "://127.0.0.1:" + std::to_string(at); };
  FaultProxy proxy("redis://127.0.0.1:" + std::to_string(port));
  proxy.on_new({.up = {.delay = Millis(20)}});
  const std::string url = url_of(proxy.port());
  const Client next(url_of(port), options);
  for (const std::string& way : ways_to_end) {
    SCOPED_TRACE(way);
    expect_success_in_child([&] {
      ::execl(REDLEASE_EXITING_PROGRAM, "exiting_program", url.c_str(), options.tls.ca_file.c_str(), way.c_str(),
              nullptr);
      require(false, "exec");
    });
    EXPECT_EQ(testing_support::outcome_of(next.try_acquire<Lease>(way, long_lease)), AcquireOutcome::acquired);
  }
}

TEST(NormalExit, SendsTheReleases) {
  const RedisServer server;
  expect_no_lease_left("redis", server.port(), {});
}

TEST(NormalExit, SendsTheReleasesOverTls) {
  const testing_support::TlsRedisServer server;
  expect_no_lease_left("rediss", server.port(), server.options());
}

}  // namespace
}  // namespace redlease::inline v0
