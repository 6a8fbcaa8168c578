// Tests on which threads on_lost and its captures are run and destroyed, and that callbacks may destroy guards and
// Clients without a deadlock.
#include <deque>
#include <latch>

#include "framework/fixtures/renewal.hpp"
#include "framework/polled_clock.hpp"
#include "framework/process/callback_threads.hpp"
#include "framework/process/in_child.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// An object for on_lost to capture. It increments `misplaced` whenever it is copied, used or destroyed on the renewal
// thread, which must never run the program's code. Its destructor takes the time `dies_for`.
class Captured {
 public:
  explicit Captured(std::atomic<int>& misplaced, Millis dies_for = 0ms) : misplaced_(misplaced), dies_for_(dies_for) {}
  Captured(const Captured& other) : misplaced_(other.misplaced_), dies_for_(other.dies_for_) { look(); }
  Captured& operator=(const Captured&) = delete;
  ~Captured() {
    look();
    sleep_for(dies_for_);
  }
  void look() const { misplaced_ += on_renewal_thread(); }

 private:
  std::atomic<int>& misplaced_;
  const Millis dies_for_;
};

TEST(OnLostCaptures, CapturesAreNeverDestroyedOnRenewerThread) {
  constexpr int crowd = 100;
  for (int round = 0; round < 10; ++round) {
    std::atomic<int> misplaced{0}, over{0};
    PolledClock clock;
    std::vector<std::optional<LeaseGuard>> guards(crowd);
    {
      Client client("memory:", {.clock = &clock});
      for (int i = 0; i < crowd; ++i) {
        LeaseOptions options = without_renewal(10s);
        options.on_lost = [&guards, &over, i, captured = Captured(misplaced)](LossCause) {
          captured.look();
          // With the guard gone, the thread that is calling this function is its only owner, and has to destroy it.
          guards[static_cast<std::size_t>(i)].reset();
          ++over;
        };
        guards[static_cast<std::size_t>(i)].emplace(client, "lease " + std::to_string(i), options);
      }
      clock.advance(10s);
      ASSERT_TRUE(eventually([&] { return over == crowd; }));
    }
    ASSERT_EQ(misplaced, 0) << "in round " << round;
  }
}

