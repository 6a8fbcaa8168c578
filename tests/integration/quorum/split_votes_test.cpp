// Tests what happens when no client is seen to have a majority. Either several distant clients have asked at the same
// moment, and one of them must win, or the lease is held and a server of its holder does not reply.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <stop_token>
#include <thread>
#include <vector>

#include "sites.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Lets one Client beside each running server race for free names. Fewer than one race in a hundred has no winner, and
// the test allows many more so that it passes with every seed.
void expect_winners(std::size_t servers, std::size_t running, Millis round_trip) {
  Sites sites(servers, round_trip);
  std::vector<Client> clients;
  for (std::size_t i = 0; i < running; ++i) clients.push_back(sites.client_at(i));
  for (std::size_t i = running; i < servers; ++i) sites.take_down(i);
  int won = 0;
  for (int round = 0; round < 60; ++round) {
    if (race(clients, fmt::format("job:{}", round)).winners == 1) ++won;
  }
  EXPECT_GE(won, 55) << running << " of " << servers << " servers, " << round_trip.count() << " ms apart";
}

TEST(QuorumSplitVotes, OneOfSeveralDistantClientsWins) {
  expect_winners(3, 3, 30ms);
  expect_winners(5, 5, 30ms);
}

TEST(QuorumSplitVotes, OneClientWinsWhileAServerIsDown) {
  expect_winners(3, 2, 4ms);
  expect_winners(3, 2, 30ms);
  expect_winners(5, 4, 30ms);
}

// The first attempt must wait for the connections, which leaves less time for the retries.
TEST(QuorumSplitVotes, NewClientsHaveAWinnerAlthoughTheyConnectSlowly) {
  Sites sites(3, 140ms);
  (void)sites.client_at(0);
  int won = 0;
  for (int round = 0; round < 30; ++round) {
    const std::vector<Client> clients{sites.new_client_at(0), sites.new_client_at(1), sites.new_client_at(2)};
    if (race(clients, fmt::format("job:{}", round)).winners == 1) ++won;
  }
  EXPECT_GE(won, 15);
}

// The lease is held at the second server until its first reply, and the third server is down.
class QuorumRetry : public ::testing::Test {
 protected:
  QuorumRetry() {
    sites.take_down(2);
    (void)client.try_acquire<Lease>("notices that a server is down");
    std::this_thread::sleep_for(1s);
    RawClient(sites.servers[1].url()).command({"SET", "job", "a rival", "PX", "20"});
  }

  Sites sites{3, 30ms};
  const Client client{sites.client_at(0)};
};

TEST_F(QuorumRetry, LateRetryCanStillWin) {
  sites.route(0, 1).withhold_replies();
  const std::jthread end_of_stall([&] {
    std::this_thread::sleep_for(700ms);
    sites.route(0, 1).heal();
  });
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job")), AcquireOutcome::acquired);
}

// A majority has granted the retry, so `busy` would be wrong, although the attempt before it found a rival.
TEST_F(QuorumRetry, LateRetryWithoutAReplyIsUnknownAndLeavesNoKey) {
  const std::jthread outage([&] {
    std::this_thread::sleep_for(40ms);
    sites.route(0, 1).withhold_replies();
  });
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", {.op_timeout = 80ms})), AcquireOutcome::unknown);
  EXPECT_TRUE(RawClient(sites.servers[1].url()).exists("job")) << "the retry was granted";
  std::this_thread::sleep_for(1s);
  for (const std::size_t site : {0U, 1U}) EXPECT_FALSE(RawClient(sites.servers[site].url()).exists("job"));
}

// Only a distant server grants the first attempt, so the release takes a whole round trip too.
TEST(QuorumSplitVotes, ClientRetriesAlthoughItsReleaseIsSlowerThanItsAttempt) {
  Sites sites(3, 30ms);
  const Client client = sites.client_at(0);
  RawClient(sites.servers[0].url()).command({"SET", "job", "a rival", "PX", "40"});
  RawClient(sites.servers[1].url()).command({"SET", "job", "another rival", "PX", "40"});
  const std::jthread jitter([&] {
    std::this_thread::sleep_for(25ms);
    sites.route(0, 2).delay(17ms);
  });
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job")), AcquireOutcome::acquired);
}

TEST(QuorumSplitVotes, HeldLeaseIsBusyInTimeWhileAServerOfItsHolderFails) {
  for (const bool hangs : {false, true}) {
    Sites sites(3, 60ms);
    const Client client = sites.client_at(0);
    sites.hold_job();
    hangs ? sites.route(0, 2).stall() : sites.take_down(2);
    for (Millis timeout = 1s; timeout >= 100ms; timeout -= 30ms) {
      const Deadline deadline = LeaseClock::now() + timeout;
      const auto result = client.try_acquire<Lease>("job", {.op_timeout = timeout});
      EXPECT_EQ(result.outcome(), AcquireOutcome::busy) << timeout.count() << " ms: " << describe(result);
      EXPECT_LT(LeaseClock::now(), deadline + 1ms);
    }
  }
}

// A try that ended just before its timeout would become `unknown` if one reply were a little late.
TEST(QuorumSplitVotes, PausesLeaveTimeToSpare) {
  Sites sites(3, 80ms);
  const Client client = sites.client_at(0);
  sites.hold_job();
  sites.take_down(2);
  for (int call = 0; call < 20; ++call) {
    const Deadline begun = LeaseClock::now();
    EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", {.op_timeout = 1s})), AcquireOutcome::busy);
    EXPECT_LT(LeaseClock::now(), begun + 850ms);
  }
}

TEST(QuorumSplitVotes, PausesDoNotProlongAWait) {
  Sites sites(3, 30ms);
  const Client client = sites.client_at(0);
  sites.hold_job();
  sites.take_down(2);
  for (int call = 0; call < 10; ++call) {
    const Deadline end = LeaseClock::now() + 2s;
    EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", {.wait = 2s})), AcquireOutcome::busy);
    EXPECT_LT(LeaseClock::now(), end + 50ms + 3 * 30ms);
  }
}

TEST(QuorumSplitVotes, StopRequestEndsAPause) {
  Sites sites(3, 200ms);
  const Client client = sites.client_at(0);
  sites.hold_job();
  sites.take_down(2);
  for (int call = 0; call < 5; ++call) {
    std::jthread caller([&](const std::stop_token& stop) {
      EXPECT_NE(outcome_of(client.try_acquire<Lease>("job", {.op_timeout = 10s}, stop)), AcquireOutcome::acquired);
    });
    std::this_thread::sleep_for(210ms);
    const Deadline stopped_at = LeaseClock::now();
    caller.request_stop();
    caller.join();
    EXPECT_LT(LeaseClock::now(), stopped_at + 50ms);
  }
}

}  // namespace
}  // namespace redlease
