// Tests guards with LeaseOptions::await_release = false, whose destructor sends the release without waiting for the
// reply.
#include <optional>
#include <stdexcept>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/each_backend.hpp"
#include "many_names.hpp"

namespace redlease::each_backend {
namespace {

const LeaseOptions not_awaited{.await_release = false};

using QueuedRelease = EachBackend;
INSTANTIATE_TEST_SUITE_P(, QueuedRelease, all_backends, backend_name);

TEST_P(QueuedRelease, NextTryOfTheSameClientGoesBehindIt) {
  testing_support::AsyncCaller caller(client);
  for (int i = 0; i < 20; ++i) {
    {
      const auto guard = client.acquire("job", not_awaited);
    }
    {
      const auto guard = client.acquire(multi_lease("job", "log"), not_awaited);
    }
    {
      const auto lease = client.acquire<Lease>("log");
    }
    {
      const auto guard = client.acquire("job", not_awaited);
    }
    {
      const auto guard = caller.hold("job", {});
    }
  }
  EXPECT_EQ(metrics->snapshot().busy, 0U);
  EXPECT_FALSE(info("job").held);
}

TEST_P(QueuedRelease, WaiterOfAnotherClientIsServed) {
  std::optional<LeaseGuard> guard = client.acquire("job", not_awaited);
  std::jthread waiter = start([&] { EXPECT_NO_THROW((void)other.acquire("job", {.wait = 2s})); });
  guard.reset();
}

class QueuedReleaseFarAway : public OneServer {
 protected:
  static constexpr Millis round_trip{100};

  QueuedReleaseFarAway() {
    servers.primary().host().latency = round_trip / 2;
    (void)client.acquire("connects and loads the scripts");
  }
  bool is_on_the_server(const std::string& name) { return servers.primary().redis().find(name) != nullptr; }
};

TEST_F(QueuedReleaseFarAway, GuardCostsItsCallerOneRoundTrip) {
  const Deadline begun = LeaseClock::now();
  for (int i = 0; i < 10; ++i) const auto guard = client.acquire(fmt::format("order:{}", i), not_awaited);
  EXPECT_LT(LeaseClock::now() - begun, 11 * round_trip);
}

TEST_F(QueuedReleaseFarAway, IsSentAtOnce) {
  {
    const LeaseGuard guard{client, client.acquire<Lease>("job"), not_awaited};
  }
  EXPECT_TRUE(is_on_the_server("job"));
  sleep_for(round_trip * 6 / 10);
  EXPECT_FALSE(is_on_the_server("job"));
}

TEST_F(QueuedReleaseFarAway, ExplicitReleaseStillWaits) {
  auto guard = client.acquire("job", not_awaited);
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_FALSE(is_on_the_server("job"));
}

TEST_F(QueuedReleaseFarAway, EndOfTheClientWaitsForIt) {
  {
    const Client ending{url};
    const auto guard = ending.acquire("job", not_awaited);
  }
  EXPECT_FALSE(is_on_the_server("job"));
}

// A connection keeps at most 512 requests in flight, so these releases need twelve round trips, which is longer than
// their op_timeout of 1 s. They must all succeed anyway, because the timeout of a release does not run while it waits
// for its turn in the Dispatcher.
TEST_F(QueuedReleaseFarAway, ThousandsAtOnceDoNotTimeOutBehindEachOther) {
  constexpr std::size_t count = 6'000;
  const std::vector<LeaseKey> names = many_names(count);
  std::vector<MultiLeaseGuard> guards;
  for (auto first = names.begin(); first != names.end(); first += 100) {
    guards.push_back(client.acquire(multi_lease(std::vector(first, first + 100)), not_awaited));
  }
  const std::uint64_t released_before = metrics->snapshot().released;
  guards.clear();
  sleep_for(5s);
  EXPECT_EQ(metrics->snapshot().release_failed, 0U);
  EXPECT_EQ(metrics->snapshot().released - released_before, count);
}

TEST_F(QueuedReleaseFarAway, IsRefusedForALease) {
  EXPECT_TRUE(
      contains(thrown_by<std::invalid_argument>([&] { (void)client.acquire<Lease>("job", not_awaited); }).what(),
               "await_release"));
}

}  // namespace
}  // namespace redlease::each_backend
