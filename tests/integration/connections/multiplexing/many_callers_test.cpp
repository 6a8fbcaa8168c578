// Tests that the callers of a Client share a few connections and threads, and that the timeout or stop of one caller
// does not harm the others.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <set>
#include <sstream>
#include <thread>
#include <vector>

#include "framework/failure_text.hpp"
#include "framework/fixtures/leases.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/servers/client_list.hpp"
#include "framework/servers/topology.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"

namespace redlease::testing_support::multiplexing {

constexpr std::size_t many_threads = sanitized ? 100 : 1'000;
constexpr Millis timeout = 2min;
const LeaseOptions long_lease{.ttl = 10min, .wait = timeout, .op_timeout = 1min};
const LeaseOptions renewed_lease{.ttl = 9s, .wait = timeout, .op_timeout = 3s};

std::string job(std::size_t index) { return fmt::format("job:{}", index); }

// Starts `count` threads that each call `work` with their index. Returns when all of them are running.
std::vector<std::jthread> start_threads(std::size_t count, const std::function<void(std::size_t)>& work) {
  std::atomic<std::size_t> started{0};
  std::vector<std::jthread> threads;
  threads.reserve(count);
  for (std::size_t i = 0; i < count; ++i) {
    threads.emplace_back([&started, work, i] {
      ++started;
      work(i);
    });
  }
  while (started < count) std::this_thread::sleep_for(1ms);
  return threads;
}

void expect_grant_and_release(BasicAcquireResult<Lease> result) {
  if (result.outcome() != AcquireOutcome::acquired) FAIL() << failure_of(std::move(result));
  EXPECT_EQ(result->release(), ReleaseOutcome::released);
}

bool await_renewal(const LeaseGuard& guard) {
  const Deadline before = guard.deadline();
  return eventually([&] { return !guard.held() || guard.deadline() > before; }, timeout) && guard.held();
}

// Returns the library's connections whose line in CLIENT LIST contains `field`, each as the server's port and the
// connection's ID. Only TCP connections count, because the test's own connections use Unix sockets.
std::set<std::string> connections(const std::vector<RedisServer*>& servers, const std::string& field = "") {
  std::set<std::string> found;
  for (const RedisServer* server : servers) {
    std::istringstream lines(RawClient(server->unix_url()).command({"CLIENT", "LIST"}).text);
    for (std::string line; std::getline(lines, line);) {
      if (line.find(" addr=127.") == line.npos || is_of_sentinel(line) || line.find(field) == line.npos) continue;
      found.insert(fmt::format("{} {}", server->port(), line.substr(0, line.find(' '))));
    }
  }
  return found;
}

// Returns the names of the library's threads, except for those that run callbacks, host name lookups and the
// credentials provider.
std::vector<std::string> library_threads() {
  const std::set<std::string> exempt{"redlease-notify", "redlease-helper"};
  std::vector<std::string> names;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::ifstream(task.path() / "comm") >> name;
    if (name.starts_with("redlease-") && !exempt.contains(name)) names.push_back(name);
  }
  return names;
}

class Multiplexing : public TopologyTest {
 protected:
  void expect_few_connections_and_threads() {
    std::vector<RedisServer*> all = servers_;
    for (std::size_t i = 0; group_ && i < 3; ++i) all.push_back(&group_->sentinel(i));
    for (RedisServer* server : all) EXPECT_LE(connections({server}).size(), 4U) << server->url();
    EXPECT_FALSE(connections(servers_).empty());
    const auto threads = library_threads();
    EXPECT_LE(threads.size(), 3U) << ::testing::PrintToString(threads);
    EXPECT_FALSE(threads.empty());
  }

  bool await_subscription() {
    return eventually([&] { return !connections(servers_, " flags=P").empty(); }, timeout);
  }

  // Pauses the servers and runs `abandon_call`, which must start a call and give it up. Other callers send requests
  // before and after it. Expects that they all succeed, and that no shared connection is closed.
  // If a busy machine makes all this take `stalled_after` or longer, a connection may be closed.
  void expect_no_harm_from(const std::function<void()>& abandon_call, Millis stalled_after = timeout) {
    constexpr std::size_t callers = 8;
    const auto cycle = [&](std::size_t i) { expect_grant_and_release(client_.try_acquire<Lease>(job(i), long_lease)); };
    for (std::size_t i = 0; i < 2 * callers; ++i) cycle(i);
    const auto before = connections(servers_, " cmd=eval");
    ASSERT_FALSE(before.empty());
    const Deadline paused_at = LeaseClock::now();
    {
      for (RedisServer* server : servers_) server->pause();
      const auto earlier = start_threads(callers, cycle);
      abandon_call();
      const auto later = start_threads(callers, [&](std::size_t i) { cycle(callers + i); });
      for (RedisServer* server : servers_) server->resume();
    }
    if (LeaseClock::now() - paused_at >= stalled_after) return;
    // Ask the servers whether a connection was closed, because retries would hide that from the callers.
    EXPECT_TRUE(std::ranges::includes(connections(servers_), before)) << "a shared connection was closed";
  }

