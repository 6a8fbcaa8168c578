// A server's clock that was set forward: renewals must still put a lease back there.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>

#include "quorum_servers.hpp"
#include "store/quorum/quorum_state.hpp"
#include "store/quorum/renewal_call.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;
using namespace detail;

TEST(QuorumClock, ALeaseIsPutBackAtServersWhoseClocksWereSetForward) {
  QuorumServers servers(3);
  QuorumState state(servers.endpoints(), 0ms, 10min, 1, 0, nullptr, Clock::real());
  const LanesPool::Lent lent = state.lanes.take({deadline_in(10s), {}}).value();
  Lanes& lanes = *lent;
  const std::string token = OwnerToken::generate().str();
  const auto renew = [&](FencingToken fence) {
    const Limits limits{deadline_in(10s), {}};
    RenewalCall call(state.nodes, "key", token, 60s, {.who = "host:1 ", .fence = fence}, limits.deadline);
    state.run(lanes, call, limits);
  };
  const auto connected = [&] {
    return lanes[0].connection() != nullptr && lanes[1].connection() != nullptr && lanes[2].connection() != nullptr;
  };
  for (const Deadline limit = deadline_in(10s); !connected() && LeaseClock::now() < limit;) renew(FencingToken{0});
  ASSERT_TRUE(connected());

  // By what we know of their clocks, the servers are in 1970.
  const Deadline now = LeaseClock::now();
  for (std::size_t i = 0; i < servers.size(); ++i) lanes[i].connection()->saw_server_time(now, now, 1);
  const Deadline limit = deadline_in(10s);
  while (servers.holding("key", token) < servers.size() && LeaseClock::now() < limit) renew(FencingToken{7});
  EXPECT_EQ(servers.holding("key", token), servers.size());
}

}  // namespace
}  // namespace redlease
