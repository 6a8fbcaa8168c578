// Tests that a busy Client starts at most five kinds of thread, and gives each thread a name.
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <thread>

#include "framework/clients/event_loop.hpp"
#include "framework/servers/tls_redis_server.hpp"
#include "framework/test_kit.hpp"
#include "redlease/metrics.hpp"

namespace redlease::thread_names_test {
namespace {

using namespace std::chrono_literals;

// Adds the names of all threads of this process to `names`. A new thread has its creator's name until it has named
// itself, so even a thread of the library may appear under the name of a thread of the test.
void add_thread_names(std::set<std::string>& names) {
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    if (std::ifstream(task.path() / "comm") >> name) names.insert(name);
  }
}

// Counts the threads whose names do not begin with "redlease-".
std::ptrdiff_t other_threads() {
  std::ptrdiff_t count = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    if (std::ifstream(task.path() / "comm") >> name && !name.starts_with("redlease-")) ++count;
  }
  return count;
}

TEST(ThreadNames, BusyClientHasAtMostFiveKindsOfThread) {
  const testing_support::TlsRedisServer server;
  // A sanitizer may start a thread of its own along with the program's first one. That must happen before we count.
  std::thread([] {}).join();
  const std::ptrdiff_t of_the_test = other_threads();
  std::set<std::string> names;
  add_thread_names(names);
  std::set<std::string> allowed = names;
  allowed.insert({"redlease-io", "redlease-renew", "redlease-async", "redlease-notify", "redlease-helper"});

  ClientOptions options = server.options();
  options.tls.server_name = "127.0.0.1";
  options.credentials = [](const Endpoint&) { return Credentials{.valid_for = 1s}; };
  const auto metrics = std::make_shared<Metrics>();
  options.observer = metrics;
  const Client client("rediss://localhost:" + std::to_string(server.port()), options);
  testing_support::AsyncCaller caller(client);
  std::atomic<bool> lost{false};
  const LeaseGuard renewed(client, "renewed", {.ttl = 3s, .wait = 1min});
  const LeaseGuard expiring(client, "expiring",
                            {.wait = 1min, .max_hold = 1s, .on_lost = [&](LossCause) { lost = true; }});
  caller.leases->try_acquire("renewed", {.wait = 1h}, [](AsyncResult) {});
  const auto keep_busy = [&] {
    [[maybe_unused]] const AsyncResult result = caller.acquire(OwnerToken::generate().str(), {.wait = 1min});
    add_thread_names(names);
    return lost && metrics->snapshot().renewed > 0;
  };
  EXPECT_TRUE(eventually(keep_busy, 60s));

  for (const std::string& name : names) EXPECT_TRUE(allowed.contains(name)) << name;
  for (const char* name : {"redlease-renew", "redlease-async", "redlease-notify", "redlease-helper"})
    EXPECT_TRUE(names.contains(name)) << name << " never ran, so the Client was not busy";
  EXPECT_TRUE(eventually([&] { return other_threads() <= of_the_test; })) << "a thread of the library has no name";
}

}  // namespace
}  // namespace redlease::thread_names_test
