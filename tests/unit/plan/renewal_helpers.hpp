#pragma once
// Provides the default configuration and the helpers that the tests of RenewalPlan share.
#include <algorithm>
#include <chrono>

#include "redlease/detail/plan/renewal_plan.hpp"
#include "start_time.hpp"

namespace redlease::testing_support {
using namespace detail;

using namespace std::chrono_literals;
using Step = RenewalPlan::Step;
using Span = LeaseClock::duration;

inline RenewalConfig config(Millis ttl = 10s) {
  return {.ttl = ttl, .margin = Span(ttl) / 100 + 2ms, .op_timeout = std::clamp<Millis>(ttl / 3, 1ms, 1s)};
}
// Returns the deadline of a lease that was acquired or renewed at the time `from`.
inline Deadline full_deadline(const RenewalConfig& t, Deadline from = start) { return from + t.ttl - t.margin; }
inline RenewalPlan new_plan(const RenewalConfig& t, std::uint64_t seed = 1) { return {t, full_deadline(t), seed}; }

}  // namespace redlease::testing_support
