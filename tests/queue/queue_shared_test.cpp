// Many waiters of one Client, which share its subscriber connection.
#include <mutex>

#include "queue_support.hpp"
#include "support/in_time.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ManyWaiters : public QueueFaults {
 protected:
  static constexpr int waiters = 32;
};

TEST_F(ManyWaiters, AllWaitersAcquirePromptlyInOrder) {
  Client holder(server.unix_url()), client(server.unix_url());
  Lease lease = taken(holder, key);
  std::mutex mutex;
  std::vector<int> order, in_order;
  std::vector<std::jthread> crew;
  for (int i = 0; i < waiters; ++i) {
    in_order.push_back(i);
    crew.emplace_back([&, i] {
      Lease mine = lease_of(client.acquire(key, wait_options(30s, 60s)));
      {
        const std::lock_guard lock(mutex);
        order.push_back(i);
      }
      EXPECT_TRUE(stay(room, std::move(mine)));
    });
    ASSERT_TRUE(await_queued(i + 1));
  }
  EXPECT_EQ(std::ranges::count(raw.command({"CLIENT", "LIST", "TYPE", "pubsub"}).text, '\n'), 1);
  const Deadline at = LeaseClock::now();
  lease.release();
  crew.clear();
  EXPECT_IN_TIME(since(at), 2s) << "a heartbeat is 5 s: they were woken up";
  EXPECT_EQ(order, in_order);
  expect_exclusion();
  expect_nothing_left(1s);
  expect_no_queue();
}

TEST_F(ManyWaiters, WaitersTakeManyTurnsAndReuseChannels) {
  std::atomic<int> failed{0};
  {
    Client client(server.unix_url());
    Crew crew(waiters, [&](int) {
      auto lease = client.acquire(key, wait_options(30s, 30s)).lease();
      lease ? void(stay(room, *std::move(lease))) : void(++failed);
    });
    EXPECT_TRUE(eventually([&] { return crew.minimum() >= 15; }, 20s)) << crew.minimum();
    EXPECT_LE(channels(), std::size_t{waiters}) << "channels are reused";
  }
  EXPECT_EQ(failed, 0);
  expect_exclusion();
  expect_nothing_left(1s);
  expect_no_queue();
}

TEST_F(ManyWaiters, StoppingOneWaiterDoesNotAffectOthers) {
  Client holder(server.unix_url()), client(server.unix_url());
  Lease lease = taken(holder, key);
  std::atomic<int> got{0}, stopped{0};
  std::stop_source source;
  std::vector<std::jthread> crew;
  for (int i = 0; i < waiters; ++i) {
    crew.emplace_back([&, i] {
      AcquireResult result =
          client.acquire(key, wait_options(30s, 60s), i % 2 == 0 ? source.get_token() : std::stop_token{});
      auto mine = std::move(result).lease();
      if (mine) ++got;
      if (mine) stay(room, *std::move(mine));
      if (!mine) ++stopped;
    });
  }
  ASSERT_TRUE(await_queued(waiters));
  source.request_stop();
  ASSERT_TRUE(eventually([&] { return stopped == waiters / 2; }));
  const Deadline at = LeaseClock::now();
  lease.release();
  crew.clear();
  EXPECT_IN_TIME(since(at), 2s);
  EXPECT_EQ(got, waiters / 2);
  expect_exclusion();
  expect_nothing_left(1s);
  expect_no_queue();
}

TEST_F(ManyWaiters, UserWithoutUnsubscribeServesAllWaitersAndLeaksNoChannel) {
  raw.command({"ACL", "SETUSER", "limited", "on", ">pw", "~*", "&*", "+@all", "-unsubscribe"});
  Client client("redis://limited:pw@127.0.0.1:" + std::to_string(server.port()));
  Lease lease = taken(client, key);
  std::vector<std::jthread> crew;
  for (int i = 0; i < 4; ++i) {  // the first channel expires while the last waiter still waits
    crew.emplace_back([&] { stay(room, lease_of(client.acquire(key, wait_options(30s, 60s))), 300ms); });
  }
  ASSERT_TRUE(await_queued(4));
  lease.release();
  crew.clear();
  EXPECT_EQ(room.entries(), 4);
  expect_exclusion();
  expect_nothing_left(1s);
}

