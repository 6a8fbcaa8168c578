// Whether a Client recovers from a stall, and what it still grants when it is offered more than the servers can take.
// Each benchmark's label is its curve, as x:y pairs for report_overload.py.
#include <fmt/ranges.h>

#include <array>
#include <deque>
#include <utility>

#include "deployment.hpp"
#include "event_loop.hpp"
#include "harness.hpp"
#include "open_loop.hpp"

namespace bench {
namespace {

// A Client that holds guards, at servers that a neighbour keeps busy.
class Scenario {
 public:
  struct Options {
    Millis neighbour_command_time, guard_ttl;
  };

  Scenario(Topology topology, Options options)
      : deployment(topology),
        client(deployment.url(), {.quarantine = 0ms}),
        guards_(acquire_guards(client, options.guard_ttl)),
        neighbour_(deployment, options.neighbour_command_time) {}

  // Leaves the bytes received so far out of the report.
  void reset_traffic() { bytes_before_ = deployment.bytes_received(); }

  // The counters are totals since the load began.
  void report(State& state, const Outcomes& outcomes) const {
    const auto count = [&](const char* name, std::int64_t value) { state.counters[name] = static_cast<double>(value); };
    count("offered", outcomes.offered);
    count("acquired", outcomes.acquired);
    count("unavailable", outcomes.unavailable);
    count("unknown", outcomes.unknown);
    count("failed_releases", outcomes.failed_releases);
    count("lost_guards", std::ranges::count_if(guards_, [](const redlease::Guard& guard) { return !guard.held(); }));
    state.counters["bytes_received"] = deployment.bytes_received() - bytes_before_;
  }

  Deployment deployment;
  Client client;

 private:
  static std::vector<redlease::LeaseGuard> acquire_guards(Client& holder, Millis ttl) {
    std::vector<redlease::LeaseGuard> guards;
    for (int i = 0; i < 20; ++i) {
      const LeaseKey key(fmt::format("guard:{}", i));
      run_cycle(holder, key);  // loads the release script, which the first callers would otherwise all send at once
      guards.push_back({holder, key, {.ttl = ttl}});
    }
    return guards;
  }

