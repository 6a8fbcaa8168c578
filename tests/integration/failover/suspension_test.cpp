// Tests that a Client stops using a primary once a sentinel has selected the replica that is to replace it, and that
// this costs no guard if the failover then gets stuck.
#include <atomic>
#include <cstddef>
#include <stop_token>
#include <string>
#include <thread>

#include "framework/outcome.hpp"
#include "framework/servers/simulated_servers.hpp"

namespace redlease::testing_support {
namespace {

using std::this_thread::sleep_for;

// The parameter is ClientOptions::acks. With two replicas, the one that is not selected goes on confirming.
struct Suspension : ::testing::TestWithParam<unsigned> {
  Suspension() { sleep_for(10ms); }  // lets the replicas copy their primary

  Client new_client() const { return Client(servers.url(), {.acks = GetParam()}); }
  // Takes the first steps of a failover, at the pace of a real sentinel.
  void select() { servers.select(leader, successor); }
  void select_and_promote() {
    select();
    sleep_for(100ms);
    servers.promote(successor);
  }
  void announce_successor() {
    for (sim::Node& sentinel : servers.sentinels()) servers.inform(sentinel);
    for (sim::Node* const replica : servers.replicas()) {
      if (replica != &former) servers.inform(*replica);
    }
  }

  // Increments a counter until the thread is stopped. Each update must succeed.
  std::jthread start_updates(const std::string& counter) {
    return std::jthread([this, counter](const std::stop_token& stop) {
      const auto increment = [&](const Replies&) -> Commands { return {{"APPEND", counter, "x"}}; };
      while (!stop.stop_requested()) {
        const Result<Replies> result = client.update("lock:" + counter, {{"GET", counter}}, increment, {.wait = 10s});
        if (result.has_value()) {
          ++confirmed;
        } else {
          ADD_FAILURE() << result.error().detail;
        }
        sleep_for(5ms);
      }
    });
  }
  std::size_t stored(const std::string& counter) const {
    const sim::Entry* const entry = servers.primary().redis().find(counter);
    return entry != nullptr ? entry->text.size() : 0;
  }

  SimulatedServers servers{{.topology = sim::Topology::sentinel, .replicas = 2}};
  sim::Node& former{servers.primary()};
  sim::Node& successor{*servers.replicas().front()};
  sim::Node& leader{servers.sentinels().front()};
  Client client{new_client()};
  std::atomic<std::size_t> confirmed{0};
};

INSTANTIATE_TEST_SUITE_P(Acks, Suspension, ::testing::Values(0U, 1U));

TEST_P(Suspension, NoUpdateIsLostIfThePrimaryKeepsRunning) {
  std::jthread updates = start_updates("a");
  sleep_for(100ms);
  select_and_promote();
  sleep_for(1s);
  announce_successor();
  const std::size_t before = confirmed;
  sleep_for(1s);
  EXPECT_GT(confirmed, before) << "the switch must end the suspension";
  updates = {};
  EXPECT_EQ(stored("a"), confirmed);
}

TEST_P(Suspension, NoUpdateIsLostIfThePrimaryResumesDuringTheFailover) {
  std::jthread updates = start_updates("a");
  sleep_for(100ms);
  ASSERT_TRUE(eventually([&] { return successor.is_synced(); }));
  former.host().pause();
  sleep_for(2s);
  select_and_promote();
  former.host().resume();
  sleep_for(1s);
  announce_successor();
  updates = {};
  EXPECT_EQ(stored("a"), confirmed);
}

TEST_P(Suspension, ClientThatHasMissedTheAnnouncementWaitsToo) {
  select_and_promote();
  const Error error = error_of(client.try_acquire<Lease>("job"));
  EXPECT_EQ(error.code, Errc::not_ready);
  EXPECT_TRUE(contains(error.detail, "are replacing the primary")) << error.detail;
  sim::after(1s, [&] { announce_successor(); });
  EXPECT_TRUE(servers.grants(client, 3s));
}

TEST_P(Suspension, RenewalWaitsForTheSuccessor) {
  const LeaseGuard guard(client, "job", {.ttl = 9s});
  sleep_for(2s);
  select_and_promote();
  const Deadline before = guard.deadline();
  sleep_for(1'800ms);  // A regular renewal is due meanwhile.
  EXPECT_EQ(guard.deadline(), before);
  announce_successor();
  EXPECT_TRUE(await_renewal(guard, 1s));
}

TEST_P(Suspension, StuckFailoverCostsNoGuardAndDelaysCallsOnlyBriefly) {
  for (const Millis ttl : {300ms, 1'000ms, 3'000ms, 7'000ms, 30'000ms}) {
    for (const bool sentinel_dies : {false, true}) {
      SCOPED_TRACE(fmt::format("ttl {} ms, the sentinel dies: {}", ttl.count(), sentinel_dies));
      const LeaseGuard guard(client, fresh_key(), {.ttl = ttl, .stop_before = ttl / 4});
      sleep_for(ttl * 3 / 10);
      select();
      sleep_for(10ms);
      if (sentinel_dies) leader.kill();
      sleep_for(3'500ms);
      EXPECT_FALSE(client.ping().has_value()) << "a guard's renewals must not end the suspension for other calls";
      EXPECT_TRUE(servers.grants(client, 1s));
      sleep_for(30s);  // The sentinel reports the stuck failover on each new connection.
      EXPECT_TRUE(servers.grants(client, 100ms));
      EXPECT_TRUE(guard.held());
      EXPECT_FALSE(guard.stop_token().stop_requested());

      servers.inform(leader);
      if (sentinel_dies) leader.restart(sim::Node::Data::kept);
      sleep_for(2s);
    }
  }
}

TEST_P(Suspension, GuardSurvivesAStallThatEndsInAStuckFailover) {
  for (Millis stall{2'500}; stall <= 3'300ms; stall += 50ms) {
    SCOPED_TRACE(stall.count());
    const LeaseGuard guard(client, fresh_key(), {.ttl = 5s});
    sleep_for(1'400ms);
    former.host().pause();
    sleep_for(stall - 100ms);
    select();
    sleep_for(100ms);
    former.host().resume();
    sleep_for(6s);
    EXPECT_TRUE(guard.held());
    servers.inform(leader);
  }
}

TEST_P(Suspension, LateAnnouncementDoesNotSuspendTheSuccessor) {
  ASSERT_TRUE(servers.grants(client, 1s));
  servers.promote(successor);
  servers.inform(servers.sentinels().back());
  servers.inform(*servers.replicas().back());
  sleep_for(100ms);
  select();
  sleep_for(100ms);
  EXPECT_TRUE(servers.grants(client, 1s));
}

}  // namespace
}  // namespace redlease::testing_support
