// Tests quorums whose servers are unequally far away, so that the fastest majority can split its votes while a distant
// server's vote is still on its way. The tests of races print how often nobody wins.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "framework/sim/kernel/kernel.hpp"
#include "sites.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Says in which regions the servers are, and beside which servers the hosts are.
struct Layout {
  // Draws three or five servers in one to three regions, which are 10 to 150 ms apart, and two to eight hosts.
  static Layout random(Dice& dice) {
    Layout layout;
    const std::size_t region_count = 1 + dice.one_of(3);
    layout.regions.resize(dice.one_in(2) ? 3 : 5);
    for (std::size_t i = 0; i < layout.regions.size(); ++i)
      layout.regions[i] = i < region_count ? i : dice.one_of(region_count);
    for (Millis& distance : layout.distances) distance = 10ms + 2 * dice.up_to(70ms);
    layout.hosts.resize(2 + dice.one_of(7));
    for (std::size_t& host : layout.hosts) host = dice.one_of(layout.regions.size());
    return layout;
  }

  Millis round_trip(std::size_t from, std::size_t to) const {
    if (regions[from] == regions[to]) return 2ms;
    return distances[regions[from] + regions[to] - 1];
  }

  std::string text() const {
    return fmt::format("servers in the regions {}, which are {}, {} and {} ms apart, and hosts beside the servers {}",
                       regions, distances[0].count(), distances[1].count(), distances[2].count(), hosts);
  }

  std::vector<std::size_t> regions{};  // the region of each server
  std::array<Millis, 3> distances{};   // the round trips between the regions 0 and 1, 0 and 2, and 1 and 2
  std::vector<std::size_t> hosts{};    // the server beside which each host is
};

const Layout with_tie_breaker{.regions = {0, 0, 1}, .distances = {80ms}, .hosts = {0, 1}};
const Layout three_near_of_five{.regions = {0, 0, 0, 1, 1}, .distances = {30ms}, .hosts = {0, 1, 2}};

// The running servers of a Layout, and a connected Client for each of its hosts.
struct Regions : Sites {
  explicit Regions(const Layout& layout) : Sites(layout.regions.size(), std::bind_front(&Layout::round_trip, layout)) {
    for (const std::size_t host : layout.hosts) clients.push_back(client_at(host));
  }

  std::vector<Client> clients;
};

// Counts how a number of races have ended.
struct Races {
  void add(const RaceResult& result) {
    EXPECT_LE(result.winners, 1);
    ++count;
    if (result.winners == 0) ++without_winner;
    unknown += result.unknown;
  }
  void print(std::string_view conditions) const {
    fmt::print("{}: {} of {} races have no winner, and {} calls end as unknown\n", conditions, without_winner, count,
               unknown);
  }

  int count{0};
  int without_winner{0};
  int unknown{0};
};

enum class Health { all_servers_up, one_server_down };

// Runs ten races in each of a number of layouts, which the simulation's seed draws. Fails if a layout has more than
// `most_without_winner` races without a winner.
Races race_in_random_layouts(int layouts, Health health, int most_without_winner, const LeaseOptions& options = {}) {
  Dice dice(sim::dice().roll());
  Races races;
  for (int i = 0; i < layouts; ++i) {
    const Layout layout = Layout::random(dice);
    Regions regions(layout);
    if (health == Health::one_server_down) regions.take_down(dice.one_of(layout.regions.size()));
    const int before = races.without_winner;
    for (int round = 0; round < 10; ++round) races.add(race(regions.clients, fresh_key(), options));
    EXPECT_LE(races.without_winner - before, most_without_winner) << layout.text();
  }
  return races;
}

TEST(QuorumRegions, OneOfTheHostsBesideTheNearServersWins) {
  for (const Layout& layout : {with_tie_breaker, three_near_of_five}) {
    Regions regions(layout);
    for (const Millis wait : {0ms, 20ms, 70ms}) {
      Races races;
      for (int round = 0; round < 10; ++round) races.add(race(regions.clients, fresh_key(), {.wait = wait}));
      EXPECT_EQ(races.without_winner, 0) << layout.text() << ", with a wait of " << wait.count() << " ms";
      EXPECT_EQ(races.unknown, 0) << layout.text() << ", with a wait of " << wait.count() << " ms";
    }
  }
}

TEST(QuorumRandomRegions, AlmostEveryRaceHasAWinner) {
  const Races races = race_in_random_layouts(100, Health::all_servers_up, /*most_without_winner=*/2);
  races.print("all servers up");
  EXPECT_LE(races.without_winner, races.count / 200);
  EXPECT_LE(races.unknown, races.count / 200);
}

TEST(QuorumRandomRegions, MostRacesHaveAWinnerWhileAServerIsDown) {
  const Races races = race_in_random_layouts(100, Health::one_server_down, /*most_without_winner=*/9);
  races.print("one server down");
  EXPECT_LE(races.without_winner, races.count / 12);
  EXPECT_LE(races.unknown, races.count / 200);
}

// Some layouts have no winner at all with this timeout, but their callers must still be told `busy`.
TEST(QuorumRandomRegions, ShortTimeoutCostsWinnersButRarelyCausesAnUnknownOutcome) {
  const Races races =
      race_in_random_layouts(100, Health::all_servers_up, /*most_without_winner=*/10, {.op_timeout = 300ms});
  races.print("op_timeout of 300 ms");
  EXPECT_LE(races.without_winner, races.count / 5);
  EXPECT_LE(races.unknown, races.count / 200);
}

