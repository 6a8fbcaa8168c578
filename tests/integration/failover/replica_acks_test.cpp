// Tests ClientOptions::acks, with which an acquire or a renewal succeeds only once enough replicas have confirmed it.
#include <algorithm>
#include <array>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "framework/fixtures/renewal.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class Acks : public OnItsOwnServer {
 protected:
  Acks() {
    if (!eventually([&] { return at_replica.info("master_link_status") == "up"; }, 20s)) {
      throw std::runtime_error("the replica does not find its primary");
    }
  }
  Client client_with(unsigned acks) { return Client(server.unix_url(), {.acks = acks}); }
  bool replica_has(const std::string& name) { return at_replica.exists(name); }

  // Configures the primary before the replica starts. By default, the primary would wait five seconds for more replicas
  // before it sends its data.
  const bool sync_delay_disabled{(raw.config_set("repl-diskless-sync-delay", "0"), true)};
  RedisServer replica{{"replicaof 127.0.0.1 " + std::to_string(server.port())}};
  RawClient at_replica{replica.unix_url()};
};

TEST_F(Acks, AReplicaHasTheLeaseWhenTheCallReturns) {
  Client client = client_with(1);
  for (int i = 0; i < 20; ++i) {
    const std::string name = "job-" + std::to_string(i);
    Lease lease = acquire_lease(client, name, with_op_timeout(10s));
    EXPECT_TRUE(replica_has(name));
    raw.command({"PEXPIRE", name, "10000"});
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
    EXPECT_GE(at_replica.pttl(name), 15'000);
  }
}

// Few servers have BLESS yet, so the scripts are told that this one has, and call SADD in its place. The second replica
// does not know SADD, as an older one does not know BLESS.
TEST_F(Acks, ReplicaThatLacksBlessGetsTheGrant) {
  const RedisServer older({"replicaof 127.0.0.1 " + std::to_string(server.port()), "rename-command sadd ''"});
  RawClient at_older(older.unix_url());
  ASSERT_TRUE(eventually([&] { return at_older.info("master_link_status") == "up"; }, 20s));
  const std::string with_bless = R"(
    local real = redis
    local redis = setmetatable({REDIS_VERSION_NUM = 0x080c00, acl_check_cmd = function() return true end,
      pcall = function(name, ...)
        if name == 'BLESS' then return real.call('SADD', 'blessed', KEYS[1]) end
        return real.pcall(name, ...)
      end}, {__index = real})
  )";
  const std::string never = "9000000000000000";
  const auto expect_replicated = [&](const detail::Script& script, const std::string& name,
                                     const std::vector<std::string>& rest) {
    std::vector<std::string> words{"EVAL", with_bless + std::string(script.source()), "4", name};
    words.append_range(std::array{name + ":meta", name + ":queue", name + ":seen"});
    words.append_range(std::array<std::string, 6>{"token", "600000", "holder", "0", never, "700000"});
    words.append_range(rest);
    const RawReply reply = raw.run_script(words);
    EXPECT_EQ(raw.command({"SISMEMBER", "blessed", name}).integer, 1) << to_string(reply);
    raw.set(name + ":after", "1");
    ASSERT_TRUE(eventually([&] { return at_older.exists(name + ":after"); }, 20s));
    EXPECT_TRUE(at_older.exists(name));
  };
  expect_replicated(detail::Scripts::acquire, "free", {});
  expect_replicated(detail::Scripts::queue_acquire, "queued", {"try", "", "0", "0", "", "0"});
}

TEST_F(Acks, TooFewAcksReleaseLeaseInTime) {
  Client client = client_with(2);  // the server has only one replica
  (void)client.ping();
  const Stopwatch watch;
  const Error error = error_of(client.try_acquire<Lease>(key, with_op_timeout(2s)));
  EXPECT_LE(watch.elapsed_ms(), 2s);
  EXPECT_EQ(error.code, Errc::too_few_acks) << error.detail;
  expect_helpful_error(error, key, server.socket_path());
  EXPECT_TRUE(contains(error.detail, " of the 2 replicas")) << error.detail;
  EXPECT_FALSE(raw.exists(key));
}

