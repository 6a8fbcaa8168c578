// Many waiters for one name. Each holds it for a moment and then waits again.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "harness.hpp"
#include "processes.hpp"
#include "recording.hpp"

namespace bench {
namespace {

constexpr std::size_t hand_over_processes = 32;

bool take_turn(Client& client, Millis hold, std::stop_token stop = {}) {
  auto lease =
      client.try_acquire<redlease::Lease>("bench:contended", {.wait = redlease::forever}, std::move(stop)).lease();
  if (!lease) return false;
  std::this_thread::sleep_for(hold);
  return lease->release() == redlease::ReleaseOutcome::released;
}

void hand_over_redlease(State& state) {
  const RedisServer server;
  measure_processes(state, hand_over_processes, [&](Tally& tally) {
    Client client(server.unix_url());
    for (;;) tally.add(take_turn(client, 1ms));
  });
}
BENCHMARK(hand_over_redlease)->Iterations(1)->UseRealTime();

void hand_over_blpop(State& state) {
  const RedisServer server;
  Connection(server.socket_path()).round_trip(push_token);
  measure_processes(state, hand_over_processes, [&](Tally& tally) {
    Connection connection(server.socket_path());
    for (;;) {
      connection.round_trip(pop_token);
      std::this_thread::sleep_for(1ms);
      connection.round_trip(push_token);
      tally.add(true);
    }
  });
}
BENCHMARK(hand_over_blpop)->Iterations(1)->UseRealTime();

// Separate from the rate, because MONITOR slows the server.
void hand_over_requests(State& state) {
  const RedisServer server;
  Client client(server.unix_url());
  const Workers waiters(static_cast<std::size_t>(state.range(0)),
                        [&](std::size_t, std::stop_token stop) { return take_turn(client, 1ms, std::move(stop)); });
  std::this_thread::sleep_for(1s);
  const auto requests = record_commands(server, [&] { measure_rate(state, waiters.tally(), 0ms); });
  state.counters["requests"] = static_cast<double>(requests.size()) / static_cast<double>(state.items_processed());
}
BENCHMARK(hand_over_requests)
    ->ArgName("waiters")
    ->Arg(2)
    ->Arg(32)
    ->Arg(200)
    ->Iterations(1)
    ->Repetitions(1)
    ->UseRealTime();

void many_waiters(State& state) {
  const std::vector<RedisServer> servers(static_cast<std::size_t>(state.range(0)));
  Client client(url_of(servers), {.quarantine = 0ms});
  const Workers waiters(200,
                        [&](std::size_t, std::stop_token stop) { return take_turn(client, 20ms, std::move(stop)); });
  measure_rate(state, waiters.tally(), 1s);
  double connections = 0;
  for (const RedisServer& server : servers) {
    connections = std::max(connections, Connection(server.socket_path()).info("connected_clients:") - 1);
  }
  state.counters["connections"] = connections;
}
BENCHMARK(many_waiters)->ArgName("servers")->Arg(1)->Arg(5)->Iterations(4)->UseRealTime();

void fairness(State& state) {
  constexpr std::size_t processes = 4, threads = 50;
  const std::vector<RedisServer> servers(static_cast<std::size_t>(state.range(0)));
  const auto served = map_shared<std::atomic<std::size_t>>();
  measure_processes(state, processes, [&](Tally& tally) {
    Client client(url_of(servers), {.quarantine = 0ms});
    std::array<bool, threads> was_served{};
    const Workers waiters(threads, [&](std::size_t i, std::stop_token) {
      const bool success = take_turn(client, 20ms);
      tally.add(success);
      if (success && !std::exchange(was_served[i], true)) ++*served;
      return success;
    });
    for (;;) ::pause();
  });
  state.counters["never_served"] = static_cast<double>(processes * threads - *served);
}
BENCHMARK(fairness)->ArgName("servers")->Arg(1)->Arg(5)->Iterations(20)->Repetitions(1)->UseRealTime();

}  // namespace
}  // namespace bench
