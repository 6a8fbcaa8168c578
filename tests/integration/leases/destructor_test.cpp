// Tests that the destructors of leases, guards and Clients never throw, and take at most one op_timeout. Also tests
// that the library prints nothing and raises no signal when a connection breaks.
#include <csignal>
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/monitor.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class Destructors : public EachTransport {
 protected:
  static constexpr Millis op_timeout = 600ms;
  template <class Destroy>
  static void expect_within_one_op_timeout(const char* what, Destroy destroy) {
    const Stopwatch watch;
    destroy();
    EXPECT_LE(watch.elapsed_ms(), op_timeout + 50ms) << what;
  }
};
INSTANTIATE_TEST_SUITE_P(Over, Destructors, all_transports, transport_name);

static_assert(std::is_nothrow_destructible_v<Lease> && std::is_nothrow_destructible_v<LeaseGuard> &&
              std::is_nothrow_destructible_v<Client>);

TEST_P(Destructors, DestructorsAreBoundedWhenServerHangs) {
  auto other = std::make_unique<Client>(url);
  const LeaseOptions options = with_op_timeout(op_timeout);
  std::optional<Lease> lease = acquire_lease(client, key + "1", options);
  std::optional<LeaseGuard> guard;
  guard.emplace(client, key + "2", options);
  std::optional<Lease> of_other = acquire_lease(*other, key + "3", options);
  ASSERT_TRUE(reachable(client));
  const ServerPause stopped(server);
  (void)unknown_of(client.try_acquire<Lease>(key + "4", options));
  expect_within_one_op_timeout("Lease", [&] { lease.reset(); });
  expect_within_one_op_timeout("LeaseGuard", [&] { guard.reset(); });
  expect_within_one_op_timeout("Client", [&] { other.reset(); });
  expect_within_one_op_timeout("Lease without its Client", [&] { of_other.reset(); });
}

TEST_P(Destructors, DestructorsAreBoundedWhenServerIsDown) {
  FaultProxy proxy(url);
  Client cut_off(proxy.url());
  const LeaseOptions options = with_op_timeout(op_timeout);
  std::optional<Lease> lease = acquire_lease(cut_off, key + "1", options);
  std::optional<LeaseGuard> guard;
  guard.emplace(cut_off, key + "2", options);
  proxy.withhold_replies();
  (void)unknown_of(cut_off.try_acquire<Lease>(key + "3", options));
  proxy.refuse();
  proxy.cut_all();
  expect_within_one_op_timeout("Lease", [&] { lease.reset(); });
  expect_within_one_op_timeout("LeaseGuard", [&] { guard.reset(); });
}

TEST_P(Destructors, LeaseOutlivesClientAndStillReleases) {
  auto short_lived = std::make_unique<Client>(url);
  Lease released = acquire_lease(*short_lived, key + "1");
  std::optional<Lease> dropped = acquire_lease(*short_lived, key + "2");
  std::optional<LeaseGuard> guard;
  guard.emplace(*short_lived, key + "3");
  short_lived.reset();
  EXPECT_TRUE(released.held());
  EXPECT_EQ(released.renew(), RenewOutcome::renewed);
  EXPECT_EQ(released.release(), ReleaseOutcome::released);
  dropped.reset();
  guard.reset();
  for (const char* suffix : {"1", "2", "3"}) EXPECT_FALSE(raw.exists(key + suffix));
}

TEST_P(Destructors, EndOfClientWithdrawsAnUnansweredRequest) {
  FaultProxy proxy(url);
  auto short_lived = std::make_unique<Client>(proxy.url());
  ASSERT_TRUE(reachable(*short_lived));
  proxy.withhold_replies();
  (void)unknown_of(short_lived->try_acquire<Lease>(key, with_op_timeout(op_timeout)));
  expect_within_one_op_timeout("Client", [&] { short_lived.reset(); });
  EXPECT_TRUE(raw.exists(meta_key_of(key))) << "it was never granted";
  EXPECT_FALSE(raw.exists(key));
}

TEST_P(Destructors, DestroyingLostLeaseCostsNothing) {
  for (const std::string fate : {"gone", "taken", "released", "abandoned"}) {
    std::optional<Lease> lease = acquire_lease(client, key + fate);
    if (fate == "gone") raw.del(key + fate);
    if (fate == "taken") raw.set(key + fate, "another's");
    if (fate == "released") (void)lease->release();
    if (fate == "abandoned") lease->abandon();
    ASSERT_EQ(lease->renew(), RenewOutcome::lost);
    Monitor monitor(server.url());
    const Stopwatch watch;
    lease.reset();
    EXPECT_LT(watch.elapsed(), 1ms) << fate;
    EXPECT_TRUE(monitor.lines().empty()) << fate;
  }
}

TEST_P(Destructors, NothingIsPrintedAndNoSignalIsRaised) {
  // SIGPIPE must have its default action, so that the test program would end if the library raised it.
  struct sigaction before{};
  ASSERT_EQ(::sigaction(SIGPIPE, nullptr, &before), 0);
  ASSERT_EQ(before.sa_handler, SIG_DFL);
  ::testing::internal::CaptureStdout();
  ::testing::internal::CaptureStderr();
  {
    FaultProxy proxy(url);
    Client cut_off(proxy.url());
    std::optional<Lease> lease = std::move(cut_off.try_acquire<Lease>(key, with_op_timeout(op_timeout))).lease();
    Faults reset;
    reset.reset = true;
    proxy.on_newest(reset);
    proxy.cut_all();
    proxy.refuse();
    if (lease) (void)lease->renew();
    (void)cut_off.try_acquire<Lease>(key, with_op_timeout(op_timeout));
    if (lease) (void)lease->release();
    (void)cut_off.ping();
  }
  EXPECT_EQ(::testing::internal::GetCapturedStdout(), "");
  EXPECT_EQ(::testing::internal::GetCapturedStderr(), "");
  struct sigaction after{};
  ASSERT_EQ(::sigaction(SIGPIPE, nullptr, &after), 0);
  EXPECT_EQ(after.sa_handler, SIG_DFL);
}

}  // namespace
}  // namespace redlease
