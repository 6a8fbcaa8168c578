// Waiters and a failing server.
#include "queue_support.hpp"
#include "support/in_time.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class QueueServerFaults : public QueueFaults {
 protected:
  using QueueFaults::QueueFaults;

  // `count` take turns while `harm` is done every so often, until each has had `turns`.
  void take_turns(int count, int turns, Millis every, const std::function<void()>& harm) {
    std::atomic<int> failed{0};
    {
      Client client(server.url());
      Crew crew(count, [&](int) {
        auto lease = client.acquire(key, wait_options(2s, 30s, 600ms)).lease();
        lease ? void(stay(room, *std::move(lease), 200us)) : void(++failed);
      });
      const Deadline limit = deadline_in(20s);
      for (int before = -1; crew.minimum() < turns && LeaseClock::now() < limit;) {
        std::this_thread::sleep_for(every);
        if (crew.minimum() > before) harm();  // or a slow machine sees nothing but harm
        before = std::min(before, crew.minimum());
      }
      EXPECT_GE(crew.minimum(), turns);
    }
    EXPECT_EQ(failed, 0);
    expect_exclusion();
    expect_nothing_left(3s);
  }

  std::vector<std::jthread> waiting(int count, Client& client, std::atomic<int>& got) {
    std::vector<std::jthread> crew;
    for (int i = 0; i < count; ++i) {
      crew.emplace_back([&] {
        AcquireResult result = client.acquire(key, wait_options(6s, 60s));
        const std::string text = describe(result);
        auto lease = std::move(result).lease();
        EXPECT_TRUE(lease) << text;
        if (lease && stay(room, *std::move(lease), 200us)) ++got;
      });
    }
    return crew;
  }

  // Each waits once, behind somebody who holds it.
  void all_get_it(int count, Client& client, const std::function<void()>& harm, Millis limit) {
    std::atomic<int> got{0};
    auto crew = waiting(count, client, got);
    EXPECT_TRUE(await_queued(count, 20s));
    harm();
    const Deadline from = LeaseClock::now();
    crew.clear();
    EXPECT_IN_TIME(since(from), limit);
    EXPECT_EQ(got, count);
    expect_exclusion();
  }

  void hold() { raw.command({"SET", key, "0123456789abcdef.0123456789abcdef0123456789abcdef", "PX", "600000"}); }
};

TEST_F(QueueServerFaults, WaitersSurviveRepeatedQueueDeletion) {
  take_turns(6, 20, 50ms, [&] { raw.del(queue_of(key)); });
}

TEST_F(QueueServerFaults, WaitersSurviveRepeatedQueueRename) {
  take_turns(6, 20, 50ms, [&] { raw.command({"RENAME", queue_of(key), "stolen"}); });
}

TEST_F(QueueServerFaults, OldWaiterAcquiresWithinAHeartbeatAfterHeartbeatKeyLoss) {
  hold();
  Client client(server.url());
  all_get_it(
      1, client,
      [&] {
        // Older than its heartbeat of a second, of which the key is the proof.
        ASSERT_TRUE(eventually([&] { return raw.exists(seen_of(key)); }));
        raw.del(seen_of(key));
        ASSERT_TRUE(client.break_lease(key).value());
      },
      1'300ms);
  expect_no_queue();
}

TEST_F(QueueServerFaults, WaitersProgressDespiteWrongTypeQueueKey) {
  hold();
  Client client(server.url()), other(server.url());
  all_get_it(
      4, client,
      [&] {
        raw.del(queue_of(key));
        raw.set(queue_of(key), "a string");
        raw.command({"PEXPIRE", queue_of(key), "60000"});
        ASSERT_TRUE(client.break_lease(key).value());
      },
      8s);
  raw.del(queue_of(key));
}

TEST_F(QueueServerFaults, WaitersAreUnorderedWithWrongTypeQueueKey) {
  hold();
  raw.set(queue_of(key), "a string");
  Client client(server.url());
  std::atomic<int> got{0};
  auto crew = waiting(4, client, got);
  std::this_thread::sleep_for(300ms);  // all have asked while it was held, or will be busy with each other
  ASSERT_TRUE(client.break_lease(key).value());
  crew.clear();
  EXPECT_EQ(got, 4);
  expect_exclusion();
  EXPECT_EQ(raw.get(queue_of(key)), "a string");
}

TEST_F(QueueServerFaults, FiftyWaitersAcquireAfterEmptyRestart) {
  hold();
  Client client(server.url());
  all_get_it(
      50, client,
      [&] {
        server.restart();
        raw = RawClient(server.unix_url());
      },
      15s);
  expect_nothing_left(2s);
}

TEST_F(QueueServerFaults, WaitersSurviveServerPause) {
  hold();
  Client client(server.url());
  all_get_it(
      8, client,
      [&] {
        Stopped stopped(server);
        std::this_thread::sleep_for(1'500ms);
        stopped.go_on();
        raw.del(key);
      },
      8s);
  expect_nothing_left(7s);
  expect_no_queue();
}

TEST_F(QueueServerFaults, WaitersSurviveServerBusyWithScript) {
  hold();
  raw.config_set("busy-reply-threshold", "20");
  Client client(server.url());
  all_get_it(
      8, client,
      [&] {
        RawClient looper(server.url());
        looper.send({"EVAL", "while true do end", "0"});
        ASSERT_TRUE(eventually([&] { return raw.command({"PING"}).text.starts_with("BUSY"); }));
        std::this_thread::sleep_for(1'200ms);  // so that each asks meanwhile
        raw.command({"SCRIPT", "KILL"});
        (void)looper.receive();
        raw.del(key);
      },
      8s);
  expect_nothing_left(7s);
  expect_no_queue();
}

struct QueueServerLoading : QueueServerFaults {
  QueueServerLoading()
      : QueueServerFaults({"key-load-delay 5000", "loading-process-events-interval-bytes 1024", "rdbcompression no"}) {
    for (int i = 0; i < 100; ++i) raw.set("filler" + std::to_string(i), std::string(4'096, 'x'));
  }
};

TEST_F(QueueServerLoading, WaitersAcquireAfterServerFinishesLoading) {
  hold();
  Client client(server.url());
  all_get_it(
      8, client,
      [&] {
        server.restart_with_data(RedisServer::Await::answer);
        raw = RawClient(server.unix_url());
        EXPECT_TRUE(raw.command({"GET", key}).text.starts_with("LOADING")) << "not slow enough";
        ASSERT_TRUE(eventually([&] { return raw.command({"DEL", key}).kind == RawReply::Kind::integer; }, 20s));
      },
      20s);
}

}  // namespace
}  // namespace redlease
