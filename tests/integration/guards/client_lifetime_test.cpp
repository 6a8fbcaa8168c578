// Tests that a Client is a shared handle. Guards keep working after their Client has been destroyed, and destroying the
// last handle waits until the queued releases have reached the server.
#include <atomic>
#include <optional>
#include <thread>
#include <vector>

#include "framework/fixtures/async.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease::testing_support {
namespace {

using std::this_thread::sleep_for;

struct ClientHandle : ::testing::Test, OwnServer, TwoClients {
  ClientHandle() : TwoClients(server.url()) {}

  void expect_renewed_until_broken(const Guard& guard) {
    const std::stop_token stop = guard.stop_token();
    sleep_for(30s);
    EXPECT_TRUE(guard.held() && info().held);
    EXPECT_FALSE(stop.stop_requested());
    EXPECT_TRUE(other.break_lease(key).value());
    sleep_for(1500ms);
    EXPECT_TRUE(stop.stop_requested());
    EXPECT_EQ(guard.loss(), LossCause::gone);
  }

  // Delays all traffic, so that a check right after a release finds the lease free only if the code under test has
  // waited for that release.
  void slow_down() { proxy.delay(200ms); }

  FaultProxy proxy{server.url()};
};

TEST_F(ClientHandle, GuardOfALocalClientIsRenewedAndSignalsItsLoss) {
  std::atomic<int> losses{0};
  const auto lock = [&] {
    const Client local(server.url());
    return LeaseGuard(local, key, {.ttl = 3s, .on_lost = [&](LossCause) { ++losses; }});
  };
  expect_renewed_until_broken(lock());
  EXPECT_EQ(losses, 1);
}

TEST_F(ClientHandle, AsyncGuardOfALocalClientIsRenewedAndSignalsItsLoss) {
  const auto lock = [&] {
    const Client local(server.url());
    return AsyncCaller(local).hold(key, {.ttl = 3s});
  };
  expect_renewed_until_broken(lock());
}

TEST_F(ClientHandle, CopiesShareOneConnectionAndAMoveEmptiesNone) {
  Client first(proxy.url());
  const Client copy = first, moved = std::move(first);
  // NOLINTNEXTLINE(bugprone-use-after-move): that it still works is the point
  for (const Client& each : {first, copy, moved}) EXPECT_TRUE(each.ping().has_value());
  EXPECT_EQ(proxy.connections(), 1U);
}

TEST_F(ClientHandle, LastClientWaitsForQueuedReleases) {
  std::optional<Client> last(proxy.url());
  std::optional<AsyncGuard> guard = AsyncCaller(*last).hold(key, no_wait);
  slow_down();
  guard.reset();
  EXPECT_TRUE(info().held) << "the guard has waited for the server";
  last.reset();
  EXPECT_FALSE(info().held);
}

TEST_F(ClientHandle, LastAsyncClientWaitsForQueuedReleases) {
  AsyncCaller caller{Client(proxy.url())};
  AsyncGuard guard = caller.hold(key, no_wait);
  slow_down();
  caller.leases->release(std::move(guard), [](ReleaseOutcome) {});
  caller.leases.reset();
  EXPECT_FALSE(info().held);
}

TEST_F(ClientHandle, LastGuardWaitsForItsOwnAndEarlierReleases) {
  AsyncCaller caller{Client(proxy.url())};
  std::optional<AsyncGuard> earlier = caller.hold("earlier", no_wait), last = caller.hold(key, no_wait);
  caller.leases.reset();
  slow_down();
  earlier.reset();
  last.reset();
  EXPECT_FALSE(info().held || other.inspect("earlier").value().held);
}

TEST_F(ClientHandle, LastHandleThatACompletionDropsWaitsForTheRelease) {
  AsyncCaller caller{Client(proxy.url())};
  caller.leases->try_acquire(key, no_wait, [&](AsyncResult result) {
    EXPECT_TRUE(result);
    slow_down();
    caller.leases.reset();
  });
  caller.loop.run_one();
  EXPECT_FALSE(info().held);
}

TEST_F(ClientHandle, LastHandleThatAStopCallbackDropsWaitsForTheReleases) {
  AsyncCaller caller{Client(proxy.url())};
  std::vector<AsyncGuard> guards;
  guards.push_back(caller.hold("lost", {.ttl = 3s, .renew = false}));
  guards.push_back(caller.hold(key, no_wait));
  caller.leases.reset();
  slow_down();
  std::atomic<bool> was_free{false};
  const std::stop_callback on_loss(guards.front().stop_token(), [&] {
    guards.clear();
    was_free = !info().held;
  });
  EXPECT_TRUE(eventually([&] { return was_free.load(); }, 20s));
}

}  // namespace
}  // namespace redlease::testing_support
