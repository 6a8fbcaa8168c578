// A random program with real threads, in which the owners of guards race with the guards' callbacks. It does only what
// guard.hpp allows. The other tests each stage one order of events, and the simulation sees no data races.
//
// The environment variable REDLEASE_STRESS_SEED decides the random choices, but not the timing of the threads. So a
// seed that has failed may need several runs to fail again.
//
// The test synchronizes an owner with its callbacks only to lend them the guard. Its other atomics are relaxed, because
// they would otherwise hide the library's data races from ThreadSanitizer.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <future>
#include <initializer_list>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/dice.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/stopwatch.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;
using std::this_thread::sleep_for;
using Micros = std::chrono::microseconds;

constexpr int owner_count = 24;
constexpr Millis run_time = 10s;
constexpr Millis hang_limit = 5min;
// A slow machine runs for longer than `run_time`, so that it too sees each cause of a loss.
constexpr std::size_t min_guards_per_owner = 40;

// By this clock, the ttl passes in 120 ms, whereas the server keeps a key for the whole ten minutes. So guards are lost
// quickly, but a key that nobody has released is still there when the test looks for it.
class FastClock final : public Clock {
 public:
  Deadline now() const noexcept override { return start_ + 5'000 * (LeaseClock::now() - start_); }

 private:
  const Deadline start_{LeaseClock::now()};
};
constexpr Millis ttl = 10min;

template <class T>
T pick(Dice& dice, std::initializer_list<T> choices) {
  return choices.begin()[dice.one_of(choices.size())];
}

// Returns a pause that is either none, or about as long as a switch of threads, or as long as a late reply.
Micros random_pause(Dice& dice) { return dice.up_to(pick<Micros>(dice, {0us, 300us, 20ms})); }

// Calls the members that any thread may call at any time. They are here mainly for the sanitizers.
void read(const Guard& guard) {
  const bool was_held = guard.held();
  try {
    guard.ensure_held();
    EXPECT_TRUE(was_held) << guard.key().str() << " is held again";
  } catch (const LeaseLost&) {
    EXPECT_FALSE(guard.held()) << guard.key().str() << " is held again";
  }
  (void)guard.owns();
  (void)guard.loss();
  (void)guard.deadline();
  (void)guard.grants();
  (void)guard.stop_token();
}

enum class Action { read, release, cancel };
enum class Ending { destructor, release, cancel, assignment, move_and_destructor, async_release };

// What an on_lost or a stop callback is going to do.
struct CallbackPlan {
  explicit CallbackPlan(Dice& dice)
      : pause_before(random_pause(dice)),
        action(pick(dice, {Action::read, Action::release, Action::cancel})),
        pause_after(random_pause(dice)) {}

  Micros pause_before;
  Action action;
  Micros pause_after;
};

// What the owner of one guard shares with its callbacks.
class Round {
 public:
  explicit Round(std::string name) : name_(std::move(name)) {}

  void lend(Guard& guard) { lent_.store(&guard, std::memory_order_release); }

  void run_callback(const CallbackPlan& plan) {
    Guard* const guard = lent_.load(std::memory_order_acquire);
    sleep_for(plan.pause_before);
    if (guard == nullptr) return;  // on_lost can begin before the acquire has returned
    if (plan.action != Action::read) note_end_begins(*guard);
    if (plan.action == Action::release) guard->release();
    if (plan.action == Action::cancel) guard->cancel();
    sleep_for(plan.pause_after);
    read(*guard);
  }

  void on_lost(LossCause cause, const CallbackPlan& plan) {
    ASSERT_FALSE(has_ended_) << name_ << ": on_lost has begun after the guard's end";
    ASSERT_FALSE(reported_loss_) << name_ << ": on_lost was called twice";
    reported_loss_ = cause;
    run_callback(plan);
    EXPECT_FALSE(has_ended_) << name_ << ": the guard's end has not waited for on_lost";
  }

  // Each thread calls this before it ends the guard. The release may be queued, so on_lost is certain only for a loss
  // that came before the first of these calls.
  void note_end_begins(const Guard& guard) {
    const bool is_lost = guard.loss().has_value();
    const bool is_first = !has_end_begun_.exchange(true, std::memory_order_relaxed);
    if (is_first && is_lost) was_lost_before_end_.store(true, std::memory_order_relaxed);
  }

