// Tests what happens when no client is seen to have a majority. Either several distant clients have asked at the same
// moment, and one of them must win, or the lease is held and a server of its holder does not reply.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/quorum_servers.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// A quorum whose servers are at different sites, with the same round trip between any two.
struct Sites {
  Sites(std::size_t count, Millis round_trip) : servers(count) {
    for (std::size_t i = 0; i < count; ++i) routes.emplace_back(servers[i].url()).delay(round_trip / 2);
  }

  // Returns a Client that is beside this server, and has not connected yet.
  Client new_client_at(std::size_t site) {
    std::vector<std::string> urls;
    for (std::size_t i = 0; i < servers.size(); ++i) urls.push_back(i == site ? servers[i].url() : routes[i].url());
    return Client(quorum_url(urls), without_quarantine());
  }
  // Returns a connected Client that is beside this server.
  Client client_at(std::size_t site) {
    Client client = new_client_at(site);
    (void)acquire_lease(client, "loads the scripts");
    std::this_thread::sleep_for(1s);
    return client;
  }
  void take_down(std::size_t site) {
    servers[site].kill();
    routes[site].refuse();
  }
  // Gives the lease "job" to somebody at the second and the third server.
  void hold_job() {
    for (const std::size_t site : {1U, 2U}) RawClient(servers[site].url()).set("job", "a holder");
  }

  QuorumServers servers;
  std::deque<FaultProxy> routes;
};

// Lets all Clients try this name at the same moment, and returns how many have got it.
std::ptrdiff_t winners_of_race(const std::vector<Client>& clients, const std::string& name) {
  std::vector<std::optional<Lease>> leases(clients.size());
  std::vector<std::jthread> threads;
  for (std::size_t i = 0; i < clients.size(); ++i)
    threads.emplace_back([&, i] { leases[i] = clients[i].try_acquire<Lease>(name).lease(); });
  threads.clear();
  return std::ranges::count_if(leases, [](const auto& lease) { return lease.has_value(); });
}

// Lets one Client beside each running server race for free names. Fewer than one race in a hundred has no winner, and
// the test allows many more so that it passes with every seed.
void expect_winners(std::size_t servers, std::size_t running, Millis round_trip) {
  Sites sites(servers, round_trip);
  std::vector<Client> clients;
  for (std::size_t i = 0; i < running; ++i) clients.push_back(sites.client_at(i));
  for (std::size_t i = running; i < servers; ++i) sites.take_down(i);
  int won = 0;
  for (int race = 0; race < 60; ++race) {
    if (winners_of_race(clients, fmt::format("job:{}", race)) == 1) ++won;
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
  for (int race = 0; race < 30; ++race) {
    const std::vector<Client> clients{sites.new_client_at(0), sites.new_client_at(1), sites.new_client_at(2)};
    if (winners_of_race(clients, fmt::format("job:{}", race)) == 1) ++won;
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
  sites.routes[1].withhold_replies();
  const std::jthread end_of_stall([&] {
    std::this_thread::sleep_for(700ms);
    sites.routes[1].heal();
  });
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job")), AcquireOutcome::acquired);
}

// A majority has granted the retry, so `busy` would be wrong, although the attempt before it found a rival.
TEST_F(QuorumRetry, LateRetryWithoutAReplyIsUnknownAndLeavesNoKey) {
  const std::jthread outage([&] {
    std::this_thread::sleep_for(40ms);
    sites.routes[1].withhold_replies();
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
    sites.routes[2].delay(17ms);
  });
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job")), AcquireOutcome::acquired);
}

TEST(QuorumSplitVotes, HeldLeaseIsBusyInTimeWhileAServerOfItsHolderFails) {
  for (const bool hangs : {false, true}) {
    Sites sites(3, 60ms);
    const Client client = sites.client_at(0);
    sites.hold_job();
    hangs ? sites.routes[2].stall() : sites.take_down(2);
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
