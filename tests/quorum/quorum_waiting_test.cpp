// Waiting for a lease of a quorum.
#include <gtest/gtest.h>

#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "quorum_calls.hpp"
#include "support/children.hpp"
#include "support/in_time.hpp"
#include "support/shared_page.hpp"

namespace redlease::inline v0 {
namespace {

constexpr int waiters = 8;
constexpr int turns = 7;
constexpr Millis hold{5};

// Between a release and the next grant, in shared memory.
class Gaps {
 public:
  void acquired() {
    const std::int64_t released = page_.counter(0);
    if (released == 0) return;
    const std::int64_t place = page_.counter(1)++;
    page_.counter(2 + static_cast<std::size_t>(place)) = now() - released;
  }
  void releases() { page_.counter(0) = now(); }
  std::int64_t count() { return page_.counter(1); }
  Millis middle() {
    std::vector<std::int64_t> all;
    for (std::int64_t i = 0; i < count(); ++i) all.push_back(page_.counter(2 + static_cast<std::size_t>(i)));
    return std::chrono::duration_cast<Millis>(LeaseClock::duration(median(all)));
  }
  SharedPage& page() { return page_; }

 private:
  static std::int64_t now() { return LeaseClock::now().time_since_epoch().count(); }
  SharedPage page_;
};

void take_turns(Client& client, Gaps& gaps) {
  for (int i = 0; i < turns; ++i) {
    AcquireResult result = client.acquire("turn", {.ttl = Millis(30'000), .wait = Millis(30'000)});
    if (result.outcome() != AcquireOutcome::acquired) throw std::runtime_error(failure_of(std::move(result)));
    const auto lease = std::move(result).lease();
    gaps.acquired();
    gaps.page().enter();
    std::this_thread::sleep_for(hold);
    gaps.page().leave();
    gaps.releases();
  }
}

class QuorumWaiting : public ::testing::Test {
 protected:
  void expect_turns(const std::string& among) {
    EXPECT_EQ(gaps.page().entries(), static_cast<std::uint64_t>(waiters * turns));
    EXPECT_EQ(gaps.page().violations(), 0U);
    ASSERT_EQ(gaps.count(), waiters * turns - 1);
    std::cout << "hand-off among " << among << ", p50: " << gaps.middle().count() << " ms\n";
    RecordProperty("hand_off_ms", static_cast<int>(gaps.middle().count()));
    EXPECT_IN_TIME(gaps.middle(), Millis(75));
    expect_nothing_left();
  }

  // No lease, nothing that never expires, and nobody subscribed.
  void expect_nothing_left() {
    for (std::size_t i = 0; i < servers.size(); ++i) {
      RawClient raw(servers[i].unix_url());
      EXPECT_TRUE(eventually([&] { return !raw.exists("turn"); }));
      for (const std::string& key : raw.keys()) EXPECT_GT(raw.pttl(key), 0) << key;
      EXPECT_TRUE(eventually([&] { return raw.command({"PUBSUB", "CHANNELS"}).elements.empty(); }));
    }
  }

