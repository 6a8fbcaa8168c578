// Tests servers that cannot serve leases, for example because they are out of memory, read-only or lack a command. The
// Client must report the right error, and work again once the server does.
#include <filesystem>
#include <future>
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/cluster_node.hpp"
#include "framework/servers/monitor.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ServerState : public ::testing::Test {
 protected:
  RedisServer& server{shared_server()};
  RawClient raw{server.url()};
  const std::string key{fresh_key()};
  const std::string url{server.url()};
  Client client{url};

  void expect_not_ready(const BasicAcquireResult<Lease>& result, const std::string& word) {
    const Error error = error_of(result);
    EXPECT_EQ(error.code, Errc::not_ready) << error.detail;
    EXPECT_TRUE(contains(error.detail, word)) << error.detail;
    expect_helpful_error(error, key, "127.0.0.1:" + std::to_string(server.port()));
  }
};

TEST_F(ServerState, WithoutMemoryNothingIsGrantedButRenewalAndReleaseWork) {
  Lease lease = acquire_lease(client, key + "held", with_op_timeout(10s));
  raw.config_set("maxmemory", "1");
  const auto refused = client.try_acquire<Lease>(key, with_op_timeout(10s));
  const RenewOutcome renewed = lease.renew();
  const ReleaseOutcome released = lease.release();
  raw.config_set("maxmemory", "0");
  expect_not_ready(refused, "OOM");
  EXPECT_FALSE(raw.exists(key));
  EXPECT_EQ(renewed, RenewOutcome::renewed);
  EXPECT_EQ(released, ReleaseOutcome::released);
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key, with_op_timeout(10s))), AcquireOutcome::acquired);
}

TEST_F(ServerState, AReplicaIsNotReadyAndNothingIsWritten) {
  Lease lease = acquire_lease(client, key + "held", with_op_timeout(10s));
  raw.command({"PEXPIRE", key + "held", "20000"});  // Shorten the ttl, so that a renewal has to extend it.
  raw.command({"REPLICAOF", "127.0.0.1", "1"});
  const auto refused = client.try_acquire<Lease>(key, with_op_timeout(10s));
  const RenewOutcome renewed = lease.renew();
  const ReleaseOutcome released = lease.release();
  const Error error = lease.last_error();
  EXPECT_TRUE(raw.exists(key + "held")) << "told as not executed";
  raw.command({"REPLICAOF", "NO", "ONE"});
  expect_not_ready(refused, "READONLY");
  EXPECT_FALSE(raw.exists(key));
  EXPECT_EQ(renewed, RenewOutcome::unavailable);
  EXPECT_EQ(released, ReleaseOutcome::unavailable);
  EXPECT_EQ(error.code, Errc::not_ready);
  EXPECT_TRUE(eventually([&] { return !raw.exists(key + "held"); })) << "the Client repeats the release";
}

TEST_F(ServerState, TooFewReplicasIsNotReadyAndReleaseIsRetried) {
  Lease lease = acquire_lease(client, key + "held", with_op_timeout(10s));
  raw.command({"PEXPIRE", key + "held", "20000"});  // Shorten the ttl, so that a renewal has to extend it.
  raw.config_set("min-replicas-to-write", "1");
  const auto refused = client.try_acquire<Lease>(key, with_op_timeout(10s));
  const RenewOutcome renewed = lease.renew();
  const bool still_held = lease.held();
  Lease given = std::move(lease);
  const ReleaseOutcome released = given.release();
  const Error error = given.last_error();
  raw.config_set("min-replicas-to-write", "0");
  // Redis 6 does not apply min-replicas-to-write to scripts, as docs/server.md explains.
  if (raw.info("redis_version").starts_with("6.")) {
    EXPECT_EQ(refused.outcome(), AcquireOutcome::acquired) << describe(refused);
    EXPECT_EQ(renewed, RenewOutcome::renewed);
    EXPECT_EQ(released, ReleaseOutcome::released);
    return;
  }
  expect_not_ready(refused, "NOREPLICAS");
  EXPECT_FALSE(raw.exists(key));
  EXPECT_EQ(renewed, RenewOutcome::unavailable);
  EXPECT_TRUE(still_held);
  EXPECT_EQ(released, ReleaseOutcome::unavailable) << "a failed release is not silent";
  EXPECT_TRUE(contains(error.detail, "NOREPLICAS")) << error.detail;
  EXPECT_TRUE(eventually([&] { return !raw.exists(key + "held"); }, 15s)) << "nobody made up for the release";
}

