// Tests that the loss of a lease is signalled on time, whatever the server and the network do.

#include "framework/fixtures/renewal.hpp"
#include "framework/polled_clock.hpp"
#include "framework/process/in_child.hpp"
#include "framework/servers/monitor.hpp"
#include "framework/servers/tls_redis_server.hpp"

namespace redlease {
namespace {

using namespace testing_support;

enum class Outage { withheld, refused, black_hole };

class SignalOfLoss : public OnItsOwnServer {
 protected:
  static constexpr Millis ttl = 600ms;

  // Makes the network fail, and expects the stop request and on_lost at the lease's deadline. A black hole begins
  // before the first renewal, and the other outages begin after it.
  void expect_loss_at_deadline(Outage outage) {
    FaultProxy proxy(server.url());
    LossRecorder loss;
    LeaseOptions options = with_ttl(ttl);
    options.on_lost = loss.recorder();
    Client client(proxy.url(), {.observer = events});
    const LeaseGuard guard = acquire_guard(client, key, options);
    const StopTime stop(guard.stop_token());
    if (outage == Outage::black_hole) {
      proxy.on_new(black_hole());  // The Renewer has no connection yet, so its attempt to connect will hang.
      proxy.withhold_replies();
    } else {
      ASSERT_TRUE(eventually([&] { return events->renewals > 0; }));
    }
    if (outage == Outage::withheld) {
      proxy.on_new(black_hole());
      proxy.withhold_replies();
    } else if (outage == Outage::refused) {
      proxy.refuse();
      proxy.cut_all();
    }
    ASSERT_TRUE(eventually([&] { return loss.times > 0; }));
    EXPECT_FALSE(guard.held());
    EXPECT_EQ(guard.loss(), LossCause::deadline);
    EXPECT_EQ(loss.cause, LossCause::deadline);
    sleep_for(100ms);
    EXPECT_EQ(loss.times, 1);
    EXPECT_EQ(timing_error("the stop", stop.at(), guard.deadline()), "");
    EXPECT_EQ(timing_error("on_lost", loss.at, guard.deadline()), "");
  }
};

TEST_F(SignalOfLoss, LossIsSignalledAtDeadlineWithoutReplies) { expect_loss_at_deadline(Outage::withheld); }

TEST_F(SignalOfLoss, LossIsSignalledAtDeadlineIfConnectsAreRefused) { expect_loss_at_deadline(Outage::refused); }

TEST_F(SignalOfLoss, LossIsSignalledAtDeadlineIfConnectionsHang) { expect_loss_at_deadline(Outage::black_hole); }

// The deadline passes while a TLS handshake or a renewal is in flight, and long before that would time out.
TEST(SignalOfLossOverTls, LossIsSignalledAtDeadlineOverTls) {
  const TlsRedisServer server;
  for (const bool connected : {false, true}) {
    FaultProxy proxy(server.url());
    PolledClock clock;
    ClientOptions options = server.options();
    options.clock = &clock;
    Client client(proxy.url(), options);
    const LeaseGuard guard(client, fresh_key(), long_lease);
    const StopTime stop(guard.stop_token());
    if (connected) {
      const Deadline first = guard.deadline();
      clock.advance(long_lease_renewal_time);
      ASSERT_TRUE(eventually([&] { return guard.deadline() > first; }));
    }
    proxy.on_new(black_hole());
    proxy.withhold_requests();
    clock.advance(long_lease_renewal_time);
    ASSERT_TRUE(eventually([&] { return proxy.newest().up_received > proxy.newest().up; }));
    EXPECT_FALSE(stop.stopped());
    clock.advance(guard.deadline() - clock.now());
    EXPECT_TRUE(eventually([&] { return stop.stopped(); }));
    proxy.heal();
  }
}

TEST_F(SignalOfLoss, StopIsRequestedDuringPendingRenewalWithoutSpinning) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  LeaseGuard guard(client, key, {.ttl = 2s, .op_timeout = 660ms, .stop_before = 900ms});
  const StopTime stop(guard.stop_token());
  ASSERT_TRUE(eventually([&] { return events->renewals > 0; }));
  proxy.on_new(black_hole());
  proxy.withhold_replies();
  const auto cpu = process_cpu_time();
  ASSERT_TRUE(eventually([&] { return stop.stopped(); }));
  EXPECT_TRUE(guard.held());
  ASSERT_TRUE(eventually([&] { return guard.loss().has_value(); }));
  EXPECT_LT(process_cpu_time() - cpu, 10ms);
  EXPECT_EQ(timing_error("the stop", stop.at(), guard.deadline() - 900ms), "");
}

TEST_F(SignalOfLoss, MaxHoldSignalsLossAndFreesLeaseSoon) {
  LossRecorder loss;
  LeaseOptions options = with_ttl(600ms);
  options.max_hold = 1'500ms;
  options.on_lost = loss.recorder();
  Client client(server.url(), {.observer = events});
  const Deadline earliest = LeaseClock::now() + 1'500ms;
  LeaseGuard guard = acquire_guard(client, key, options);
  const Deadline latest = LeaseClock::now() + 1'500ms;
  const StopTime stop(guard.stop_token());
  Contender next(server.unix_url(), key);
  ASSERT_TRUE(eventually([&] { return next.has_lease() && loss.times > 0; }));
  EXPECT_GT(events->renewals, 1);
  EXPECT_EQ(loss.cause, LossCause::max_hold);
  EXPECT_EQ(guard.loss(), LossCause::max_hold);
  EXPECT_GE(guard.deadline(), earliest);
  EXPECT_LE(guard.deadline(), latest);
  EXPECT_GT(next.at(), guard.deadline());
  EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
  EXPECT_TRUE(raw.exists(key)) << "taken from the next";
  EXPECT_LT(next.at(), guard.deadline() + 1s);
  EXPECT_EQ(timing_error("the stop", stop.at(), guard.deadline()), "");
}

TEST_F(SignalOfLoss, MaxHoldLeavesNoKeyDespiteLongTtl) {
  LeaseOptions options = with_ttl(30s);
  options.max_hold = 300ms;
  Client client(server.url(), {.observer = events});
  const LeaseGuard guard = acquire_guard(client, key, options);
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }));
  EXPECT_EQ(guard.loss(), LossCause::max_hold);
  EXPECT_TRUE(eventually([&] { return events->withdrawn == 1; }));
  EXPECT_EQ(events->renewals, 0) << "it could gain nothing";
}

TEST_F(SignalOfLoss, WatchOnlyGuardSignalsLossAndNeverRenews) {
  Client client(server.url());
  Monitor monitor(server.unix_url());
  LossRecorder loss;
  LeaseOptions options = without_renewal(500ms);
  options.on_lost = loss.recorder();
  const LeaseGuard guard = acquire_guard(client, key, options);
  const StopTime stop(guard.stop_token());
  while (guard.held()) {
    EXPECT_LE(raw.pttl(key), 500);
    sleep_for(10ms);
  }
  ASSERT_TRUE(eventually([&] { return loss.times > 0; }));
  ASSERT_TRUE(eventually([&] { return !raw.exists(key); }, 200ms));
  for (const MonitorLine& line : monitor.lines()) {
    EXPECT_FALSE(line.name() == "PEXPIRE" && !contains(line.line, "lease:meta")) << line.line;
  }
  EXPECT_EQ(loss.cause, LossCause::deadline);
  EXPECT_EQ(timing_error("the stop", stop.at(), guard.deadline()), "");
}

}  // namespace
}  // namespace redlease
