#pragma once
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

/// Each order of magnitude is equally likely, so that both races and long outages occur.
inline Duration between(Duration min, Duration max) noexcept {
  const double ratio = static_cast<double>(max.count()) / static_cast<double>(min.count());
  return std::chrono::duration_cast<Duration>(min *
                                              std::pow(ratio, static_cast<double>(dice().one_of(10'000)) / 10'000));
}
inline Millis millis_between(Duration min, Duration max) noexcept {
  return std::chrono::floor<Millis>(between(min, max));
}

/// What stays the same throughout a run.
struct Scenario {
  bool is(Topology other) const noexcept { return topology == other; }
  bool is_replicated() const noexcept { return is(Topology::sentinel) || is(Topology::cluster); }
  std::size_t majority() const noexcept { return size / 2 + 1; }

  Topology topology;
  /// Selects the experiment that replaces the random workload and faults, if any.
  std::optional<std::uint64_t> experiment{one_in(8) ? std::optional(dice().roll()) : std::nullopt};
  std::size_t size{is(Topology::quorum) && one_in(4) ? 5U : 3U};
  unsigned replicas{one_in(2) ? 1U : 2U};
  unsigned acks{is_replicated() && !experiment && one_in(2) ? replicas : 0};
  /// Whether a restarted server has its data, unless the scenario is lossy. A durable quorum has no quarantine.
  bool durable{!is(Topology::quorum) || experiment || one_in(2)};
  bool lossy{one_in(3)};                   ///< it may have faults that break exclusion
  bool all_kinds{one_in(3)};               ///< not only exclusive leases
  unsigned attempts{one_in(2) ? 1U : 2U};  ///< of a job in a period
  bool host_names{one_in(3)};
  bool passwords{one_in(3)};
  bool drift{one_in(2)};
  Millis max_ttl{durable ? 5min : 15s};
  Millis quarantine{durable ? 0s : max_ttl};
  /// The shortest that any Client has.
  Millis fence_retention{(one_in(4) && !is(Topology::quorum)) || experiment ? 1s : 10min};
  std::size_t clients{2 + dice().one_of(3)}, keys{1 + dice().one_of(6)};
  Duration latency{between(20us, 2ms)};
  Duration min_timeout{20ms + 30 * latency};  ///< enough to connect, without faults
  Duration fault_phase{between(2s, 12s)};
  Duration max_fault_interval{between(30ms, 3s)};
  /// Whether calls ask for fences ahead of the clocks. Less is promised for those, so most runs have none.
  bool floors{one_in(3)};
};

}  // namespace redlease::sim
