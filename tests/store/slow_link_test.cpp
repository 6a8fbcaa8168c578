// Waiting over links that take their time, and with few connections.
#include "queue/queue_support.hpp"
#include "redlease/store/redis_store.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class SlowLink : public QueueFaults {
 protected:
  // From now on each byte takes so long, either way.
  std::string url_over(Millis each_way) {
    Faults slow;
    slow.up.delay = slow.down.delay = each_way;
    proxy.on_new(slow);
    return proxy.url();
  }
  void held_by_another() {
    raw.command({"SET", key, "0123456789abcdef.0123456789abcdef0123456789abcdef", "PX", "600000"});
  }
  // Up to five times, since the machine may have other things to do.
  void expect_busy_in_time(Client& far, Millis each_way) {
    bool busy = false;
    for (int run = 0; run < 5 && !busy; ++run) {
      const Deadline begun = LeaseClock::now();
      const AcquireResult result = far.acquire(key, wait_options(30s, 800ms));
      busy = result.outcome() == AcquireOutcome::busy && since(begun) <= 800ms;
      EXPECT_GE(since(begun), 800ms - 20ms - 8 * each_way) << "it gave up too early";
    }
    EXPECT_TRUE(busy) << each_way.count() << " ms each way";
  }

  FaultProxy proxy{server.url()};
};

TEST_F(SlowLink, WaitReturnsBusyWithinDeadline) {
  held_by_another();
  for (const Millis each_way : {12ms, 30ms}) {
    Client far(url_over(each_way));
    expect_busy_in_time(far, each_way);
  }
  expect_no_queue();
}

TEST_F(SlowLink, CustomStoreWaitReturnsBusyWithinDeadline) {
  held_by_another();
  for (const Millis each_way : {12ms, 30ms}) {
    Client far(std::make_shared<SpyStore>(std::make_shared<RedisStore>(parse_endpoint(url_over(each_way)))));
    expect_busy_in_time(far, each_way);
  }
}

TEST_F(SlowLink, StoppedWaitReturnsCancelled) {
  held_by_another();
  Client far(url_over(14ms));
  int cancelled = 0;
  for (int run = 0; run < 30 && cancelled < 3; ++run) {
    std::stop_source source;
    std::optional<AcquireResult> result;
    Deadline stopped{}, back{};
    {
      const std::jthread waiter([&] {
        result = far.acquire(key, wait_options(30s, 60s), source.get_token());
        back = LeaseClock::now();
      });
      ASSERT_TRUE(await_queued(1));
      std::this_thread::sleep_for(100ms);  // it listens by now
      stopped = LeaseClock::now();
      source.request_stop();
    }
    const auto* unavailable = result->unavailable();
    cancelled += unavailable != nullptr && unavailable->error.code == Errc::cancelled && back - stopped <= at_once;
  }
  EXPECT_GE(cancelled, 3) << "the machine may have other things to do";
  expect_no_queue();
}

// A release, a wake-up and the requests of all who wait: all over one connection.
TEST_F(SlowLink, ManyWaitersOnOneConnectionDoNotHoldUpTheHoldersRelease) {
  std::atomic<int> granted{0}, unconfirmed{0}, failed{0};
  {
    Client client(url_over(20ms), {.max_connections = 1});
    const Deadline end = deadline_in(5s);
    std::vector<std::jthread> crew;
    for (int i = 0; i < 60; ++i) {
      crew.emplace_back([&] {
        while (LeaseClock::now() < end) {
          auto lease = client.acquire(key, wait_options(3s, 20s)).lease();
          if (!lease) {
            ++failed;
            continue;
          }
          ++granted;
          if (lease->release() != ReleaseOutcome::released) ++unconfirmed;
        }
      });
    }
  }
  EXPECT_EQ(unconfirmed, 0);
  EXPECT_EQ(failed, 0);
  EXPECT_GE(granted, 60);
  expect_nothing_left(1s);
  expect_no_queue();
}

TEST_F(SlowLink, ManyWaitersOnOneConnectionReturnBusyAtDeadline) {
  held_by_another();
  constexpr int waiters = 40;
  int maximum = 0;
  for (int run = 0; run < 5 && maximum < waiters; ++run) {
    std::atomic<int> busy{0};
    {
      Client client(url_over(15ms), {.max_connections = 1});
      std::vector<std::jthread> crew;
      for (int i = 0; i < waiters; ++i) {
        crew.emplace_back([&] {
          const Deadline begun = LeaseClock::now();
          const AcquireResult result = client.acquire(key, wait_options(30s, 1'200ms));
          if (result.outcome() == AcquireOutcome::busy && since(begun) <= 1'300ms) ++busy;
        });
      }
    }
    maximum = std::max<int>(maximum, busy);
  }
  EXPECT_EQ(maximum, waiters);
  expect_no_queue();
}

}  // namespace
}  // namespace redlease
