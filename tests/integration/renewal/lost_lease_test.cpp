// Tests how and when a holder learns that its lease is lost, and what the Client does with the lease afterwards.
#include "framework/fixtures/renewal.hpp"
#include "framework/process/in_child.hpp"
#include "framework/process/shared_page.hpp"
#include "framework/servers/monitor.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class LostLease : public OnItsOwnServer {
 protected:
  // Returns options whose on_lost records its calls in `loss`. With a ttl of 2 s, a renewal is due about every 700 ms.
  static LeaseOptions reporting_to(LossRecorder& loss, Millis ttl = 2s) {
    LeaseOptions options = with_ttl(ttl);
    options.on_lost = loss.recorder();
    return options;
  }

  static bool names(const MonitorLine& line, const std::string& token) {
    return std::find(line.argv.begin(), line.argv.end(), token) != line.argv.end();
  }
};

TEST_F(LostLease, TakenLeaseIsDetectedAtNextRenewalAndRenewalsStop) {
  Client client(server.url(), {.observer = events});
  Monitor monitor(server.unix_url());
  LossRecorder loss;
  LeaseGuard guard = acquire_guard(client, key, reporting_to(loss));
  const StopTime stop(guard.stop_token());
  ASSERT_TRUE(eventually([&] { return events->renewals > 0; }));
  ASSERT_EQ(raw.command({"SET", key, "another's", "PX", "60000"}).text, "OK");
  ASSERT_TRUE(eventually([&] { return loss.times > 0; }));
  EXPECT_EQ(loss.cause, LossCause::taken);
  EXPECT_TRUE(stop.stopped());
  EXPECT_FALSE(guard.held());
  EXPECT_EQ(guard.loss(), LossCause::taken);
  EXPECT_THROW(guard.ensure_held(), LeaseLost);
  const int renewals = events->renewals;
  monitor.clear();
  sleep_for(1'500ms);
  for (const MonitorLine& line : monitor.lines()) EXPECT_FALSE(names(line, guard.token().str())) << line.line;
  EXPECT_EQ(events->renewals, renewals);
  EXPECT_EQ(events->losses, 1);
  EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
  EXPECT_TRUE(contains(guard.last_error().detail, "another holds it")) << guard.last_error().detail;
  EXPECT_EQ(loss.times, 1);
  EXPECT_EQ(raw.get(key), "another's");
}

TEST_F(LostLease, DeletedLeaseIsDetectedAtNextRenewalAndNotRecreated) {
  Client client(server.url(), {.observer = events});
  LossRecorder loss;
  const LeaseGuard guard = acquire_guard(client, key, reporting_to(loss));
  ASSERT_TRUE(eventually([&] { return events->renewals > 0; }));
  raw.del(key);
  ASSERT_TRUE(eventually([&] { return loss.times > 0; }));
  EXPECT_EQ(loss.cause, LossCause::gone) << "a renewal went by";
  EXPECT_FALSE(guard.held());
  sleep_for(700ms);
  EXPECT_FALSE(raw.exists(key));
  EXPECT_EQ(loss.times, 1);
}

TEST_F(LostLease, LeaseIsLostIfServerRestartsEmpty) {
  Client client(server.url());
  LossRecorder loss;
  const LeaseGuard guard = acquire_guard(client, key, reporting_to(loss, 6s));
  server.restart();
  ASSERT_TRUE(eventually([&] { return loss.times > 0; }, 8s));
  EXPECT_EQ(loss.cause, LossCause::gone);
  EXPECT_FALSE(guard.held());
}

TEST_F(LostLease, LongServerPauseStopsWorkAtDeadlineBeforeNextGrant) {
  Client client(server.url());
  LossRecorder loss;
  LeaseGuard guard = acquire_guard(client, key, reporting_to(loss, 1s));
  const StopTime stop(guard.stop_token());
  Contender next(server.unix_url(), key);
  sleep_for(500ms);  // By now the lease has been renewed at least once.
  Deadline deadline;
  {
    const ServerPause stopped(server);
    deadline = guard.deadline();
    sleep_for(1'100ms);
    EXPECT_FALSE(guard.held());
  }
  ASSERT_TRUE(eventually([&] { return next.has_lease() && loss.times > 0; }));
  EXPECT_GT(next.at(), deadline);
  EXPECT_FALSE(guard.held());
  EXPECT_EQ(guard.loss(), LossCause::deadline);
  // The resumed server executes the requests that the old holder sent during the pause. They must not affect the new
  // holder's lease.
  sleep_for(300ms);
  EXPECT_EQ(raw.get(key), next.token());
  EXPECT_EQ(loss.times, 1);
  EXPECT_LT(stop.at(), next.at());
  EXPECT_EQ(timing_error("the stop", stop.at(), deadline), "");
}

// The holder is a child process that checks its guard in a tight loop. The test stops it with SIGSTOP, takes the lease
// once it has expired, and then lets the holder continue.
TEST_F(LostLease, LeaseLostDuringSuspendIsNeverReportedHeldAgain) {
  enum : std::size_t { holds, taken_by_another, loss_observed, wrong };
  for (int round = 0; round < 2; ++round) {
    SharedPage page;
    const std::string mine = key + std::to_string(round);
    Children holder(1, [&](int) {
      Client client(server.url());
      const LeaseGuard guard = acquire_guard(client, mine, with_ttl(1'200ms));
      const StopTime stop(guard.stop_token());
      for (;;) {
        const bool another_has_it = page.counter(taken_by_another) == 1;
        bool says_yes = true;
        if (round % 2 == 0) {
          says_yes = guard.held();
        } else {
          try {
            guard.ensure_held();
          } catch (const LeaseLost&) {
            says_yes = false;
          }
        }
        if (says_yes && another_has_it) ++page.counter(wrong);
        if (!says_yes) ++page.counter(loss_observed);
        if (stop.stopped() && another_has_it) return;
        page.counter(holds) = 1;
      }
    });
    ASSERT_TRUE(eventually([&] { return page.counter(holds) == 1; }, 10s));
    sleep_for(Millis(450 + 52 * round));
    ASSERT_EQ(::kill(holder.pid(0), SIGSTOP), 0);
    Client client(server.unix_url());
    const Lease next = lease_of(client.try_acquire<Lease>(mine, {.ttl = 30s, .wait = 10s}));
    page.counter(taken_by_another) = 1;
    sleep_for(50ms);
    ASSERT_EQ(::kill(holder.pid(0), SIGCONT), 0);
    EXPECT_EQ(holder.wait(15s), std::vector<int>{0});
    EXPECT_EQ(page.counter(wrong), 0) << "it said yes while another had it";
    EXPECT_GT(page.counter(loss_observed), 0);
    EXPECT_EQ(raw.get(mine), next.token().str());
  }
}

TEST_F(LostLease, LostLeaseIsReleasedInBackgroundIfHolderHangs) {
  Client client(server.url(), {.observer = events});
  LossRecorder loss;
  LeaseOptions options = without_renewal(1s);
  options.on_lost = loss.recorder();
  LeaseGuard guard = acquire_guard(client, key, options);
  // Make the key outlive the holder's deadline, as a renewal whose reply was lost would do.
  ASSERT_EQ(raw.command({"PEXPIRE", key, "60000"}).integer, 1);
  ASSERT_TRUE(eventually([&] { return loss.times == 1; }));
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }));
  EXPECT_TRUE(eventually([&] { return events->withdrawn == 1; }));
  ASSERT_EQ(raw.command({"SET", key, "another's", "PX", "60000"}).text, "OK");
  EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(raw.get(key), "another's");
}

// The holder's deadline is earlier than the key's expiry by a margin, in which the work has time to stop.
TEST_F(LostLease, KeyOfALostLeaseIsNotRemovedBeforeItWouldHaveExpired) {
  Client client(server.url());
  const LeaseGuard guard = acquire_guard(client, key, without_renewal(60s));
  const Deadline expiry = deadline_in(Millis(raw.pttl(key)));
  ASSERT_GT(expiry - guard.deadline(), 100ms);
  sleep_for(expiry - 50ms - LeaseClock::now());
  ASSERT_FALSE(guard.held());
  EXPECT_TRUE(raw.exists(key));
}

}  // namespace
}  // namespace redlease
