// Tests what happens to leases and waiters when the machine is suspended. During a suspend, LeaseClock advances, but
// the clock that measures timeouts does not.
#include <string>
#include <vector>

#include "framework/fixtures/renewal.hpp"
#include "framework/sim/kernel/kernel.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using std::chrono::steady_clock;

class HostSuspend : public OnItsOwnServer {
 protected:
  static void suspend(std::chrono::seconds time) { sim::Host::current().time_suspended += time; }

  // Lets a guard lose its lease in a suspend, and releases it `delay` later. Returns what its exception, its
  // last_error() and the log say about that.
  std::vector<std::string> texts_of_loss(const LeaseOptions& options, Millis delay) {
    std::vector<std::string> texts;
    std::string log;
    {
      const auto write_line = [&log](Logger::Level, std::string_view line) { log += line; };
      const Client client(server.url(), {.observer = std::make_shared<Logger>(write_line)});
      LeaseGuard guard = acquire_guard(client, key, options);
      sleep_for(200ms);
      suspend(61s);
      sleep_for(delay);
      try {
        guard.ensure_held();
        ADD_FAILURE() << "it is lost";
      } catch (const LeaseLost& loss) {
        texts.emplace_back(loss.what());
      }
      guard.release();
      texts.push_back(guard.last_error().detail);
    }
    texts.push_back(log);
    return texts;
  }
};

TEST_F(HostSuspend, SuspendBeyondTtlLosesLeaseAndSignalsWithinASecond) {
  // With such a long ttl, no renewal is due that would wake the Renewer soon after the suspend.
  constexpr Millis ttl = 60s;
  Client client(server.url(), {.observer = events});
  LossRecorder loss;
  LeaseOptions options = with_ttl(ttl);
  options.on_lost = loss.recorder();
  LeaseGuard guard = acquire_guard(client, key, options);
  const StopTime stop(guard.stop_token());
  sleep_for(200ms);  // Let the Renewer go to sleep.
  ASSERT_TRUE(guard.held());

  suspend(61s);
  const auto resumed = steady_clock::now();
  EXPECT_FALSE(guard.held());
  EXPECT_THROW(guard.ensure_held(), LeaseLost);
  EXPECT_TRUE(eventually([&] { return stop.stopped() && loss.times == 1; }));
  EXPECT_LE(steady_clock::now() - resumed, 1'010ms);
  EXPECT_EQ(guard.loss(), LossCause::deadline);
  EXPECT_EQ(loss.cause, LossCause::deadline);

  // The server's clock has not jumped, so the key is still there. The Client releases it in the background.
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }));
  const LeaseGuard next = acquire_guard(client, key, options);
  EXPECT_TRUE(next.held());
}

// Without a delay, the release notices the loss. With one, the Renewer does.
TEST_F(HostSuspend, LossNamesAPauseOnlyIfRenewalsWereDue) {
  for (const Millis delay : {0ms, 2'000ms}) {
    for (const std::string& text : texts_of_loss(with_ttl(60s), delay))
      EXPECT_TRUE(contains(text, "(ttl 60000 ms). This process may have been paused")) << text;
    for (const std::string& text : texts_of_loss(without_renewal(60s), delay))
      EXPECT_TRUE(contains(text, "deadline passed") && !contains(text, "may have been paused")) << text;
  }

  Lease renewed_by_hand = acquire_lease(Client(server.url()), key, with_ttl(60s));
  suspend(61s);
  EXPECT_EQ(renewed_by_hand.renew(), RenewOutcome::lost);
  EXPECT_FALSE(contains(renewed_by_hand.last_error().detail, "paused")) << renewed_by_hand.last_error().detail;
}

TEST_F(HostSuspend, LeaseIsRenewedWithinASecondAfterShortSuspend) {
  constexpr Millis ttl = 60s;
  Client client(server.url(), {.observer = events});
  LeaseGuard guard = acquire_guard(client, key, with_ttl(ttl));
  sleep_for(200ms);
  const int before = events->renewals;
  suspend(40s);
  const auto resumed = steady_clock::now();
  EXPECT_TRUE(guard.held());
  EXPECT_TRUE(eventually([&] { return events->renewals > before; }));
  EXPECT_LE(steady_clock::now() - resumed, 1'010ms);
  EXPECT_TRUE(guard.held());
  EXPECT_FALSE(guard.stop_token().stop_requested());
  EXPECT_GT(guard.deadline() - LeaseClock::now(), 50s);
}

TEST_F(HostSuspend, SuspendCountsTowardsWaitTimeout) {
  raw.set(key, "another's");
  Client client(server.url());
  std::atomic<bool> over{false};
  std::jthread waiter([&] {
    const auto result = client.try_acquire<Lease>(key, {.ttl = 30s, .wait = 60s});
    EXPECT_EQ(result.outcome(), AcquireOutcome::busy) << describe(result);
    over = true;
  });
  ASSERT_TRUE(eventually([&] { return raw.exists(queue_key_of(key)); }));
  suspend(61s);
  const auto resumed = steady_clock::now();
  EXPECT_TRUE(eventually([&] { return over.load(); }, 20s));
  EXPECT_LE(steady_clock::now() - resumed, 6s) << "more than a heartbeat";
  EXPECT_FALSE(raw.exists(queue_key_of(key)));
}

}  // namespace
}  // namespace redlease
