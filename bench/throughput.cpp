// Many callers, each with a name of its own.
#include <cstdio>
#include <deque>

#include "harness.hpp"
#include "processes.hpp"
#include "recording.hpp"

namespace bench {
namespace {

void measure_callers(State& state, const std::string& url, std::size_t count, bool fenced = true) {
  Client client(url);
  std::vector<LeaseKey> keys;
  for (std::size_t i = 0; i < count; ++i) keys.emplace_back(key_name(i));
  std::vector<Durations> times(count);
  {
    const auto warm_at = std::chrono::steady_clock::now() + default_warm_up;
    const Workers callers(count, [&](std::size_t i, std::stop_token) {
      const auto start = std::chrono::steady_clock::now();
      const bool success = try_cycle(client, keys[i], fenced);
      if (const auto end = std::chrono::steady_clock::now(); end > warm_at) times[i].emplace_back(end - start);
      return success;
    });
    measure_rate(state, callers.tally());
  }
  Durations all;
  for (const Durations& of_caller : times) all.insert(all.end(), of_caller.begin(), of_caller.end());
  state.counters["p99"] = percentile(std::move(all), 99);
}

std::vector<Cycle> record_callers(const RedisServer& server, std::size_t count) {
  Client client(server.unix_url());
  return record_cycles(server, count, [&](std::size_t i) { run_cycle(client, key_name(i)); });
}

void threads_redlease(State& state) {
  const RedisServer server;
  measure_callers(state, server.unix_url(), few_callers);
}
BENCHMARK(threads_redlease)->Iterations(1)->UseRealTime();

void threads_replay(State& state) {
  const RedisServer server;
  const auto cycles = record_callers(server, few_callers);
  std::vector<Connection> connections;
  while (connections.size() < few_callers) connections.emplace_back(server.socket_path());
  const Workers callers(few_callers, [&](std::size_t i, std::stop_token) {
    replay(connections[i], cycles[i]);
    return true;
  });
  measure_rate(state, callers.tally());
}
BENCHMARK(threads_replay)->Iterations(1)->UseRealTime();

void undelayed_redlease(State& state) {
  const RedisServer server;
  measure_callers(state, server.unix_url(), many_callers);
}
BENCHMARK(undelayed_redlease)->Iterations(2)->UseRealTime();

void delayed_redlease(State& state) {
  const DelayedServer delayed;
  measure_callers(state, delayed.proxy.url(), many_callers, state.range(0) != 0);
  report_server_rate(state, delayed.server);
}
BENCHMARK(delayed_redlease)->ArgName("fenced")->DenseRange(0, 1)->Iterations(2)->UseRealTime();

// One thread and one connection. Each caller has one request in flight, and its reply triggers the next.
void delayed_replay(State& state) {
  const DelayedServer delayed;
  const auto cycles = record_callers(delayed.server, many_callers);
  Connection connection(delayed.proxy.port());
  std::deque<std::pair<const Cycle*, std::size_t>> in_flight;
  const auto send = [&](const Cycle* cycle, std::size_t step) {
    connection.append((*cycle)[step]);
    in_flight.emplace_back(cycle, step);
  };
  for (const Cycle& cycle : cycles) send(&cycle, 0);
  const Workers pipeline(1, [&](std::size_t, std::stop_token) {
    for (;;) {
      const Reply reply = connection.receive();
      const auto [cycle, step] = in_flight.front();
      in_flight.pop_front();
      send(cycle, (step + 1) % cycle->size());
      if (step + 1 < cycle->size()) continue;
      require_released(reply);
      return true;
    }
  });
  measure_rate(state, pipeline.tally());
}
BENCHMARK(delayed_replay)->Iterations(2)->UseRealTime();

void delayed_redis_semaphore(State& state) {
  const DelayedServer delayed;
  const auto command =
      fmt::format("node '{}/redis_semaphore.js' {} {}", BENCH_SOURCE_DIR, delayed.proxy.port(), many_callers);
  while (state.KeepRunning()) {
    std::FILE* output = ::popen(command.c_str(), "r");
    require(output != nullptr, "cannot start a shell");
    long cycles = 0;
    double seconds = 0;
    const int fields = std::fscanf(output, "%ld %lf", &cycles, &seconds);
    if (::pclose(output) != 0 || fields != 2) {
      return state.SkipWithError("redis_semaphore.js failed; scripts/bench installs its packages and sets NODE_PATH");
    }
    state.SetIterationTime(seconds);
    state.SetItemsProcessed(cycles);
  }
  report_server_rate(state, delayed.server);
}
BENCHMARK(delayed_redis_semaphore)->Iterations(1)->UseManualTime();

// Callers that share a connection let the server read and answer many requests with one system call. Processes with one
// caller each do not, so the server spends more on each of their leases.
constexpr std::size_t calling_processes = 32;

std::string key_of_process() { return key_name(static_cast<std::size_t>(::getpid())); }

void processes_redlease(State& state) {
  const RedisServer server;
  const bool fenced = state.range(0) != 0;
  measure_processes(state, calling_processes, [&](Tally& tally) {
    Client client(server.url());
    const LeaseKey key(key_of_process());
    for (;;) tally.add(try_cycle(client, key, fenced));
  });
  report_server_rate(state, server);
}
BENCHMARK(processes_redlease)->ArgName("fenced")->DenseRange(0, 1)->Iterations(2)->UseRealTime();

void processes_plain_lock(State& state) {
  const RedisServer server;
  measure_processes(state, calling_processes, [&](Tally& tally) {
    Connection connection(server.port());
    const Cycle lock = plain_lock(connection, key_of_process());
    for (;;) {
      replay(connection, lock);
      tally.add(true);
    }
  });
  report_server_rate(state, server);
}
BENCHMARK(processes_plain_lock)->Iterations(2)->UseRealTime();

}  // namespace
}  // namespace bench
