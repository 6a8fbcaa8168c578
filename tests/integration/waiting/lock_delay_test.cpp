// Tests that a waiter keeps a name closed after the server has lost a grant, until its holder has been told.
#include <deque>
#include <string>
#include <thread>
#include <vector>

#include "framework/fixtures/each_backend.hpp"

namespace redlease::each_backend {
namespace {

constexpr Millis lock_delay{5'000};
const LeaseOptions patient{.ttl = 2min, .wait = 10min};

struct Kinds {
  std::string name;
  Target<Guard> holder, waiter;
};
std::vector<Kinds> all_kinds() {
  const Target<Guard> exclusive{LeaseKey("job")}, permit = semaphore("job", {.limit = 1}), reader = shared_lease("job");
  return {{"exclusive", exclusive, exclusive},
          {"semaphore", permit, permit},
          {"writer behind a reader", reader, exclusive},
          {"reader behind a writer", exclusive, reader},
          {"several names", exclusive, multi_lease("{job}other", "job")}};
}

struct Standby : BackendUnderTest {
  using BackendUnderTest::BackendUnderTest;

  // Waits for the lease on another thread, and expects that `leader` has been told of its loss by then.
  std::jthread stand_by(const Target<Guard>& target, const Guard& leader) {
    return start([this, target, &leader] {
      const Guard guard = other.acquire(target, patient);
      EXPECT_FALSE(leader.held()) << "two holders work at the same time";
      served_at = LeaseClock::now();
    });
  }
  sim::Node& primary() const { return servers.primary(servers.shard_of("job")); }
  void flush() const { primary().redis().command({"FLUSHALL"}); }
  std::string holder_for_newcomer(const Target<Guard>& target = LeaseKey("job")) const {
    const auto result = client.try_acquire(target);
    return result.outcome() == AcquireOutcome::busy ? result.busy()->holder : "nobody";
  }

  Deadline served_at{};
};

struct LockDelay : ::testing::Test, Standby {
  LockDelay() : Standby("server") {}
};

TEST_F(LockDelay, StandbyStartsOnlyAfterTheLeaderKnowsOfACrash) {
  for (const Kinds& kinds : all_kinds()) {
    for (int crash = 0; crash < 20; ++crash) {
      SCOPED_TRACE(kinds.name);
      const Guard leader = client.acquire(kinds.holder, patient);
      std::jthread standby = stand_by(kinds.waiter, leader);
      sleep_for(5s + crash * 37ms);
      primary().kill();
      sleep_for(crash * 311ms);
      primary().restart(sim::Node::Data::lost);
      const Deadline restarted_at = LeaseClock::now();
      standby.join();
      EXPECT_GE(served_at - restarted_at, lock_delay);
      EXPECT_LE(served_at - restarted_at, lock_delay + 1s);
    }
  }
}

TEST_F(LockDelay, ManyWaitersCloseTheNameOnlyOnce) {
  const Guard leader = client.acquire("job", patient);
  std::vector<std::jthread> standbys;
  for (const Kinds& kinds : all_kinds()) standbys.push_back(stand_by(kinds.waiter, leader));
  primary().restart(sim::Node::Data::lost);
  const Deadline restarted_at = LeaseClock::now();
  standbys.clear();
  EXPECT_LE(served_at - restarted_at, lock_delay + 1s);
}

TEST_F(LockDelay, ClosedNameKeepsOutNewcomersAndHasNoLeader) {
  const Guard leader = client.acquire("job", patient);
  const std::jthread standby = stand_by(LeaseKey("job"), leader);
  primary().restart(sim::Node::Data::lost);
  sleep_for(2s);
  for (const Kinds& kinds : all_kinds()) EXPECT_EQ(holder_for_newcomer(kinds.waiter), "redlease-lock-delay");
  const auto plain = client.try_acquire("job", {.fenced = false});
  EXPECT_TRUE(contains(plain.error().detail, "the server has lost a grant")) << plain.error().detail;
  EXPECT_FALSE(current_leader(client, "job").value());
}

TEST_F(LockDelay, FlushIsFoundByTheNextHeartbeat) {
  const Guard leader = client.acquire("job", {.ttl = 2min, .renew_interval = 5s});
  std::jthread standby = start([&] {
    const Guard guard = other.acquire("job", {.ttl = 6s, .wait = 1min});
    EXPECT_FALSE(leader.held());
  });
  sleep_for(1s);
  flush();
}

TEST_F(LockDelay, CallForSeveralNamesRemembersTheFenceWhenItStartsAgain) {
  for (const bool fenced : {true, false}) {
    const Guard leader = client.acquire("job", patient);
    const std::jthread standby = start([&] {
      const Guard all = other.acquire(multi_lease("before", "job", "later"), {.wait = 1min, .fenced = fenced});
      served_at = LeaseClock::now();
    });
    sleep_for(1s);
    served_at = {};
    flush();  // The caller learns of that from the name that it holds, and not from the one that it waits for.
    sleep_for(lock_delay);
    EXPECT_EQ(served_at, Deadline());
  }
}

TEST_F(LockDelay, WaiterRemembersTheFenceOfAnEvictedHelperKey) {
  const Guard leader = client.acquire("job", patient);
  std::jthread standby = stand_by(LeaseKey("job"), leader);
  primary().redis().command({"DEL", "job:{job}lease:meta"});
  sleep_for(20s);
  primary().restart(sim::Node::Data::lost);
  const Deadline restarted_at = LeaseClock::now();
  standby.join();
  EXPECT_GE(served_at - restarted_at, lock_delay);
}

TEST_F(LockDelay, SecondLossDuringTheDelayStartsItAgain) {
  const Guard leader = client.acquire("job", patient);
  std::jthread standby = stand_by(LeaseKey("job"), leader);
  primary().restart(sim::Node::Data::lost);
  sleep_for(1s);
  primary().restart(sim::Node::Data::lost);
  const Deadline restarted_at = LeaseClock::now();
  standby.join();
  EXPECT_GE(served_at - restarted_at, lock_delay);
}

TEST_F(LockDelay, NextFenceIsHigherThoughTheClockIsBehind) {
  const LeaseGuard leader(client, "job", patient);
  const std::jthread standby = start([&] {
    const LeaseGuard next(other, "job", patient);
    EXPECT_GT(next.fencing_token(), leader.fencing_token());
  });
  primary().host().step_wall_clock(-1h);
  primary().restart(sim::Node::Data::lost);
}

TEST_F(LockDelay, BreakEndsIt) {
  const Guard leader = client.acquire("job", patient);
  std::jthread standby = stand_by(LeaseKey("job"), leader);
  primary().restart(sim::Node::Data::lost);
  sleep_for(2s);
  break_lease("job");
  const Deadline broken_at = LeaseClock::now();
  standby.join();
  EXPECT_LE(served_at - broken_at, 100ms);
}

TEST_F(LockDelay, NoneAfterARestartThatHasKeptTheData) {
  for (const Kinds& kinds : all_kinds()) {
    Guard leader = client.acquire(kinds.holder, patient);
    std::jthread standby = stand_by(kinds.waiter, leader);
    primary().restart(sim::Node::Data::kept);
    sleep_for(1s);
    EXPECT_EQ(leader.release(), ReleaseOutcome::released);
    const Deadline released_at = LeaseClock::now();
    standby.join();
    EXPECT_LE(served_at - released_at, 100ms) << kinds.name;
  }
}

TEST_F(LockDelay, NoneAfterAnExpiry) {
  const Client brief(url, {.fence_retention = 1s});
  for (const bool fenced : {true, false}) {
    const Deadline begun = LeaseClock::now();
    (void)brief.acquire("job").release();  // Its fence expires while a holder without one has the lease.
    brief.acquire<Lease>("job", {.ttl = 20s, .fenced = fenced}).abandon();
    const Guard next = other.acquire("job", patient);
    EXPECT_LE(LeaseClock::now() - begun, 20s + 100ms);
  }
}

TEST_F(LockDelay, NoneAfterAHolderWithoutAFenceThatHadWaited) {
  const Client brief(url, {.fence_retention = 1s});
  for (const Millis first_hold : {0ms, 1'000ms}) {  // After a long hold, the hand-over has to be claimed.
    const std::string name = "job" + std::to_string(first_hold.count());
    Guard first = brief.acquire(name);
    sleep_for(first_hold);
    Deadline crashed_at{};
    const std::jthread holder = start([&] {
      auto lease = brief.acquire<Lease>(name, {.ttl = 2s, .wait = 1min, .fenced = false});
      for (int i = 0; i < 20; ++i) {
        sleep_for(500ms);
        EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
      }
      lease.abandon();
      crashed_at = LeaseClock::now();
    });
    (void)first.release();
    const Guard next = other.acquire(name, patient);
    EXPECT_LE(LeaseClock::now() - crashed_at, 2s + 100ms);
  }
}

TEST_F(LockDelay, NoneForACallerThatHasNotBeenWaiting) {
  const Guard leader = client.acquire("job", patient);
  EXPECT_NE(holder_for_newcomer(), "nobody");
  flush();
  EXPECT_EQ(holder_for_newcomer(), "nobody");
}

TEST_F(LockDelay, KeyOfAnotherLibraryIsLeftAlone) {
  const Guard leader = client.acquire("job", patient);
  std::jthread standby = stand_by(LeaseKey("job"), leader);
  primary().restart(sim::Node::Data::lost);
  primary().redis().command({"SET", "job", "foreign", "PX", "2000"});
  const Deadline restarted_at = LeaseClock::now();
  standby.join();
  EXPECT_LE(served_at - restarted_at, 2'200ms);
}

// A replica that has been cut off stands for any older snapshot.
struct LockDelayInFailover : ::testing::TestWithParam<std::string>, Standby {
  LockDelayInFailover() : Standby(GetParam()) {}

  void cut_off_replica() const {
    sleep_for(10ms);
    sim::block(primary().host(), replica.host());
  }
  Deadline fail_over() {
    sleep_for(1s);
    primary().kill();
    sleep_for(1s);
    servers.promote(replica);
    servers.inform_all();
    return LeaseClock::now();
  }

  sim::Node& replica = *servers.replicas(servers.shard_of("job")).front();
};
INSTANTIATE_TEST_SUITE_P(, LockDelayInFailover, ::testing::Values("sentinel", "cluster"), backend_name);

TEST_P(LockDelayInFailover, ReplicaLacksTheLease) {
  cut_off_replica();
  const Guard leader = client.acquire("job", patient);
  std::jthread standby = stand_by(LeaseKey("job"), leader);
  const Deadline promoted_at = fail_over();
  standby.join();
  EXPECT_GE(served_at - promoted_at, lock_delay);
}

TEST_P(LockDelayInFailover, ReplicaHasAnEarlierLeaseThatExpiresSoon) {
  Guard earlier = client.acquire("job", {.ttl = 4s});
  cut_off_replica();
  EXPECT_EQ(earlier.release(), ReleaseOutcome::released);
  const Guard leader = client.acquire("job", patient);
  std::jthread standby = stand_by(LeaseKey("job"), leader);
  const Deadline promoted_at = fail_over();
  sleep_for(3s);
  EXPECT_NE(holder_for_newcomer(), "nobody");
  standby.join();
  EXPECT_GE(served_at - promoted_at, lock_delay);
  EXPECT_LE(served_at - promoted_at, lock_delay + 2s);
}

TEST_P(LockDelayInFailover, ReplicaHasOnlyTheEarlierShares) {
  const Target<Guard> permit = semaphore("job", {.limit = 2});
  const Guard earlier = client.acquire(permit, patient);
  cut_off_replica();
  const Guard later = client.acquire(permit, patient);
  std::jthread standby = stand_by(permit, later);
  const Deadline promoted_at = fail_over();
  sleep_for(3s);
  EXPECT_EQ(holder_for_newcomer(permit), "redlease-lock-delay");
  standby.join();
  EXPECT_GE(served_at - promoted_at, lock_delay);
  EXPECT_LE(served_at - promoted_at, lock_delay + 2s);
  EXPECT_TRUE(earlier.held());
}

TEST_P(LockDelayInFailover, DelayIsNamedBesideManyReaders) {
  std::deque<Guard> readers;
  for (int i = 0; i < 20; ++i) readers.push_back(client.acquire(shared_lease("job"), patient));
  cut_off_replica();
  const Guard later = client.acquire(shared_lease("job"), patient);
  const std::jthread standby = stand_by(LeaseKey("job"), later);
  fail_over();
  sleep_for(3s);
  EXPECT_EQ(holder_for_newcomer(shared_lease("job")), "redlease-lock-delay");
  readers.clear();
}

TEST_P(LockDelayInFailover, NoneIfTheReplicaHasTheLease) {
  Guard leader = client.acquire("job", patient);
  std::jthread standby = stand_by(LeaseKey("job"), leader);
  const Deadline promoted_at = fail_over();
  sleep_for(2s);
  EXPECT_EQ(leader.release(), ReleaseOutcome::released);
  standby.join();
  EXPECT_LE(served_at - promoted_at, 2'200ms);
}

}  // namespace
}  // namespace redlease::each_backend
