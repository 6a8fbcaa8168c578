// One acquire may send two requests to a server of a quorum: it repeats a request that arrived too late, and it asks a
// server to raise its fence. These tests cause faults between the two requests.
#include <stop_token>

#include "framework/contains.hpp"
#include "framework/outcome.hpp"
#include "framework/servers/simulated_servers.hpp"

namespace redlease::testing_support {
namespace {

// The library reads the Client's clock whenever it encodes a request. So this clock lets a test request a stop at just
// that moment, as another thread might.
struct StoppingClock final : Clock {
  Deadline now() const noexcept override {
    if (--readings_left == 0) stop.request_stop();
    return LeaseClock::now();
  }
  mutable int readings_left{0};
  mutable std::stop_source stop;
};

TEST(QuorumRoundFaults, CallerMayStopJustAsALateRequestIsSentAgain) {
  SimulatedServers servers(sim::Topology::quorum);
  for (int readings = 1; readings <= 12; ++readings) {
    StoppingClock clock;
    const Client client(servers.url(), {.quarantine = 0ms, .clock = &clock});
    ASSERT_TRUE(reachable(client));
    // After this jump, the servers find that the next request has passed its deadline, and reply `late`.
    for (sim::Node& node : servers.nodes()) node.host().step_wall_clock(10s);

    const std::string key = fresh_key();
    clock.readings_left = readings;
    const auto result = client.try_acquire<Lease>(key, {}, clock.stop.get_token());
    if (result) continue;
    const auto is_free = [&](sim::Node& node) { return node.redis().find(key) == nullptr; };
    EXPECT_TRUE(eventually([&] { return std::ranges::all_of(servers.nodes(), is_free); }, 5s)) << describe(result);
  }
}

TEST(QuorumRoundFaults, ErrorSaysThatTheFenceWasNotConfirmed) {
  SimulatedServers servers(sim::Topology::quorum);
  const Client client(servers.url(), {.quarantine = 0ms});
  ASSERT_TRUE(reachable(client));
  // Each server grants a different fence, so the Client asks two of them to raise theirs. But each server hangs right
  // after its grant, so those requests get no reply.
  std::uint64_t fence = std::uint64_t{1} << 51;
  for (sim::Node& node : servers.nodes()) {
    fence += 1'000;
    node.redis().command({"SET", meta_key_of("job"), fmt::format("v1 {} another 0 ", fence)});
    node.redis().observe([&node](std::string_view, auto, std::string_view reply) {
      if (contains(reply, "granted")) sim::after(1us, [&node] { node.host().pause(); });
    });
  }

  const Error error = unknown_of(client.try_acquire<Lease>("job"));
  EXPECT_TRUE(contains(error.detail, "3 of 3 servers granted it")) << error.detail;
  EXPECT_TRUE(contains(error.detail, "did not confirm the fencing token in time")) << error.detail;
  EXPECT_TRUE(contains(error.detail, servers.primary(0).address())) << error.detail;
  EXPECT_TRUE(contains(error.detail, servers.primary(1).address())) << error.detail;
  EXPECT_FALSE(contains(error.detail, servers.primary(2).address())) << error.detail;
}

}  // namespace
}  // namespace redlease::testing_support
