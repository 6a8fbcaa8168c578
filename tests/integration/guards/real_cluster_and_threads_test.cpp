// Tests guards with a real cluster, and with real threads so that ThreadSanitizer can find data races.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <latch>
#include <thread>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/servers/test_cluster.hpp"
#include "redlease/redlease.hpp"

namespace redlease::each_backend {
namespace {

using namespace std::chrono_literals;

const LeaseOptions patient{.ttl = 5min, .wait = 2min, .op_timeout = 30s};

TEST(RealGuards, NamesAtThreeNodesAndSharesSurviveSlotMigration) {
  TestCluster cluster;
  Client client(cluster.url());
  const std::vector<LeaseKey> keys{cluster.key_at(0), cluster.key_at(1), cluster.key_at(2)};
  MultiLeaseGuard all{client, keys, patient};
  cluster.move(keys[0].str(), 1);
  EXPECT_EQ(all.release(), ReleaseOutcome::released);

  SharedLeaseGuard reader{client, keys[2], patient};
  cluster.move(keys[2].str(), 0);
  const auto none = client.try_acquire(multi_lease(keys), {.ttl = patient.ttl, .op_timeout = patient.op_timeout});
  EXPECT_EQ(none.outcome(), AcquireOutcome::busy);
  EXPECT_EQ(reader.release(), ReleaseOutcome::released);
}

TEST(RealGuards, LossesRaceWithWaitsAndReleases) {
  Client client("memory:");
  // max_hold should be very short, so that leases are lost often. But a guard starts again if its first name reaches
  // max_hold before it has the second, and on a slow machine it might never get both. So measure how long a guard
  // takes, and allow twice that.
  const auto time_a_guard = [&] {
    const auto begun = std::chrono::steady_clock::now();
    (void)MultiLeaseGuard(client, {"0", "last"});
    return std::chrono::ceil<Millis>(2 * (std::chrono::steady_clock::now() - begun));
  };
  const Millis max_hold = std::min({time_a_guard(), time_a_guard(), time_a_guard()});
  // One counter for each slot of the semaphore. Only the semaphore protects them from data races.
  std::array<int, 2> turns{};
  const auto take_turns = [&] {
    for (int turn = 0; turn < 50; ++turn) {
      std::atomic<int> losses{0};
      try {
        const LeaseOptions brief{.wait = 2min, .max_hold = max_hold, .on_lost = [&](LossCause) { ++losses; }};
        const MultiLeaseGuard guard{client, {std::to_string(turn % 3), "last"}, brief};
        while (turn % 2 == 0 && !guard.stop_token().stop_requested()) std::this_thread::sleep_for(100us);
      } catch (const AcquireError& error) {
        EXPECT_EQ(error.code(), Errc::lost) << error.what();
      }
      EXPECT_LE(losses, 1);
      const SemaphoreGuard permit{client, "gpu", {.limit = 2}, patient};
      ++turns.at(permit.slot()->index);
    }
  };
  std::vector<std::jthread> threads(4);
  for (std::jthread& thread : threads) thread = std::jthread(take_turns);
  threads.clear();
  EXPECT_EQ(turns[0] + turns[1], 200);
  EXPECT_FALSE(client.inspect("last").value().held);
}

// A Client creates its background services on first use. Here two threads need them at the same moment, so both may
// begin to create them.
TEST(NewClient, FirstBlockingAndFirstAsynchronousGuardMayComeAtTheSameMoment) {
  for (int round = 0; round < 500; ++round) {
    const Client client{"memory:"};
    testing_support::AsyncCaller caller(client);
    std::latch start(2);
    const std::jthread blocking([&] {
      start.arrive_and_wait();
      EXPECT_NO_THROW((void)LeaseGuard(client, "blocking"));
    });
    start.arrive_and_wait();
    EXPECT_NO_THROW((void)caller.hold("asynchronous", {}));
  }
}

}  // namespace
}  // namespace redlease::each_backend
