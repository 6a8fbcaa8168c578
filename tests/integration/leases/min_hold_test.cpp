// Tests LeaseOptions::min_hold, which keeps a name busy for a minimum time, however early and in whatever way its
// holder's work ends.
#include "framework/fixtures/renewal.hpp"

namespace redlease {
namespace {

using namespace testing_support;

constexpr Millis minimum = 60s;

LeaseOptions short_job(Millis ttl = 3s, Millis min_hold = minimum) { return {.ttl = ttl, .min_hold = min_hold}; }

class MinHold : public OnItsOwnServer {
 protected:
  // Expects that the lease is marked as released, but that its key keeps `token` for the rest of `min_hold` and no
  // longer.
  void expect_still_held(const std::string& token, Millis min_hold = minimum) {
    EXPECT_EQ(raw.get(key), token);
    EXPECT_GT(raw.pttl(key), min_hold.count() / 2);
    EXPECT_LE(raw.pttl(key), min_hold.count());
    const LeaseInfo info = client.inspect(key).value();
    EXPECT_TRUE(info.held);
    EXPECT_TRUE(info.released);
    EXPECT_TRUE(busy_of(client.try_acquire<Lease>(key)).released);
  }
  bool is_released() { return client.inspect(key).value().released; }

  Client client{server.url(), {.observer = events}};
};

TEST_F(MinHold, ALeaseThatIsReleasedEarlyIsNotHeldAndStaysBusy) {
  Lease lease = acquire_lease(client, key, short_job());
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  expect_still_held(lease.token().str());
}

TEST_F(MinHold, DestructorsRespectMinHold) {
  std::string token;
  {
    const Lease lease = acquire_lease(client, key, short_job());
    token = lease.token().str();
  }
  expect_still_held(token);
  EXPECT_TRUE(client.break_lease(key).value());
  {
    const LeaseGuard guard = acquire_guard(client, key, short_job());
    token = guard.token().str();
  }
  expect_still_held(token);
}

TEST_F(MinHold, GuardReleaseRespectsMinHold) {
  LeaseGuard guard = acquire_guard(client, key, short_job());
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_FALSE(guard.held());
  EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
  expect_still_held(guard.token().str());
}

TEST_F(MinHold, LeaseHeldPastMinHoldIsFreedImmediately) {
  LeaseGuard guard = acquire_guard(client, key, short_job(3s, 300ms));
  sleep_for(400ms);
  EXPECT_TRUE(eventually([&] { return events->renewals > 0; }));
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(MinHold, CrashedHolderLeavesKeyForMinHold) {
  acquire_lease(client, key, short_job()).abandon();  // sends nothing more, like a holder that has crashed
  EXPECT_GT(raw.pttl(key), minimum.count() / 2);
  raw.del(key);
  acquire_lease(client, key, short_job(minimum, 1s)).abandon();
  EXPECT_GT(raw.pttl(key), minimum.count() / 2) << "a short minimum shortens no ttl";
}

TEST_F(MinHold, ObserverIsNotifiedOfReleaseImmediately) {
  const auto metrics = std::make_shared<Metrics>();
  Client counted(server.url(), {.observer = metrics});
  EXPECT_EQ(acquire_lease(counted, key, short_job()).release(), ReleaseOutcome::released);
  EXPECT_EQ(metrics->snapshot().released, 1U);
  EXPECT_EQ(metrics->snapshot().held, 0U);
}

TEST_F(MinHold, MinHoldDoesNotExtendHolderDeadline) {
  const Lease lease = acquire_lease(client, key, short_job(3s));
  EXPECT_LT(lease.remaining(), 3s);
}

TEST_F(MinHold, MinHoldAppliesToServedWaiter) {
  Lease first = acquire_lease(client, key);
  std::jthread next([&] {
    LeaseOptions options = short_job();
    options.wait = 30s;
    lease_of(client.try_acquire<Lease>(key, options)).abandon();
  });
  ASSERT_TRUE(eventually([&] { return client.inspect(key).value().waiters == 1; }));
  (void)first.release();
  next.join();
  EXPECT_GT(raw.pttl(key), minimum.count() / 2);
}

TEST_F(MinHold, GuardInheritsOrOverridesMinHoldOfLease) {
  for (const bool own : {false, true}) {
    Lease lease = acquire_lease(client, key, own ? with_ttl(3s) : short_job());
    const std::string token = lease.token().str();
    {
      const LeaseGuard guard(client, std::move(lease), own ? short_job() : with_ttl(3s));
    }
    expect_still_held(token);
    EXPECT_TRUE(client.break_lease(key).value());
  }
}

TEST_F(MinHold, MinHoldCountsFromGrantAfterHandOver) {
  Lease first = acquire_lease(client, key, with_ttl(30s));
  const OwnerToken token = first.token();
  first.abandon();
  Lease second = client.adopt(key, token, short_job());
  ASSERT_EQ(second.renew(), RenewOutcome::renewed);
  EXPECT_EQ(second.release(), ReleaseOutcome::released);
  expect_still_held(token.str());
  Lease third = client.adopt(key, token);
  EXPECT_EQ(third.release(), ReleaseOutcome::not_held) << "it was released before";
  EXPECT_EQ(client.adopt(key, token).renew(), RenewOutcome::lost);
  expect_still_held(token.str());
}

// Tests min_hold over a connection that fails, so that releases and withdrawals have to be sent in the background.
class MinHoldFaults : public MinHold {
 protected:
  MinHoldFaults() {
    Lease lease = acquire_lease(client, "first", short_job());  // so that the server knows the scripts
    (void)lease.renew();
    (void)lease.release();
  }
  FaultProxy proxy{server.url()};
  Client cut_off{proxy.url(), {.observer = events}};
};

TEST_F(MinHoldFaults, RetryOfUnsentReleaseRespectsMinHold) {
  std::string token;
  {
    const LeaseGuard guard = acquire_guard(cut_off, key, short_job());
    token = guard.token().str();
    proxy.refuse();
    proxy.cut_all();
  }
  EXPECT_FALSE(is_released());
  proxy.refuse(false);
  EXPECT_TRUE(eventually([&] { return is_released(); }));
  EXPECT_TRUE(eventually([&] { return events->withdrawn == 1; }));
  expect_still_held(token);
}

TEST_F(MinHoldFaults, RetryOfUnconfirmedReleaseRespectsMinHold) {
  Lease lease = acquire_lease(cut_off, key, short_job());
  proxy.withhold_replies();
  EXPECT_EQ(lease.release(), ReleaseOutcome::unknown);
  EXPECT_TRUE(eventually([&] { return events->withdrawn == 1; }));
  expect_still_held(lease.token().str());
}

TEST_F(MinHoldFaults, ReleaseOfLostLeaseRespectsMinHold) {
  const LeaseGuard guard = acquire_guard(cut_off, key, short_job(600ms));
  proxy.refuse();
  proxy.cut_all();
  ASSERT_TRUE(eventually([&] { return guard.loss() == LossCause::deadline; }));
  proxy.refuse(false);
  EXPECT_TRUE(eventually([&] { return is_released(); }));
  expect_still_held(guard.token().str());
}

TEST_F(MinHoldFaults, WithdrawnAcquireIgnoresMinHold) {
  ASSERT_TRUE(reachable(cut_off));
  proxy.withhold_replies();
  LeaseOptions options = short_job();
  options.op_timeout = 1s;
  unknown_of(cut_off.try_acquire<Lease>(key, options));
  EXPECT_TRUE(eventually([&] { return events->withdrawn == 1; }));
  EXPECT_FALSE(raw.exists(key));
  proxy.heal();
  ASSERT_TRUE(reachable(cut_off));
  proxy.withhold_replies();
  EXPECT_THROW(const LeaseGuard guard(cut_off, key, options), AcquireError);
  EXPECT_TRUE(eventually([&] { return events->withdrawn == 2; }));
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(MinHoldFaults, RenewalAfterReleaseDoesNotExtendLease) {
  LeaseOptions options = short_job(30s, 10s);
  options.op_timeout = 1s;
  Lease lease = acquire_lease(cut_off, key, options);
  proxy.withhold_requests();
  EXPECT_EQ(lease.renew(), RenewOutcome::unknown);
  const std::size_t late = proxy.connections() - 1;
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  const auto before = proxy.stats(late);
  ASSERT_LT(before.up, before.up_received);
  proxy.heal();
  ASSERT_TRUE(eventually([&] { return proxy.stats(late).down > before.down; })) << "it was not answered";
  EXPECT_LE(raw.pttl(key), 10'000);
}

TEST_F(MinHoldFaults, GuardLosesLeaseReleasedElsewhereWithItsToken) {
  const LeaseGuard guard = acquire_guard(client, key, short_job(3s));
  Lease same = client.adopt(key, guard.token(), short_job());
  EXPECT_EQ(same.release(), ReleaseOutcome::released);
  EXPECT_TRUE(eventually([&] { return guard.loss().has_value(); }));
  EXPECT_EQ(guard.loss(), LossCause::gone);
}

}  // namespace
}  // namespace redlease