  QuorumServers servers;
  Gaps gaps;
};

TEST_F(QuorumWaiting, ProcessesAllGetTheirTurns) {
  const auto statuses = run_children(waiters, [&](int) {
    Client client(servers.url(), without_quarantine());
    take_turns(client, gaps);
  });
  EXPECT_EQ(statuses, std::vector<int>(waiters, 0));
  expect_turns("processes");
}

TEST_F(QuorumWaiting, ThreadsAllGetTheirTurns) {
  Client client(servers.url(), without_quarantine());
  std::atomic<int> failures{0};
  {
    std::vector<std::jthread> threads;
    for (int i = 0; i < waiters; ++i) {
      threads.emplace_back([&] {
        try {
          take_turns(client, gaps);
        } catch (const std::runtime_error& e) {
          std::cerr << e.what() << '\n';
          ++failures;
        }
      });
    }
  }
  EXPECT_EQ(failures, 0);
  // A release that a slow server did not answer is repeated 1.1 s later, with the next request.
  EXPECT_TRUE(eventually([&] { return client.ping().has_value() && servers.holding("turn", "") == servers.size(); }));
  expect_turns("threads");
}

TEST_F(QuorumWaiting, AWaiterIsWokenByTheRelease) {
  Client client(servers.url(), without_quarantine());
  std::vector<LeaseClock::duration> gaps_of_one;
  for (int i = 0; i < 7; ++i) {
    auto lease = client.try_acquire("turn").lease();
    ASSERT_TRUE(lease);
    std::atomic<Deadline> acquired{};
    std::jthread waiter([&] {
      const auto next = client.acquire("turn", {.wait = Millis(10'000)}).lease();
      acquired = next ? LeaseClock::now() : Deadline::max();
    });
    std::this_thread::sleep_for(Millis(900));  // by now it would ask every 250 ms
    const Deadline released = LeaseClock::now();
    EXPECT_EQ(lease->release(), ReleaseOutcome::released);
    waiter.join();
    gaps_of_one.push_back(acquired.load() - released);
  }
  EXPECT_IN_TIME(median(gaps_of_one), Millis(75));
  expect_nothing_left();
}

TEST_F(QuorumWaiting, AStopEndsTheWait) {
  Client client(servers.url(), without_quarantine());
  const auto lease = client.try_acquire("turn").lease();
  ASSERT_TRUE(lease);
  for (const bool one_is_hung : {false, true}) {
    if (one_is_hung) servers[2].pause();
    std::stop_source stop;
    std::string failure;
    std::jthread waiter([&] { failure = failure_of(client.acquire("turn", {.wait = forever}, stop.get_token())); });
    std::this_thread::sleep_for(Millis(400));
    EXPECT_IN_TIME(fair_time([&] {
                     stop.request_stop();
                     waiter.join();
                   }),
                   Millis(50));
    // If the stop comes while a request is on its way, its outcome is unknown.
    EXPECT_TRUE(failure.starts_with("unknown") || failure.find("a stop was requested") != std::string::npos) << failure;
    if (one_is_hung) servers[2].resume();
  }
}

// What a waiter gets at a minority and gives back at once is no release of the lease.
TEST_F(QuorumWaiting, WaitersDoNotWakeEachOtherWhileTheLeaseIsHeld) {
  Client client(servers.url(), without_quarantine());
  auto lease = client.try_acquire("turn", {.ttl = Millis(60'000)}).lease();
  ASSERT_TRUE(lease);
  ASSERT_TRUE(servers.renew_until_all_hold(*lease));
  for (const std::size_t i : {0U, 1U}) RawClient(servers[i].unix_url()).flushall();
  for (const bool one_is_hung : {false, true}) {
    if (one_is_hung) servers[2].pause();
    std::stop_source stop;
    std::vector<std::jthread> threads;
    for (int i = 0; i < waiters; ++i) {
      threads.emplace_back([&] { (void)client.acquire("turn", {.wait = forever}, stop.get_token()); });
    }
    std::this_thread::sleep_for(Millis(2'000));
    RawClient raw(servers[4].unix_url());
    const auto commands = [&] { return std::stoll(raw.info("total_commands_processed")); };
    const long long before = commands();
    std::this_thread::sleep_for(Millis(1'000));
    const long long asked = commands() - before;
    stop.request_stop();
    threads.clear();
    std::cout << waiters << " waiters caused " << asked << " commands in a second\n";
    // Each asks about 5 times a second, and a request takes a few commands. While the hung server could make up a
    // majority, each asks up to 6 times in a row.
    EXPECT_LT(asked, waiters * 5 * 12 * (one_is_hung ? 6 : 1));
    if (one_is_hung) servers[2].resume();
  }
}

}  // namespace
}  // namespace redlease::inline v0
