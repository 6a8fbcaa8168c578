// Tests acquires that wait for a busy lease at a quorum.
#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <thread>
#include <vector>

#include "framework/failure_text.hpp"
#include "framework/process/children.hpp"
#include "framework/process/shared_page.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/client.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease::inline v0 {
namespace {

constexpr int waiters = 8;
constexpr int turns = 7;
constexpr std::uint64_t all_turns = std::uint64_t{waiters} * turns;
constexpr Millis hold{5};

class QuorumWaiting : public ::testing::Test {
 protected:
  void take_turns(Client& client) {
    for (int i = 0; i < turns; ++i) {
      const LeaseGuard guard(client, "turn", {.ttl = Millis(60'000), .wait = Millis(30'000), .op_timeout = op_timeout});
      page.enter();
      std::this_thread::sleep_for(hold);
      page.leave();
    }
  }

  // Waits until all turns have been taken and no server has the key. A release returns once a majority has confirmed
  // it, and the Client retries it at the other servers, so the Client must live until then.
  //
  // The servers are usually free at once. But a delayed renewal can restore the key for up to one op_timeout, and only
  // the release after that time is final. Our limit is far below the ttl, so a key that nobody removes fails the test.
  bool finish_releases() {
    const auto all_are_done = [&] { return page.entries() == all_turns; };
    const auto all_are_free = [&] { return servers.holding("turn", "") == servers.size(); };
    return eventually(all_are_done, Millis(60'000)) && eventually(all_are_free, op_timeout + Millis(5'000));
  }

  void expect_turns() {
    EXPECT_EQ(page.entries(), all_turns);
    EXPECT_EQ(page.violations(), 0U);
    expect_nothing_left();
  }

  // Checks that no server has the lease's key, a key without an expiry, or a subscriber.
  void expect_nothing_left() {
    for (std::size_t i = 0; i < servers.size(); ++i) {
      RawClient raw(servers[i].unix_url());
      EXPECT_TRUE(eventually([&] { return !raw.exists("turn"); }));
      for (const std::string& key : raw.keys()) EXPECT_GT(raw.pttl(key), 0) << key;
      EXPECT_TRUE(eventually([&] { return raw.command({"PUBSUB", "CHANNELS"}).elements.empty(); }));
    }
  }

