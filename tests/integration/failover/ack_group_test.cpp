// Tests how a Client with ClientOptions::acks asks the server whether its replicas have a lease, and which error it
// reports if they do not.
#include <future>
#include <set>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "framework/fixtures/scripted_backend.hpp"
#include "framework/servers/monitor.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// A backend with acks = 1 and a scripted server. The server gets the acquire or renewal, then touch.lua, which rewrites
// the lease's expiry and returns its remaining time, then WAIT, and last a script that reads the time.
class ReplicaAckRules : public ScriptedBackend {
 protected:
  Renewal renew() { return acked.renew("key", "token", 20s, within(10s)); }

  const std::string enough_time_left{script_result({"touched", 60'000})};
  const std::string one_replica{":1\r\n"}, time{script_result({"time", server_time})};
  ManualClock clock;
  BlockingBackend acked{proxy.url(), {.acks = 1, .clock = &clock}};
};

// After a failover, the new primary may have the lease with less time left. The renewal must fail as soon as the reply
// of touch.lua shows that, even though WAIT never gets a reply here.
TEST_F(ReplicaAckRules, AckedRenewalFailsWithoutFullTtl) {
  set_replies({renewed, script_result({"touched", 19'000}), silence});
  EXPECT_EQ(renew().error.code, Errc::too_few_acks);
}

// The server's clock runs 0.8 % faster than the client's, which is within the 1 % that the client tolerates.
TEST_F(ReplicaAckRules, AckedTtlCheckToleratesServerClockSlew) {
  set_replies({renewed, script_result({"touched", 9'920}), one_replica, time});
  proxy.on_next({});
  proxy.on_next({.down = {.withhold = true}});  // the connection for WAIT
  auto renewal = std::async(std::launch::async, [&] { return renew(); });
  EXPECT_TRUE(eventually([&] { return proxy.connections() == 3; }));
  clock.advance(10s);
  proxy.heal();
  EXPECT_EQ(renewal.get().outcome, RenewOutcome::renewed);
}

// The client releases a lease that the replicas have not confirmed. It must not acquire again with the same owner
// token, because that release may still be in flight and would end the new lease.
TEST_F(ReplicaAckRules, AcquireIsNotRetriedWithReleasedToken) {
  set_replies({granted, enough_time_left, closed, released});
  EXPECT_EQ(error_of(acked.client().try_acquire<Lease>("key", with_op_timeout(10s, 60s))).code, Errc::too_few_acks);
  EXPECT_EQ(scripts(), 3);
}

// The error must be not_ready because that error is temporary, so that a waiting acquire keeps trying.
TEST_F(ReplicaAckRules, AckedRenewalIsNotReadyIfNodeIsReplaced) {
  set_replies({renewed, enough_time_left, "-UNBLOCKED force unblock from blocking operation\r\n"});
  EXPECT_EQ(renew().error.code, Errc::not_ready);
  set_replies({renewed, "-MOVED 1 127.0.0.1:1\r\n", "-ERR WAIT cannot be used with replica instances.\r\n"});
  EXPECT_EQ(renew().error.code, Errc::not_ready);
}

TEST_F(ReplicaAckRules, RenewalIsUnknownIfAckConnectionBreaks) {
  set_replies({renewed, enough_time_left, closed, renewed, enough_time_left, one_replica, time});
  EXPECT_EQ(renew().outcome, RenewOutcome::unknown);
  EXPECT_EQ(renew().outcome, RenewOutcome::renewed);
}

class GroupCommit : public ::testing::Test {
 protected:
  GroupCommit() {
    raw.config_set("repl-diskless-sync-delay", "0");
    replicate_from(primary.port());
  }
  void replicate_from(std::uint16_t port) {
    RawClient(replica.url()).command({"REPLICAOF", "127.0.0.1", std::to_string(port)});
    EXPECT_TRUE(eventually(
        [&] {
          raw.set("probe", "1");
          return raw.command({"WAIT", "1", "100"}).integer == 1;
        },
        30s));
  }
  // Starts an acquire on another thread. Returns its future once the server has granted the lease and the backend has
  // read that reply. The replica need not have confirmed the lease yet.
  std::future<Acquisition> start_acquire(const std::string& key) {
    auto result = std::async(std::launch::async, [=, this] { return backend.acquire(request_for(key), within(50s)); });
    EXPECT_TRUE(eventually([&] { return raw.exists(key); }));
    EXPECT_TRUE(backend.ping(within(10s)).has_value());
    return result;
  }

  RedisServer primary, replica;
  RawClient raw{primary.url()};
  FaultProxy proxy{primary.url()};
  BlockingBackend backend{proxy.url(), {.acks = 1}};
};

TEST_F(GroupCommit, ManyCallersShareOneWaitOffTheCommandConnection) {
  Monitor monitor(primary.url());
  replica.pause();
  std::vector<std::future<Acquisition>> results(40);
  for (auto& result : results) result = start_acquire(fresh_key());
  for (auto& result : results) EXPECT_EQ(result.wait_for(0s), std::future_status::timeout);
  replica.resume();
  for (auto& result : results) EXPECT_TRUE(std::holds_alternative<Granted>(result.get()));

  std::multiset<std::string> waits;
  std::string command_connection;
  for (const MonitorLine& line : monitor.lines()) {
    if (line.name() == "WAIT") waits.insert(line.client);
    if (line.name() == "EVALSHA" && command_connection.empty()) command_connection = line.client;
  }
  EXPECT_EQ(waits.size(), 2U) << "one for the first caller, and one for all others";
  EXPECT_FALSE(waits.contains(command_connection));
}

TEST_F(GroupCommit, MissingLeaseFailsNoOtherInItsGroup) {
  replica.pause();
  auto first = start_acquire("first"), before = start_acquire("before"), gone = start_acquire("gone"),
       after = start_acquire("after");
  raw.del("gone");
  replica.resume();
  EXPECT_EQ(std::get<Error>(gone.get()).code, Errc::too_few_acks);
  for (auto* other : {&first, &before, &after}) EXPECT_TRUE(std::holds_alternative<Granted>(other->get()));
}

TEST_F(GroupCommit, CallerWithShortTimeoutReleasesDuringLongWait) {
  replica.pause();
  auto long_timeout = start_acquire("patient");
  EXPECT_EQ(error_of(backend.client().try_acquire<Lease>("hasty", with_op_timeout(3s))).code, Errc::too_few_acks);
  EXPECT_FALSE(raw.exists("hasty"));
  replica.resume();
  EXPECT_TRUE(std::holds_alternative<Granted>(long_timeout.get()));
}

// Renewals of leases that are near their deadlines have short timeouts, for example after a pause of the replicas. A
// stream of such renewals must not keep one with a long timeout from being confirmed.
TEST_F(GroupCommit, SlowReplicaConfirmsDespiteStreamOfShortTimeouts) {
  FaultProxy replication(primary.url());
  replicate_from(replication.port());
  ASSERT_TRUE(std::holds_alternative<Granted>(start_acquire("hasty").get()));
  replication.delay(300ms);
  std::vector<std::jthread> threads(8);
  for (std::jthread& thread : threads) {
    thread = std::jthread([&](const std::stop_token& stop) {
      while (!stop.stop_requested()) (void)backend.renew("hasty", "token", 60s, within(400ms));
    });
    std::this_thread::sleep_for(30ms);
  }
  EXPECT_EQ(backend.renew("hasty", "token", 60s, within(20s)).outcome, RenewOutcome::renewed);
}

TEST_F(GroupCommit, AckConnectionToWrongServerIsReplaced) {
  ASSERT_TRUE(backend.ping(within(10s)).has_value());
  const RedisServer other;
  proxy.retarget(other.url());
  EXPECT_EQ(error_of(backend.client().try_acquire<Lease>("first", with_op_timeout(2s))).code, Errc::too_few_acks);
  proxy.retarget(primary.url());
  EXPECT_TRUE(std::holds_alternative<Granted>(start_acquire("second").get()));
}

}  // namespace
}  // namespace redlease
