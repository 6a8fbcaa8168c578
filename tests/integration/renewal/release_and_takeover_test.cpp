// Tests that renewals stop at once however a lease ends, and that a renewal in flight cannot undo a release. It also
// tests guards that take over an existing Lease.
#include "framework/fixtures/renewal.hpp"
#include "framework/servers/monitor.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ReleasedLease : public OnItsOwnServer {
 protected:
  // Returns the commands that have mentioned this owner token since the monitor was cleared, one on each line.
  static std::string commands_with_token(Monitor& monitor, const std::string& token) {
    std::string lines;
    for (const MonitorLine& line : monitor.lines()) {
      if (std::find(line.argv.begin(), line.argv.end(), token) != line.argv.end()) lines += line.line + "\n";
    }
    return lines;
  }
};

// The proxy delays either a renewal request or its reply, and the lease is released during that delay.
TEST_F(ReleasedLease, InFlightRenewalNeitherDelaysNorUndoesRelease) {
  FaultProxy proxy(server.url());
  for (const bool request_late : {true, false}) {
    raw.flushall();
    proxy.heal();
    LossRecorder loss;
    LeaseOptions options = with_ttl(1'500ms);
    options.on_lost = loss.recorder();
    Client client(proxy.url(), {.observer = events});
    const int renewals = events->renewals;
    LeaseGuard guard = acquire_guard(client, key, options);
    const StopTime stop(guard.stop_token());
    ASSERT_TRUE(eventually([&] { return events->renewals > renewals; }));
    // Delay only the newest connection, which is the Renewer's. The release uses another one.
    Faults late;
    (request_late ? late.up : late.down).delay = 300ms;
    proxy.on_newest(late);
    const auto sent = proxy.newest().up_received;
    ASSERT_TRUE(eventually([&] { return proxy.newest().up_received > sent; }));
    const auto answered = proxy.newest().down;
    const Stopwatch watch;
    ASSERT_EQ(guard.release(), ReleaseOutcome::released);
    EXPECT_LE(watch.elapsed_ms(), 5ms);
    EXPECT_FALSE(raw.exists(key));
    ASSERT_TRUE(eventually([&] { return proxy.newest().down > answered; }));
    sleep_for(100ms);
    EXPECT_FALSE(raw.exists(key)) << "the renewal has undone it";
    EXPECT_EQ(loss.times, 0);
    EXPECT_TRUE(stop.stopped()) << "a release stops the token, but is no loss";
    EXPECT_EQ(guard.loss(), std::nullopt);
    EXPECT_EQ(events->losses, 0);
    EXPECT_EQ(events->renewals, renewals + 1);
  }
}

TEST_F(ReleasedLease, RenewalsStopHoweverLeaseEnds) {
  constexpr Millis ttl = 1'200ms;
  Client client(server.url(), {.observer = events});
  Monitor monitor(server.unix_url());
  using Ways = std::vector<std::pair<const char*, std::function<void(LeaseGuard)>>>;
  const Ways ways{
      {"release()", [](LeaseGuard guard) { (void)guard.release(); }},
      {"scope", [](LeaseGuard) {}},
      {"move over it", [&](LeaseGuard guard) { guard = LeaseGuard(client, "other", with_ttl(ttl)); }},
      {"exception",
       [](LeaseGuard guard) {
         try {
           const LeaseGuard mine = std::move(guard);
           throw std::runtime_error("the work failed");
         } catch (const std::runtime_error&) {
         }
       }},
  };
  for (const auto& way : ways) {
    const auto& name = way.first;
    const int before = events->renewals;
    LeaseGuard guard = acquire_guard(client, key, with_ttl(ttl));
    const std::string token = guard.token().str();
    ASSERT_TRUE(eventually([&] { return events->renewals > before; }));
    ASSERT_FALSE(commands_with_token(monitor, token).empty()) << "the test sees no renewals";
    way.second(std::move(guard));
    monitor.clear();
    EXPECT_FALSE(raw.exists(key)) << name;
    sleep_for(ttl);
    EXPECT_EQ(commands_with_token(monitor, token), "") << name;
    EXPECT_FALSE(raw.exists(key)) << name;
  }
  EXPECT_EQ(events->losses, 0);
}

TEST_F(ReleasedLease, AbandonedLeaseIsLeftToExpire) {
  Client client(server.url(), {.observer = events});
  Monitor monitor(server.unix_url());
  Lease lease = acquire_lease(client, key, with_ttl(1'500ms));
  const std::string token = lease.token().str();
  lease.abandon();
  monitor.clear();
  EXPECT_TRUE(raw.exists(key));
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }));
  EXPECT_EQ(commands_with_token(monitor, token), "");
  EXPECT_EQ(events->withdrawn, 0);
}