  static constexpr Millis op_timeout{10'000};
  QuorumServers servers;
  SharedPage page;
};

TEST_F(QuorumWaiting, ProcessesAllGetTheirTurns) {
  const auto statuses = run_children(waiters, [&](int) {
    Client client(servers.url(), without_quarantine());
    take_turns(client);
    (void)finish_releases();  // the parent checks the servers
  });
  EXPECT_EQ(statuses, std::vector<int>(waiters, 0));
  expect_turns();
}

TEST_F(QuorumWaiting, ThreadsAllGetTheirTurns) {
  Client client(servers.url(), without_quarantine());
  std::vector<std::jthread> threads;
  for (int i = 0; i < waiters; ++i) threads.emplace_back([&] { EXPECT_NO_THROW(take_turns(client)); });
  threads.clear();
  EXPECT_TRUE(finish_releases());
  expect_turns();
}

TEST_F(QuorumWaiting, AWaiterIsWokenByTheRelease) {
  Client client(servers.url(), without_quarantine());
  for (int i = 0; i < 7; ++i) {
    auto lease = client.try_acquire<Lease>("turn").lease();
    ASSERT_TRUE(lease);
    std::atomic<Deadline> acquired{};
    std::jthread waiter([&] {
      const auto next = client.try_acquire<Lease>("turn", {.wait = Millis(10'000)}).lease();
      acquired = next ? LeaseClock::now() : Deadline::max();
    });
    // After this long, the waiter polls only every 250 ms, so a prompt grant shows that the release has woken it.
    std::this_thread::sleep_for(Millis(900));
    const Deadline released = LeaseClock::now();
    EXPECT_EQ(lease->release(), ReleaseOutcome::released);
    waiter.join();
    EXPECT_LE(acquired.load() - released, Millis(20));
  }
  expect_nothing_left();
}

TEST_F(QuorumWaiting, AStopEndsTheWait) {
  Client client(servers.url(), without_quarantine());
  const auto lease = client.try_acquire<Lease>("turn").lease();
  ASSERT_TRUE(lease);
  for (const bool one_is_hung : {false, true}) {
    if (one_is_hung) servers[2].pause();
    std::stop_source stop;
    std::string failure;
    std::jthread waiter(
        [&] { failure = failure_of(client.try_acquire<Lease>("turn", {.wait = forever}, stop.get_token())); });
    std::this_thread::sleep_for(Millis(400));
    const Stopwatch watch;
    stop.request_stop();
    waiter.join();
    EXPECT_LE(watch.elapsed_ms(), Millis(50));
    // If the stop comes while a request is in flight, the acquire's outcome is unknown.
    EXPECT_TRUE(failure.starts_with("unknown") || failure.find("a stop was requested") != std::string::npos) << failure;
    if (one_is_hung) servers[2].resume();
  }
}

// The growing delay makes the stop arrive in each phase of a wait: while it connects, has requests in flight,
// subscribes and sleeps.
TEST_F(QuorumWaiting, AStopIsNotBlamedOnHealthyServers) {
  const LeaseGuard holder(Client(servers.url(), without_quarantine()), "turn");
  std::deque<FaultProxy> proxies;
  std::vector<std::string> urls;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    proxies.emplace_back(servers[i].unix_url()).delay(Millis(3 + i));
    urls.push_back(proxies.back().url());
  }
  for (Millis delay{1}; delay < Millis(100); delay += Millis(3)) {
    const Client client(quorum_url(urls), without_quarantine());
    std::stop_source stop;
    const std::jthread stopper([&] {
      std::this_thread::sleep_for(delay);
      stop.request_stop();
    });
    const std::string failure = failure_of(client.try_acquire<Lease>("turn", {.wait = forever}, stop.get_token()));
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "a stop was requested", failure);
    EXPECT_PRED_FORMAT2(::testing::IsNotSubstring, "did not reply", failure);
  }
}

// Two servers have lost the holder's key, so they grant each request of a waiter. The waiter gets no majority and
// releases these keys again. That release must not wake waiters, or they would keep sending requests.
TEST_F(QuorumWaiting, WaitersDoNotWakeEachOtherWhileTheLeaseIsHeld) {
  Client client(servers.url(), without_quarantine());
  auto lease = client.try_acquire<Lease>("turn", {.ttl = Millis(60'000)}).lease();
  ASSERT_TRUE(lease);
  ASSERT_TRUE(servers.renew_until_all_hold(*lease));
  for (const std::size_t i : {0U, 1U}) RawClient(servers[i].unix_url()).flushall();
  for (const bool one_is_hung : {false, true}) {
    if (one_is_hung) servers[2].pause();
    std::stop_source stop;
    std::vector<std::jthread> threads;
    for (int i = 0; i < waiters; ++i) {
      threads.emplace_back([&] { (void)client.try_acquire<Lease>("turn", {.wait = forever}, stop.get_token()); });
    }
    std::this_thread::sleep_for(Millis(2'000));
    RawClient raw(servers[4].unix_url());
    const auto commands = [&] { return std::stoll(raw.info("total_commands_processed")); };
    const long long before = commands();
    std::this_thread::sleep_for(Millis(1'000));
    const long long asked = commands() - before;
    stop.request_stop();
    threads.clear();
    // The limit allows each waiter 5 requests a second, of 12 commands each. If a hung server could complete a
    // majority, a waiter repeats each request up to 6 times.
    EXPECT_LT(asked, waiters * 5 * 12 * (one_is_hung ? 6 : 1));
    if (one_is_hung) servers[2].resume();
  }
}

}  // namespace
}  // namespace redlease::inline v0