TEST(OnLostCaptures, SlowCaptureDestructorDelaysNoRenewal) {
  std::atomic<int> misplaced{0}, over{0};
  std::atomic<bool> all_taken{false};
  Client client("memory:");
  const LeaseGuard other = acquire_guard(client, "other", with_ttl(900ms));
  std::vector<std::optional<LeaseGuard>> guards(40);
  for (std::size_t i = 0; i < guards.size(); ++i) {
    LeaseOptions options = without_renewal(300ms);
    options.on_lost = [&, i, captured = std::make_shared<Captured>(misplaced, 1'500ms)](LossCause) {
      while (!all_taken) sleep_for(1ms);
      guards[i].reset();
      ++over;
    };
    guards[i].emplace(acquire_guard(client, "lease " + std::to_string(i), options));
  }
  all_taken = true;
  sleep_for(2'500ms);
  EXPECT_TRUE(other.held());
  EXPECT_EQ(over, 40);
  EXPECT_EQ(misplaced, 0);
}

// A thread-local object that delays the exit of its thread. If it has been used, its destructor blocks until the test
// sets `may_finish`.
struct BlockingThreadLocal {
  static inline std::atomic<int> destructors_started{0}, destructors_finished{0};
  static inline std::atomic<bool> may_finish{false};
  bool used{false};
  ~BlockingThreadLocal() {
    if (!used) return;
    ++destructors_started;
    while (!may_finish) sleep_for(1ms);
    sleep_for(100ms);
    ++destructors_finished;
  }
};
thread_local BlockingThreadLocal blocking_thread_local;

TEST(OnLostThreadExit, SlowCallbackThreadExitDelaysNoRenewalOrLoss) {
  const auto before = thread_count();
  {
    PolledClock clock;
    Client client("memory:", {.clock = &clock});
    const LeaseGuard other(client, "other", long_lease);
    LeaseOptions options = without_renewal(10s);
    options.on_lost = [](LossCause) { blocking_thread_local.used = true; };
    const LeaseGuard first(client, "first", options);
    clock.advance(10s);
    EXPECT_TRUE(eventually([] { return BlockingThreadLocal::destructors_started == 1; }, 20s));
    LossRecorder loss;
    options.on_lost = loss.recorder();
    const LeaseGuard second(client, "second", options);
    const Deadline deadline = other.deadline();
    clock.advance(long_lease_renewal_time);
    EXPECT_TRUE(eventually([&] { return loss.times == 1 && other.deadline() > deadline; }));
    BlockingThreadLocal::may_finish = true;
  }
  EXPECT_EQ(BlockingThreadLocal::destructors_finished, 1) << "it outlives its Client";
  EXPECT_TRUE(eventually([&] { return thread_count() == before; }));
}

TEST(OnLost, OnLostMayOwnLastClientReferenceDuringManyLosses) {
  const auto before = thread_count();
  for (int round = 0; round < 20; ++round) {
    PolledClock clock;
    std::atomic<bool> ended{false};
    std::atomic<int> loss{0};
    std::vector<std::optional<LeaseGuard>> guards(21);
    std::shared_ptr<Client> client(new Client("memory:", {.clock = &clock}), [&](Client* last) {
      delete last;
      ended = true;
    });
    for (std::size_t i = 0; i < guards.size(); ++i) {
      LeaseOptions options = without_renewal(10s);
      options.on_lost = [&guards, &loss, i, owner = i == 0 ? client : nullptr](LossCause) {
        guards[i].reset();
        ++loss;
      };
      guards[i].emplace(*client, "lease " + std::to_string(i), options);
    }
    client.reset();
    clock.advance(10s);
    ASSERT_TRUE(eventually([&] { return ended && loss == 21; })) << loss;
  }
  EXPECT_TRUE(eventually([&] { return thread_count() == before; }));
}

class ConcurrentOnLost : public ::testing::TestWithParam<NotifiedBy> {};
INSTANTIATE_TEST_SUITE_P(NotifiedBy, ConcurrentOnLost, ::testing::Values(NotifiedBy::stop_token, NotifiedBy::on_lost),
                         [](const auto& of) { return of.param == NotifiedBy::on_lost ? "OnLost" : "StopToken"; });

TEST_P(ConcurrentOnLost, AnyOfManyCallbacksMayDestroyClient) {
  constexpr int crowd = 200;  // more than the number of threads that run callbacks
  const auto before = thread_count();
  for (int round = 0; round < 5; ++round) {
    PolledClock clock;
    std::atomic<Client*> client{new Client("memory:", {.clock = &clock})};
    std::atomic<int> over{0};
    const auto act = [&] {
      delete client.exchange(nullptr);
      ++over;
    };
    std::vector<LeaseGuard> guards;
    std::vector<std::unique_ptr<std::stop_callback<std::function<void()>>>> stops;
    for (int i = 0; i < crowd; ++i) {
      LeaseOptions options = without_renewal(10s);
      if (GetParam() == NotifiedBy::on_lost) options.on_lost = [act](LossCause) { act(); };
      guards.emplace_back(*client.load(), "lease " + std::to_string(i), options);
      if (GetParam() == NotifiedBy::stop_token) {
        stops.push_back(std::make_unique<std::stop_callback<std::function<void()>>>(guards.back().stop_token(), act));
      }
    }
    clock.advance(10s);
    ASSERT_TRUE(eventually([&] { return over == crowd; })) << over;
  }
  EXPECT_TRUE(eventually([&] { return thread_count() == before; }));
}

// A set of leases that are all lost at the same moment, and whose on_lost callbacks run concurrently.
struct SimultaneousLosses {
  explicit SimultaneousLosses(int size, int clients_wanted) : loss(size), guards(static_cast<std::size_t>(size)) {
    for (int i = 0; i < clients_wanted; ++i)
      clients.emplace_back(std::in_place, "memory:", ClientOptions{.clock = &clock});
  }

  // Acquires the leases and lets them all expire. Once every on_lost has begun, that of lease `i` calls `act(i)`.
  void lose_all(const std::function<void(std::size_t)>& act) {
    for (std::size_t i = 0; i < guards.size(); ++i) {
      LeaseOptions options = without_renewal(10s);
      options.on_lost = [this, act, i](LossCause) {
        loss.arrive_and_wait();
        act(i);
        ++over;
      };
      guards[i].emplace(*clients[i % clients.size()], "lease " + std::to_string(i), options);
    }
    clock.advance(10s);
  }
  std::size_t next(std::size_t i) const { return (i + 1) % guards.size(); }

  PolledClock clock;
  std::latch loss;
  std::atomic<int> over{0};
  std::deque<std::optional<Client>> clients;
  std::vector<std::optional<LeaseGuard>> guards;
};

// Expects all callbacks to return. If they are deadlocked, `losses` is leaked, because its destructor would hang too.
void expect_to_end(std::unique_ptr<SimultaneousLosses> losses) {
  const int all = static_cast<int>(losses->guards.size());
  const bool ended = eventually([&] { return losses->over == all; });
  EXPECT_TRUE(ended) << losses->over << " of " << all;
  if (!ended) (void)losses.release();
}

TEST(OnLostClientCycle, CallbacksDestroyingEachOthersClientsDoNotDeadlock) {
  const auto before = thread_count();
  for (int round = 0; round < 20; ++round) {
    auto losses = std::make_unique<SimultaneousLosses>(3, 3);
    losses->lose_all([&losses = *losses](std::size_t i) { losses.clients[losses.next(i)].reset(); });
    expect_to_end(std::move(losses));
  }
  EXPECT_TRUE(eventually([&] { return thread_count() == before; }));
}

TEST(OnLostClientGuardCycle, CallbacksDestroyingClientAndGuardDoNotDeadlock) {
  for (int round = 0; round < 20; ++round) {
    auto losses = std::make_unique<SimultaneousLosses>(2, 1);
    losses->lose_all([&losses = *losses](std::size_t i) {
      if (i == 0) {
        losses.clients[0].reset();
      } else {
        losses.guards[0].reset();
      }
    });
    expect_to_end(std::move(losses));
  }
}

TEST(OnLostGuardDestruction, DestroyingOtherGuardWaitsForItsOnLost) {
  for (int round = 0; round < 5; ++round) {
    std::atomic<bool> slow_is_over{false}, was_over{false};
    auto losses = std::make_unique<SimultaneousLosses>(2, 1);
    losses->lose_all([&, &all = *losses](std::size_t i) {
      if (i == 0) {
        all.guards[1].reset();
        was_over = slow_is_over.load();
      } else {
        sleep_for(50ms);
        slow_is_over = true;
      }
    });
    expect_to_end(std::move(losses));
    EXPECT_TRUE(was_over) << "what it refers to may be gone by now";
  }
}

}  // namespace
}  // namespace redlease