TEST_F(ServerState, AFailedSaveIsNotReadyAndNoReleaseIsSilent) {
  RedisServer saving({"save 3600 100000", "dbfilename taken.rdb"});
  RawClient admin(saving.url());
  Client of_saving(saving.url());
  Lease lease = acquire_lease(of_saving, key, with_op_timeout(10s));
  std::filesystem::create_directories(saving.dir() + "/taken.rdb/x");
  admin.command({"BGSAVE"});
  ASSERT_TRUE(eventually([&] { return admin.info("rdb_last_bgsave_status") == "err"; })) << saving.log();
  const Error error = error_of(of_saving.try_acquire<Lease>(key + "free", with_op_timeout(10s)));
  EXPECT_EQ(error.code, Errc::not_ready);
  EXPECT_TRUE(contains(error.detail, "MISCONF")) << error.detail;
  EXPECT_FALSE(admin.exists(key + "free"));
  EXPECT_EQ(lease.release(), ReleaseOutcome::unavailable);
  EXPECT_TRUE(contains(lease.last_error().detail, "MISCONF")) << lease.last_error().detail;
  EXPECT_TRUE(admin.exists(key));
}

TEST_F(ServerState, ABusyServerIsNotReadyAndServesAgainAfterwards) {
  raw.config_set("lua-time-limit", "20");
  ASSERT_TRUE(reachable(client));
  Lease lease = acquire_lease(client, key + "held", with_op_timeout(10s));
  RawClient looper(server.url());
  looper.send({"EVAL", "while true do end", "0"});
  ASSERT_TRUE(eventually([&] { return raw.command({"PING"}).text.starts_with("BUSY"); }));
  const auto refused = client.try_acquire<Lease>(key, with_op_timeout(10s));
  Client fresh(url);
  const auto refused_at_once = fresh.try_acquire<Lease>(key, with_op_timeout(10s));
  const RenewOutcome renewed = lease.renew();
  raw.command({"SCRIPT", "KILL"});
  EXPECT_EQ(looper.receive().kind, RawReply::Kind::error);
  raw.config_set("lua-time-limit", "5000");
  for (const std::string word : {"BUSY", "SCRIPT KILL"}) {
    expect_not_ready(refused, word);
    expect_not_ready(refused_at_once, word);
  }
  EXPECT_EQ(renewed, RenewOutcome::unavailable);
  EXPECT_FALSE(raw.exists(key));
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(acquire_lease(client, key, with_op_timeout(10s)).release(), ReleaseOutcome::released);
    ASSERT_EQ(lease.renew(), RenewOutcome::renewed);
  }
}

TEST(LoadingServer, LoadingServerIsNotReady) {
  RedisServer slow({"key-load-delay 50000", "loading-process-events-interval-bytes 1024", "rdbcompression no"});
  RawClient(slow.url()).command({"EVAL", "for i = 1, 1000 do redis.call('SET', i, string.rep('x', 2048)) end", "0"});
  slow.restart_with_data(RedisServer::Await::answer);
  const Error error = error_of(Client(slow.url()).try_acquire<Lease>("job", with_op_timeout(10s)));
  EXPECT_EQ(error.code, Errc::not_ready) << error.detail;
  EXPECT_TRUE(contains(error.detail, "LOADING")) << error.detail;
}