// The network fails while the server waits for its replicas, so the try uses up its op_timeout. The try must then
// return at once, and the lease must be released in the background.
TEST_F(Acks, TryEndsInTimeIfTheNetworkFailsAfterTheGrant) {
  FaultProxy proxy(server.unix_url());
  proxy.delay(50ms);
  const Client client(proxy.url(), {.acks = 2});  // the server has only one replica
  ASSERT_TRUE(reachable(client));
  const std::jthread network([&] {
    std::this_thread::sleep_for(1s);
    EXPECT_TRUE(raw.exists(key));
    proxy.stall();
  });
  const Stopwatch watch;
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key, with_op_timeout(2s))), AcquireOutcome::unknown);
  EXPECT_LE(watch.elapsed_ms(), 2'010ms);
  proxy.heal();
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }, 5s));
}

// WAIT confirms only the writes of its own connection, and the threads share connections. While the replica hangs, no
// thread may take the confirmation of an earlier request for its own.
TEST_F(Acks, AckCountsForNoOtherRequest) {
  Client client = client_with(1);
  for (int i = 0; i < 8; ++i) (void)acquire_lease(client, fresh_key());
  const ServerPause hung(replica);
  std::atomic<int> refused{0};
  std::vector<std::jthread> threads;
  for (int i = 0; i < 8; ++i) {
    threads.emplace_back([&, name = fresh_key()] {
      for (int j = 0; j < 3; ++j) {
        const auto result = client.try_acquire<Lease>(name, with_op_timeout(500ms));
        EXPECT_NE(result.outcome(), AcquireOutcome::acquired);
        refused += result.unavailable() != nullptr && result.unavailable()->error.code == Errc::too_few_acks;
      }
    });
  }
  threads.clear();
  EXPECT_GT(refused, 0);
}

TEST_F(Acks, ARenewalThatNoReplicaHasDoesNotMoveTheDeadline) {
  Client client = client_with(1);
  Lease lease = acquire_lease(client, key, {.ttl = 20s, .op_timeout = 2s});
  const Deadline deadline = lease.deadline();
  {
    const ServerPause hung(replica);
    EXPECT_EQ(lease.renew(), RenewOutcome::unknown);
    EXPECT_EQ(lease.last_error().code, Errc::too_few_acks) << lease.last_error().detail;
    EXPECT_EQ(lease.deadline(), deadline);
    EXPECT_TRUE(lease.held());
  }
  EXPECT_TRUE(eventually([&] { return lease.renew() == RenewOutcome::renewed; }));
  EXPECT_GT(lease.deadline(), deadline);
}

TEST_F(Acks, WaitersLeaseIsReplicated) {
  Client holder = client_with(1), client = client_with(1);
  for (int i = 0; i < 10; ++i) {
    Lease first = acquire_lease(holder, key);
    std::jthread later([&] {
      sleep_for(50ms);
      (void)first.release();
    });
    Lease second = lease_of(client.try_acquire<Lease>(key, {.ttl = 20s, .wait = 10s}));
    EXPECT_EQ(at_replica.get(key), second.token().str());
    later.join();
    (void)second.release();
  }
}

// The waiter must not release an unconfirmed lease and then ask again. If the release got no reply, it might reach the
// server after the next grant and end that lease.
TEST_F(Acks, WaiterKeepsLeaseUntilReplicaAcknowledges) {
  Client client = client_with(1);
  std::optional<ServerPause> hung(std::in_place, replica);
  std::optional<BasicAcquireResult<Lease>> result;
  std::jthread waiter([&] { result = client.try_acquire<Lease>(key, {.ttl = 20s, .wait = 20s, .op_timeout = 100ms}); });
  ASSERT_TRUE(eventually([&] { return raw.exists(key); }));
  const std::string token = raw.get(key).value_or("");
  for (int i = 0; i < 100; ++i) {
    sleep_for(5ms);
    ASSERT_EQ(raw.get(key), token) << "after " << i << " looks";
  }
  hung.reset();
  waiter.join();
  const Lease lease = lease_of(std::move(*result));
  EXPECT_EQ(lease.token().str(), token);
  EXPECT_EQ(at_replica.get(key), token);
}

