// Tests that a lease reaches all servers of a quorum even if the Client's estimate of a server's clock is wrong or out
// of date.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <variant>

#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/wall_clock.hpp"
#include "redlease/client.hpp"
#include "redlease/detail/backend/quorum/quorum_backend.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;

TEST(QuorumClock, LeaseIsRestoredAtServersWhoseClocksJumpedForward) {
  const ServersWithOwnClocks own_clocks;
  QuorumServers servers(3);
  Client client(servers.url(), without_quarantine());
  auto lease = client.try_acquire<Lease>("key", {.ttl = 60s, .wait = 10s}).lease();
  ASSERT_TRUE(lease);
  ASSERT_TRUE(servers.renew_until_all_hold(*lease));

  WallClock(servers[0].dir()).set_ahead(1h);
  ASSERT_TRUE(eventually([&] { return servers.values("key")[0].empty(); }));
  EXPECT_TRUE(servers.renew_until_all_hold(*lease));
}

struct SystemAhead final : detail::System {
  Deadline now() noexcept override { return real().now() + ahead.load(); }
  std::uint32_t random_seed() noexcept override { return real().random_seed(); }
  detail::Task<Result<detail::Resolved>> resolve(detail::Loop& loop, const std::string& host, std::uint16_t port,
                                                 const detail::Cancellation& cancellation) override {
    return real().resolve(loop, host, port, cancellation);
  }
  std::unique_ptr<detail::Stream> connect(const detail::SocketAddress& address, std::error_code& error) override {
    return real().connect(address, error);
  }
  void poll(std::span<pollfd> descriptors, LeaseClock::duration timeout) noexcept override {
    real().poll(descriptors, timeout);
  }

  std::atomic<Millis> ahead{0ms};
};

TEST(QuorumClock, SlowServerGetsLeaseWhenItsClockSampleIsOld) {
  QuorumServers servers(3);
  SystemAhead system;
  detail::Loop loop("test-loop", nullptr, system);
  std::unique_lock lock(loop);
  detail::QuorumBackend backend(loop, std::make_shared<detail::Quorum>(detail::parse_quorum(servers.url()), 0ms),
                                {.retention = 10min}, "quorum");
  lock.unlock();
  const detail::Cancellation cancellation{deadline_in(11min), {}};
  loop.run([&] { return backend.inspect_each("key", cancellation, detail::VoteCount::Until::all); });

  system.ahead = 10min;
  servers[2].pause();
  const detail::AcquireRequest request{.key = "key", .token = "mine", .ttl = 60s};
  detail::InDoubtRequests in_doubt_requests;
  OwnerToken token("mine");
  lock.lock();
  detail::Waiter waiter(loop, request, token, in_doubt_requests);
  lock.unlock();
  const detail::Acquisition outcome =
      loop.run([&] { return backend.acquire(waiter, detail::QueueMode::once, 0ms, cancellation); }).outcome;
  servers[2].resume();
  EXPECT_TRUE(std::holds_alternative<detail::Granted>(outcome));
  EXPECT_TRUE(eventually([&] { return servers.holding("key", "mine") == 3; }));
  loop.stop();  // the loop's thread must end before the backend
}

}  // namespace
}  // namespace redlease
