#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "quorum_simulation.hpp"
#include "simulation_runner.hpp"

namespace redlease {
using namespace detail;
namespace {

using testing_support::QuorumSimulation;
using testing_support::QuorumTally;
using testing_support::QuorumWeather;
using testing_support::run_simulations;
using testing_support::Without;

constexpr std::uint64_t ordinary = 5'000;

std::string run(std::uint64_t seed, QuorumTally& tally, std::vector<std::string>* trace) {
  return QuorumSimulation(seed, tally, Without::nothing, trace).run();
}

TEST(QuorumSimulations, MutualExclusionHoldsAndFencesGrow) {
  QuorumTally t;
  if (!run_simulations(ordinary, run, &QuorumTally::acquired, t)) return;
  // It must all have happened, and often.
  const std::uint64_t often[] = {t.attempts,    t.acquired,       t.raised,      t.busy,     t.contested, t.unknown,
                                 t.unavailable, t.reused,         t.not_reused,  t.too_late, t.renewed,   t.not_renewed,
                                 t.repaired,    t.repaired_since, t.lost,        t.expired,  t.released,  t.pending,
                                 t.spent,       t.cuts,           t.late,        t.given_up, t.stalls,    t.pauses,
                                 t.restarts,    t.forgotten,      t.quarantined, t.steps};
  for (std::size_t i = 0; i < std::size(often); ++i) EXPECT_GT(often[i], 50U) << i;
  RecordProperty("events", std::to_string(t.events));
}

// The rules of the scripts and of the store are not in a plan that could be changed for a test, but in the model.
TEST(QuorumSimulations, SimulationDetectsDisabledRules) {
  using enum QuorumWeather;
  struct Rule {
    Without without;
    QuorumWeather weather;
    std::string found;
  };
  const Rule rules[] = {
      {Without::raise_condition, clock_steps, "a fence comes twice"},
      {Without::quarantine, forgetful, "two hold at once"},
      {Without::quarantined_renewals, forgetful, "a lease is lost before its deadline"},
      {Without::order, bad_network, "two hold at once"},
      {Without::replies, bad_network, "two hold at once"},
      {Without::elapsed_time, bad_network, "two hold at once"},
      {Without::fence_time, bad_network, "a fence is behind all clocks"},
      {Without::higher_fence, clock_steps, "a fence is lower than one acquired before the attempt began"}};
  for (const Rule& rule : rules) {
    QuorumTally tally;
    std::uint64_t simulations = 0;
    bool found = false;
    for (; !found && simulations < 4 * ordinary; ++simulations) {
      const std::uint64_t seed =
          simulations * testing_support::quorum_weathers + static_cast<std::uint64_t>(rule.weather);
      found = QuorumSimulation(seed, tally, rule.without).run() == rule.found;
    }
    EXPECT_TRUE(found) << "without rule " << static_cast<int>(rule.without);
    RecordProperty("simulations_without_" + std::to_string(static_cast<int>(rule.without)),
                   std::to_string(simulations));
  }
}

}  // namespace
}  // namespace redlease
