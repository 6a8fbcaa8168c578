// Tests a blocking acquire that waits for its lease: when it returns, how it is stopped, and how it copes with
// connection faults.
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/listener.hpp"
#include "framework/servers/monitor.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class BlockingAcquire : public EachTransport {
 protected:
  void hold(Millis ttl) { raw.command({"SET", key, "another", "PX", std::to_string(ttl.count())}); }

  static LeaseOptions long_wait(std::chrono::nanoseconds wait, std::optional<Millis> op_timeout = {}) {
    return {.ttl = 30s, .wait = wait, .op_timeout = op_timeout};
  }

  // Runs `call` with a stop token that is stopped after 500 ms, and expects the call to return within 50 ms of that.
  template <class Call>
  static void expect_prompt_stop(Call call) {
    std::stop_source source;
    const Stopwatch watch;
    const std::jthread stopper([&] {
      std::this_thread::sleep_for(500ms);
      source.request_stop();
    });
    call(source.get_token());
    EXPECT_LE(watch.elapsed_ms(), 550ms);
  }
};
INSTANTIATE_TEST_SUITE_P(Over, BlockingAcquire, all_transports, transport_name);

TEST_P(BlockingAcquire, WaiterAcquiresExpiredLeasePromptly) {
  const Stopwatch watch;
  hold(300ms);
  const Lease lease = lease_of(client.try_acquire<Lease>(key, long_wait(10s)));
  EXPECT_GE(watch.elapsed_ms(), 299ms);
  EXPECT_LE(watch.elapsed_ms(), 360ms);
}

TEST_P(BlockingAcquire, WaiterReportsBusyAtItsDeadline) {
  hold(60s);
  const Stopwatch watch;
  EXPECT_GT(busy_of(client.try_acquire<Lease>(key, long_wait(300ms))).remaining.value_or(0ms), 30s);
  EXPECT_EQ(watch.elapsed_ms(), 300ms);
  EXPECT_EQ(raw.get(key), "another");
}

TEST_P(BlockingAcquire, KeyWithoutExpiryIsBusyWithoutTtlAndNeverStolen) {
  raw.set(key, "for ever");
  EXPECT_EQ(busy_of(client.try_acquire<Lease>(key)).remaining, std::nullopt);
  const auto result = client.try_acquire<Lease>(key, {.ttl = 1'200ms, .wait = 1'400ms});
  EXPECT_EQ(result.outcome(), AcquireOutcome::busy) << describe(result);
  EXPECT_EQ(raw.get(key), "for ever");
  EXPECT_EQ(raw.pttl(key), -1);
  const LeaseInfo info = client.inspect(key).value();
  EXPECT_TRUE(info.held);
  EXPECT_EQ(info.remaining, std::nullopt);
  EXPECT_EQ(info.holders.at(0).holder, "");
}

TEST_P(BlockingAcquire, ZeroWaitTriesOnceImmediately) {
  hold(60s);
  ASSERT_TRUE(reachable(client));
  Monitor monitor(server.url());
  busy_of(client.try_acquire<Lease>(key, long_wait(0ms)));
  busy_of(client.try_acquire<Lease>(key, long_wait(-1s)));
  std::size_t requests = 0;
  for (const auto& line : monitor.lines()) requests += !line.by_script();
  EXPECT_LE(requests, 3U) << "one try each (and once the script's text)";
}

TEST_P(BlockingAcquire, NegativeWaitIsOneTry) {
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key, long_wait(-1s))), AcquireOutcome::acquired);
  hold(60s);
  const Stopwatch watch;
  busy_of(client.try_acquire<Lease>(key, long_wait(std::chrono::nanoseconds::min())));
  EXPECT_LE(watch.elapsed_ms(), 2ms);
}

TEST_P(BlockingAcquire, WaitMayExceedTtl) {
  const auto result = client.try_acquire<Lease>(key, {.ttl = 100ms, .wait = 60s});
  EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
}

TEST_P(BlockingAcquire, StopWakesSleepingWaiter) {
  hold(60s);
  expect_prompt_stop([&](const std::stop_token& stop) {
    const Error error = error_of(client.try_acquire<Lease>(key, long_wait(forever), stop));
    EXPECT_EQ(error.code, Errc::cancelled);
    expect_helpful_error(error, key, host_or_path_of(url));
  });
}

