// Tests that hand-overs stay prompt when an outage has broken the waiters' subscriptions, or the server refuses to
// publish.
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "framework/outcome.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::hand_over_test {
using namespace std::chrono_literals;
using testing_support::outcome_of;

// With this ttl, a waiter sends a heartbeat every 5 s. If it misses a notification, it may sleep for that long.
const LeaseOptions waiting{.ttl = 30s, .wait = 60s};

bool await_waiters(Client& client, std::size_t count) {
  return eventually(
      [&] {
        const auto info = client.inspect("job");
        return info.has_value() && info.value().waiters == count;
      },
      20s);
}

TEST(HandOver, WaitersSubscribeAgainAtTheFirstReplyAfterAnOutage) {
  RedisServer server({"appendonly yes"});
  Client client(server.url());
  std::vector<std::jthread> waiters;
  LeaseGuard holder(client, "job", {.ttl = 5min});
  for (int i = 0; i < 30; ++i) {
    waiters.emplace_back(
        [&] { EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", waiting)), AcquireOutcome::acquired); });
  }
  ASSERT_TRUE(await_waiters(client, 30));
  server.shut_down();
  // Keep the server down for longer than a heartbeat. The waiters then fall back to polling, and would normally try to
  // subscribe again only every 30 s.
  std::this_thread::sleep_for(6s);
  server.restart_with_data();
  RawClient raw(server.url());
  EXPECT_TRUE(eventually([&] { return raw.command({"PUBSUB", "CHANNELS"}).elements.size() == waiters.size(); }, 15s));
  const Stopwatch watch;
  holder.release();
  waiters.clear();
  EXPECT_LE(watch.elapsed(), 100ms);
}

TEST(HandOver, EveryWaiterPollsIfScriptsMayNotPublish) {
  RedisServer server({"user default on nopass ~* &* +@all -publish"});
  Client client(server.url());
  std::atomic<Deadline> released;
  std::atomic<std::size_t> served{0};
  std::vector<std::jthread> waiters;
  LeaseGuard holder(client, "job", waiting);
  for (std::size_t position = 0; position < 6; ++position) {
    waiters.emplace_back([&, position] {
      const LeaseGuard guard(client, "job", waiting);
      EXPECT_LE(LeaseClock::now() - released.load(), 1s);
      EXPECT_EQ(served++, position);
      released = LeaseClock::now();
    });
    ASSERT_TRUE(await_waiters(client, position + 1));
  }
  released = LeaseClock::now();
}

TEST(HandOver, ErrorSaysWhenTheWaitingProcessIsTheHolder) {
  RedisServer server;
  Client client(server.url()), other(server.url());
  const auto error_of_wait = [&](const LeaseKey& key) -> std::string {
    try {
      const LeaseGuard guard(other, key, {.wait = 1ms});
      return "acquired";
    } catch (const AcquireError& error) {
      return error.what();
    }
  };
  const LeaseGuard holder(client, "ours", {.label = "outer scope"});
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "this process", error_of_wait("ours"));
  // The library cannot tell whether the caller or another thread has the guard, so it must not accuse the caller.
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "another thread", error_of_wait("ours"));
  EXPECT_PRED_FORMAT2(::testing::IsNotSubstring, "reentrant", error_of_wait("ours"));
  RawClient(server.url()).command({"SET", "theirs", "token"});
  EXPECT_PRED_FORMAT2(::testing::IsNotSubstring, "this process", error_of_wait("theirs"));
}

}  // namespace redlease::hand_over_test
