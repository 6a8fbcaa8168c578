// Tests what happens to leases and fencing tokens when a server's wall clock jumps, as described in docs/guarantees.md.
#include <gtest/gtest.h>

#include <chrono>
#include <stdexcept>
#include <string>

#include "framework/outcome.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/wall_clock.hpp"
#include "redlease/redlease.hpp"

namespace redlease {
namespace {

using testing_support::outcome_of;

using namespace std::chrono_literals;

// Provides two clients, and one or more servers whose wall clocks can be set individually.
class ServerClock : public ::testing::Test {
 protected:
  explicit ServerClock(std::size_t count = 1) : servers_(count) {}
  void set(std::size_t server, std::chrono::microseconds ahead) { WallClock(servers_[server].dir()).set_ahead(ahead); }
  Millis remaining() { return Millis(RawClient(servers_[0].url()).pttl("job")); }
  void restart_empty() { servers_[0].restart(); }
  // Acquires the lease "job". The timeouts are generous, because the machine may be busy.
  static Lease acquire(Client& client, const LeaseOptions& more = {}) {
    LeaseOptions options = more;
    options.ttl = 60s;
    options.op_timeout = 5s;
    options.wait = 10s;
    auto lease = client.try_acquire<Lease>("job", options).lease();
    if (!lease) throw std::runtime_error("not acquired");
    return *std::move(lease);
  }
  // Acquires the lease, and waits until every server has stored it. If a test changed the clock of a server that was
  // still running the acquire script, that server would count the ttl from the new time.
  Lease acquire_everywhere() {
    Lease lease = acquire(holder_);
    EXPECT_TRUE(servers_.renew_until_all_hold(lease));
    return lease;
  }
  Client& holder() { return holder_; }
  Client& other() { return other_; }

 private:
  const ServersWithOwnClocks clocks_;
  QuorumServers servers_;
  const std::string url_{servers_.size() == 1 ? servers_[0].url() : servers_.url()};
  Client holder_{url_, without_quarantine()}, other_{url_, without_quarantine()};
};

TEST_F(ServerClock, ForwardClockJumpAllowsSecondHolderWithHigherFence) {
  Lease lease = acquire(holder());
  set(0, 2min);
  const Lease next = acquire(other());
  EXPECT_TRUE(lease.held());  // both clients now believe that they hold the lease
  EXPECT_GT(next.fencing_token(), lease.fencing_token());
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_FALSE(lease.held());
  EXPECT_TRUE(next.held());
}

TEST_F(ServerClock, BackwardClockJumpExtendsLeaseAndFenceStillGrows) {
  set(0, 2min);
  Lease lease = acquire(holder());
  set(0, 0min);
  EXPECT_GT(remaining(), 90s);
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_GT(testing_support::fencing_token_of(acquire(other())), lease.fencing_token());
}

TEST_F(ServerClock, BackwardClockJumpWithDataLossLowersFenceWithoutFloor) {
  set(0, 2min);
  const FencingToken seen = testing_support::fencing_token_of(acquire(holder())).value();
  set(0, 0min);
  restart_empty();
  EXPECT_LT(testing_support::fencing_token_of(acquire(other())), seen);
  EXPECT_GT(testing_support::fencing_token_of(acquire(other(), {.fence_floor = seen})), seen);
}

class QuorumServerClocks : public ServerClock {
 protected:
  QuorumServerClocks() : ServerClock(3) {}
};

TEST_F(QuorumServerClocks, ForwardClockJumpAtOneServerKeepsMutualExclusion) {
  Lease lease = acquire_everywhere();
  set(0, 2min);
  EXPECT_EQ(outcome_of(other().try_acquire<Lease>("job", {.op_timeout = 5s})), AcquireOutcome::busy);
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
}

TEST_F(QuorumServerClocks, ForwardJumpAtMajorityAllowsSecondHolderWithHigherFence) {
  Lease lease = acquire_everywhere();
  set(0, 2min);
  set(1, 2min);
  const Lease next = acquire(other());
  EXPECT_TRUE(lease.held());  // both clients now believe that they hold the lease
  EXPECT_GT(next.fencing_token(), lease.fencing_token());
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
}

TEST_F(QuorumServerClocks, BackwardClockJumpExtendsLease) {
  for (const std::size_t server : {0U, 1U, 2U}) set(server, 2min);
  Lease lease = acquire_everywhere();
  for (const std::size_t server : {0U, 1U, 2U}) set(server, 0min);
  EXPECT_GT(remaining(), 90s);
  EXPECT_EQ(outcome_of(other().try_acquire<Lease>("job", {.op_timeout = 5s})), AcquireOutcome::busy);
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
}

}  // namespace
}  // namespace redlease