TEST_P(BlockingAcquire, StopWithPendingRequestIsUnknownAndWithdrawn) {
  ASSERT_TRUE(reachable(client));
  ServerPause stopped(server);
  expect_prompt_stop([&](const std::stop_token& stop) {
    (void)unknown_of(client.try_acquire<Lease>(key, long_wait(forever, 9s), stop));
  });
  stopped.resume();
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }, 1s));
}

TEST_P(BlockingAcquire, AStopWhileConnectingIsUnavailable) {
  const BlackHole hole;
  Client lost(hole.listener().url());
  expect_prompt_stop([&](const std::stop_token& stop) {
    EXPECT_EQ(error_of(lost.try_acquire<Lease>(key, long_wait(forever, 9s), stop)).code, Errc::cancelled);
  });
}

TEST_P(BlockingAcquire, AStopBeforeTheCallSendsNothing) {
  ASSERT_TRUE(reachable(client));
  Monitor monitor(server.url());
  std::stop_source source;
  source.request_stop();
  EXPECT_EQ(error_of(client.try_acquire<Lease>(key, long_wait(forever), source.get_token())).code, Errc::cancelled);
  EXPECT_THROW((void)LeaseGuard(client, key, long_wait(forever), source.get_token()), AcquireError);
  EXPECT_TRUE(monitor.lines().empty());
  EXPECT_FALSE(raw.exists(key));
}

TEST_P(BlockingAcquire, WaitContinuesAfterRefusedConnection) {
  FaultProxy proxy(url);
  proxy.refuse();
  Client early(proxy.url());
  std::jthread starter([&] {
    std::this_thread::sleep_for(200ms);
    proxy.refuse(false);
  });
  const auto result = early.try_acquire<Lease>(key, long_wait(20s));
  EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
}

TEST_P(BlockingAcquire, TimedOutWaitReportsRefusedConnection) {
  FaultProxy proxy(url);
  proxy.refuse();
  Client early(proxy.url());
  const Stopwatch watch;
  EXPECT_EQ(error_of(early.try_acquire<Lease>(key, long_wait(200ms))).code, Errc::connect_failed);
  EXPECT_GE(watch.elapsed_ms(), 100ms);
}

TEST_P(BlockingAcquire, RetryWithSameTokenResolvesUnknownOutcome) {
  FaultProxy proxy(url);
  Client proxied(proxy.url());
  ASSERT_TRUE(reachable(proxied));
  proxy.withhold_replies();
  std::optional<std::string> first_token;
  std::jthread healer([&] {
    RawClient admin(server.url());
    eventually([&] { return (first_token = admin.get(key)).has_value(); });
    // Heal the proxy after the first request has timed out. A second timeout would make the Client replace the
    // connection.
    std::this_thread::sleep_for(1'500ms);
    proxy.heal();
  });
  const Lease lease = lease_of(proxied.try_acquire<Lease>(key, long_wait(20s, 1s)));
  healer.join();
  EXPECT_EQ(lease.token().str(), first_token) << "another token while the first one's fate was open";
  EXPECT_EQ(proxy.connections(), 1U);
}

TEST_P(BlockingAcquire, UnresolvedOutcomeIsReportedAsUnknown) {
  FaultProxy proxy(url);
  Client proxied(proxy.url());
  ASSERT_TRUE(reachable(proxied));
  proxy.withhold_replies();
  Faults silent;
  silent.down.withhold = true;
  proxy.on_new(silent);
  const Stopwatch watch;
  (void)unknown_of(proxied.try_acquire<Lease>(key, long_wait(1'500ms, 500ms)));
  EXPECT_LE(watch.elapsed_ms(), 2s);
  EXPECT_TRUE(raw.exists(meta_key_of(key))) << "it was never granted";
  proxy.heal();
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }));
}

TEST_P(BlockingAcquire, TheFirstTryAlwaysGetsItsOpTimeout) {
  FaultProxy proxy(url);
  Faults slow;
  slow.down.delay = 50ms;
  proxy.on_new(slow);
  Client far(proxy.url());
  const auto result = far.try_acquire<Lease>(key, long_wait(10ms, 5s));
  EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
}

}  // namespace
}  // namespace redlease
