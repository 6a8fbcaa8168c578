// How connections are shared, bounded, used again and replaced.
#include <atomic>
#include <thread>

#include "lease/promise_support.hpp"
#include "support/foreground.hpp"
#include "support/in_time.hpp"
#include "support/scripted_server.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ClientConnections : public OverBothWays {
 protected:
  FaultProxy proxy{url};
};
INSTANTIATE_TEST_SUITE_P(Over, ClientConnections, both_ways, name_of);

TEST_P(ClientConnections, ClientConnectsLazilyAndOnce) {
  Client lazy(proxy.url());
  EXPECT_EQ(proxy.connections(), 0U);
  for (int i = 0; i < 50; ++i) taken(lazy, key).release();
  EXPECT_EQ(proxy.connections(), 1U);
}

TEST_P(ClientConnections, ManyThreadsStayWithinConnectionLimit) {
  Client bounded(proxy.url(), {.max_connections = 3});
  std::atomic<int> done{0};
  {
    std::vector<std::jthread> crew;
    for (int t = 0; t < 12; ++t) {
      crew.emplace_back([&, t] {
        for (int i = 0; i < 25; ++i) {
          Lease lease = taken(bounded, key + std::to_string(t), limited(10s, 60s));
          if (lease.renew() == RenewOutcome::renewed && lease.release() == ReleaseOutcome::released) ++done;
        }
      });
    }
  }
  EXPECT_EQ(done, 12 * 25);
  EXPECT_EQ(proxy.connections(), 1U);
}

TEST_P(ClientConnections, AStopEndsTheWaitForAConnection) {
  Client bounded(proxy.url(), {.max_connections = 1});
  proxy.stall();
  std::jthread occupant([&] { (void)bounded.inspect(key); });
  ASSERT_TRUE(eventually([&] { return proxy.connections() > 0; }));
  std::stop_source source;
  std::jthread stopper([&] {
    std::this_thread::sleep_for(50ms);
    source.request_stop();
  });
  const Stopwatch watch;
  const AcquireResult result =
      bounded.acquire(key, {.ttl = 30s, .wait = forever, .op_timeout = 900ms}, source.get_token());
  EXPECT_IN_TIME(watch.elapsed_ms(), 800ms) << "it waited for its op_timeout";
  EXPECT_EQ(error_of(result).code, Errc::cancelled) << describe(result);
}

TEST_P(ClientConnections, ClosedConnectionsAreReplacedBeforeWriting) {
  Client long_timeout(url, {.name = "patient"});
  Lease lease = taken(long_timeout, key);
  for (int i = 0; i < 5; ++i) {
    for (const RawReply& reply : {truth.command({"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"})}) {
      EXPECT_GE(reply.integer, 1);
    }
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
  }
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
}

TEST_P(ClientConnections, ServerIdleTimeoutIsTransparent) {
  truth.config_set("timeout", "1");
  Client long_timeout(url);
  Lease lease = taken(long_timeout, key);
  RawClient watcher(server.url());
  const bool closed = eventually(
      [&] {
        return !contains(watcher.command({"CLIENT", "LIST"}).text, "name=redlease");
      },
      10s);
  const RenewOutcome renewed = lease.renew();
  const AcquireResult another = long_timeout.try_acquire(key + "2");
  RawClient(server.url()).config_set("timeout", "0");
  EXPECT_TRUE(closed);
  EXPECT_EQ(renewed, RenewOutcome::renewed) << lease.last_error().detail;
  EXPECT_EQ(another.outcome(), AcquireOutcome::acquired) << describe(another);
}

TEST_P(ClientConnections, ServerSeesClientNameOnEachOpenConnection) {
  Client named(url, {.name = "just-me"});
  ASSERT_TRUE(reachable(named));
  EXPECT_TRUE(contains(truth.command({"CLIENT", "LIST"}).text, "name=just-me "));
}

TEST_P(ClientConnections, ConnectionsCloseWithClient) {
  {
    Client named(url, {.name = "passing"});
    ASSERT_TRUE(reachable(named));
  }
  EXPECT_TRUE(eventually([&] { return !contains(truth.command({"CLIENT", "LIST"}).text, "name=passing "); }));
}

TEST_P(ClientConnections, AStuckReplyDoesNotHoldUpOtherNames) {
  Client stuck(proxy.url());
  ASSERT_TRUE(reachable(stuck));
  proxy.withhold_replies();
  Claim claim = claim_of(stuck.try_acquire(key, limited(150ms)));
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(taken(stuck, key + std::to_string(i)).release(), ReleaseOutcome::released);
  }
  EXPECT_EQ(proxy.connections(), 2U);
}

TEST_P(ClientConnections, ConnectionsWithPendingRepliesAreBoundedAndExpire) {
  Client doubtful(std::make_shared<Foreground>(proxy.url(), 4));
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(reachable(doubtful));
    proxy.withhold_replies();
    const std::string of = key + std::to_string(i);
    { const Claim claim = claim_of(doubtful.try_acquire(of, limited(300ms))); }
    EXPECT_TRUE(eventually([&] { return !truth.exists(of); })) << "withdrawn behind it";
  }
  EXPECT_EQ(proxy.connections(), 5U);
  EXPECT_TRUE(eventually([&] { return !proxy.stats(0).open; }));
  EXPECT_TRUE(proxy.stats(1).open) << "closed while a reply was pending";
  proxy.heal();
  EXPECT_TRUE(eventually([&] {
    if (!doubtful.ping().has_value()) return false;
    for (std::size_t i = 0; i < 4; ++i) {
      if (proxy.stats(i).open) return false;
    }
    return true;
  })) << "they have answered, so nothing keeps them";
}

// The server has moved to another address, and the former one does not answer.
TEST_P(ClientConnections, DeadIdleConnectionsCostOneCallTogether) {
  for (const bool by_ping : {false, true}) {
    RedisServer former;
    proxy.retarget(former.url());
    Client moved(proxy.url());
    ASSERT_TRUE(eventually([&] { return moved.ping().has_value(); }));
    const Stopped gone(former);
    proxy.retarget(url);
    if (by_ping) {
      EXPECT_FALSE(moved.ping().has_value());
    } else {
      EXPECT_EQ(moved.try_acquire(key, limited(500ms)).outcome(), AcquireOutcome::unknown);
    }
    EXPECT_EQ(moved.try_acquire(key, limited(10s, 60s)).outcome(), AcquireOutcome::acquired);
  }
}

TEST_P(ClientConnections, TheSameNameInTwoDatabasesIsTwoLeases) {
  const std::string other = GetParam() == Way::tcp ? url + "/1" : url + "?db=1";
  Client elsewhere(other);
  const Lease here = taken(client, key);
  const Lease there = taken(elsewhere, key);
  EXPECT_TRUE(here.held() && there.held());
}

}  // namespace
}  // namespace redlease