TEST_F(ReleasedLease, HandedOverLeaseIsRenewedByAdoptingGuard) {
  Client giver(server.url());
  Client taker(server.unix_url(), {.observer = events});
  Lease lease = acquire_lease(giver, key, with_ttl(600ms));
  lease.abandon();
  const LeaseGuard guard(taker, taker.adopt(key, lease.token()), with_ttl(600ms));
  sleep_for(2s);
  EXPECT_TRUE(guard.held());
  EXPECT_LE(raw.pttl(key), 600);
  EXPECT_EQ(guard.fencing_token(), lease.fencing_token());
}

class TakenOverLease : public ReleasedLease {
 protected:
  Client client{server.url(), {.observer = events}};
};

TEST_F(TakenOverLease, TakeoverAppliesNewTtlFromNextRenewal) {
  Lease lease = acquire_lease(client, key, with_ttl(3s));
  const Deadline before = lease.deadline();
  const LeaseGuard guard(client, std::move(lease), with_ttl(60s));
  EXPECT_TRUE(eventually([&] { return raw.pttl(key) > 40'000; }));
  EXPECT_TRUE(eventually([&] { return guard.deadline() > before + 40s; }));
}

TEST_F(TakenOverLease, TakeoverNearDeadlineRenewsBeforeRequestingStop) {
  Lease lease = acquire_lease(client, key, with_ttl(3s));
  LeaseOptions options = with_ttl(60s);
  options.stop_before = 10s;
  const LeaseGuard guard(client, std::move(lease), options);
  EXPECT_FALSE(guard.stop_token().stop_requested());
  EXPECT_GT(guard.deadline(), deadline_in(40s));
}

TEST_F(TakenOverLease, TakeoverWithSmallerTtlNeitherShortensNorRenews) {
  Lease lease = acquire_lease(client, key, with_ttl(60s));
  const Deadline before = lease.deadline();
  const LeaseGuard guard(client, std::move(lease), with_ttl(300ms));
  EXPECT_EQ(guard.deadline(), before);
  sleep_for(700ms);
  EXPECT_TRUE(guard.held());
  EXPECT_GT(raw.pttl(key), 40'000);
}

TEST_F(TakenOverLease, TakeoverCountsNewMaxHoldFromAcquisition) {
  Lease lease = acquire_lease(client, key, with_ttl(30s));
  const Deadline acquired_before = LeaseClock::now();
  LeaseOptions options = with_ttl(30s);
  options.max_hold = 1'500ms;
  const LeaseGuard guard(client, std::move(lease), options);
  EXPECT_LE(guard.deadline(), acquired_before + 1'500ms);
  EXPECT_TRUE(eventually([&] { return guard.loss() == LossCause::max_hold && !raw.exists(key); }));
}

TEST_F(TakenOverLease, TakeoverIsWatchOnlyIfNewOptionsSaySo) {
  LossRecorder loss;
  Lease lease = acquire_lease(client, key, with_ttl(1'500ms));
  LeaseOptions options = without_renewal(1'500ms);
  options.on_lost = loss.recorder();
  const LeaseGuard guard(client, std::move(lease), options);
  EXPECT_TRUE(eventually([&] { return loss.times == 1; }));
  EXPECT_EQ(events->renewals, 0);
}

}  // namespace
}  // namespace redlease
