// Loss is an event of a timer: it comes on time whatever the server and the network do.
#include <ctime>

#include "renewer_support.hpp"
#include "store/tls_redis_server.hpp"
#include "support/monitor.hpp"

namespace redlease {
namespace {

using namespace testing_support;

enum class Outage { withheld, refused, black_hole };

class SignalOfLoss : public OnItsOwnServer {
 protected:
  static constexpr Millis ttl = 600ms;

  // "" if all is told at the deadline when the network fails: before the first renewal or behind one.
  std::string fault_with(Outage outage, const std::string& url, FaultProxy& proxy, ClientOptions client_options = {}) {
    proxy.refuse(false);
    proxy.heal();
    truth.flushall();
    LossRecorder loss;
    LeaseOptions options = with_ttl(ttl);
    options.on_lost = loss.recorder();
    client_options.observer = events;
    Client client(url, client_options);
    const int before = events->renewals;
    if (!eventually([&] { return client.ping().has_value(); })) return "no server";
    const LeaseGuard guard = guarded(client, key, options);
    const StopTime stop(guard.stop_token());
    if (outage == Outage::black_hole) {
      proxy.on_new(black_hole());  // the renewer has no connection yet
    } else if (!eventually([&] { return events->renewals > before; })) {
      return "never renewed";
    }
    if (outage == Outage::withheld) {
      proxy.on_new(black_hole());
      proxy.withhold_replies();
    } else if (outage == Outage::refused) {
      proxy.refuse();
      proxy.cut_all();
    }
    if (!eventually([&] { return loss.times > 0; }, 3s)) return "nobody was told";
    EXPECT_FALSE(guard.held());
    EXPECT_EQ(guard.loss(), LossCause::deadline);
    EXPECT_EQ(loss.cause, LossCause::deadline);
    pause_for(100ms);
    EXPECT_EQ(loss.times, 1);
    std::string fault = fault_of("the stop", stop.at(), guard.deadline());
    return fault.empty() ? fault_of("on_lost", loss.at, guard.deadline()) : fault;
  }
};

TEST_F(SignalOfLoss, LossIsSignalledAtDeadlineWithoutReplies) {
  FaultProxy proxy(server.url());
  unless_stalled(10ms, [&] { return fault_with(Outage::withheld, proxy.url(), proxy); });
}

TEST_F(SignalOfLoss, LossIsSignalledAtDeadlineIfConnectsAreRefused) {
  FaultProxy proxy(server.url());
  unless_stalled(10ms, [&] { return fault_with(Outage::refused, proxy.url(), proxy); });
}

TEST_F(SignalOfLoss, LossIsSignalledAtDeadlineIfConnectionsHang) {
  FaultProxy proxy(server.url());
  unless_stalled(10ms, [&] { return fault_with(Outage::black_hole, proxy.url(), proxy); });
}

TEST_F(SignalOfLoss, LossIsSignalledAtDeadlineOverUnixSocket) {
  FaultProxy proxy(server.unix_url());
  for (const Outage outage : {Outage::withheld, Outage::refused}) {
    unless_stalled(10ms, [&] { return fault_with(outage, proxy.url(), proxy); });
  }
}

class SignalOfLossOverTls : public SignalOfLoss {
 protected:
  SignalOfLossOverTls() { truth = RawClient(tls_server.plain_url()); }

