// Tests that the number of commands which a script runs does not grow with the length of the queue, and what inspect()
// reports about waiters.
#include <algorithm>

#include "framework/servers/script_result.hpp"
#include "framework/servers/scripted_server.hpp"
#include "quick_hand_over.hpp"
#include "redlease/leader.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class QueueCost : public QuickHandOverTest {
 protected:
  QueueCost() {
    listener.command({"SUBSCRIBE", "redlease:notify:listener"});
    hold();
  }
  void fill(std::size_t size) {
    std::vector<std::string> zadd{"ZADD", queue};
    std::int64_t arrival = server_now() - static_cast<std::int64_t>(size);
    for (std::size_t i = static_cast<std::size_t>(raw.command({"ZCARD", queue}).integer); i < size; ++i) {
      zadd.push_back(std::to_string(arrival++));
      zadd.push_back(RawAcquire{.token = "w" + std::to_string(++last), .subscription = "listener"}.member());
    }
    if (zadd.size() > 2) raw.command(zadd);
    raw.command({"PEXPIRE", queue, "3600000"});
  }
  std::vector<std::string> commands_of_a_release(std::size_t size) {
    fill(size);
    const std::string holding = holder();
    Monitor monitor(server.url());
    EXPECT_EQ(release(holding), ReleaseOutcome::released);
    return monitor.script_commands();
  }

  RawClient listener{server.url()};
  int last{0};
};

TEST_F(QueueCost, ReleaseRunsSameCommandsFor2And2000Waiters) {
  const std::vector<std::string> for_two = commands_of_a_release(2);
  const std::vector<std::string> for_many = commands_of_a_release(2'000);
  EXPECT_EQ(for_two, for_many);
  EXPECT_LE(for_two.size(), 9U) << ::testing::PrintToString(for_two);
  EXPECT_EQ(raw.command({"ZCARD", queue}).integer, 1'999) << "each was handed to one";
}

TEST_F(QueueCost, RequestRunsSameCommandsBehind2And2000Waiters) {
  const auto commands = [&](std::size_t size) {
    fill(size);
    TestWaiter late(backend, key, "late");
    late.subscribe();
    Monitor monitor(server.url());
    EXPECT_EQ(reply_as<Queued>(late.ask()).position.ahead, size);
    std::vector<std::string> names = monitor.script_commands();
    // The client may have run a script of its own first, to read the server's clock.
    if (names.at(0) == "TIME") names.erase(names.begin());
    EXPECT_LE(std::erase(names, "PUBLISH"), 1U) << "the probe, once a second";
    late.blocking().leave(generous_timeout());
    return names;
  };
  const auto behind_two = commands(2);
  EXPECT_EQ(behind_two, commands(2'000));
  EXPECT_LE(behind_two.size(), 9U) << ::testing::PrintToString(behind_two);
}

TEST_F(QueueCost, AskingForTheLeaderRunsSameCommandsFor2And200Waiters) {
  const Client follower(server.url(), {.call_timeout = 10s});
  const auto commands = [&](int size) {
    // These waiters arrived so long ago that only their heartbeats show whether they are alive.
    while (last < size) ask({.token = "w" + std::to_string(++last), .arrival = seconds_ago(100)});
    Monitor monitor(server.url());
    EXPECT_EQ(current_leader(follower, key).value().value().label, "first");
    std::stop_source stop;
    watch_leader(follower, key, stop.get_token(), [&](const std::optional<Leader>& leader) {
      EXPECT_EQ(leader.value().label, "first");
      stop.request_stop();
    });
    return monitor.script_commands();
  };
  const auto for_two = commands(2);
  EXPECT_EQ(for_two, commands(200));
  EXPECT_EQ(std::ranges::count(for_two, "ZRANGE"), 0) << "the cost of this command grows with the queue";
  EXPECT_EQ(follower.inspect(key).value().waiters, 200U);
}

TEST_F(QueueCost, InspectListsWaitersInOrderWithHolderAndLabel) {
  TestWaiter a(backend, key, "label of a"), b(backend, key, "");
  a.enqueue();
  b.enqueue();
  const LeaseInfo info = backend.inspect(key, generous_timeout()).value();
  EXPECT_EQ(info.waiters, 2U);
  ASSERT_EQ(info.waiting.size(), 2U);
  for (const LeaseInfo::Waiter& waiter : info.waiting) EXPECT_EQ(waiter.holder, "host:1");
  EXPECT_EQ(info.waiting[0].label, "label of a");
  EXPECT_EQ(info.waiting[1].label, "");
  EXPECT_GE(info.waiting[0].waited, info.waiting[1].waited);
  EXPECT_LT(info.waiting[0].waited, 10s);
}

TEST_F(QueueCost, InspectReportsWaitingTimes) {
  ask({.token = "x", .arrival = seconds_ago(100)});
  ask({.token = "y", .arrival = seconds_ago(50)});
  const LeaseInfo info = backend.inspect(key, generous_timeout()).value();
  ASSERT_EQ(info.waiting.size(), 2U);
  EXPECT_GE(info.waiting[0].waited, 100s);
  EXPECT_LT(info.waiting[0].waited, 110s);
  EXPECT_GE(info.waiting[1].waited, 50s);
  EXPECT_LT(info.waiting[1].waited, 60s);
}

TEST_F(QueueCost, InspectListsFirstHundredWaitersAndCountsAll) {
  fill(150);
  const LeaseInfo info = backend.inspect(key, generous_timeout()).value();
  EXPECT_EQ(info.waiters, 150U);
  ASSERT_EQ(info.waiting.size(), 100U);
  EXPECT_EQ(info.waiting[0].label, "w1");
  EXPECT_EQ(info.waiting[99].label, "w100");
}

TEST_F(QueueCost, InspectToleratesMalformedEntries) {
  for (const std::string odd : {"", " ", "x", "a b c", "a b c d e ", "a b c d e f g h"})
    insert_queue_entry(odd, seconds_ago(1));
  const LeaseInfo info = backend.inspect(key, generous_timeout()).value();
  EXPECT_EQ(info.waiters, 6U);
  EXPECT_EQ(info.waiting.size(), 6U);
}

TEST(QueueInspect, InspectParsesArrivalsInExponentNotation) {
  const ScriptedServer server([](const ScriptedServer::Command& command) -> std::string {
    if (command.at(0) != "EVALSHA") return "+OK\r\n";
    const Element entries = Element::array({"v1 t 30000 60000 0 - h:1 l", "1.76e+15"});
    return script_result({"held", 1'760'000'005'000'000, 1'000, "other", "", 1, entries, Element::array({})});
  });
  BlockingBackend backend(server.url());
  const auto info = backend.inspect("k", generous_timeout());
  ASSERT_TRUE(info.has_value()) << info.error().detail;
  ASSERT_EQ(info.value().waiting.size(), 1U);
  EXPECT_EQ(info.value().waiting[0].holder, "h:1");
  EXPECT_EQ(info.value().waiting[0].label, "l");
  EXPECT_EQ(info.value().waiting[0].waited, 5s);
}

}  // namespace
}  // namespace redlease
