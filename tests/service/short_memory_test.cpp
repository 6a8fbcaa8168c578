// One allocation of the library's own threads fails, each in turn: the program goes on, leases are kept or their loss
// is notified, whoever waits has his turn, and nothing stays on the server for longer than its ttl.
#include <algorithm>
#include <array>
#include <atomic>
#include <iostream>
#include <memory>
#include <thread>
#include <vector>

#include "redlease/testing/manual_clock.hpp"
#include "renewer_support.hpp"
#include "short_memory.hpp"
#include "support/children.hpp"
#include "support/client_list.hpp"
#include "support/sanitized.hpp"

namespace redlease {
namespace {

using namespace testing_support;

constexpr Millis ttl{1'500};
constexpr int at_a_time = sanitized ? 8 : 20;
constexpr int stalled = 75;  // a child's exit status: the machine was too busy to tell

void require(bool truth, const std::string& what) {
  if (!truth) throw std::runtime_error(what);
}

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
    in_time("the loss by the deadline", late_loss.at, late.deadline());
    in_time("the stop", late_stop.at(), late.deadline());

    const Deadline deadline = steady.deadline();
    require(eventually([&] { return steady.deadline() > deadline || !steady.held(); }, 10s), "nothing is renewed");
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
    return guarded(client_, key, {.ttl = renew ? ttl : ttl / 2, .renew = renew, .on_lost = loss.recorder()});
  }

  // With several callers, the library's thread runs parts of their calls.
  bool take_turn() {
    for (;;) {
      try {
        return client_.acquire("turns", {.ttl = ttl, .wait = 15s}).outcome() == AcquireOutcome::acquired;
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

  void in_time(const std::string& what, Deadline at, Deadline due) {
    const std::string fault = fault_of(what, at, due, 250ms);
    require(fault.empty(), fault);
  }

  RawClient truth_;
  const std::string name_;
  Client client_;
};

// What it came to: 0 all is well, 1 not so, `stalled`; `seen` is how many allocations there were.
void live_with_short_memory(const RedisServer& server, int first, Millis lasts) {
  const Witness witness;
  try {
    const ShortMemory memory(ShortMemory::For::the_library, first, lasts);
    auto life = std::make_unique<Life>(server, "short-" + std::to_string(first));
    life->live();
    life->see_the_end();
  } catch (const std::exception& fault) {
    if (witness.longest_stall() > 200ms) ::_exit(stalled);
    throw std::runtime_error("allocation " + std::to_string(first) + ": " + fault.what());
  }
}

void expect_life_goes_on(std::vector<int> allocations, Millis lasts) {
  const RedisServer server;
  for (int tries = 0; !allocations.empty() && tries < 10; ++tries) {
    std::vector<int> again;
    for (std::size_t from = 0; from < allocations.size(); from += at_a_time) {
      const auto count = static_cast<int>(std::min<std::size_t>(at_a_time, allocations.size() - from));
      const auto which = [&](int child) { return allocations[from + static_cast<std::size_t>(child)]; };
      const auto ends = run_children(count, [&](int child) { live_with_short_memory(server, which(child), lasts); });
      for (int child = 0; child < count; ++child) {
        const int end = ends[static_cast<std::size_t>(child)];
        if (end == stalled)
          again.push_back(which(child));
        else
          EXPECT_EQ(end, 0) << "the process in which allocation " << which(child) << " failed";
      }
    }
    allocations = std::move(again);
  }
  EXPECT_TRUE(allocations.empty()) << "the machine stalls too much to tell";
}

TEST(OutOfMemoryHandling, BackgroundThreadsSurviveOneFailedAllocation) {
  std::vector<int> each;
  for (int i = 1; i <= 200; i += sanitized ? 5 : 1) each.push_back(i);
  expect_life_goes_on(each, 0ms);
}

TEST(OutOfMemoryHandling, ClientSurvivesTemporaryOutOfMemory) {
  std::vector<int> some;
  for (int i = 1; i <= 200; i += sanitized ? 10 : 5) some.push_back(i);
  expect_life_goes_on(some, 30ms);
}

// What a renewal needs was had before.
TEST(OutOfMemoryHandling, LeasesStayHeldWhenOutOfMemory) {
  if (!frames_are_pooled) GTEST_SKIP() << "each renewal allocates";
  const RedisServer server;
  for (const std::string& url : {server.url(), std::string("memory:")}) {
    unless_stalled(150ms, [&]() -> std::string {
      Client client(url);
      std::vector<LeaseGuard> guards;
      for (int i = 0; i < 200; ++i) guards.push_back(guarded(client, "key" + std::to_string(i), {.ttl = 900ms}));
      pause_for(1s);
      const ShortMemory memory(ShortMemory::For::the_library, 1, 1min);
      pause_for(2s);
      for (const LeaseGuard& guard : guards) {
        if (!guard.held()) return url + ": lost, with " + std::to_string(memory.seen()) + " allocations that failed";
      }
      return "";
    });
  }
}

// What a loss is told with was had before, its thread too.
TEST(OutOfMemoryHandling, LossIsSignalledWhenOutOfMemory) {
  const RedisServer server;
  unless_stalled(150ms, [&]() -> std::string {
    Client client(server.url());
    std::array<LossRecorder, 20> loss;
    std::vector<LeaseGuard> guards;
    std::vector<std::unique_ptr<StopTime>> stops;
    for (std::size_t i = 0; i < loss.size(); ++i) {
      const std::string key = "key" + std::to_string(i);
      guards.push_back(guarded(client, key, {.ttl = 2s, .renew = false, .on_lost = loss.at(i).recorder()}));
      stops.push_back(std::make_unique<StopTime>(guards.back().stop_token()));
    }
    pause_for(1s);
    const ShortMemory memory(ShortMemory::For::the_library, 1, 1min);
    pause_for(1'500ms);
    for (std::size_t i = 0; i < loss.size(); ++i) {
      for (const Deadline at : {loss.at(i).at.load(), stops[i]->at()}) {
        if (const auto fault = fault_of("a signal", at, guards[i].deadline(), 100ms); !fault.empty()) return fault;
      }
    }
    return "";
  });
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

}  // namespace
}  // namespace redlease
