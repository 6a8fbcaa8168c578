// Tests that a lease is not affected by the loss of other leases of its Client, and that renewals and losses follow a
// custom Clock.
#include "framework/fixtures/renewal.hpp"
#include "framework/polled_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;

TEST_F(KeptLease, LeaseSurvivesLossOfOthersOnSameClient) {
  Client client(server.url(), {.observer = events});
  std::vector<LeaseGuard> guards;
  for (int i = 0; i < 20; ++i) guards.push_back(acquire_guard(client, key + std::to_string(i), with_ttl(600ms)));
  raw.del(key + "3");
  raw.command({"SET", key + "7", "another's", "PX", "60000"});
  raw.del(key + "11");
  raw.command({"HSET", key + "11", "not", "a lease"});
  sleep_for(1'500ms);
  for (std::size_t i = 0; i < guards.size(); ++i) {
    const auto loss = guards[i].loss();
    const auto expected = i == 3              ? std::optional(LossCause::gone)
                          : i == 7 || i == 11 ? std::optional(LossCause::taken)
                                              : std::nullopt;
    EXPECT_EQ(loss, expected) << i;
  }
}

class CustomClockLeases : public ::testing::Test {
 protected:
  PolledClock clock;
  std::shared_ptr<RenewerEvents> events{std::make_shared<RenewerEvents>()};
  Client client{"memory:", {.observer = events, .clock = &clock}};
};

TEST_F(CustomClockLeases, LeasesAreRenewedAsClockAdvances) {
  LossRecorder lost_signal;
  LeaseOptions options = with_ttl(30s);
  options.on_lost = lost_signal.recorder();
  const LeaseGuard guard = acquire_guard(client, "lease", options);
  for (int i = 0; i < 40; ++i) {  // The steps add up to ten minutes.
    const int before = events->renewals;
    const Deadline deadline = guard.deadline();
    clock.advance(15s);
    ASSERT_TRUE(eventually([&] { return events->renewals > before; }));
    EXPECT_GT(guard.deadline(), deadline);
    EXPECT_TRUE(guard.held());
  }
  EXPECT_EQ(lost_signal.times, 0);
}

TEST_F(CustomClockLeases, LeasesAreNotRenewedWhileClockIsStopped) {
  const LeaseGuard guard = acquire_guard(client, "lease", with_ttl(30ms));
  sleep_for(200ms);
  EXPECT_EQ(events->renewals, 0);
  EXPECT_TRUE(guard.held());
}

TEST_F(CustomClockLeases, LeasesAreLostIfClockJumps) {
  LossRecorder lost_signal;
  LeaseOptions options = with_ttl(30s);
  options.on_lost = lost_signal.recorder();
  LeaseGuard guard = acquire_guard(client, "lease", options);
  const StopTime stop(guard.stop_token());
  clock.advance(31s);
  EXPECT_FALSE(guard.held()) << "at once";
  EXPECT_TRUE(eventually([&] { return lost_signal.times == 1 && stop.stopped(); }));
  EXPECT_EQ(lost_signal.cause, LossCause::deadline);
  EXPECT_EQ(events->renewals, 0) << "renewed behind its deadline";
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("lease")), AcquireOutcome::acquired) << "the next";
}

}  // namespace
}  // namespace redlease