  // The owner calls this when it has ended a guard that has an on_lost. Returns the cause that on_lost was given.
  std::optional<LossCause> check_end() {
    has_ended_ = true;
    if (was_lost_before_end_.load(std::memory_order_relaxed)) {
      EXPECT_TRUE(reported_loss_) << name_ << " was lost, but on_lost was not called";
    }
    return reported_loss_;
  }

 private:
  const std::string name_;
  std::atomic<Guard*> lent_{nullptr};
  std::atomic<bool> has_end_begun_{false};
  std::atomic<bool> was_lost_before_end_{false};
  // These two are not atomic, because the guard's end must put the accesses in order.
  bool has_ended_{false};
  std::optional<LossCause> reported_loss_;
};

// One thread of the program, which acquires and ends one guard after another.
class Owner {
 public:
  Owner(int number, std::uint64_t seed, const Client& client, const RedisServer& server)
      : number_(number), dice_(seed), client_(client), async_(client), raw_(server.url()) {}

  void run() {
    const Stopwatch watch;
    for (int i = 0; guards < min_guards_per_owner || watch.elapsed() < run_time; ++i) {
      try {
        play_round(fmt::format("owner{}.round{}", number_, i));
      } catch (const AcquireError&) {
        // On a busy machine, the ttl can pass before the acquire is over. That must leave no key either.
      }
    }
  }

  std::size_t guards{0};
  std::vector<LossCause> reported_losses;
  std::vector<std::string> taken_keys;

 private:
  void play_round(const std::string& name) {
    const auto round = std::make_shared<Round>(name);
    const LossCause cause = pick(
        dice_, {LossCause::deadline, LossCause::gone, LossCause::taken, LossCause::max_hold, LossCause::no_progress});
    LeaseOptions options = random_options(cause);
    if (dice_.chance(80))
      options.on_lost = [round, plan = CallbackPlan(dice_)](LossCause why) { round->on_lost(why, plan); };
    const Target<Guard> target = next_target(name);
    // The guard is on the heap, so that AddressSanitizer notices a callback that uses it too late.
    auto guard = std::make_unique<Guard>(acquire(target, options));
    ++guards;
    round->lend(*guard);

    std::optional<std::stop_callback<std::function<void()>>> on_stop;
    if (dice_.one_in(2))
      on_stop.emplace(guard->stop_token(), [round, plan = CallbackPlan(dice_)] { round->run_callback(plan); });
    provoke_at_server(cause, target);
    work(*guard);

    const Ending ending = pick(dice_, {Ending::destructor, Ending::release, Ending::cancel, Ending::assignment,
                                       Ending::move_and_destructor, Ending::async_release});
    // A stop callback must be destroyed before its guard is moved, assigned or destroyed.
    if (ending != Ending::release && ending != Ending::cancel) on_stop.reset();
    round->note_end_begins(*guard);
    end(guard, ending, name);
    if (!options.on_lost) return;
    if (const std::optional<LossCause> loss = round->check_end()) reported_losses.push_back(*loss);
  }

  LeaseOptions random_options(LossCause cause) {
    // No name is busy, but without a wait, the fast clock would leave too little time to acquire several names.
    LeaseOptions options{.ttl = ttl, .wait = 2 * ttl, .op_timeout = 30s};
    if (cause == LossCause::deadline) options.renew = false;
    if (cause == LossCause::max_hold) options.max_hold = ttl / 4 + dice_.up_to(ttl);
    if (cause == LossCause::no_progress) options.progress_timeout = ttl / 10;
    if (dice_.one_in(3)) options.stop_before = dice_.up_to(ttl / 5);
    options.await_release = !dice_.one_in(3);
    return options;
  }

  // The kinds of guard take turns, and each is tried until it is acquired, so that failures cannot leave one out.
  Target<Guard> next_target(const std::string& name) const {
    const std::string key = name + ".lock";
    const std::vector<Target<Guard>> kinds{key, shared_lease(key), semaphore(key, {.limit = 3}),
                                           multi_lease("a." + key, "b." + key, "c." + key)};
    return kinds[guards % kinds.size()];
  }

  Guard acquire(const Target<Guard>& target, const LeaseOptions& options) {
    // An asynchronous guard cannot have an on_lost.
    if (options.on_lost || dice_.one_in(3)) return client_.acquire(target, options);
    std::optional<BasicAcquireResult<Async<Guard>>> result;
    async_.leases->try_acquire(target, options, testing_support::into(result));
    return *async_.loop.await(result);
  }