  double bytes_before_{0};
  std::vector<redlease::LeaseGuard> guards_;
  NoisyNeighbour neighbour_;  // ends first, so that the servers answer the guards' releases at once
};

// The counts at one moment.
struct Snapshot {
  explicit Snapshot(const Outcomes& outcomes) : offered(outcomes.offered), acquired(outcomes.acquired) {}
  std::chrono::steady_clock::time_point time = std::chrono::steady_clock::now();
  std::int64_t offered, acquired;
};

double per_second(std::int64_t Snapshot::* count, const Snapshot& from, const Snapshot& to) {
  return static_cast<double>(to.*count - from.*count) / in_seconds(to.time - from.time);
}

// Offers a steady load, and stalls all servers once. The ratio is the rate of grants at the end over that before the
// stall.
void recovery(State& state, Topology topology, Api api) {
  constexpr double arrivals_per_second = 400;
  constexpr Millis interval = 500ms;
  constexpr Millis warm_at = 1s, stall_from = 3s, stall_until = 5s, recovered_at = 8s, end = 11s;
  // The stall may begin just before a renewal, when only two thirds of the ttl are left. With a ttl of 3 s, no client
  // could keep such a guard.
  Scenario scenario(topology, {.neighbour_command_time = 20ms, .guard_ttl = 4s});
  scenario.reset_traffic();
  const OpenLoop load(scenario.client, api, arrivals_per_second);

  std::vector<Snapshot> snapshots{Snapshot(load.outcomes())};
  while (state.KeepRunning()) {
    const auto start = snapshots[0].time;
    const std::jthread staller([&] {
      std::this_thread::sleep_until(start + stall_from);
      scenario.deployment.stall(stall_until - stall_from);
    });
    for (Millis time = interval; time <= end; time += interval) {
      std::this_thread::sleep_until(start + time);
      snapshots.emplace_back(load.outcomes());
    }
  }
  scenario.report(state, load.outcomes());

  const auto grant_rate = [&](Millis from, Millis to) {
    const auto at = [&](Millis time) { return snapshots.at(static_cast<std::size_t>(time / interval)); };
    return per_second(&Snapshot::acquired, at(from), at(to));
  };
  state.counters["ratio"] = grant_rate(recovered_at, end) / grant_rate(warm_at, stall_from);
  std::string curve;
  for (Millis time = warm_at + interval; time <= end; time += interval) {
    curve += fmt::format(" {:g}:{:.0f}", in_seconds(time - stall_from), grant_rate(time - interval, time));
  }
  state.SetLabel("seconds:granted" + curve);
}

// Grants a second in a closed loop. The capacity depends on the size of the library's requests, so it is no constant.
// There are enough callers to keep the servers' buffers full, and too few for a call to time out.
double measure_capacity(Scenario& scenario) {
  constexpr std::size_t callers_per_shard = 160;
  constexpr Millis warm_up = 1s, window = 3s;
  const Workers callers(callers_per_shard * scenario.deployment.shards(),
                        [&](std::size_t i, std::stop_token) { return try_cycle(scenario.client, key_name(i)); });
  std::this_thread::sleep_for(warm_up);
  const std::int64_t before = callers.tally().succeeded;
  std::this_thread::sleep_for(window);
  const std::int64_t grants = callers.tally().succeeded - before;
  require(grants > 0, "nothing is granted even in a closed loop");
  return static_cast<double>(grants) / in_seconds(window);
}

// Raises the load in steps. The ratio is the goodput, the rate of grants, at the last step over the best one.
void goodput(State& state, Topology topology, Api api) {
  constexpr std::array load_factors{0.5, 1.0, 2.0, 5.0};
  // A queue needs one op_timeout to fill, and the clean-up after the first timeouts needs another to take effect.
  constexpr Millis warm_up = 2s, window = 3s;
  Scenario scenario(topology, {.neighbour_command_time = 100ms, .guard_ttl = 3s});
  double capacity = measure_capacity(scenario);
  scenario.reset_traffic();
  OpenLoop load(scenario.client, api, load_factors[0] * capacity);

  double offered = 0, granted = 0;
  std::string curve;
  while (state.KeepRunning()) {
    for (const double factor : load_factors) {
      load.set_rate(factor * capacity);
      std::this_thread::sleep_for(warm_up);
      const Snapshot from(load.outcomes());
      std::this_thread::sleep_for(window);
      const Snapshot to(load.outcomes());
      offered = per_second(&Snapshot::offered, from, to);
      granted = per_second(&Snapshot::acquired, from, to);
      capacity = std::max(capacity, granted);  // the closed loop may have underestimated it
      curve += fmt::format(" {:.0f}:{:.0f}", offered, granted);
    }
  }
  scenario.report(state, load.outcomes());
  state.counters["capacity"] = capacity;
  state.counters["load_factor"] = offered / capacity;
  state.counters["ratio"] = granted / capacity;
  state.SetLabel("offered:granted" + curve);
}

// Healthy servers that are far away get bursts of tries. Their distance is not load, so none may be refused.
void distant(State& state, Topology topology) {
  constexpr Millis round_trip = 150ms;
  constexpr int bursts = 5, tries_in_a_burst = 400;
  const Deployment deployment(topology);
  std::deque<redlease::FaultProxy> paths;
  std::vector<std::string> urls;
  for (const RedisServer& server : deployment.servers()) {
    paths.emplace_back(server.url()).delay(round_trip / 2);
    urls.push_back(paths.back().url());
  }
  const Client client(urls.size() == 1 ? urls[0] : fmt::format("quorum:{}", fmt::join(urls, ",")), {.quarantine = 0ms});
  EventLoop loop;
  redlease::AsyncClient leases(client, loop.post());

  Outcomes outcomes;
  const auto count = [&outcomes](const redlease::AsyncResult& result) { outcomes.add(result.outcome()); };
  while (state.KeepRunning()) {
    for (int burst = 0; burst < bursts; ++burst) {
      for (int i = 0; i < tries_in_a_burst; ++i)
        leases.try_acquire(fmt::format("bench:{}", outcomes.offered++), {}, count);
      loop.run_for(2s);  // longer than op_timeout, so that each try has ended
    }
  }
  state.counters["offered"] = static_cast<double>(outcomes.offered);
  state.counters["acquired"] = static_cast<double>(outcomes.acquired);
  state.counters["unavailable"] = static_cast<double>(outcomes.unavailable);
  state.counters["unknown"] = static_cast<double>(outcomes.unknown);
}

// A cluster is left out, since its nodes would tell the Client their own addresses instead of the proxies'.
bool register_distant() {
  constexpr std::pair<const char*, Topology> benchmarks[]{{"overload_distant/single/async", Topology::single},
                                                          {"overload_distant/quorum/async", Topology::quorum}};
  for (const auto& [name, topology] : benchmarks)
    benchmark::RegisterBenchmark(name, distant, topology)->Iterations(1)->Repetitions(1)->Unit(benchmark::kSecond);
  return true;
}
[[maybe_unused]] const bool distant_registered = register_distant();

// For example overload_recovery/cluster/async.
bool register_combinations(std::string_view name, void (*function)(State&, Topology, Api)) {
  constexpr std::pair<const char*, Topology> topologies[]{
      {"single", Topology::single}, {"cluster", Topology::cluster}, {"quorum", Topology::quorum}};
  constexpr std::pair<const char*, Api> apis[]{{"blocking", Api::blocking}, {"async", Api::async}};
  for (const auto& [topology_name, topology] : topologies) {
    for (const auto& [api_name, api] : apis) {
      const std::string full_name = fmt::format("{}/{}/{}", name, topology_name, api_name);
      benchmark::RegisterBenchmark(full_name.c_str(), function, topology, api)
          ->Iterations(1)
          ->Repetitions(1)
          ->Unit(benchmark::kSecond);
    }
  }
  return true;
}
[[maybe_unused]] const bool overload_registered =
    register_combinations("overload_recovery", recovery) && register_combinations("overload_goodput", goodput);

}  // namespace
}  // namespace bench
