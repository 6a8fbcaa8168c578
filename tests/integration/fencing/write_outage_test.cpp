// Tests in each topology that a holder who repeats a failed fenced_set() loses no write in a network outage.
#include "framework/fixtures/each_backend.hpp"
#include "framework/sim/kernel/network.hpp"
#include "framework/test_kit.hpp"

namespace redlease::each_backend {
namespace {

using WriteOutage = EachBackend;
INSTANTIATE_TEST_SUITE_P(, WriteOutage, ::testing::Values("server", "sentinel", "cluster", "quorum"), backend_name);

TEST_P(WriteOutage, RetransmittedWriteDoesNotReplaceLaterOnes) {
  const auto write = [&](const char* value) { return fenced_set(client, "count", value, FencingToken{7}); };
  ASSERT_TRUE(write("1").has_value());
  for (const auto& socket : sim::connections(sim::Host::current())) socket->stall(10s);
  ASSERT_EQ(write("2").error().code, Errc::unknown_outcome);
  for (const char* const value : {"2", "3", "4", "5"})
    ASSERT_TRUE(eventually([&] { return write(value).has_value(); }));

  sim::Node& server = servers.primary(servers.shard_of("count"));
  bool has_arrived = false;
  server.observer = [&](std::string_view, auto words, std::string_view) {
    if (words[0] == "EVALSHA") has_arrived = true;
  };
  sleep_for(10s);
  server.observer = nullptr;
  EXPECT_TRUE(has_arrived);
  EXPECT_EQ(server.redis().find("count")->fields.at("value"), "5");
}

}  // namespace
}  // namespace redlease::each_backend