  Client client_{url_, {.quarantine = 0ms}};
};

TEST_P(Multiplexing, ThousandCallersShareFourConnectionsAndThreeThreads) {
  const LeaseGuard guard(client_, "guarded", renewed_lease);
  std::atomic<bool> started{false}, done{false};
  std::atomic<std::size_t> cycles{0};
  const auto callers = start_threads(many_threads, [&](std::size_t i) {
    started.wait(false);
    for (; !done; ++cycles) expect_grant_and_release(client_.try_acquire<Lease>(job(i), long_lease));
  });
  EXPECT_TRUE(await_renewal(guard));
  started = true;
  started.notify_all();
  EXPECT_TRUE(eventually([&] { return cycles >= 2 * many_threads; }, timeout));
  expect_few_connections_and_threads();
  done = true;
}

TEST_P(Multiplexing, ThousandWaitersShareFourConnectionsAndThreeThreads) {
  constexpr std::size_t names = many_threads / 10;
  std::vector<OwnerToken> tokens;
  {  // This Client is destroyed with the block, so that its connections and threads are not counted below.
    Client holder(url_, {.quarantine = 0ms});
    for (std::size_t i = 0; i < names; ++i) {
      Lease lease = holder.try_acquire<Lease>(job(i), long_lease).lease().value();
      tokens.push_back(lease.token());
      lease.abandon();
    }
  }
  const auto waiters = start_threads(many_threads, [&](std::size_t i) {
    expect_grant_and_release(client_.try_acquire<Lease>(job(i % names), long_lease));
  });
  EXPECT_TRUE(await_subscription());
  const LeaseGuard guard(client_, "guarded", renewed_lease);
  EXPECT_TRUE(await_renewal(guard));
  expect_few_connections_and_threads();
  for (std::size_t i = 0; i < names; ++i) {
    Lease lease = client_.adopt(job(i), tokens[i], long_lease);
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
    EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  }
}

TEST_P(Multiplexing, TimeoutOfOneCallerHarmsNoOther) {
  const auto time_out = [&] {
    for (int i = 0; i < 10; ++i) {
      EXPECT_NE(outcome_of(client_.try_acquire<Lease>(fresh_key(), {.op_timeout = 1ms})), AcquireOutcome::acquired);
    }
  };
  // After a timeout, the library rightly replaces a connection that has been silent for 50 ms.
  expect_no_harm_from(time_out, /*stalled_after=*/50ms);
}

TEST_P(Multiplexing, StopOfOneCallerHarmsNoOther) {
  expect_no_harm_from([&] {
    const std::jthread stopped([&](const std::stop_token& stop) {
      EXPECT_NE(outcome_of(client_.try_acquire<Lease>("stopped", long_lease, stop)), AcquireOutcome::acquired);
    });
    std::this_thread::sleep_for(20ms);
  });
}

// The test makes four grants per waiter. If the next holder were chosen at random, about one waiter in fifty would get
// none.
TEST_P(Multiplexing, AllWaitersOfSeveralClientsAreServed) {
  constexpr std::size_t count = sanitized ? 100 : 200;
  std::deque<Client> clients;
  for (int i = 0; i < 4; ++i) clients.emplace_back(url_, ClientOptions{.quarantine = 0ms});
  auto first = client_.try_acquire<Lease>("contended", long_lease).lease();
  std::atomic<std::size_t> grants{0};
  std::vector<int> turns(count);
  auto waiters = start_threads(count, [&](std::size_t i) {
    for (;; ++turns[i]) {
      auto result = clients[i % clients.size()].try_acquire<Lease>("contended", long_lease);
      ASSERT_EQ(result.outcome(), AcquireOutcome::acquired) << failure_of(std::move(result));
      if (++grants > 4 * count) return;
      std::this_thread::sleep_for(2ms);
    }
  });
  first.reset();
  waiters.clear();
  EXPECT_EQ(std::ranges::count(turns, 0), 0);
}

INSTANTIATE_TEST_SUITE_P(Topology, Multiplexing, all_topologies(), [](const auto& test) { return test.param; });

TEST(SharedConnection, SurvivesAValueThatIsTooLargeForTheServer) {
  RedisServer server({"client-query-buffer-limit 1mb"});
  Client client(server.url(), {.call_timeout = timeout});
  expect_grant_and_release(client.try_acquire<Lease>("job", {.ttl = 10min, .op_timeout = 1min}));
  const auto before = connections({&server});
  EXPECT_FALSE(fenced_set(client, "report", std::string(4'000'000, '.'), FencingToken{1}).has_value());
  EXPECT_EQ(connections({&server}), before);
}

}  // namespace redlease::testing_support::multiplexing
