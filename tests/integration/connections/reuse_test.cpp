// Tests when a Client opens, shares, replaces and closes its connections, and that their number is limited.
#include <atomic>
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/scripted_server.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ClientConnections : public EachTransport {
 protected:
  FaultProxy proxy{url};
};
INSTANTIATE_TEST_SUITE_P(Over, ClientConnections, all_transports, transport_name);

TEST_P(ClientConnections, ClientConnectsLazilyAndOnce) {
  Client lazy(proxy.url());
  EXPECT_EQ(proxy.connections(), 0U);
  for (int i = 0; i < 50; ++i) acquire_lease(lazy, key).release();
  EXPECT_EQ(proxy.connections(), 1U);
}

TEST_P(ClientConnections, ManyThreadsShareOneConnection) {
  Client shared(proxy.url());
  std::atomic<int> done{0};
  {
    std::vector<std::jthread> workers;
    for (int t = 0; t < 12; ++t) {
      workers.emplace_back([&, t] {
        for (int i = 0; i < 25; ++i) {
          Lease lease = acquire_lease(shared, key + std::to_string(t), with_op_timeout(10s, 60s));
          if (lease.renew() == RenewOutcome::renewed && lease.release() == ReleaseOutcome::released) ++done;
        }
      });
    }
  }
  EXPECT_EQ(done, 12 * 25);
  EXPECT_EQ(proxy.connections(), 1U);
}

TEST_P(ClientConnections, AStopEndsTheWaitForAConnection) {
  Client shared(proxy.url());
  proxy.stall();
  std::jthread occupant([&] { (void)shared.inspect(key); });
  ASSERT_TRUE(eventually([&] { return proxy.connections() > 0; }));
  std::stop_source source;
  std::jthread stopper([&] {
    std::this_thread::sleep_for(50ms);
    source.request_stop();
  });
  const Stopwatch watch;
  const auto result =
      shared.try_acquire<Lease>(key, {.ttl = 30s, .wait = forever, .op_timeout = 900ms}, source.get_token());
  EXPECT_LE(watch.elapsed_ms(), 60ms) << "it waited for its op_timeout";
  EXPECT_EQ(error_of(result).code, Errc::cancelled) << describe(result);
}

TEST_P(ClientConnections, ClosedConnectionsAreReplacedBeforeWriting) {
  Lease lease = acquire_lease(client, key);
  const auto close_idle = [&] {
    EXPECT_GE(raw.command({"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"}).integer, 1);
  };
  close_idle();
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
  std::this_thread::sleep_for(1s);
  close_idle();
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key + "2")), AcquireOutcome::acquired) << "an acquire is never resent";
}

TEST_P(ClientConnections, ConnectionsCloseWithClient) {
  {
    Client named(url, {.name = "passing"});
    ASSERT_TRUE(reachable(named));
    EXPECT_TRUE(contains(raw.command({"CLIENT", "LIST"}).text, "name=passing "));
  }
  EXPECT_TRUE(eventually([&] { return !contains(raw.command({"CLIENT", "LIST"}).text, "name=passing "); }));
}

TEST_P(ClientConnections, ConnectionsWithPendingRepliesAreBoundedAndExpire) {
  constexpr std::size_t bound = 9;  // the current connection, and Link::Options::max_draining
  Client proxied(proxy.url());
  for (std::size_t i = 0; i <= bound; ++i) {
    ASSERT_TRUE(reachable(proxied));
    proxy.withhold_replies();
    const std::string of = key + std::to_string(i);
    unknown_of(proxied.try_acquire<Lease>(of, with_op_timeout(300ms)));
    EXPECT_TRUE(eventually([&] { return !raw.exists(of); })) << "withdrawn behind it";
  }
  EXPECT_EQ(proxy.connections(), bound + 1);
  EXPECT_TRUE(eventually([&] { return !proxy.stats(0).open; }));
  EXPECT_TRUE(proxy.stats(1).open) << "closed while a reply was pending";
  proxy.heal();
  EXPECT_TRUE(eventually([&] {
    if (!proxied.ping().has_value()) return false;
    for (std::size_t i = 0; i < bound; ++i) {
      if (proxy.stats(i).open) return false;
    }
    return true;
  })) << "they have answered, so nothing keeps them";
}

// The server has moved to another address, and the former address no longer answers. Only the first call may fail.
TEST_P(ClientConnections, DeadIdleConnectionsCostOneCallTogether) {
  for (const bool by_ping : {false, true}) {
    RedisServer former;
    proxy.retarget(former.url());
    Client moved(proxy.url());
    ASSERT_TRUE(eventually([&] { return moved.ping().has_value(); }));
    const ServerPause gone(former);
    proxy.retarget(url);
    if (by_ping) {
      EXPECT_FALSE(moved.ping().has_value());
    } else {
      EXPECT_EQ(outcome_of(moved.try_acquire<Lease>(key, with_op_timeout(500ms))), AcquireOutcome::unknown);
    }
    EXPECT_EQ(outcome_of(moved.try_acquire<Lease>(key, with_op_timeout(10s, 60s))), AcquireOutcome::acquired);
  }
}

TEST_P(ClientConnections, TheSameNameInTwoDatabasesIsTwoLeases) {
  const std::string other = GetParam() == Transport::tcp ? url + "/1" : url + "?db=1";
  Client elsewhere(other);
  const Lease here = acquire_lease(client, key, with_op_timeout(10s));
  const Lease there = acquire_lease(elsewhere, key, with_op_timeout(10s));
  EXPECT_TRUE(here.held() && there.held());
}

}  // namespace
}  // namespace redlease
