// Tests that the Client withdraws, in the background, an owner token that an unanswered acquire or a failed release may
// have left on the server. Also tests how long destroying the Client waits for that.
#include "framework/fixtures/renewal.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class TokenLeftOnServer : public OnItsOwnServer {
 protected:
  TokenLeftOnServer() {
    // Load the scripts into the server. Otherwise a request whose reply is withheld would only get NOSCRIPT, instead of
    // being executed.
    Client first(server.unix_url());
    Lease lease = acquire_lease(first, "first");
    (void)lease.release();
  }

  // Expects that the key is soon deleted, that the observer is told of `times` withdrawals, and that the Client leaves
  // the next holder's key alone.
  void expect_withdrawn(int times = 1) {
    EXPECT_TRUE(eventually([&] { return !raw.exists(key); })) << "it stands";
    EXPECT_TRUE(eventually([&] { return events->withdrawn == times; })) << "told " << events->withdrawn << " times";
    (void)raw.command({"SET", key, "another's", "PX", "60000"});
    sleep_for(400ms);
    EXPECT_EQ(raw.get(key), "another's");
    EXPECT_EQ(events->withdrawn, times);
    EXPECT_EQ(events->given_up, 0);
  }
};

TEST_F(TokenLeftOnServer, AcquireWithoutReplyIsWithdrawn) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  (void)acquire_without_reply(client, proxy, key);
  ASSERT_TRUE(raw.exists(meta_key_of(key))) << "it was never granted";
  const Stopwatch watch;
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }));
  EXPECT_LE(watch.elapsed_ms(), 2s);
  proxy.heal();
  expect_withdrawn();
}

TEST_F(TokenLeftOnServer, TokenIsWithdrawnOverNewConnectionAfterDisconnect) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  const std::jthread network([&] {
    EXPECT_TRUE(eventually([&] { return RawClient(server.unix_url()).exists(key); }));
    proxy.withhold_requests();  // so that the first withdrawal dies with the connection
  });
  (void)acquire_without_reply(client, proxy, key);
  ASSERT_TRUE(raw.exists(key));
  proxy.cut_all();
  expect_withdrawn();
}

TEST_F(TokenLeftOnServer, RefusedReleaseIsRetriedUntilAccepted) {
  Client client(server.url(), {.observer = events});
  LeaseGuard guard = acquire_guard(client, key, with_ttl(30s));
  raw.config_set("min-replicas-to-write", "1");
  EXPECT_NE(guard.release(), ReleaseOutcome::released);
  EXPECT_FALSE(guard.held());
  sleep_for(300ms);
  EXPECT_TRUE(raw.exists(key));
  EXPECT_EQ(events->withdrawn, 0);
  raw.config_set("min-replicas-to-write", "0");
  expect_withdrawn();
}

TEST_F(TokenLeftOnServer, UnsentReleaseIsRetriedWhenServerReturns) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  std::optional<LeaseGuard> guard(acquire_guard(client, key, with_op_timeout(300ms)));
  proxy.refuse();
  proxy.cut_all();
  guard.reset();
  sleep_for(300ms);
  EXPECT_TRUE(raw.exists(key));
  proxy.refuse(false);
  expect_withdrawn();
}

TEST_F(TokenLeftOnServer, ReleaseWithoutReplyIsFollowedByWithdrawal) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  Lease lease = acquire_lease(client, key, with_op_timeout(300ms));
  proxy.withhold_replies();
  EXPECT_EQ(lease.release(), ReleaseOutcome::unknown);
  expect_withdrawn();
}

TEST_F(TokenLeftOnServer, WithdrawalIsDroppedAfterTtlIfServerStaysDown) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  ASSERT_TRUE(reachable(client));
  proxy.withhold_replies();
  (void)unknown_of(client.try_acquire<Lease>(key, with_op_timeout(100ms, 500ms)));
  proxy.refuse();
  proxy.cut_all();
  EXPECT_TRUE(eventually([&] { return events->given_up == 1; }));
  EXPECT_EQ(events->withdrawn, 0);
}

class WithdrawalsAtShutdown : public TokenLeftOnServer {
 protected:
  static constexpr Millis op_timeout = 150ms;

  // Creates a Client and calls `prepare`, which must leave it with a pending withdrawal. Returns how long it then takes
  // to destroy the Client.
  template <class Prepare>
  Millis time_client_destruction(const std::string& url, Prepare prepare) {
    std::optional<Client> client(std::in_place, url);
    prepare(*client);
    const Stopwatch watch;
    client.reset();
    return watch.elapsed_ms();
  }
};

TEST_F(WithdrawalsAtShutdown, ShutdownWithdrawsTokenIfServerReplies) {
  FaultProxy proxy(server.url());
  const Millis took = time_client_destruction(proxy.url(), [&](Client& client) {
    std::optional<Lease> lease = acquire_lease(client, key, with_op_timeout(1s));
    proxy.refuse();
    proxy.cut_all();
    lease.reset();
    EXPECT_TRUE(raw.exists(key));
    proxy.refuse(false);
  });
  EXPECT_LE(took, op_timeout + 50ms);
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(WithdrawalsAtShutdown, ShutdownWaitsOneOpTimeoutForPausedServer) {
  for (const Millis before : {0ms, 500ms}) {
    std::optional<ServerPause> stopped;
    const Millis took = time_client_destruction(server.url(), [&](Client& client) {
      ASSERT_TRUE(reachable(client));
      std::optional<Lease> lease = acquire_lease(client, fresh_key(), with_op_timeout(op_timeout));
      stopped.emplace(server);
      lease.reset();
      sleep_for(before);
    });
    EXPECT_LE(took, op_timeout + 50ms) << "after " << before.count() << " ms";
  }
}

TEST_F(WithdrawalsAtShutdown, ShutdownGivesWithdrawalOneOpTimeoutDespiteBackoff) {
  std::optional<ServerPause> stopped;
  const Millis took = time_client_destruction(server.url(), [&](Client& client) {
    std::optional<Lease> lease = acquire_lease(client, fresh_key(), with_op_timeout(op_timeout));
    raw.config_set("min-replicas-to-write", "1");
    lease.reset();
    sleep_for(1'700ms);  // the withdrawal fails several times meanwhile, so its backoff grows
    raw.config_set("min-replicas-to-write", "0");
    stopped.emplace(server);
  });
  EXPECT_LE(took, op_timeout + 50ms);
}

TEST_F(WithdrawalsAtShutdown, ShutdownWaitsOneOpTimeoutForDeadServer) {
  FaultProxy proxy(server.url());
  for (const bool hangs : {false, true}) {
    const Millis took = time_client_destruction(proxy.url(), [&](Client& client) {
      proxy.refuse(false);
      proxy.on_new({});
      ASSERT_TRUE(reachable(client));
      std::optional<Lease> lease = acquire_lease(client, fresh_key(), with_op_timeout(op_timeout));
      if (hangs) proxy.on_new(black_hole());
      if (!hangs) proxy.refuse();
      proxy.cut_all();
      lease.reset();
      sleep_for(300ms);
    });
    EXPECT_LE(took, op_timeout + 50ms) << (hangs ? "hanging" : "refused");
  }
}

}  // namespace
}  // namespace redlease
