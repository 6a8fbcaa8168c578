// What many leases cost: CPU time and client memory while they are held, and server memory after their release.
#include <algorithm>
#include <array>

#include "harness.hpp"

namespace bench {
namespace {

constexpr std::size_t held_leases = 100'000;
constexpr Millis renewal_period = 10s;  // a third of the default ttl

void report_cpu_per_renewal(State& state, double renewals, double server_seconds) {
  state.counters["cpu_per_renewal"] = {renewals, benchmark::Counter::kIsRate | benchmark::Counter::kInvert};
  state.counters["server_cpu_per_renewal"] = server_seconds / renewals;
}

void renewal_redlease(State& state) {
  const RedisServer server;
  Connection control(server.socket_path());
  Client client(server.unix_url());
  const double bytes_before = allocated_bytes();
  std::vector<redlease::LeaseGuard> guards;
  guards.reserve(held_leases);
  for (std::size_t i = 0; i < held_leases; ++i) guards.emplace_back(client, key_name(i));
  std::this_thread::sleep_for(renewal_period);
  control.call({"CONFIG", "RESETSTAT"});
  const double server_before = cpu_seconds(control);
  while (state.KeepRunning()) std::this_thread::sleep_for(renewal_period);
  report_cpu_per_renewal(state, control.info("cmdstat_evalsha:calls="), cpu_seconds(control) - server_before);
  state.counters["bytes_per_lease"] = (allocated_bytes() - bytes_before) / held_leases;
  state.counters["failed"] =
      static_cast<double>(std::count_if(guards.begin(), guards.end(), [](const auto& guard) { return !guard.held(); }));
}
BENCHMARK(renewal_redlease)->Iterations(1)->Repetitions(3)->MeasureProcessCPUTime();

// The same pace in 20 bursts. Like the library, it encodes each request when it is due.
void renewal_pipelined(State& state) {
  constexpr std::size_t batch = 500, bursts = 20;
  const RedisServer server;
  Connection connection(server.socket_path());
  const std::string digest = load_compare_and(connection, "'pexpire',KEYS[1],ARGV[2]");
  std::vector<std::string> keys;
  for (std::size_t i = 0; i < held_leases; ++i) {
    connection.append(encode({"SET", keys.emplace_back(key_name(i)), plain_token, "PX", "600000"}));
  }
  for (std::size_t i = 0; i < held_leases; ++i) connection.receive();
  const double server_before = cpu_seconds(connection);
  while (state.KeepRunning()) {
    for (std::size_t first = 0; first < held_leases; first += batch) {
      if (first % (held_leases / bursts) == 0) std::this_thread::sleep_for(renewal_period / bursts);
      for (const std::string& key : std::span(keys).subspan(first, batch)) {
        std::array arguments{"EVALSHA", digest.c_str(), "1", key.c_str(), plain_token.c_str(), "30000"};
        connection.check(redisAppendCommandArgv(connection.context(), arguments.size(), arguments.data(), nullptr));
      }
      for (std::size_t i = 0; i < batch; ++i) require(connection.receive()->integer == 1, "a renewal was refused");
    }
  }
  report_cpu_per_renewal(state, held_leases, cpu_seconds(connection) - server_before);
}
BENCHMARK(renewal_pipelined)->Iterations(1)->Repetitions(3)->MeasureProcessCPUTime();

// What a released name leaves on the server, and for how long: ClientOptions::fence_retention as the server applies it.
void server_memory(State& state) {
  constexpr double names_per_second = 100;
  const RedisServer server;
  Connection control(server.socket_path());
  Client client(server.unix_url());
  int names = 0;
  const auto use_new_name = [&] { run_cycle(client, fmt::format("order:{:036}", names++)); };  // as long as a UUID
  use_new_name();
  require(control.call({"DBSIZE"})->integer == 1, "a released name should leave one key");
  const double retention = static_cast<double>(control.call({"TTL", control.call({"RANDOMKEY"})->str})->integer);
  require(retention > 0, "a released name leaves a key that never expires");

  const double before = control.info("used_memory:");
  while (state.KeepRunning()) use_new_name();
  const double bytes = (control.info("used_memory:") - before) / static_cast<double>(state.iterations());
  state.counters["bytes_per_name"] = bytes;
  state.counters["retention"] = retention;
  state.counters["steady_bytes"] = bytes * names_per_second * retention;
}
BENCHMARK(server_memory)->Iterations(60'000)->Repetitions(1);

}  // namespace
}  // namespace bench
