// Clients take turns at a semaphore. Each has its own connections.
#include <cstdio>
#include <mutex>

#include "harness.hpp"

namespace bench {
namespace {

constexpr std::size_t semaphore_clients = 64;
constexpr unsigned semaphore_limit = 8;
constexpr Millis permit_hold = 5ms;
constexpr int semaphore_seconds = 8;  // the first and the last do not count, except for requests

struct Turn {
  std::size_t client;
  double begin, end;  // seconds since the start
};

void report_turns(State& state, const RedisServer& server, const std::vector<Turn>& turns) {
  std::vector<double> counts(semaphore_clients);
  double in_use = 0, requests = 0;
  for (const Turn& turn : turns) {
    if (turn.begin < 1 || turn.begin >= semaphore_seconds - 1) continue;
    ++counts.at(turn.client);
    in_use += turn.end - turn.begin;
  }
  Connection control(server.socket_path());
  const std::string statistics = control.call({"INFO", "commandstats"})->str;
  // The statistics include what scripts call, so only commands that clients send are listed.
  for (const char* command : {"eval", "evalsha", "ping", "subscribe", "unsubscribe"}) {
    const std::string field = fmt::format("cmdstat_{}:calls=", command);
    if (statistics.find(field) != std::string::npos) requests += control.info(field);
  }
  state.counters["utilisation"] = in_use / semaphore_limit / (semaphore_seconds - 2);
  state.counters["min_turns"] = std::ranges::min(counts);
  state.counters["max_turns"] = std::ranges::max(counts);
  state.counters["requests"] = requests / static_cast<double>(turns.size());
}

void semaphore_redlease(State& state) {
  const RedisServer server;
  std::mutex mutex;
  std::vector<Turn> turns;
  const auto now = [start = std::chrono::steady_clock::now()] {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  };
  const auto take_turns = [&](std::size_t index) {
    Client client(server.url());
    while (now() < semaphore_seconds) {
      const redlease::SemaphoreGuard permit(client, "bench:semaphore", {.limit = semaphore_limit},
                                            {.wait = redlease::forever});
      const double begin = now();
      std::this_thread::sleep_for(permit_hold);
      const std::scoped_lock lock(mutex);
      turns.push_back({index, begin, now()});
    }
  };
  while (state.KeepRunning()) {
    std::vector<std::jthread> clients;
    for (std::size_t i = 0; i < semaphore_clients; ++i) clients.emplace_back(take_turns, i);
  }
  report_turns(state, server, turns);
}
BENCHMARK(semaphore_redlease)->Iterations(1)->Repetitions(1);

// The script prints a Turn per line. `uncounted`: its requests per turn that report_turns() does not list.
void semaphore_peer(State& state, const char* interpreter, const char* script, int uncounted) {
  const RedisServer server;
  const auto command = fmt::format("{} '{}/{}' {} {} {} {} {}", interpreter, BENCH_SOURCE_DIR, script, server.port(),
                                   semaphore_clients, semaphore_limit, permit_hold.count(), semaphore_seconds);
  std::vector<Turn> turns;
  while (state.KeepRunning()) {
    std::FILE* output = ::popen(command.c_str(), "r");
    require(output != nullptr, "cannot start a shell");
    for (Turn turn{}; std::fscanf(output, "%zu %lf %lf", &turn.client, &turn.begin, &turn.end) == 3;)
      turns.push_back(turn);
    if (::pclose(output) != 0 || turns.empty())
      return state.SkipWithError("the peer failed; scripts/bench installs its packages");
  }
  report_turns(state, server, turns);
  state.counters["requests"] += uncounted;
}
BENCHMARK_CAPTURE(semaphore_peer, node, "node", "semaphore.js", 1)
    ->Iterations(1)
    ->Repetitions(1);  // it releases by ZREM
BENCHMARK_CAPTURE(semaphore_peer, php, "php", "semaphore.php", 0)->Iterations(1)->Repetitions(1);

}  // namespace
}  // namespace bench
