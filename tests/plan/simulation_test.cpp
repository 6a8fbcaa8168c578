#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "simulation.hpp"
#include "simulation_runner.hpp"

namespace redlease {
using namespace detail;
namespace {

using testing_support::run_simulations;
using testing_support::Simulation;
using testing_support::Tally;

constexpr std::uint64_t ordinary = 92'000;

std::string run(std::uint64_t seed, Tally& tally, std::vector<std::string>* trace) {
  return Simulation(seed, tally, trace).run();
}

TEST(LeaseSimulation, MutualExclusionHoldsAndEveryLossIsSignalled) {
  Tally tally;
  if (!run_simulations(ordinary, run, &Tally::grants, tally)) return;
  // It must all have happened, and often.
  EXPECT_GT(tally.grants, 1'000'000U);
  EXPECT_GT(tally.renewed, ordinary);
  EXPECT_GT(tally.late_counted, 1'000U);
  EXPECT_GT(tally.given_up, 1'000U);
  EXPECT_GT(tally.asked, 1'000U);
  EXPECT_GT(tally.stalls, 1'000U);
  EXPECT_GT(tally.cuts, 1'000U);
  EXPECT_GT(tally.refused, 1'000U);
  EXPECT_GT(tally.unsent, 1'000U);
  EXPECT_GT(tally.restarts, 1'000U);
  EXPECT_GT(tally.forgotten, 1'000U);
  EXPECT_GT(tally.no_connection, 1'000U);
  EXPECT_GT(tally.released, 1'000U);
  EXPECT_GT(tally.withdrawn, 1'000U);
  EXPECT_GT(tally.lost_while_stalled, 100U);
  for (const std::uint64_t lost : tally.lost) EXPECT_GT(lost, 100U);
  RecordProperty("events", std::to_string(tally.events));
}

}  // namespace
}  // namespace redlease
