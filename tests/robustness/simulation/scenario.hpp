#pragma once
// Defines the random parameters of a simulated run, and helpers for making random choices.
#include <array>
#include <cmath>
#include <iterator>
#include <optional>
#include <string_view>

#include "framework/sim/kernel/kernel.hpp"
#include "framework/sim/server/deployment.hpp"
#include "redlease/clock.hpp"

namespace redlease::sim {

using namespace std::chrono_literals;
using std::this_thread::sleep_for;

inline constexpr std::array<std::string_view, 4> topology_names{"single", "sentinel", "cluster", "quorum"};

inline bool one_in(std::uint64_t n) noexcept { return dice().one_in(n); }
decltype(auto) pick(auto&& range) { return range[dice().one_of(std::size(range))]; }

/// Returns a random duration between `min` and `max`. Each order of magnitude is equally likely, so that the simulation
/// gets both tight races and long outages.
inline Duration between(Duration min, Duration max) noexcept {
  const double ratio = static_cast<double>(max.count()) / static_cast<double>(min.count());
  return std::chrono::duration_cast<Duration>(min *
                                              std::pow(ratio, static_cast<double>(dice().one_of(10'000)) / 10'000));
}
inline Millis millis_between(Duration min, Duration max) noexcept {
  return std::chrono::floor<Millis>(between(min, max));
}

/// The parameters of one run. They are chosen at random when the run begins, and never change.
struct Scenario {
  bool is(Topology other) const noexcept { return topology == other; }
  bool is_replicated() const noexcept { return is(Topology::sentinel) || is(Topology::cluster); }
  std::size_t majority() const noexcept { return size / 2 + 1; }

  Topology topology;
  bool renew_intervals;  ///< whether some guards have a renew_interval
  /// If set, the run is an experiment (see experiment.hpp) instead of the random workload and faults. The number
  /// selects the experiment.
  std::optional<std::uint64_t> experiment{one_in(8) ? std::optional(dice().roll()) : std::nullopt};
  std::size_t size{is(Topology::quorum) && one_in(4) ? 5U : 3U};
  unsigned replicas{one_in(2) ? 1U : 2U};
  unsigned acks{is_replicated() && !experiment && one_in(2) ? replicas : 0};
  /// Whether servers keep their data across a restart, although a lossy scenario may still make them lose it. Only a
  /// quorum can be non-durable, and it then uses a quarantine instead.
  bool durable{!is(Topology::quorum) || experiment || one_in(2)};
  bool lossy{one_in(3)};                   ///< whether the run may include faults that break mutual exclusion
  bool all_kinds{one_in(3)};               ///< whether to use all kinds of lease, and not only exclusive ones
  unsigned attempts{one_in(2) ? 1U : 2U};  ///< how often a job may start in one period
  bool host_names{one_in(3)};
  bool passwords{one_in(3)};
  bool drift{one_in(2)};
  Millis max_ttl{durable ? 5min : 15s};
  Millis quarantine{durable ? 0s : max_ttl};
  /// The shortest ClientOptions::fence_retention that any Client of the run uses.
  Millis fence_retention{(one_in(4) && !is(Topology::quorum)) || experiment ? 1s : 10min};
  std::size_t clients{2 + dice().one_of(3)}, keys{1 + dice().one_of(6)};
  Duration latency{between(20us, 2ms)};
  Duration min_timeout{20ms + 30 * latency};  ///< a timeout that is long enough to connect if there is no fault
  Duration fault_phase{between(2s, 12s)};
  Duration max_fault_interval{between(30ms, 3s)};
  /// Whether some calls set a fence_floor that is ahead of the servers' clocks. The guarantees are weaker for such
  /// fences, so most runs do without them.
  bool floors{one_in(3)};
};

}  // namespace redlease::sim
