// Tests replies that arrive after the lease's deadline, and requests that the server executes after the release.
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "framework/clients/spy.hpp"
#include "framework/fixtures/leases.hpp"
#include "framework/polled_clock.hpp"
#include "redlease/metrics.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class LateLeaseReply : public ::testing::Test {
 protected:
  // Makes each request of the kind `what` ("acquire", "renew" or "release") seem to take `time`, by advancing the clock
  // when the backend has carried it out.
  void delay_reply(std::string_view what, LeaseClock::duration time) {
    spy.after = [=, this](std::string_view verb) {
      if (verb == what) clock.advance(time);
    };
  }

  PolledClock clock;
  Spy spy;
  Client client{spy.client("memory:late", {.clock = &clock})};
};

TEST_F(LateLeaseReply, LateRenewalReplyDoesNotReviveExpiredLease) {
  Lease lease = acquire_lease(client, "key", {.ttl = 10s});
  clock.advance(5s);
  delay_reply("renew", 6s);
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(lease.loss(), LossCause::deadline);
}

// The server replies that the lease is no longer the caller's. If that reply arrives after the deadline, the lease may
// simply have expired, so the cause of the loss must be the deadline.
TEST_F(LateLeaseReply, LateReleaseReplyReportsPassedDeadline) {
  for (const auto& [late, cause] : {std::pair(4s, LossCause::gone), std::pair(6s, LossCause::deadline)}) {
    Lease lease = acquire_lease(client, "key", {.ttl = 10s});
    clock.advance(5s);
    ASSERT_TRUE(client.break_lease("key").value());
    delay_reply("release", late);
    EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
    EXPECT_EQ(lease.loss(), cause);
  }
}

TEST_F(LateLeaseReply, LateReleaseReplyCountsLeaseAsNoLongerHeld) {
  const auto metrics = std::make_shared<Metrics>();
  Client counted = spy.client("memory:late", {.observer = metrics, .clock = &clock});
  for (const auto late : {4s, 6s}) {
    Lease lease = acquire_lease(counted, "key", {.ttl = 10s});
    clock.advance(5s);
    ASSERT_TRUE(client.break_lease("key").value());
    delay_reply("release", late);
    EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  }
  const MetricsSnapshot seen = metrics->snapshot();
  EXPECT_EQ(seen.held, 0);
  EXPECT_EQ(seen.hold_time.count, 2U);
  EXPECT_EQ(seen.release_failed, 2U);
  EXPECT_EQ(seen.lost_gone, 1U);
  EXPECT_EQ(seen.lost_by_deadline, 1U) << "the other may only have expired";
}

// While loss() is reading the clock, the Renewer learns that the lease is gone, and then the deadline passes too. This
// call and all later ones must report the first of these two causes.
TEST(GuardLossCause, LossHasOneCauseWhenNotificationRacesWithCheck) {
  struct : Clock {
    Deadline now() const noexcept override {
      if (std::this_thread::get_id() == holder && meanwhile) std::exchange(meanwhile, nullptr)();
      return time.now();
    }
    PolledClock time;
    mutable std::function<void()> meanwhile;
    const std::thread::id holder{std::this_thread::get_id()};
  } clock;
  std::atomic<bool> lost{false};
  Client client("memory:", {.clock = &clock});
  const LeaseGuard guard(client, "key", {.ttl = 10s, .on_lost = [&](LossCause) { lost = true; }});
  clock.meanwhile = [&] {
    EXPECT_TRUE(client.break_lease("key").value());
    clock.time.advance(5s);
    EXPECT_TRUE(eventually([&] { return lost.load(); }));
    clock.time.advance(5s);
  };
  EXPECT_EQ(guard.loss(), LossCause::gone);
  EXPECT_EQ(guard.loss(), LossCause::gone);
}

// An adopted lease has no deadline before its first renewal. That renewal must still fail if its reply arrives after
// the deadline that it would set.
TEST_F(LateLeaseReply, AdoptionReplyAfterDeadlineYieldsNoLease) {
  Lease giver = acquire_lease(client, "key", {.ttl = 10s});
  giver.abandon();
  delay_reply("renew", 11s);
  Lease lease = client.adopt("key", giver.token(), {.ttl = 10s});
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_FALSE(lease.held());
}

// The release of a grant that came too late must share the acquire's deadline. Otherwise the call could last for a
// second op_timeout.
TEST_F(LateLeaseReply, LateGrantIsWithdrawnWithinCallTimeout) {
  Deadline asked{}, withdrawn{};
  spy.before = [&](std::string_view verb) { (verb == "acquire" ? asked : withdrawn) = spy.limit; };
  delay_reply("acquire", 11s);
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("key", {.ttl = 10s, .op_timeout = 3s})), AcquireOutcome::unavailable);
  EXPECT_NE(withdrawn, Deadline{});
  EXPECT_LE(withdrawn, asked);
}

TEST_F(LateLeaseReply, WaitGoesOnAfterItsGrantHasExpiredInAPause) {
  int acquires = 0;
  spy.after = [&](std::string_view verb) {
    if (verb == "acquire" && ++acquires <= 2) clock.advance(11s);
  };
  const Lease lease = lease_of(client.try_acquire<Lease>("key", {.ttl = 10s, .wait = 1min}));
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(acquires, 3);
  EXPECT_EQ(client.inspect("key").value().fence, lease.fencing_token());

  delay_reply("acquire", 11s);
  EXPECT_EQ(error_of(client.try_acquire<Lease>("other", {.ttl = 10s, .wait = 30s})).code, Errc::timed_out);
}

// A waiter releases a grant that has expired by the time its reply is read, and asks again. The test then repeats that
// release, as if a copy of it had arrived late.
TEST_F(LateLeaseReply, LateReleaseOfAnExpiredGrantDoesNotEndTheNextLease) {
  RawClient raw(shared_server().url());
  const std::string key = fresh_key();
  std::optional<OwnerToken> expired;
  spy.after = [&](std::string_view verb) {
    if (verb != "acquire" || expired) return;
    expired.emplace(raw.get(key).value());
    clock.advance(11s);
  };
  const Client waiter = spy.client(shared_server().url(), {.clock = &clock});
  const Lease lease = lease_of(waiter.try_acquire<Lease>(key, {.ttl = 10s, .wait = 1min}));
  EXPECT_EQ(Client(shared_server().url()).adopt(key, expired.value()).release(), ReleaseOutcome::not_held);
  EXPECT_EQ(raw.get(key), lease.token().str());
}

TEST(LateRequest, RequestExecutedAfterReleaseIsWithdrawn) {
  FaultProxy proxy(shared_server().url());
  RawClient raw(shared_server().url());
  Client client(proxy.url());
  ASSERT_TRUE(reachable(client));
  // Cut the connection during the first request. The waiter has to assume that this request may still reach the server
  // until its op_timeout is over.
  proxy.cut_after(1, 0);
  Lease lease = lease_of(client.try_acquire<Lease>("late", {.ttl = 60s, .wait = 20s, .op_timeout = 3s}));
  const std::string token = lease.token().str();
  ASSERT_EQ(lease.release(), ReleaseOutcome::released);
  raw.set("late", token);
  EXPECT_TRUE(eventually([&] { return !raw.exists("late"); }, 20s));
}

}  // namespace
}  // namespace redlease