struct Counts : Observer {
  std::atomic<int> connects{0}, replies{0};
  void connected(const Event&) noexcept override { ++connects; }
  void busy(const Event&) noexcept override { ++replies; }
};

TEST_F(QueueFaults, SharedSubscriptionEndsWithWaitersEvenIfServerIsDown) {
  const auto counts = std::make_shared<Counts>();
  Client holder(server.unix_url()), client(server.unix_url(), {.observer = counts});
  Lease lease = taken(holder, key);
  std::stop_source source;
  {
    const std::jthread waiter([&] {
      auto claim = client.acquire(key, wait_options(30s, 60s), source.get_token()).claim();
      if (claim) std::move(*claim).abandon();  // else its withdrawal is tried again and again
    });
    ASSERT_TRUE(eventually([&] { return channels() == 1; }));
    server.kill();
    ASSERT_TRUE(eventually([&] { return counts->connects >= 5; }));  // again and again
    source.request_stop();
  }
  std::this_thread::sleep_for(2s);
  const int before = counts->connects;
  std::this_thread::sleep_for(3s);
  EXPECT_EQ(counts->connects, before);
  lease.abandon();
}

// As when another machine takes over the server's address: nobody closes the old connection.
TEST_F(QueueFaults, SilentlyLostSharedSubscriptionIsReplaced) {
  FaultProxy proxy(server.url());
  const auto counts = std::make_shared<Counts>();
  Client holder(server.unix_url()), client(proxy.url(), {.observer = counts});
  std::vector<std::jthread> crew;
  Lease lease = taken(holder, key, {.ttl = 10min});
  const auto wait = [&] { stay(room, lease_of(client.acquire(key, wait_options(6s, 60s)))); };
  crew.emplace_back(wait);
  ASSERT_TRUE(await_queued(1));
  Faults silent;
  silent.down.withhold = true;
  proxy.on_newest(silent);
  ASSERT_EQ(raw.command({"CLIENT", "KILL", "TYPE", "pubsub"}).integer, 1);
  crew.emplace_back(wait);  // subscribes on the dead connection
  ASSERT_TRUE(await_queued(2));
  EXPECT_TRUE(eventually([&] { return channels() == 2; }, 20s)) << "nobody replaced it";
  const int before = counts->replies;
  ASSERT_TRUE(eventually([&] { return counts->replies >= before + 6; }, 20s)) << "each asks once a second";
  for (const RawReply& entry : raw.command({"ZRANGE", queue_of(key), "0", "-1"}).elements) {
    EXPECT_EQ(entry.text.find(" - "), entry.text.npos) << "does without a subscription: " << entry.text;
  }
  lease.release();
  crew.clear();
  expect_exclusion();
  expect_nothing_left(1s);
}

TEST_F(QueueFaults, WaiterJoiningDeniedSubscriptionEnqueuesImmediately) {
  raw.command({"ACL", "SETUSER", "deaf", "on", ">pw", "~*", "&*", "+@all", "-subscribe"});
  Client holder(server.unix_url());
  Client client("redis://deaf:pw@127.0.0.1:" + std::to_string(server.port()));
  Lease lease = taken(holder, key);
  std::stop_source source;
  std::vector<std::jthread> crew;
  for (int i = 1; i <= 3; ++i) {
    const Deadline at = LeaseClock::now();
    crew.emplace_back([&] { (void)client.acquire(key, wait_options(6s, 60s, 2s), source.get_token()); });
    ASSERT_TRUE(await_queued(i));
    EXPECT_IN_TIME(since(at), 500ms) << i;
  }
  source.request_stop();
}

}  // namespace
}  // namespace redlease
