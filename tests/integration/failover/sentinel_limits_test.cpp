// Shows faults with Sentinel after which two clients hold the same lease, in some cases although the replica had
// confirmed it. The second holder must get the higher fencing token. docs/guarantees.md describes these limits.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/client_list.hpp"
#include "framework/servers/sentinel_group.hpp"
#include "framework/servers/wall_clock.hpp"
#include "framework/test_kit.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Closes the primary's connections to its replicas and sentinels, and makes it refuse all new connections. The existing
// connections of clients stay open.
void cut_off_from_replicas_and_sentinels(const RedisServer& primary) {
  RawClient client(primary.unix_url());
  client.config_set("maxclients", "1");
  client.command({"CLIENT", "KILL", "TYPE", "replica"});
  kill_clients(client, is_of_sentinel);
}

class SentinelLimits : public ::testing::Test {
 protected:
  Lease acquire(unsigned acks) {
    Client client(group.url(), {.acks = acks});
    return lease_of(client.try_acquire<Lease>(key, {.ttl = 10min, .wait = 20s, .op_timeout = 2s}));
  }

  const ServersWithOwnClocks clocks;
  SentinelGroup group{1};
  const std::string key = fresh_key();
};

TEST_F(SentinelLimits, EmptyPrimaryRestartBeforeFailoverAllowsSecondHolder) {
  const Lease lease = acquire(1);
  group.server(group.primary()).restart();
  const Lease next = acquire(0);
  EXPECT_TRUE(lease.held());
  EXPECT_GT(next.fencing_token(), lease.fencing_token());
}

TEST_F(SentinelLimits, EmptyReplicaRestartBeforeFailoverAllowsSecondHolder) {
  const Lease lease = acquire(1);
  const std::size_t former = group.primary();
  group.server(former).pause();  // so that the replica gets no copy
  group.server(1 - former).restart();
  group.set_down_after(2s);
  ASSERT_TRUE(eventually([&] { return group.primary() != former; }, 90s));
  const Lease next = acquire(0);
  EXPECT_TRUE(lease.held());
  EXPECT_GT(next.fencing_token(), lease.fencing_token());
}

TEST_F(SentinelLimits, ClockAheadAtNewPrimaryAllowsSecondHolder) {
  const Lease lease = acquire(1);
  const std::size_t former = group.primary();
  WallClock(group.server(1 - former).dir()).set_ahead(20min);
  group.fail_over();
  const Lease next = acquire(0);
  EXPECT_TRUE(lease.held());
  EXPECT_GT(next.fencing_token(), lease.fencing_token());
}

// The only sentinel that the client `cut_off` knows is killed, so that client does not learn of the failover.
TEST_F(SentinelLimits, PrimaryPartitionedWithClientAllowsSecondHolder) {
  const std::size_t former = group.primary();
  const std::string port = std::to_string(group.sentinel(0).port());
  Client cut_off("redis+sentinel://127.0.0.1:" + port + "/mymaster");
  lease_of(cut_off.try_acquire<Lease>("another key", with_op_timeout(10s))).release();
  group.set_down_after(2s);
  group.sentinel(0).kill();
  cut_off_from_replicas_and_sentinels(group.server(former));
  ASSERT_TRUE(eventually([&] { return group.primary() != former; }, 90s));
  const Lease lease = lease_of(cut_off.try_acquire<Lease>(key, with_op_timeout(10s, 60s)));
  const Lease next = acquire(0);
  EXPECT_TRUE(lease.held());
  EXPECT_GT(next.fencing_token(), lease.fencing_token());
}

}  // namespace
}  // namespace redlease
