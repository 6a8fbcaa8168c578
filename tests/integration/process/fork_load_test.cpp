// Tests fork() while the parent's threads are in the middle of calls, and may hold any of the library's locks. These
// tests have their own file because they are left out with AddressSanitizer, whose malloc may stay locked in the child.
#include <gtest/gtest.h>
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "framework/process/in_child.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/servers/tls_redis_server.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {
namespace {

TEST(ForkUnderLoad, NoChildHangsAndNoThreadOfTheParentNotices) {
  RedisServer server;
  Client shared(server.unix_url());
  Client memory("memory:");
  std::atomic<bool> stop{false};
  std::atomic<int> cycles{0};
  std::atomic<int> failures{0};
  const auto load = [&](Client& on, int i) {
    const LeaseKey key("load:" + std::to_string(i));
    while (!stop) {
      auto lease = on.try_acquire<Lease>(key, long_lease).lease();
      if (!lease || lease->renew() != RenewOutcome::renewed || lease->release() != ReleaseOutcome::released) {
        ++failures;
      }
      ++cycles;
    }
  };
  {
    std::vector<std::jthread> threads;
    for (int i = 0; i < 6; ++i) threads.emplace_back([&, i] { load(i < 4 ? shared : memory, i); });
    for (int round = 0; round < 60; ++round) {
      const int seen = cycles;
      expect_success_in_child(
          [&] {
            const std::string own = "childs:" + std::to_string(round);
            for (Client* one : {&shared, &memory}) {
              Lease lease = acquire(*one, own);
              require(lease.renew() == RenewOutcome::renewed, "renew: " + lease.last_error().detail);
              require(lease.release() == ReleaseOutcome::released, "release: " + lease.last_error().detail);
            }
          },
          Millis(30'000));
      if (eventually([&] { return cycles > seen; }, Millis(30'000))) continue;
      ADD_FAILURE() << "the parent's threads stand still";
      break;
    }
    stop = true;
  }
  EXPECT_EQ(failures, 0);
  RawClient raw(server.unix_url());
  EXPECT_TRUE(raw.keys("load:?").empty());
}

// ThreadSanitizer does not let a child start threads if its parent had several threads at the fork.
#ifndef REDLEASE_THREAD_SANITIZED
// While this flag is set, each fork takes 20 ms, as it does in a process that uses much memory. Our fork handler is
// registered before the library's, so it runs after it, while the library keeps other threads out of OpenSSL.
std::atomic<bool> forks_are_slow{false};
[[gnu::constructor(101)]] void slow_down_forks() {
  const auto before_fork = [] {
    if (forks_are_slow) std::this_thread::sleep_for(Millis(20));
  };
  ::pthread_atfork(before_fork, nullptr, nullptr);
}

TEST(ForkUnderLoad, CallsOverTlsGetTheirTurnBetweenTwoForks) {
  const testing_support::TlsRedisServer server;
  ClientOptions options = server.options();
  options.call_timeout = Millis(60'000);
  const Client client(server.url(), options);
  ASSERT_TRUE(client.ping().has_value());

  std::vector<pid_t> children;
  std::atomic<int> forks{0};
  forks_are_slow = true;
  std::jthread forker([&](const std::stop_token& stop) {
    for (; !stop.stop_requested() && forks < 500; ++forks) {
      children.push_back(::fork());
      if (children.back() == 0) ::_exit(0);
    }
  });
  EXPECT_TRUE(eventually([&] { return forks > 0; }));
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(client.ping().has_value());
  forker = {};
  forks_are_slow = false;
  for (const pid_t child : children) EXPECT_EQ(::waitpid(child, nullptr, 0), child);
  EXPECT_LT(forks, 100) << "each call needs only a few turns";
}

TEST(ForkUnderLoad, ChildUsesTlsAlthoughItsParentWasConnecting) {
  const testing_support::TlsRedisServer server;
  const TempDir dir;
  ClientOptions changing;
  changing.tls.ca_file = dir.path() + "/bundle";
  for (int i = 0; i < 10; ++i) {
    std::ofstream(changing.tls.ca_file, std::ios::app) << std::ifstream(server.options().tls.ca_file).rdbuf();
  }
  std::atomic<int> connections{0};
  const std::jthread connecting([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      // Changing the CA file makes the library parse it again for the next connection.
      std::ofstream(changing.tls.ca_file, std::ios::app) << '\n';
      const Client client(server.url(), changing);
      EXPECT_EQ(testing_support::outcome_of(client.try_acquire<Lease>("parents", long_lease)),
                AcquireOutcome::acquired);
      ++connections;
    }
  });
  ASSERT_TRUE(eventually([&] { return connections > 0; }, Millis(30'000)));
  for (int round = 0; round < 60 && !HasFailure(); ++round) {
    expect_success_in_child([&] { (void)acquire(Client(server.url(), server.options()), "childs"); }, Millis(30'000));
  }
}
#endif

}  // namespace
}  // namespace redlease::inline v0
