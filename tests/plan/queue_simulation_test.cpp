#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "queue_simulation.hpp"
#include "simulation_runner.hpp"

namespace redlease {
using namespace detail;
namespace {

using testing_support::QueueSimulation;
using testing_support::QueueTally;
using testing_support::run_simulations;

constexpr std::uint64_t ordinary = 21'000;

std::string run(std::uint64_t seed, QueueTally& tally, std::vector<std::string>* trace) {
  return QueueSimulation(seed, tally, trace).run();
}

TEST(QueueSimulations, MutualExclusionHoldsAndAllWaitersAreServed) {
  QueueTally t;
  if (!run_simulations(ordinary, run, &QueueTally::granted, t)) return;
  // It must all have happened, and often.
  const std::uint64_t often[] = {t.asked,
                                 t.placed,
                                 t.granted,
                                 t.notifications,
                                 t.believed,
                                 t.not_believed,
                                 t.hinted,
                                 t.reserved,
                                 t.held,
                                 t.too_late,
                                 t.expired,
                                 t.renewed,
                                 t.gave_up,
                                 t.stopped,
                                 t.left,
                                 t.doubtful,
                                 t.too_old,
                                 t.retired,
                                 t.withdrawn,
                                 t.not_withdrawn,
                                 t.crashes,
                                 t.half_open,
                                 t.stalls,
                                 t.cuts,
                                 t.refused,
                                 t.wakes_lost,
                                 t.wakes_late,
                                 t.wakes_twice,
                                 t.subscriptions_killed,
                                 t.no_subscription,
                                 t.no_publish,
                                 t.no_count,
                                 t.queues_lost,
                                 t.pauses,
                                 t.restarts,
                                 t.forgotten,
                                 t.barged,
                                 t.passed_by,
                                 t.steps,
                                 t.quiet,
                                 t.given_back};
  for (std::size_t i = 0; i < std::size(often); ++i) EXPECT_GT(often[i], 500U) << i;
  RecordProperty("events", std::to_string(t.events));
}

}  // namespace
}  // namespace redlease
