// Tests that waiters still get the lease when the server loses keys, drops connections, pauses or restarts.
#include "waiters_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class QueueServerFaults : public QueueFaults {
 protected:
  Waiters behind_holder(std::size_t count) {
    hold().abandon();
    return enqueue_many(count, client, fast_heartbeat);
  }
  void take_turns_despite(const std::vector<std::string>& command) {
    long long hits = 0;
    take_turns(client, 8, 20, [&] { hits += hits < 20 ? raw.command(command).integer : 0; });
    EXPECT_GT(hits, 1);
    expect_nothing_left(3s);
  }
};

TEST_F(QueueServerFaults, WaitersSurviveRepeatedQueueDeletion) {
  // A waiter whose entry was deleted rejoins the queue only with its next heartbeat, and the others take turns
  // meanwhile. Longer work keeps the number of those turns small.
  work_time = 50ms;
  take_turns_despite({"DEL", queue_key_of(key)});
}

TEST_F(QueueServerFaults, WaitersSurviveKilledSubscriptionConnections) {
  take_turns_despite({"CLIENT", "KILL", "TYPE", "pubsub"});
}

TEST_F(QueueServerFaults, WaitersSurviveKillOfAllConnections) {
  take_turns_despite({"CLIENT", "KILL", "SKIPME", "yes"});
}

TEST_F(QueueServerFaults, SubscriptionKilledBeforeReleaseIsRestoredImmediately) {
  Lease lease = hold();
  auto waiter = enqueue(client);
  EXPECT_EQ(raw.command({"CLIENT", "KILL", "TYPE", "pubsub"}).integer, 1);
  EXPECT_TRUE(eventually([&] { return channels() == 1; }, 300ms));
  lease.release();
  expect_served(waiter);
}

TEST_F(QueueServerFaults, OldWaiterAcquiresWithinAHeartbeatAfterHeartbeatKeyLoss) {
  auto waiters = behind_holder(1);
  std::this_thread::sleep_for(4s);
  EXPECT_EQ(raw.command({"DEL", "turn:{turn}lease:seen"}).integer, 1);
  EXPECT_TRUE(holder.break_lease(key).value());
  expect_all_served(waiters, 1s);
  expect_nothing_left();
}

TEST_F(QueueServerFaults, WaitersProgressDespiteWrongTypeQueueKey) {
  auto waiters = behind_holder(4);
  raw.set(queue_key_of(key), "a string");
  waiters.push_back(start_waiter(client));  // This waiter can never join the queue.
  std::this_thread::sleep_for(300ms);
  EXPECT_TRUE(holder.break_lease(key).value());
  expect_all_served(waiters, 2s);
  EXPECT_EQ(raw.get(queue_key_of(key)), "a string");
}

TEST_F(QueueServerFaults, FiftyWaitersAcquireAfterEmptyRestart) {
  auto waiters = behind_holder(50);
  server.restart();
  raw = RawClient(server.unix_url());
  constexpr Millis lock_delay{5'000};
  expect_all_served(waiters, lock_delay + 3s);
  expect_nothing_left();
}

TEST_F(QueueServerFaults, WaitersSurviveServerPause) {
  auto waiters = behind_holder(8);
  server.pause();
  std::this_thread::sleep_for(2'500ms);
  server.resume();
  raw.del(key);
  expect_all_served(waiters, 3s);
  expect_nothing_left();
}

TEST_F(QueueServerFaults, WaitersAcquireAfterServerFinishesLoading) {
  auto waiters = behind_holder(8);
  server.restart_with_data(RedisServer::Await::answer);
  raw = RawClient(server.unix_url());
  EXPECT_TRUE(raw.command({"GET", key}).text.starts_with("LOADING"));
  EXPECT_TRUE(eventually([&] { return raw.command({"DEL", key}).kind == RawReply::Kind::integer; }));
  expect_all_served(waiters, 3s);
}

}  // namespace
}  // namespace redlease
