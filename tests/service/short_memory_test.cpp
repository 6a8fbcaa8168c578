// One allocation of the library's own threads fails, each in turn: the program goes on, leases are kept or their loss
// is notified, whoever waits has his turn, and nothing stays on the server for longer than its ttl.
#include <algorithm>
#include <array>
#include <atomic>
#include <iostream>
#include <memory>
#include <thread>
#include <vector>

#include "handed_in.hpp"
#include "process/in_child.hpp"
#include "redlease/testing/manual_clock.hpp"
#include "renewer_support.hpp"
#include "short_memory.hpp"
#include "support/children.hpp"
#include "support/client_list.hpp"
#include "support/sanitized.hpp"

namespace redlease {
namespace {

using namespace testing_support;

constexpr Millis ttl{9'000};
constexpr int at_a_time = sanitized ? 10 : 40;

// One Client with all the threads that it ever has, in a process of its own.
class Life {
 public:
  Life(const RedisServer& server, const std::string& name)
      : truth_(server.unix_url()),
        name_(name),
        client_("redis://localhost:" + std::to_string(server.port()), {.name = name, .key_prefix = name + ":"}) {}

  void live() {
    LossRecorder steady_loss;
    LossRecorder deleted_loss;
    LossRecorder late_loss;
    LeaseGuard steady = keep("steady", steady_loss);
    LeaseGuard deleted = keep("deleted", deleted_loss);
    LeaseGuard late = keep("late", late_loss, false);
    const StopTime late_stop(late.stop_token());
    truth_.del(name_ + ":deleted");

    hand_over();
    cut();
    require(eventually([&] { return late_loss.times > 0 && late_stop.stopped(); }, 10s), "a late loss was not told");
    require(eventually([&] { return deleted_loss.times > 0; }, 10s), "a loss at the server was not told");
    require(std::min(late_loss.at.load(), late_stop.at()) >= late.deadline(), "a loss was signalled early");

    const Deadline deadline = steady.deadline();
    require(eventually([&] { return steady.deadline() > deadline || !steady.held(); }, 20s), "nothing is renewed");
    require(steady.held() && steady_loss.times == 0, "a lease was lost");
    require(!steady.stop_token().stop_requested(), "a kept lease was told to stop");
    // Where there is no memory to connect with, it is given back in the background.
    if (steady.release() == ReleaseOutcome::released) return;
    require(eventually([&] { return !truth_.exists(name_ + ":steady"); }, 10s), "stays: " + steady.last_error().detail);
  }

  void see_the_end() {
    for (const std::string& key : truth_.keys(name_ + ":*")) {
      if (contains(key, "lease:")) continue;
      const auto left = truth_.pttl(key);
      require(left != -1 && left <= ttl.count(), key + " stands for another " + std::to_string(left) + " ms");
    }
  }

 private:
  LeaseGuard keep(const std::string& key, LossRecorder& loss, bool renew = true) {
    return guarded(client_, key, {.ttl = renew ? ttl : ttl / 9, .renew = renew, .on_lost = loss.recorder()});
  }

  // With several callers, the library's thread runs parts of their calls.
  bool take_turn() {
    for (;;) {
      try {
        return client_.acquire("turns", {.ttl = 3s, .wait = 30s}).outcome() == AcquireOutcome::acquired;
      } catch (const std::bad_alloc&) {
        pause_for(10ms);
      }
    }
  }

  void hand_over() {
    Lease first = taken(client_, "turns", {.ttl = 20s});
    std::atomic<int> turns{0};
    std::vector<std::jthread> waiters;
    for (int i = 0; i < 2; ++i) {
      waiters.emplace_back([&] {
        spare_this_thread();
        if (take_turn()) ++turns;
      });
    }
    require(eventually(
                [&] {
                  return truth_.command({"ZCARD", queue_of(name_ + ":turns")}).integer == 2;
                },
                10s),
            "nobody waits");
    (void)first.release();
    waiters.clear();
    require(turns == 2, "somebody who waited had no turn");
  }

  void cut() {
    (void)kill_clients(truth_, [&](const std::string& line) { return contains(line, " name=" + name_ + " "); });
  }

  RawClient truth_;
  const std::string name_;
  Client client_;
};

// Each `step`-th of the first 200 allocations fails, in a process of its own.
void expect_life_goes_on(int step, Millis lasts) {
  const RedisServer server;
  for (int from = 1; from <= 200; from += step * at_a_time) {
    const auto statuses = run_children(at_a_time, [&](int child) {
      const ShortMemory memory(ShortMemory::For::the_library, from + step * child, lasts);
      Life life(server, "short-" + std::to_string(from + step * child));
      life.live();
      life.see_the_end();
    });
    for (int child = 0; child < at_a_time; ++child) {
      EXPECT_EQ(statuses[static_cast<std::size_t>(child)], 0) << "allocation " << from + step * child;
    }
  }
}

TEST(OutOfMemoryHandling, BackgroundThreadsSurviveOneFailedAllocation) { expect_life_goes_on(sanitized ? 5 : 1, 0ms); }

TEST(OutOfMemoryHandling, ClientSurvivesTemporaryOutOfMemory) { expect_life_goes_on(sanitized ? 10 : 5, 30ms); }

// What a renewal needs was had before.
TEST(OutOfMemoryHandling, LeasesStayHeldWhenOutOfMemory) {
  if (!frames_are_pooled) GTEST_SKIP() << "each renewal allocates";
  const RedisServer server;
  for (const std::string& url : {server.url(), std::string("memory:")}) {
    ManualClock clock;
    Client client(url, {.clock = &clock});
    std::vector<LeaseGuard> guards;
    for (int i = 0; i < 200; ++i) guards.emplace_back(client, "key" + std::to_string(i), lasting);
    std::optional<ShortMemory> memory;
    for (int round = 0; round < 8; ++round) {
      if (round == 4) memory.emplace(ShortMemory::For::the_library, 1, 1min);
      clock.advance(lasting_renewal);
      for (const LeaseGuard& guard : guards) {
        ASSERT_TRUE(eventually([&] { return guard.deadline() > clock.now() + 2 * lasting_renewal; })) << url << round;
      }
    }
  }
}

// What a loss is told with was had before, its thread too.
TEST(OutOfMemoryHandling, LossIsSignalledWhenOutOfMemory) {
  const RedisServer server;
  Client client(server.url());
  std::array<LossRecorder, 20> loss;
  std::vector<LeaseGuard> guards;
  std::vector<std::unique_ptr<StopTime>> stops;
  for (std::size_t i = 0; i < loss.size(); ++i) {
    const std::string key = "key" + std::to_string(i);
    guards.push_back(guarded(client, key, {.ttl = 3s, .renew = false, .on_lost = loss.at(i).recorder()}));
    stops.push_back(std::make_unique<StopTime>(guards.back().stop_token()));
  }
  pause_for(1s);
  const ShortMemory memory(ShortMemory::For::the_library, 1, 1min);
  for (std::size_t i = 0; i < loss.size(); ++i) {
    ASSERT_TRUE(eventually([&] { return loss.at(i).times == 1 && stops[i]->stopped(); }, 10s));
  }
}

TEST(OutOfMemoryHandling, LossIsSignalledWhenOutOfMemoryDuringAnotherOnLost) {
  ManualClock clock;
  std::atomic<bool> runs{false}, loss{false}, may_end{false};
  Client client("memory:", {.clock = &clock});
  const auto run_long = [&](const auto&...) {
    runs = true;
    while (!may_end) pause_for(1ms);
  };
  const LeaseGuard first = guarded(client, "first", {.ttl = 10s, .renew = false, .on_lost = run_long});
  const LeaseGuard second =
      guarded(client, "second", {.ttl = 100s, .renew = false, .on_lost = [&](const auto&...) { loss = true; }});
  clock.advance(10s);
  EXPECT_TRUE(eventually([&] { return runs.load(); }));
  {
    const ShortMemory memory(ShortMemory::For::the_library, 1, 1min);
    clock.advance(100s);
    EXPECT_TRUE(eventually([&] { return loss.load(); }));
  }
  may_end = true;
}

TEST(OnLost, OnLostIsDeferredUntilThreadCanStart) {
  ManualClock clock;
  Client client("memory:", {.clock = &clock});
  std::atomic<int> loss{0}, misplaced{0};
  std::atomic<bool> busy{false}, go_on{false};
  // One thread stands by for losses. The first keeps it, and no other can be started to stand by.
  LeaseOptions options = watched(5s);
  options.on_lost = [&](LossCause) {
    busy = true;
    EXPECT_TRUE(eventually([&] { return go_on.load(); }));
  };
  const LeaseGuard first = guarded(client, "first", options);
  options = watched(10s);
  options.on_lost = [&](LossCause) {
    misplaced += on_the_thread_that_renews();
    ++loss;
  };
  const LeaseGuard second = guarded(client, "second", options);
  ShortMemory memory(ShortMemory::For::the_library, 1, 1min);
  clock.advance(5s);
  ASSERT_TRUE(eventually([&] { return busy.load(); }));
  clock.advance(5s);
  ASSERT_TRUE(eventually([&] { return second.loss() && memory.came(); }));
  pause_for(50ms);
  EXPECT_EQ(loss, 0);
  memory.end();
  EXPECT_TRUE(eventually([&] { return loss == 1; }));
  EXPECT_EQ(misplaced, 0);
  go_on = true;
}

}  // namespace
}  // namespace redlease
