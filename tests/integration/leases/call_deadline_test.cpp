// Tests that one timeout covers a whole call, including connecting and the handshake, however slowly the server's bytes
// arrive.
#include <thread>

#include "framework/fixtures/leases.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class OneDeadlinePerCall : public EachTransport {
 protected:
  // Times try_acquire(), acquire(), renew() and release() in turn, and expects each to return within `maximum`. Before
  // each call, `harm` injects a fault into the open connection.
  template <class Harm>
  void expect_each_call_within(Millis maximum, Harm harm) {
    const LeaseOptions options = with_op_timeout(100ms);
    const auto time = [&](const char* what, auto call) {
      Lease lease = acquire_lease(proxied, fresh_key(), options);
      harm();
      const Stopwatch watch;
      call(lease);
      EXPECT_LE(watch.elapsed_ms(), maximum) << what;
      // Close all connections. Otherwise the Client might go on using a stalled connection that has recovered, while
      // `harm` acts on the newest one.
      proxy.cut_all();
    };
    const std::string free = key + "free";
    time("try_acquire", [&](const Lease&) {
      EXPECT_EQ(outcome_of(proxied.try_acquire<Lease>(free, options)), AcquireOutcome::unknown);
    });
    time("acquire", [&](const Lease&) { EXPECT_THROW((void)proxied.acquire(free, options), AcquireError); });
    time("renew", [&](Lease& lease) { EXPECT_NE(lease.renew(), RenewOutcome::lost); });
    time("release", [&](Lease& lease) { EXPECT_NE(lease.release(), ReleaseOutcome::not_held); });
  }

  FaultProxy proxy{url};
  Client proxied{proxy.url()};
};
INSTANTIATE_TEST_SUITE_P(Over, OneDeadlinePerCall, all_transports, transport_name);

TEST_P(OneDeadlinePerCall, TricklingReplyDoesNotExtendTimeout) {
  expect_each_call_within(150ms, [&] {
    Faults dribbling;
    dribbling.down.dribble = 1;
    dribbling.down.every = 40ms;  // at this rate, even a reply of four bytes takes longer than the limit
    proxy.on_newest(dribbling);
  });
}

TEST_P(OneDeadlinePerCall, BlackHoleDoesNotExtendTimeout) {
  expect_each_call_within(150ms, [&] {
    proxy.withhold_requests();
    proxy.withhold_replies();
  });
}

TEST_P(OneDeadlinePerCall, TricklingHandshakeCountsTowardTimeout) {
  Faults dribbling;
  dribbling.down.dribble = 1;
  dribbling.down.every = 25ms;
  proxy.on_new(dribbling);
  Client fresh(proxy.url());
  const Stopwatch watch;
  const Error error = error_of(fresh.try_acquire<Lease>(key, with_op_timeout(100ms)));
  EXPECT_LE(watch.elapsed_ms(), 150ms);
  EXPECT_EQ(error.code, Errc::timed_out);
  expect_helpful_error(error, key, host_or_path_of(proxy.url()));
}

TEST_P(OneDeadlinePerCall, TricklingConnectionSucceedsWithinTimeout) {
  Faults dribbling;
  dribbling.down.dribble = 3;
  dribbling.down.every = 1ms;
  proxy.on_new(dribbling);
  Client fresh(proxy.url());
  EXPECT_EQ(acquire_lease(fresh, key, with_op_timeout(5s)).release(), ReleaseOutcome::released);
}

TEST_P(OneDeadlinePerCall, LateRenewalReplyIsNotMatchedToNextCall) {
  Lease lease = acquire_lease(proxied, key, with_op_timeout(100ms));
  Faults late;
  late.down.delay = 500ms;
  proxy.on_newest(late);
  EXPECT_EQ(lease.renew(), RenewOutcome::unknown);
  raw.command({"SET", key, "another", "PX", "60000"});
  EXPECT_EQ(lease.renew(), RenewOutcome::lost) << "it believed the first renewal's answer";
  EXPECT_EQ(lease.loss(), LossCause::taken);
}

TEST_P(OneDeadlinePerCall, PingInspectBreakAndFencedSetTakeAtMostASecond) {
  ASSERT_TRUE(reachable(client));
  const ServerPause stopped(server);
  const std::string where = host_or_path_of(url);
  std::vector<std::jthread> calls;
  const auto expect_in_time = [&](const char* what, std::function<Error()> call) {
    calls.emplace_back([=] {
      const Stopwatch watch;
      const Error error = call();
      EXPECT_GE(watch.elapsed_ms(), 900ms) << what;
      EXPECT_LE(watch.elapsed_ms(), 1'010ms) << what;
      EXPECT_TRUE(contains(error.detail, where)) << error.detail;
    });
  };
  expect_in_time("ping", [&] { return client.ping().error(); });
  expect_in_time("inspect", [&] { return client.inspect(key).error(); });
  expect_in_time("break_lease", [&] { return client.break_lease(key).error(); });
  expect_in_time("fenced_set", [&] { return fenced_set(client, key, "v", FencingToken{1}).error(); });
}

TEST_P(OneDeadlinePerCall, ClosedPortIsReportedImmediately) {
  proxy.refuse();
  proxy.cut_all();
  Client nobody(proxy.url());
  const Stopwatch watch;
  EXPECT_EQ(error_of(nobody.try_acquire<Lease>(key, with_op_timeout(5s))).code, Errc::connect_failed);
  EXPECT_LE(watch.elapsed_ms(), 1s);
}

TEST_P(OneDeadlinePerCall, AnUncontendedAcquireDoesNotSleepFirst) {
  const Stopwatch watch;
  const Lease lease = lease_of(client.try_acquire<Lease>(key, {.wait = 10s}));
  EXPECT_LE(watch.elapsed(), 2ms);
}

}  // namespace
}  // namespace redlease