// Each host also has a name of its own, which sorts first. So both go on to try the shared names in a pipeline, and the
// votes on each of them can split.
TEST(QuorumRegionsWithSeveralNames, WaitGivesEveryRaceAWinner) {
  Regions regions({.regions = {0, 1, 2}, .distances = {30ms, 30ms, 30ms}, .hosts = {0, 1}});
  regions.take_down(2);
  const auto race_for_eight_names = [&](Millis wait) {
    Races races;
    for (int round = 0; round < 100; ++round) {
      std::vector<Target<MultiLeaseGuard>> targets;
      for (std::size_t host = 0; host < regions.clients.size(); ++host) {
        std::vector<std::string> names{fmt::format("own:{}", host)};
        for (int i = 0; i < 8; ++i) names.push_back(fmt::format("shared:{}:{}:{}", wait.count(), round, i));
        targets.push_back(multi_lease(names));
      }
      races.add(race_for_each<MultiLeaseGuard>(regions.clients, targets, {.wait = wait}));
    }
    races.print(fmt::format("eight names, wait of {} ms", wait.count()));
    return races;
  };
  EXPECT_LE(race_for_eight_names(0s).without_winner, 40);
  EXPECT_EQ(race_for_eight_names(2s).without_winner, 0);
}

// The Client is beside the first server, 2 ms from the second, and 80 ms from the third.
class QuorumTieBreaker : public ::testing::Test {
 protected:
  // Gives the second server to a rival for this time.
  void split_near_servers(Millis time) {
    RawClient(regions.servers[1].url()).command({"SET", "job", "a rival", "PX", std::to_string(time.count())});
  }
  void expect_outcome_within(Millis limit, AcquireOutcome outcome, const LeaseOptions& options = {}) {
    const Deadline begun = LeaseClock::now();
    const auto result = regions.clients[0].try_acquire<Lease>("job", options);
    EXPECT_EQ(result.outcome(), outcome) << describe(result);
    EXPECT_LT(LeaseClock::now(), begun + limit);
  }

  Regions regions{with_tie_breaker};
};

TEST_F(QuorumTieBreaker, UncontendedAcquireNeedsOnlyTheNearServers) {
  expect_outcome_within(10ms, AcquireOutcome::acquired);
}

TEST_F(QuorumTieBreaker, LeaseThatIsHeldAtTheNearServersIsBusyAtOnce) {
  const Lease held = acquire_lease(regions.clients[1], "job");
  expect_outcome_within(10ms, AcquireOutcome::busy);
}

TEST_F(QuorumTieBreaker, DistantServerDecidesIfTheNearOnesStaySplit) {
  split_near_servers(1min);
  expect_outcome_within(250ms, AcquireOutcome::acquired);
}

TEST_F(QuorumTieBreaker, LeaseThatNeedsTheDistantVoteIsBusyAfterOneRetry) {
  regions.hold_job();
  expect_outcome_within(250ms, AcquireOutcome::busy);
}

// A wait of 500 ms is shorter than the op_timeout, but leaves time for many more requests to the near servers.
TEST_F(QuorumTieBreaker, WaiterWithTimeLeftDoesNotWaitForTheDistantServer) {
  for (const Millis wait : {500ms, 30'000ms}) {
    split_near_servers(20ms);
    expect_outcome_within(80ms, AcquireOutcome::acquired, {.wait = wait});
    std::this_thread::sleep_for(1s);
  }
}

// The wait ends while the release of the first attempt is still waiting for the distant server.
TEST_F(QuorumTieBreaker, LeaseThatIsFreedWithinAShortWaitIsAcquired) {
  split_near_servers(50ms);
  regions.route(0, 2).stall();
  expect_outcome_within(200ms, AcquireOutcome::acquired, {.wait = 100ms});
}

// The guard tries its later names without a wait, although the call has time left.
TEST_F(QuorumTieBreaker, GuardOfSeveralNamesDoesNotWaitForTheDistantServer) {
  split_near_servers(20ms);
  const Deadline begun = LeaseClock::now();
  const auto guard = regions.clients[0].acquire(multi_lease("first", "job", "last"), {.wait = 10s});
  EXPECT_LT(LeaseClock::now(), begun + 80ms);
}

TEST_F(QuorumTieBreaker, ServerThatIsTooFarAwayForTheTimeoutIsNotWaitedFor) {
  split_near_servers(1min);
  for (const Millis timeout : {70ms, 150ms}) expect_outcome_within(50ms, AcquireOutcome::busy, {.op_timeout = timeout});
}

// The release ends after 92 ms, and the pause that follows leaves less than 80 ms. A retry would need the distant
// server, because the second one has fallen silent by then.
TEST_F(QuorumTieBreaker, NoRetryStartsTooLateForTheDistantServer) {
  for (int call = 0; call < 5; ++call) {
    split_near_servers(1min);
    const std::jthread outage([&] {
      std::this_thread::sleep_for(50ms);
      regions.route(0, 1).stall();
      std::this_thread::sleep_for(200ms);
      regions.route(0, 1).stall(false);
      std::this_thread::sleep_for(1s);
    });
    EXPECT_NE(outcome_of(regions.clients[0].try_acquire<Lease>("job", {.op_timeout = 175ms})), AcquireOutcome::unknown);
  }
}

TEST_F(QuorumTieBreaker, HungDistantServerKeepsNoNearOneFromTheRivals) {
  split_near_servers(1min);
  regions.route(0, 2).stall();
  const std::jthread rival([&] {
    std::this_thread::sleep_for(20ms);
    EXPECT_FALSE(RawClient(regions.servers[0].url()).exists("job"));
  });
  expect_outcome_within(200ms, AcquireOutcome::busy);
}

}  // namespace
}  // namespace redlease
