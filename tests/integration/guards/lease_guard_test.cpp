// Tests LeaseGuard, which holds a lease for a scope: how it releases, signals a loss, is moved, and takes over a Lease.
#include <array>
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class LeaseGuards : public ::testing::Test {
 protected:
  void pass_deadline(const LeaseGuard& guard) { clock.advance(guard.deadline() - clock.now()); }

  RedisServer& server{shared_server()};
  RawClient raw{server.url()};
  const std::string key{fresh_key()};
  ManualClock clock;
  Client client{server.unix_url(), {.clock = &clock}};
};

TEST_F(LeaseGuards, GuardHoldsLeaseForItsScope) {
  {
    const LeaseGuard guard(client, key);
    EXPECT_TRUE(guard.owns());
    EXPECT_TRUE(guard.held());
    EXPECT_NO_THROW(guard.ensure_held());
    EXPECT_EQ(raw.get(key), guard.token().str());
    EXPECT_EQ(guard.key().str(), key);
    EXPECT_GT(guard.fencing_token(), FencingToken{0});
    EXPECT_FALSE(guard.stop_token().stop_requested());
    EXPECT_EQ(guard.loss(), std::nullopt);
  }
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(LeaseGuards, GuardReleasesDuringUnwindingWithoutMaskingException) {
  for (const bool lost : {false, true}) {
    try {
      const LeaseGuard guard(client, key);
      if (lost) raw.command({"SET", key, "another", "PX", "60000"});
      throw std::logic_error("the body's own");
    } catch (const std::logic_error& error) {
      EXPECT_STREQ(error.what(), "the body's own");
      EXPECT_EQ(raw.get(key), lost ? std::optional<std::string>("another") : std::nullopt);
    }
  }
}

TEST_F(LeaseGuards, TryOfAHeldKeyGivesNoGuardAndDoesNotThrow) {
  const LeaseGuard holder(client, key);
  AcquireResult tried = client.try_acquire(key);
  EXPECT_EQ(tried.error().code, Errc::busy);
  const std::optional<LeaseGuard> guard = std::move(tried).lease();
  EXPECT_FALSE(guard);
}

TEST_F(LeaseGuards, SecondReleaseSaysWhyItFails) {
  for (const Target<Guard>& target : {Target<Guard>(key), Target<Guard>(multi_lease(key, fresh_key()))}) {
    Guard guard = client.acquire(target);
    ASSERT_EQ(guard.release(), ReleaseOutcome::released);
    EXPECT_FALSE(guard.last_error().code);
    EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
    EXPECT_EQ(guard.last_error().code, Errc::lost);
    EXPECT_TRUE(contains(guard.last_error().detail, "it was released")) << guard.last_error().detail;
  }
}

TEST_F(LeaseGuards, GuardOwnsAFreeKeyUntilItsRelease) {
  LeaseGuard guard(client, key, {.ttl = 30s});
  EXPECT_TRUE(guard.owns());
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_FALSE(guard.owns());
  EXPECT_FALSE(guard.held());
  EXPECT_THROW(guard.ensure_held(), LeaseLost);
  EXPECT_EQ(guard.loss(), std::nullopt) << "released is not lost";
  EXPECT_TRUE(guard.stop_token().stop_requested());
}

TEST_F(LeaseGuards, LossStopsWorkAndNotifiesOnce) {
  std::atomic<int> notified{0};
  LeaseOptions options{.ttl = 10s};
  options.on_lost = [&](LossCause cause) {
    EXPECT_EQ(cause, LossCause::deadline);
    ++notified;
  };
  LeaseGuard guard(client, key, options);
  const std::stop_token stop = guard.stop_token();
  EXPECT_TRUE(guard.held());
  EXPECT_EQ(notified, 0);
  pass_deadline(guard);
  EXPECT_FALSE(guard.held()) << "at once, whenever the signal comes";
  EXPECT_TRUE(eventually([&] { return stop.stop_requested() && notified == 1; }));
  EXPECT_TRUE(guard.stop_token().stop_requested());
  try {
    guard.ensure_held();
    FAIL() << "it is lost";
  } catch (const LeaseLost& lost) {
    EXPECT_EQ(lost.code(), Errc::lost);
    EXPECT_TRUE(contains(lost.what(), key) && contains(lost.what(), "deadline")) << lost.what();
  }
  EXPECT_TRUE(guard.owns()) << "owns() is not held()";
  EXPECT_EQ(guard.loss(), LossCause::deadline);
  EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(guard.loss(), LossCause::deadline);
  EXPECT_TRUE(contains(guard.last_error().detail, "deadline passed")) << guard.last_error().detail;
  EXPECT_EQ(notified, 1);
}

TEST_F(LeaseGuards, StopTokenObtainedAfterLossIsStopped) {
  const LeaseGuard guard(client, key, {.ttl = 10s});
  pass_deadline(guard);
  EXPECT_TRUE(eventually([&] { return guard.stop_token().stop_requested(); }));
}

TEST_F(LeaseGuards, GuardCanBeQueriedConcurrently) {
  std::atomic<int> notified{0};
  LeaseOptions options{.ttl = 10s};
  options.on_lost = [&](LossCause) { ++notified; };
  const LeaseGuard guard(client, key, options);
  {
    std::vector<std::jthread> workers;
    for (int i = 0; i < 4; ++i) {
      workers.emplace_back([&] {
        while (guard.held()) (void)guard.stop_token();
      });
    }
    std::this_thread::sleep_for(20ms);
    pass_deadline(guard);
  }
  EXPECT_TRUE(eventually([&] { return notified == 1; }));
}

TEST_F(LeaseGuards, StopBeforeStopsWorkAheadOfDeadline) {
  std::atomic<bool> notified{false};
  LeaseOptions options{.ttl = 10s, .renew = false, .stop_before = 2s};
  options.on_lost = [&](LossCause) { notified = true; };
  const LeaseGuard guard(client, key, options);
  const std::stop_token stop = guard.stop_token();
  clock.advance(guard.deadline() - clock.now() - 2s - 1ns);
  std::this_thread::sleep_for(20ms);
  EXPECT_FALSE(stop.stop_requested());
  clock.advance(1ns);
  EXPECT_TRUE(eventually([&] { return stop.stop_requested(); }));
  EXPECT_TRUE(guard.held()) << "still ours";
  EXPECT_FALSE(notified) << "not lost yet";
  clock.advance(2s);
  EXPECT_FALSE(guard.held());
  EXPECT_TRUE(eventually([&] { return notified.load(); }));
}

TEST_F(LeaseGuards, DeadlineNeverExceedsMaxHold) {
  LeaseOptions options{.ttl = 30s};
  options.max_hold = 5s;
  const Deadline before = clock.now();
  const LeaseGuard guard(client, key, options);
  EXPECT_EQ(guard.deadline(), before + 5s);
  clock.advance(5s - 1ns);
  EXPECT_TRUE(guard.held());
  clock.advance(1ns);
  EXPECT_FALSE(guard.held());
  EXPECT_EQ(guard.loss(), LossCause::max_hold);
  try {
    guard.ensure_held();
    FAIL() << "no exception";
  } catch (const LeaseLost& lost) {
    EXPECT_NE(std::string_view(lost.what()).find("as long as max_hold allows"), std::string_view::npos) << lost.what();
  }
}

TEST_F(LeaseGuards, AMaxHoldBeyondTheTtlChangesNothing) {
  LeaseOptions options{.ttl = 10s, .renew = false};
  options.max_hold = 60s;
  const LeaseGuard guard(client, key, options);
  EXPECT_EQ(guard.deadline(), clock.now() + 10s - 102ms);
  pass_deadline(guard);
  EXPECT_EQ(guard.loss(), LossCause::deadline);
}

TEST_F(LeaseGuards, AMovedGuardHoldsAndTheOtherIsEmpty) {
  LeaseGuard guard(client, key);
  const std::stop_token stop = guard.stop_token();
  LeaseGuard moved = std::move(guard);
  EXPECT_FALSE(guard.owns());  // NOLINT(bugprone-use-after-move): that it is empty is the point
  EXPECT_FALSE(guard.held());
  EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
  EXPECT_THROW(guard.ensure_held(), LeaseLost);
  EXPECT_TRUE(moved.held());
  EXPECT_TRUE(raw.exists(key));
  LeaseGuard over(client, key + "over");
  over = std::move(moved);
  EXPECT_FALSE(raw.exists(key + "over")) << "what it held before was not released";
  EXPECT_TRUE(over.held());
  EXPECT_FALSE(stop.stop_requested());
}

TEST_F(LeaseGuards, GuardTakesOverHeldLease) {
  Lease lease = acquire_lease(client, key);
  const FencingToken fence = *lease.fencing_token();
  {
    const LeaseGuard guard(client, std::move(lease), {.ttl = 60s});
    EXPECT_TRUE(guard.held());
    EXPECT_EQ(guard.fencing_token(), fence);
  }
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(LeaseGuards, GuardTakesOverAdoptedLeaseByRenewingOnce) {
  Lease giver = acquire_lease(client, key);
  giver.abandon();
  const LeaseGuard guard(client, client.adopt(key, giver.token()), {.ttl = 60s});
  EXPECT_TRUE(guard.held());
  EXPECT_EQ(guard.fencing_token(), giver.fencing_token());
  EXPECT_GT(raw.pttl(key), 40'000) << "with the options given";
}

TEST_F(LeaseGuards, GuardRejectsLeaseThatIsNotHeld) {
  Lease gone = client.adopt(key, OwnerToken("nobody's"));
  EXPECT_THROW((void)LeaseGuard(client, std::move(gone)), LeaseLost);
  Lease released = acquire_lease(client, key);
  released.release();
  try {
    const LeaseGuard guard(client, std::move(released));
    FAIL() << "it is free";
  } catch (const LeaseLost& lost) {
    EXPECT_TRUE(contains(lost.what(), "it was released")) << lost.what();
  }
  Lease expired = acquire_lease(client, key);
  clock.advance(30s);
  EXPECT_THROW((void)LeaseGuard(client, std::move(expired)), LeaseLost);
}

TEST_F(LeaseGuards, GuardTakesOverOnlyLeasesOfItsClientOrACopy) {
  const Client other(server.unix_url());
  EXPECT_THROW((void)LeaseGuard(other, acquire_lease(client, key)), std::invalid_argument);
  EXPECT_FALSE(raw.exists(key)) << "the lease was not released";
  const LeaseGuard guard(Client(client), acquire_lease(client, key));
  EXPECT_TRUE(guard.held());
}

}  // namespace
}  // namespace redlease
