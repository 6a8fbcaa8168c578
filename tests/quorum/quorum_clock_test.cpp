// A server's clock that was set forward: renewals must still put a lease back there.
#include <gtest/gtest.h>

#include <chrono>

#include "quorum_servers.hpp"
#include "redlease/client.hpp"
#include "support/wall_clock.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;

TEST(QuorumClock, ALeaseIsPutBackAtServersWhoseClocksWereSetForward) {
  const ServersWithOwnClocks own_clocks;
  QuorumServers servers(3);
  Client client(servers.url(), without_quarantine());
  auto lease = client.acquire("key", {.ttl = 60s, .wait = 10s}).lease();
  ASSERT_TRUE(lease);
  ASSERT_TRUE(servers.renew_until_all_hold(*lease));

  WallClock(servers[0].dir()).set_ahead(1h);
  ASSERT_TRUE(eventually([&] { return servers.values("key")[0].empty(); }));
  EXPECT_TRUE(servers.renew_until_all_hold(*lease));
}

}  // namespace
}  // namespace redlease