// The message that announces a hand-over does not show whether a replica has the grant.
TEST_F(Acks, LeaseThatIsHandedOverCountsOnlyOnceAReplicaHasIt) {
  Client holder = client_with(0), client = client_with(1);
  Lease first = acquire_lease(holder, key);
  ServerPause hung(replica);
  std::atomic<bool> acquired{false};
  std::jthread waiter([&] {
    const auto result = client.try_acquire<Lease>(key, {.wait = 20s});
    acquired = result.outcome() == AcquireOutcome::acquired;
  });
  sleep_for(100ms);
  ASSERT_TRUE(raw.exists(queue_key_of(key)));
  ASSERT_EQ(first.release(), ReleaseOutcome::released);
  EXPECT_FALSE(eventually([&] { return acquired.load(); }, 200ms));
  hung.resume();
  waiter.join();
  EXPECT_TRUE(acquired);
}

TEST_F(Acks, WaitEndingWithTooFewAcksReleasesLease) {
  Client client = client_with(2);  // the server has only one replica
  const Error error = error_of(client.try_acquire<Lease>(key, {.ttl = 20s, .wait = 2s, .op_timeout = 500ms}));
  EXPECT_EQ(error.code, Errc::too_few_acks) << error.detail;
  EXPECT_FALSE(raw.exists(key));
}

// The Client sends one WAIT for each batch of renewals, not one for each lease.
TEST_F(Acks, ManyGuardsShareWaitCommands) {
  Client client = client_with(1);
  std::vector<LeaseGuard> guards;
  for (int i = 0; i < 200; ++i) guards.push_back(acquire_guard(client, "key" + std::to_string(i), with_ttl(3s)));
  const auto calls = [&](const std::string& command) {
    const std::string line = raw.info("cmdstat_" + command);
    return std::stol(line.substr(line.find("calls=") + 6));
  };
  const auto waits = calls("wait"), renewals = calls("evalsha");
  sleep_for(4s);
  EXPECT_GE(calls("evalsha") - renewals, 200);
  EXPECT_GE(calls("wait") - waits, 1);
  EXPECT_LE(calls("wait") - waits, (calls("evalsha") - renewals) / 2);
  EXPECT_TRUE(std::ranges::all_of(guards, [](const LeaseGuard& guard) { return guard.held(); }));
}

TEST_F(Acks, WithoutItsReplicaAGuardIsLostAtItsDeadlineAndNoSooner) {
  Client client = client_with(1);
  LossRecorder loss;
  LeaseGuard guard = acquire_guard(client, fresh_key(), {.ttl = 2s, .on_lost = loss.recorder()});
  const ServerPause hung(replica);
  sleep_for(100ms);
  const Deadline deadline = guard.deadline();
  ASSERT_TRUE(eventually([&] { return loss.times > 0; }, 10s));
  EXPECT_EQ(guard.deadline(), deadline);
  EXPECT_EQ(timing_error("the loss", loss.at, deadline), "");
}

TEST_F(Acks, ARefusedWaitIsAClearErrorAtOnce) {
  raw.command({"ACL", "SETUSER", "default", "-wait"});
  Client client = client_with(1);
  const Error error = error_of(client.try_acquire<Lease>(key, with_op_timeout(10s)));
  EXPECT_EQ(error.code, Errc::denied) << error.detail;
  EXPECT_TRUE(contains(error.detail, "WAIT")) << error.detail;
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(Acks, AcksCountWhenAllSentinelsAreDown) {
  const std::string watch = "sentinel monitor mymaster 127.0.0.1 " + std::to_string(server.port()) + " 1";
  RedisServer sentinel({.config = {watch}, .arguments = {"--sentinel"}});
  Client client("redis+sentinel://127.0.0.1:" + std::to_string(sentinel.port()) + "/mymaster", {.acks = 1});
  Lease lease = acquire_lease(client, key, with_op_timeout(10s));
  sentinel.kill();
  raw.command({"CLIENT", "KILL", "TYPE", "normal"});
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key, with_op_timeout(10s))), AcquireOutcome::busy);
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
  const Lease next = acquire_lease(client, fresh_key());
  EXPECT_TRUE(replica_has(next.key().str()));
  const ServerPause hung(replica);
  EXPECT_NE(outcome_of(client.try_acquire<Lease>(fresh_key(), with_op_timeout(500ms))), AcquireOutcome::acquired);
}

TEST(ClientWithAcks, AcksAreRejectedForBackendsWithoutReplicas) {
  EXPECT_THROW(Client("memory:", {.acks = 1}), std::invalid_argument);
  EXPECT_THROW(Client("quorum:redis://a,redis://b,redis://c", {.acks = 1}), std::invalid_argument);
}

}  // namespace
}  // namespace redlease