  void provoke_at_server(LossCause cause, const Target<Guard>& target) {
    const std::string& key = target.keys()[dice_.one_of(target.keys().size())].str();
    if (cause == LossCause::gone) raw_.del(key);
    if (cause == LossCause::taken) {
      raw_.set(key, "another holder");
      taken_keys.push_back(key);
    }
  }

  // Most work goes on until about the time of the loss, since that is when the threads meet.
  void work(const Guard& guard) {
    const Millis limit = dice_.one_in(4) ? dice_.up_to(100ms) : Millis::max();
    for (const Stopwatch watch; guard.held() && watch.elapsed_ms() < limit;) sleep_for(1ms);
    sleep_for(random_pause(dice_));
    if (dice_.one_in(2)) read(guard);
  }

  void end(std::unique_ptr<Guard>& guard, Ending ending, const std::string& name) {
    switch (ending) {
      case Ending::destructor: guard.reset(); break;
      case Ending::release: guard->release(); break;
      case Ending::cancel: guard->cancel(); break;
      case Ending::assignment:
        *guard = in_memory_.acquire(name, {.ttl = ttl, .op_timeout = 30s});
        EXPECT_TRUE(guard->owns()) << name << ": a callback of the old lease has released the new one";
        break;
      case Ending::move_and_destructor: (void)Guard(std::move(*guard)); break;
      case Ending::async_release: (void)async_.release(std::move(*guard)); break;
    }
  }

  const int number_;
  Dice dice_;
  const Client client_;
  const Client in_memory_{"memory:"};  // grants the lease for an assignment without the delay of a server
  testing_support::AsyncCaller async_;
  RawClient raw_;
};

void expect_each_cause_was_reported(const std::list<Owner>& owners) {
  std::size_t guards = 0;
  std::map<LossCause, int> losses;
  for (const Owner& owner : owners) {
    guards += owner.guards;
    for (const LossCause cause : owner.reported_losses) ++losses[cause];
  }
  fmt::print("{} guards\n", guards);
  for (const auto& [cause, count] : losses) fmt::print("{} calls of on_lost with {}\n", count, to_string(cause));
  EXPECT_EQ(losses.size(), 5U) << "a run in which a cause of loss is missing proves too little";
}

void expect_only_taken_keys_are_left(const std::list<Owner>& owners, const RedisServer& server) {
  RawClient raw(server.url());
  for (const Owner& owner : owners) {
    for (const std::string& key : owner.taken_keys)
      EXPECT_TRUE(raw.del(key)) << key << " was deleted by its old holder";
  }
  // The pattern leaves out the helper keys, which remember each name's fence. Queued releases may still be in flight.
  const auto left = [&] { return raw.keys("*.lock"); };
  EXPECT_TRUE(eventually([&] { return left().empty(); }, 20s)) << "not released: " << testing::PrintToString(left());
}

void run_owners(std::uint64_t seed) {
  Dice dice(seed);
  const RedisServer server;
  FaultProxy proxy(server.url());
  const FastClock clock;
  const Client prompt(server.url(), {.clock = &clock});
  const Client late(proxy.url(), {.clock = &clock});
  std::list<Owner> owners;
  for (int i = 0; i < owner_count; ++i) owners.emplace_back(i, dice.roll(), i % 2 == 0 ? prompt : late, server);

  std::vector<std::future<void>> runs;
  for (Owner& owner : owners) runs.push_back(std::async(std::launch::async, &Owner::run, &owner));
  for (std::future<void>& run : runs) {
    // Now and then, the replies are so late that even a guard that is being renewed reaches its deadline.
    while (run.wait_for(100ms) == std::future_status::timeout) proxy.delay(dice.one_in(20) ? 60ms : dice.up_to(10ms));
    run.get();
  }
  expect_each_cause_was_reported(owners);
  expect_only_taken_keys_are_left(owners, server);
}

TEST(GuardEndStress, OwnersRaceWithCallbacks) {
  const char* const chosen = std::getenv("REDLEASE_STRESS_SEED");
  const std::uint64_t seed = chosen != nullptr ? std::stoull(chosen) : 1;
  // The seed is printed first, because a crash or a sanitizer's report ends the process at once.
  fmt::print("REDLEASE_STRESS_SEED={}\n", seed);
  std::fflush(stdout);

  std::future<void> run = std::async(std::launch::async, run_owners, seed);
  if (run.wait_for(hang_limit) == std::future_status::timeout) {
    ADD_FAILURE() << "a thread hangs";
    std::abort();  // the thread cannot be joined, and a debugger stops here
  }
  run.get();
}

}  // namespace
}  // namespace redlease
