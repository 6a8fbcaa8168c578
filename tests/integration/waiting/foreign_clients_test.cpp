// Tests waiters that share a key with other lock libraries, which know nothing of the queue.
#include "waiters_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class QueueForeignClients : public QueueFaults {
 protected:
  // Starts a thread that locks the key as other libraries do. Until it is stopped, it tries SET NX PX, works briefly
  // and releases by compare-and-delete if that succeeded, and then sleeps for `rest`.
  std::jthread foreigner(Millis rest) {
    return std::jthread([this, rest](const std::stop_token& stop) {
      RawClient redis(server.unix_url());
      for (int i = 0; !stop.stop_requested(); ++i) {
        const std::string token = "foreign-" + std::to_string(i);
        const Deadline until = deadline_in(2s);
        if (redis.command({"SET", key, token, "NX", "PX", "2100"}).text == "OK") {
          critical_section(until, 0, 500us);
          redis.command({"EVAL",
                         "if redis.call('GET',KEYS[1])==ARGV[1] then return redis.call('DEL',KEYS[1]) end return 0",
                         "1", key, token});
          ++foreign_turns;
        }
        std::this_thread::sleep_for(rest);
      }
    });
  }
  std::atomic<int> foreign_turns{0};
};

TEST_F(QueueForeignClients, WaitersProgressDespiteBargingForeignClients) {
  const auto first = foreigner(2ms), second = foreigner(3ms);
  const WorkerThreads workers(3, [&](int index) {
    EXPECT_EQ(take_turn(client).outcome, AcquireOutcome::acquired);
    // The key is never free while a redlease waiter is queued, so pause to give the foreign clients a chance.
    std::this_thread::sleep_for(10ms + index * 3ms);
  });
  EXPECT_TRUE(eventually([&] { return workers.minimum() >= 10 && foreign_turns >= 20; }));
}

// docs/limits.md advises polling with try_acquire and no wait if a key is shared with another library.
TEST_F(QueueForeignClients, TryAcquireDoesNotStarveForeignClients) {
  std::atomic<int> ours{0};
  const auto first = foreigner(2ms), second = foreigner(3ms);
  const WorkerThreads workers(2, [&](int index) {
    ours += take_turn(client, {.wait = 0ms}).outcome == AcquireOutcome::acquired;
    std::this_thread::sleep_for(2ms + index * 1ms);
  });
  EXPECT_TRUE(eventually([&] { return ours >= 50 && foreign_turns >= 50; }));
  EXPECT_LE(std::max<int>(ours, foreign_turns), 200);
}

TEST_F(QueueForeignClients, ForeignReleaseIsDetectedSoonAndKeepsOrder) {
  for (const bool expires : {true, false}) {
    raw.set(key, "somebody's");
    if (expires) raw.command({"PEXPIRE", key, "600000"});
    auto waiters = enqueue_many(3, client, fast_heartbeat);
    std::this_thread::sleep_for(1'500ms);
    EXPECT_EQ(raw.get(key), "somebody's");
    EXPECT_EQ(raw.pttl(key) != -1, expires);
    raw.del(key);
    expect_served_in_order(waiters, 300ms);
  }
}

}  // namespace
}  // namespace redlease
