#pragma once
// Which simulations a test runs, and what it tells of one that breaks a rule.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

namespace redlease::testing_support {

// Runs one simulation. Gives the rule that it broke; empty if it broke none. `trace` takes what happens; may be null.
template <class Tally>
using RunSimulation = std::string (*)(std::uint64_t seed, Tally&, std::vector<std::string>* trace);

// Prints the last events of a simulation, and fails if it broke a rule.
template <class Tally>
void show_simulation(RunSimulation<Tally> run, std::uint64_t seed, std::size_t max_events) {
  Tally tally;
  std::vector<std::string> trace;
  const std::string broken = run(seed, tally, &trace);
  for (std::size_t i = trace.size() - std::min(trace.size(), max_events); i < trace.size(); ++i)
    std::cout << trace[i] << '\n';
  EXPECT_EQ(broken, "") << "To see all events, run this test with REDLEASE_SIMULATION_SEED=" << seed;
}

// Runs simulations on all processors until they have acquired `acquisitions` leases.
template <class Tally>
void run_at_length(RunSimulation<Tally> run, std::uint64_t Tally::*acquired, std::uint64_t acquisitions) {
  constexpr std::uint64_t none = UINT64_MAX;
  std::atomic<std::uint64_t> next{0}, sum{0}, broken{none};
  {
    std::vector<std::jthread> threads;
    for (unsigned i = 0; i < std::max(1U, std::thread::hardware_concurrency()); ++i) {
      threads.emplace_back([&] {
        while (sum < acquisitions && broken == none) {
          Tally tally;
          const std::uint64_t seed = next++;
          if (!run(seed, tally, nullptr).empty()) broken = seed;
          sum += tally.*acquired;
        }
      });
    }
  }
  std::cout << next << " simulations, " << sum << " acquisitions\n";
  if (broken == none) return;
  ADD_FAILURE() << "a rule was broken in the simulation with seed " << broken;
  show_simulation(run, broken, 60);
}

// Runs the simulations with the first seeds, and fails at the first that breaks a rule. False if the environment asked
// for other simulations:
//   REDLEASE_SIMULATION_SEED=n     this one alone, with all that happens in it
//   REDLEASE_ACQUISITIONS=n   as many as it takes to acquire n leases (scripts/simulate)
template <class Tally>
bool run_simulations(std::uint64_t simulations, RunSimulation<Tally> run, std::uint64_t Tally::*acquired,
                     Tally& tally) {
  if (const char* const seed = std::getenv("REDLEASE_SIMULATION_SEED")) {
    show_simulation(run, std::strtoull(seed, nullptr, 10), SIZE_MAX);
    return false;
  }
  if (const char* const wanted = std::getenv("REDLEASE_ACQUISITIONS")) {
    run_at_length(run, acquired, std::strtoull(wanted, nullptr, 10));
    return false;
  }
  for (std::uint64_t seed = 0; seed < simulations; ++seed) {
    const std::string broken = run(seed, tally, nullptr);
    if (broken.empty()) continue;
    ADD_FAILURE() << broken;
    show_simulation(run, seed, 60);
    return false;
  }
  return true;
}

}  // namespace redlease::testing_support
