// Tests in how many round trips the tool's reads of many names are done.
#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "framework/fixtures/each_backend.hpp"
#include "redlease/detail/lease/inspect.hpp"

namespace redlease::each_backend {
namespace {

struct ManyNames : OneServer {
  ManyNames() {
    for (int i = 0; i < 1'000; ++i) names.push_back(fmt::format("name{}", i));
  }
  // Moves the server away, and returns how many round trips `read` takes then.
  long long round_trips_of(Millis round_trip, const std::function<void()>& read) {
    servers.primary().host().latency = round_trip / 2;
    read();  // connects, and loads the script
    const auto begin = sim::now();
    read();
    return (sim::now() - begin) / round_trip;
  }

  std::vector<std::string> names;
};

TEST_F(ManyNames, InspectionsShareTheirRoundTrips) {
  const LeaseGuard guard(other, "name777");
  const auto read = [&] {
    const std::vector<detail::TimedInspection> found = detail::inspect_all(client, names, {}).value();
    for (std::size_t i = 0; i < names.size(); ++i) EXPECT_EQ(found.at(i).info.value().held, i == 777);
  };
  EXPECT_LE(round_trips_of(10ms, read), 6);
  EXPECT_LE(round_trips_of(200ms, read), 8);
}

TEST_F(ManyNames, LastRunsShareTheirRoundTrips) {
  ASSERT_TRUE(run_once(other, "name777", {.period_id = "1"}, [] {}).done());
  const auto read = [&] {
    const auto runs = detail::last_run_of_all(client, names, {}).value();
    for (std::size_t i = 0; i < names.size(); ++i) EXPECT_EQ(runs.at(i).value().has_value(), i == 777);
  };
  EXPECT_LE(round_trips_of(10ms, read), 6);
  EXPECT_LE(round_trips_of(200ms, read), 8);
}

}  // namespace
}  // namespace redlease::each_backend