TEST_F(ServerState, TooManyClientsIsTemporarilyUnavailable) {
  RawClient one(server.url());
  ASSERT_EQ(one.command({"PING"}).text, "PONG");
  const std::string usual = raw.command({"CONFIG", "GET", "maxclients"}).elements.at(1).text;
  raw.config_set("maxclients", raw.info("connected_clients"));
  Client refused(url);
  const auto result = refused.try_acquire<Lease>(key, with_op_timeout(10s));
  raw.config_set("maxclients", usual);
  const Error error = error_of(result);
  EXPECT_TRUE(contains(error.detail, "max number of clients")) << error.detail;
  EXPECT_FALSE(raw.exists(key));
  EXPECT_EQ(outcome_of(refused.try_acquire<Lease>(key, with_op_timeout(10s))), AcquireOutcome::acquired);
}

TEST_F(ServerState, WrongClusterNodeIsUnsupportedAndSuggestsClusterUrl) {
  RedisServer node(cluster_node());
  RawClient admin(node.url());
  Client of_node(node.url());
  const Error down = error_of(of_node.try_acquire<Lease>(key, with_op_timeout(10s)));
  EXPECT_EQ(down.code, Errc::not_ready) << down.detail;
  EXPECT_TRUE(contains(down.detail, "CLUSTERDOWN")) << down.detail;
  // Once the node owns all slots, it grants leases.
  std::vector<std::string> add{"CLUSTER", "ADDSLOTS"};
  for (int slot = 0; slot < 16'384; ++slot) add.push_back(std::to_string(slot));
  admin.command(add);
  const auto result = of_node.try_acquire<Lease>(key, {.wait = 20s, .op_timeout = 10s});
  ASSERT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
  for (const std::string name : {"{a}b", "a{b}{c}", "x"}) {
    EXPECT_EQ(acquire_lease(of_node, name, with_op_timeout(10s)).release(), ReleaseOutcome::released) << name;
  }
  const Error crossed = error_of(of_node.try_acquire<Lease>("a}b{c", {.wait = forever, .op_timeout = 10s}));
  EXPECT_EQ(crossed.code, Errc::unsupported) << crossed.detail;
}

TEST_F(ServerState, WithoutScriptCommandEverythingWorks) {
  RedisServer plain({"rename-command SCRIPT \"\"", "rename-command HELLO \"\""});
  Client of_plain(plain.url(), {.call_timeout = 10s});
  Lease lease = acquire_lease(of_plain, key, with_op_timeout(10s));
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  EXPECT_TRUE(of_plain.inspect(key).value().held);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
}

TEST_F(ServerState, ServerWithoutEvalIsUnsupportedAndExecutesNothing) {
  for (const std::string renamed : {"EVAL", "EVALSHA"}) {
    RedisServer lame({"rename-command " + renamed + " \"\""});
    RawClient admin(lame.url());
    Client of_lame(lame.url());
    auto result = of_lame.try_acquire<Lease>(key, {.wait = forever, .op_timeout = 10s});
    const Error error = error_of(result);
    EXPECT_EQ(error.code, Errc::unsupported) << error.detail;
    EXPECT_TRUE(contains(error.detail, renamed)) << error.detail;
    expect_helpful_error(error, key, "127.0.0.1:" + std::to_string(lame.port()));
    EXPECT_TRUE(admin.keys().empty());
  }
}

TEST_F(ServerState, ServerWithoutItsLuaModuleIsUnsupported) {
  if (!contains(raw.command({"INFO", "modules"}).text, "name=lua")) GTEST_SKIP() << "this server has Lua built in";
  const RedisServer without_lua({"enable-module-command yes"});
  ASSERT_EQ(RawClient(without_lua.url()).command({"MODULE", "UNLOAD", "lua"}).text, "OK");
  const Error error = error_of(Client(without_lua.url()).try_acquire<Lease>(key, {.wait = 30s, .op_timeout = 10s}));
  EXPECT_EQ(error.code, Errc::unsupported) << error.detail;
  EXPECT_TRUE(contains(error.detail, "Leases need Lua scripts")) << error.detail;
}

TEST_F(ServerState, RenamedCommandIsUnsupportedNotDenied) {
  struct Case {
    const char* command;
    bool busy;  // whether the command is needed only if the lease is busy
  };
  for (const auto& [command, busy] :
       {Case{"TIME", false}, Case{"GET", false}, Case{"SET", false}, Case{"PTTL", true}}) {
    RedisServer lame({"rename-command " + std::string(command) + " xx-" + command});
    RawClient admin(lame.url());
    if (busy) admin.command({"SET", key, "another", "PX", "60000"});
    Client of_lame(lame.url());
    const Error error = error_of(of_lame.try_acquire<Lease>(key, {.wait = forever, .op_timeout = 10s}));
    EXPECT_EQ(error.code, Errc::unsupported) << error.detail;
    EXPECT_TRUE(contains(error.detail, command)) << error.detail;
    EXPECT_TRUE(contains(error.detail, "renamed or disabled")) << error.detail;
    EXPECT_FALSE(contains(error.detail, "+get")) << "no rule helps: " << error.detail;
    expect_helpful_error(error, key, "127.0.0.1:" + std::to_string(lame.port()));
  }
}

TEST_F(ServerState, WaitersPollWithoutQueueCommands) {
  RedisServer lame({"rename-command ZADD xx-zadd"});
  Client of_lame(lame.url());
  Lease first = acquire_lease(of_lame, key, with_op_timeout(10s));
  auto waiter =
      std::async(std::launch::async, [&] { return of_lame.try_acquire<Lease>(key, {.wait = 30s, .op_timeout = 10s}); });
  std::this_thread::sleep_for(100ms);
  EXPECT_EQ(first.release(), ReleaseOutcome::released);
  EXPECT_EQ(lease_of(waiter.get()).release(), ReleaseOutcome::released);
}

// The proxy stands for a DNS name or a load balancer that leads to the new primary after a failover.
TEST(ServerByHostname, ClientLeavesServerDemotedToReplica) {
  RedisServer former, next;
  FaultProxy name(former.url());
  Client client(name.url());
  LeaseGuard guard(client, "kept", {.ttl = 3s});
  Lease lease = acquire_lease(client, "job", {.ttl = 20s});
  replace_primary(former, next, "job", [&] { name.retarget(next.url()); });
  // The first request still goes to the old primary, whose reply shows the Client that it has become a replica.
  (void)client.try_acquire<Lease>("another");
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("another")), AcquireOutcome::acquired);
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
  std::this_thread::sleep_for(3s);
  EXPECT_TRUE(guard.held());
}

TEST(ServerRestart, DeadServerIsReportedAndLeaseHoldsUntilDeadline) {
  RedisServer mortal;
  Client of_mortal(mortal.url());
  Lease lease = acquire_lease(of_mortal, "job");
  mortal.kill();
  const RenewOutcome outcome = lease.renew();
  EXPECT_TRUE(outcome == RenewOutcome::unavailable || outcome == RenewOutcome::unknown) << to_string(outcome);
  EXPECT_TRUE(lease.held());
  expect_helpful_error(lease.last_error(), "job", "127.0.0.1:" + std::to_string(mortal.port()));
  EXPECT_NE(lease.release(), ReleaseOutcome::released);
}

TEST(ServerRestart, WaitReportsLoadingOrOutlastsIt) {
  RedisServer server;
  server.restart_with_data(RedisServer::Await::answer);
  Client client(server.url());
  const Stopwatch watch;
  EXPECT_TRUE(contains(error_of(client.try_acquire<Lease>("job", {.wait = 300ms})).detail, "LOADING"));
  EXPECT_LE(watch.elapsed_ms(), 300ms);
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", {.wait = 2s})), AcquireOutcome::acquired);
}

}  // namespace
}  // namespace redlease
