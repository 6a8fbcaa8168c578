// Tests what a program may do in on_lost or in a stop callback, and that slow or throwing callbacks do not affect other
// leases.
#include <random>

#include "framework/fixtures/renewal.hpp"
#include "framework/polled_clock.hpp"
#include "framework/process/callback_threads.hpp"
#include "framework/process/in_child.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class OnLostReentrancy : public ::testing::TestWithParam<NotifiedBy> {
 protected:
  // Acquires `guard` and lets its lease expire. `acting` is then called once, by on_lost or by a stop callback,
  // depending on the test's parameter.
  void hold(Client& client, const std::function<void()>& acting) {
    const auto act = [this, acting] {
      acting();
      over = true;
    };
    LeaseOptions options = long_lease;
    options.renew = false;
    if (GetParam() == NotifiedBy::on_lost) options.on_lost = [act](LossCause) { act(); };
    const std::scoped_lock lock(mutex);
    guard.emplace(acquire_guard(client, key, options));
    if (GetParam() == NotifiedBy::stop_token) stop.emplace(guard->stop_token(), act);
    clock.advance(long_lease.ttl);
  }
  // Waits for the callback to return, and returns whether it has set `done`.
  bool callback_succeeded() {
    return eventually([&] { return over.load(); }) && done;
  }

  PolledClock clock;
  RedisServer& server{shared_server()};
  RawClient raw{server.url()};
  const std::string key{fresh_key()};
  std::atomic<bool> done{false}, over{false};
  // The callbacks lock this mutex, so that they do not act before hold() has finished.
  std::mutex mutex;
  std::optional<LeaseGuard> guard;
  std::optional<std::stop_callback<std::function<void()>>> stop;
};
INSTANTIATE_TEST_SUITE_P(NotifiedBy, OnLostReentrancy, ::testing::Values(NotifiedBy::stop_token, NotifiedBy::on_lost),
                         [](const auto& of) { return of.param == NotifiedBy::on_lost ? "OnLost" : "StopToken"; });

TEST_P(OnLostReentrancy, OnLostMayDestroyGuard) {
  Client client(server.unix_url(), {.clock = &clock});
  hold(client, [&] {
    const std::scoped_lock lock(mutex);
    guard.reset();
    done = true;
  });
  ASSERT_TRUE(callback_succeeded());
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }));
  EXPECT_TRUE(reachable(client));
}

TEST_P(OnLostReentrancy, OnLostMayReleaseGuard) {
  Client client(server.unix_url(), {.clock = &clock});
  std::atomic<ReleaseOutcome> outcome{};
  hold(client, [&] {
    const std::scoped_lock lock(mutex);
    outcome = guard->release();
    done = true;
  });
  ASSERT_TRUE(callback_succeeded());
  EXPECT_EQ(outcome, ReleaseOutcome::not_held);
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }));
}

TEST_P(OnLostReentrancy, OnLostMayAcquireAnotherLease) {
  Client client(server.unix_url(), {.clock = &clock});
  hold(client, [&] {
    const std::scoped_lock lock(mutex);
    guard.emplace(acquire_guard(client, key + "next", with_ttl(30s)));
    done = guard->held();
  });
  ASSERT_TRUE(callback_succeeded());
  const std::scoped_lock lock(mutex);
  EXPECT_TRUE(guard->held());
  EXPECT_TRUE(raw.exists(key + "next"));
}

TEST_P(OnLostReentrancy, OnLostMayMoveAssignGuard) {
  Client client(server.unix_url(), {.clock = &clock});
  hold(client, [&] {
    const std::scoped_lock lock(mutex);
    *guard = acquire_guard(client, key + "next", with_ttl(30s));
    done = guard->held();
  });
  ASSERT_TRUE(callback_succeeded());
}

TEST_P(OnLostReentrancy, OnLostMayDestroyClient) {
  std::optional<Client> client(std::in_place, server.unix_url(), ClientOptions{.clock = &clock});
  hold(*client, [&] {
    const std::scoped_lock lock(mutex);
    client.reset();
    done = true;
  });
  ASSERT_TRUE(callback_succeeded());
  const std::scoped_lock lock(mutex);
  EXPECT_FALSE(guard->held());
  EXPECT_TRUE(guard->stop_token().stop_requested());
  guard.reset();
}

TEST_P(OnLostReentrancy, OnLostMayDestroyClientThenGuard) {
  std::optional<Client> client(std::in_place, server.unix_url(), ClientOptions{.clock = &clock});
  hold(*client, [&] {
    const std::scoped_lock lock(mutex);
    client.reset();
    guard.reset();
    done = true;
  });
  ASSERT_TRUE(callback_succeeded());
}

TEST_P(OnLostReentrancy, OnLostMayDestroyGuardThenClient) {
  std::optional<Client> client(std::in_place, server.unix_url(), ClientOptions{.clock = &clock});
  hold(*client, [&] {
    const std::scoped_lock lock(mutex);
    guard.reset();
    client.reset();
    done = true;
  });
  ASSERT_TRUE(callback_succeeded());
}

