// Tests what happens to a guard's lease while the name server is slow, or says that the server's name does not exist.
#include "framework/fixtures/renewal.hpp"
#include "framework/sim/kernel/network.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class DnsOutage : public KeptLease {
 protected:
  void cut_all() { (void)raw.command({"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"}); }

  static constexpr Millis ttl{1'500};
  const sim::DnsRecord healthy{.ip = "127.0.0.1"}, denied{}, slow{.ip = "127.0.0.1", .delay = ttl / 3};
  sim::DnsRecord& record{sim::dns("leases.test") = healthy};
  LossRecorder loss;
  Client client{"redis://leases.test:" + std::to_string(server.port()), {.observer = events}};
  const LeaseGuard guard{client, key, {.ttl = ttl, .on_lost = loss.recorder()}};
};

TEST_F(DnsOutage, LeaseSurvivesDnsOutageWhileConnected) {
  sleep_for(ttl / 2);
  record = denied;
  expect_renewed_for(guard, ttl, 10 * ttl);
}

TEST_F(DnsOutage, LeaseSurvivesShortDnsOutageDuringReconnect) {
  for (const sim::DnsRecord& outage : {denied, slow}) {
    const int before = events->renewals;
    ASSERT_TRUE(eventually([&] { return events->renewals > before; }));
    record = outage;
    cut_all();
    sleep_for(ttl * 2 / 3);
    record = healthy;
    expect_renewed_for(guard, ttl, 2 * ttl);
  }
  EXPECT_GT(events->failed_renewals, 0);
}

TEST_F(DnsOutage, LongDnsOutageLosesLeaseOnTimeAndClientRecovers) {
  sleep_for(ttl / 2);
  record = denied;
  cut_all();
  ASSERT_TRUE(eventually([&] { return loss.times == 1; }));
  EXPECT_EQ(timing_error("on_lost", loss.at, guard.deadline()), "");
  EXPECT_EQ(guard.loss(), LossCause::deadline);

  const Stopwatch watch;
  expect_helpful_error(error_of(client.try_acquire<Lease>("another", with_op_timeout(100ms))), "another",
                       "leases.test");
  EXPECT_LE(watch.elapsed_ms(), 100ms);

  record = healthy;
  EXPECT_TRUE(eventually([&] { return outcome_of(client.try_acquire<Lease>("another")) == AcquireOutcome::acquired; }));
  EXPECT_TRUE(eventually([&] { return events->withdrawn == 1; })) << "the lost lease was never released";
}

}  // namespace
}  // namespace redlease