  const TlsRedisServer tls_server;
};

TEST_F(SignalOfLossOverTls, LossIsSignalledAtDeadlineOverTls) {
  FaultProxy proxy(tls_server.url());
  for (const Outage outage : {Outage::withheld, Outage::refused, Outage::black_hole}) {
    unless_stalled(10ms, [&] { return fault_with(outage, proxy.url(), proxy, tls_server.options()); });
  }
}

TEST_F(SignalOfLoss, StopBeforeRequestsStopAheadOfDeadline) {
  FaultProxy proxy(server.url());
  unless_stalled(10ms, [&]() -> std::string {
    proxy.heal();
    truth.flushall();
    LossRecorder loss;
    LeaseOptions options = with_ttl(900ms);
    options.stop_before = 300ms;
    options.on_lost = loss.recorder();
    Client client(proxy.url());
    if (!eventually([&] { return client.ping().has_value(); })) return "no server";
    LeaseGuard guard = guarded(client, key, options);
    const StopTime stop(guard.stop_token());
    proxy.on_new(black_hole());
    if (!eventually([&] { return stop.stopped(); })) return "never told to stop";
    const bool held = guard.held();
    if (LeaseClock::now() < guard.deadline()) {
      EXPECT_TRUE(held);
      EXPECT_EQ(loss.times, 0) << "it is not lost yet";
    }
    if (!eventually([&] { return loss.times > 0; })) return "nobody was told";
    std::string fault = fault_of("the stop", stop.at(), guard.deadline() - 300ms);
    return fault.empty() ? fault_of("on_lost", loss.at, guard.deadline()) : fault;
  });
}

TEST_F(SignalOfLoss, StopIsRequestedDuringPendingRenewalWithoutSpinning) {
  FaultProxy proxy(server.url());
  unless_stalled(100ms, [&]() -> std::string {
    proxy.heal();
    truth.flushall();
    Client client(proxy.url(), {.observer = events});
    const int before = events->renewals;
    LeaseGuard guard(client, key, {.ttl = 2s, .op_timeout = 660ms, .stop_before = 900ms});
    const StopTime stop(guard.stop_token());
    if (!eventually([&] { return events->renewals > before; })) return "never renewed";
    proxy.on_new(black_hole());
    proxy.withhold_replies();
    const std::clock_t cpu = std::clock();
    if (!eventually([&] { return stop.stopped(); })) return "never told to stop";
    EXPECT_TRUE(guard.held() || LeaseClock::now() >= guard.deadline());
    if (!eventually([&] { return guard.loss().has_value(); })) return "never lost";
    EXPECT_LT(std::clock() - cpu, CLOCKS_PER_SEC / 2);
    const auto off = stop.at() - (guard.deadline() - 900ms);
    return off < 0ms || off > 200ms ? "asked to stop " + in_ms(off) + " late" : "";
  });
}

TEST_F(SignalOfLoss, MaxHoldSignalsLossAndFreesLeaseSoon) {
  unless_stalled(10ms, [&]() -> std::string {
    truth.flushall();
    LossRecorder loss;
    LeaseOptions options = with_ttl(600ms);
    options.max_hold = 1'500ms;
    options.on_lost = loss.recorder();
    Client client(server.url(), {.observer = events});
    const int before = events->renewals;
    const Deadline earliest = LeaseClock::now() + 1'500ms;
    LeaseGuard guard = guarded(client, key, options);
    const Deadline latest = LeaseClock::now() + 1'500ms;
    const StopTime stop(guard.stop_token());
    Contender next(server.unix_url(), key);
    if (!eventually([&] { return next.has_it() && loss.times > 0; })) return "nobody got it, or nobody was told";
    if (loss.cause == LossCause::deadline) return "not renewed in time";
    EXPECT_GT(events->renewals, before + 1);
    EXPECT_EQ(loss.cause, LossCause::max_hold);
    EXPECT_EQ(guard.loss(), LossCause::max_hold);
    EXPECT_GE(guard.deadline(), earliest);
    EXPECT_LE(guard.deadline(), latest);
    EXPECT_GT(next.at(), guard.deadline());
    EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
    EXPECT_TRUE(truth.exists(key)) << "taken from the next";
    if (next.at() > guard.deadline() + 1s) return "the next waited for long";
    return fault_of("the stop", stop.at(), guard.deadline());
  });
}

TEST_F(SignalOfLoss, MaxHoldLeavesNoKeyDespiteLongTtl) {
  LeaseOptions options = with_ttl(30s);
  options.max_hold = 300ms;
  Client client(server.url(), {.observer = events});
  const LeaseGuard guard = guarded(client, key, options);
  EXPECT_TRUE(eventually([&] { return !truth.exists(key); }));
  EXPECT_EQ(guard.loss(), LossCause::max_hold);
  EXPECT_TRUE(eventually([&] { return events->withdrawn == 1; }));
  EXPECT_EQ(events->renewals, 0) << "it could gain nothing";
}

TEST_F(SignalOfLoss, WatchOnlyGuardSignalsLossAndNeverRenews) {
  unless_stalled(10ms, [&]() -> std::string {
    truth.flushall();
    Client client(server.url());
    Monitor monitor(server.unix_url());
    LossRecorder loss;
    LeaseOptions options = watched(500ms);
    options.on_lost = loss.recorder();
    const LeaseGuard guard = guarded(client, key, options);
    const StopTime stop(guard.stop_token());
    while (guard.held()) {
      EXPECT_LE(truth.pttl(key), 500);
      pause_for(10ms);
    }
    if (!eventually([&] { return loss.times > 0; })) return "nobody was told";
    if (!eventually([&] { return !truth.exists(key); }, 200ms)) return "it lives on";
    for (const MonitorLine& line : monitor.lines()) {
      EXPECT_FALSE(line.name() == "PEXPIRE" && !contains(line.line, "lease:meta")) << line.line;
    }
    EXPECT_EQ(loss.cause, LossCause::deadline);
    return fault_of("the stop", stop.at(), guard.deadline());
  });
}

}  // namespace
}  // namespace redlease