TEST(OnLost, SlowOnLostDelaysNoOtherLossSignal) {
  PolledClock clock;
  Client client("memory:", {.clock = &clock});
  std::atomic<int> finished{0};
  std::vector<std::unique_ptr<LossRecorder>> loss;
  std::vector<LeaseGuard> guards;
  std::vector<std::unique_ptr<StopTime>> stops;
  for (int i = 0; i < 20; ++i) {
    LeaseOptions options = without_renewal(10s);
    loss.push_back(std::make_unique<LossRecorder>());
    if (i == 7) {
      options.on_lost = [&](LossCause) {
        sleep_for(2s);
        ++finished;
      };
    } else {
      options.on_lost = loss.back()->recorder();
    }
    guards.push_back(acquire_guard(client, "lease " + std::to_string(i), options));
    stops.push_back(std::make_unique<StopTime>(guards.back().stop_token()));
  }
  const Deadline begun = LeaseClock::now();
  clock.advance(10s);
  for (std::size_t i = 0; i < loss.size(); ++i) {
    ASSERT_TRUE(eventually([&] { return stops[i]->stopped() && (i == 7 || loss[i]->times == 1); }));
    EXPECT_EQ(timing_error("a stop", stops[i]->at(), begun, 250ms), "");
    if (i == 7) continue;
    EXPECT_EQ(timing_error("an on_lost", loss[i]->at, begun, 250ms), "");
  }
  EXPECT_EQ(finished, 0) << "they waited for the slow one";
  // This waits for the slow callback, which uses local variables of this test.
  guards.clear();
  EXPECT_EQ(finished, 1);
}

TEST(OnLost, ManySlowCallbacksDelayNoStopRequest) {
  constexpr int crowd = 300;
  PolledClock clock;
  Client client("memory:", {.clock = &clock});
  std::atomic<bool> over{false};
  std::atomic<int> begun{0}, finished{0};
  std::vector<LeaseGuard> guards;
  std::vector<std::unique_ptr<StopTime>> stops;
  for (int i = 0; i < crowd; ++i) {
    LeaseOptions options = without_renewal(10s);
    options.on_lost = [&](LossCause) {
      ++begun;
      while (!over) sleep_for(5ms);
      ++finished;
    };
    guards.push_back(acquire_guard(client, "lease " + std::to_string(i), options));
    stops.push_back(std::make_unique<StopTime>(guards.back().stop_token()));
  }
  const Deadline at = LeaseClock::now();
  clock.advance(10s);
  sleep_for(500ms);
  for (const auto& stop : stops) EXPECT_EQ(timing_error("a stop", stop->at(), at, 500ms), "");
  EXPECT_EQ(finished, 0);
  over = true;
  EXPECT_TRUE(eventually([&] { return finished == crowd; })) << "those that had to wait came to nothing";
  EXPECT_EQ(begun, crowd);
}

TEST(OnLost, ThrowingOnLostIsHarmless) {
  Client client("memory:");
  std::atomic<int> thrown{0};
  LeaseOptions options = without_renewal(50ms);
  options.on_lost = [&](LossCause) {
    ++thrown;
    throw std::runtime_error("the program's own");
  };
  const LeaseGuard one = acquire_guard(client, "one", options);
  const LeaseGuard two = acquire_guard(client, "two", options);
  const LeaseGuard renewed_on = acquire_guard(client, "kept", with_ttl(1'500ms));
  EXPECT_TRUE(eventually([&] { return thrown == 2; }));
  EXPECT_TRUE(one.stop_token().stop_requested());
  const Deadline before = renewed_on.deadline();
  EXPECT_TRUE(eventually([&] { return renewed_on.deadline() > before; }));
  EXPECT_TRUE(renewed_on.held());
}

// Each guard is destroyed at about the time of its loss, and the object that its on_lost uses is freed right
// afterwards.
TEST(OnLost, OnLostIsNeverCalledAfterGuardIsDestroyed) {
  Client client("memory:");
  std::atomic<int> wrong{0}, called{0}, uncalled{0};
  {
    std::vector<std::jthread> workers;
    for (int t = 0; t < 4; ++t) {
      workers.emplace_back([&, t] {
        std::mt19937 random(std::random_device{}());
        for (int i = 0; i < 150; ++i) {
          struct Captured {
            std::atomic<bool> alive{true};
            std::atomic<int> calls{0};
          };
          auto captured = std::make_unique<Captured>();
          LeaseOptions options = without_renewal(12ms);
          options.on_lost = [&, mine = captured.get()](LossCause) {
            sleep_for(100us);  // The guard may be destroyed during this sleep.
            if (!mine->alive || ++mine->calls > 1) ++wrong;
          };
          try {
            const LeaseGuard guard(client, "lease " + std::to_string(t), options);
            std::this_thread::sleep_until(std::chrono::steady_clock::now() + (guard.deadline() - LeaseClock::now()) +
                                          std::chrono::microseconds(static_cast<int>(random() % 600) - 200));
          } catch (const AcquireError&) {
            continue;  // With so short a ttl, the grant may arrive too late to be used.
          }
          ++(captured->calls == 0 ? uncalled : called);
          captured->alive = false;
        }
      });
    }
  }
  EXPECT_EQ(wrong, 0);
  EXPECT_GT(called, 0) << "the test is always too early";
  EXPECT_GT(uncalled + called, 100);
}

}  // namespace
}  // namespace redlease
