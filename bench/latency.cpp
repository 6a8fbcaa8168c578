// One caller acquires and releases a free name, at one server and at a quorum.
#include <poll.h>
#include <sched.h>

#include <array>
#include <map>

#include "harness.hpp"
#include "recording.hpp"

namespace bench {
namespace {

constexpr std::size_t cycles_per_round = 200;

// Pins this thread, and the threads and servers that it starts. Otherwise the time depends on where they happen to run.
class PinToOneCore {
 public:
  PinToOneCore() {
    cpu_set_t one{};
    CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &one);
    require(::sched_getaffinity(0, sizeof previous_, &previous_) == 0 && ::sched_setaffinity(0, sizeof one, &one) == 0,
            "cannot pin the benchmark to a core");
  }
  ~PinToOneCore() { ::sched_setaffinity(0, sizeof previous_, &previous_); }

 private:
  cpu_set_t previous_{};
};

// Reports each candidate's median in seconds; Google Benchmark has only the mean of its iterations. The candidates take
// turns, since the machine's speed drifts by more than they differ.
void measure_medians(State& state, const std::map<std::string, std::function<void(std::size_t)>>& candidates) {
  std::map<std::string, Durations> samples;
  while (state.KeepRunning()) {
    for (const auto& [name, cycle] : candidates) {
      auto& times = samples[name];
      for (std::size_t i = 0; i < cycles_per_round; ++i) {
        const auto start = std::chrono::steady_clock::now();
        cycle(i);
        times.emplace_back(std::chrono::steady_clock::now() - start);
      }
    }
  }
  for (const auto& [name, times] : samples) state.counters[name] = percentile(times, 50);
}

void lone_cycle(State& state) {
  const PinToOneCore pin;
  const RedisServer server;
  Client client(server.unix_url());
  Connection connection(server.socket_path());
  const LeaseKey key(key_name(0));
  const auto library = [&](std::size_t) { run_cycle(client, key); };
  const auto recorded = record_cycles(server, cycles_per_round, library);
  const Cycle plain = plain_lock(connection, key_name(1));
  measure_medians(state, {{"redlease", library},
                          {"no fence", [&](std::size_t) { run_cycle(client, key, false); }},
                          {"guard", [&](std::size_t) { const redlease::LeaseGuard guard(client, key); }},
                          {"replay", [&](std::size_t i) { replay(connection, recorded[i]); }},
                          {"plain lock", [&](std::size_t) { replay(connection, plain); }}});
}
BENCHMARK(lone_cycle)->Iterations(20);

// What a guard around a request adds to its caller's time, if the server is 1 ms away. Each cycle has a new name.
void lone_delayed_cycle(State& state) {
  const DelayedServer delayed;
  const Client client(delayed.proxy.url());
  Connection connection(delayed.proxy.port());
  const Cycle plain = plain_lock(connection, "bench:plain");
  std::size_t names = 0;
  measure_medians(state, {{"guard", [&](std::size_t) { const redlease::LeaseGuard guard(client, key_name(names++)); }},
                          {"plain lock", [&](std::size_t) { replay(connection, plain); }}});
}
BENCHMARK(lone_delayed_cycle)->Iterations(3);

// A guard of 100 free names beside a guard of one, if the server is 1 ms away.
void several_names(State& state) {
  const DelayedServer delayed;
  const Client client(delayed.proxy.url());
  std::vector<LeaseKey> names;
  for (std::size_t i = 0; i < 100; ++i) names.emplace_back(key_name(i));
  measure_medians(state, {{"one name", [&](std::size_t) { const redlease::LeaseGuard guard(client, names.front()); }},
                          {"100 names", [&](std::size_t) { const redlease::MultiLeaseGuard guard(client, names); }}});
}
BENCHMARK(several_names)->Iterations(1);

// Writes each request to all servers, and reads until `majority` have replied to it.
class QuorumReplay {
 public:
  QuorumReplay(std::span<const RedisServer> servers, std::size_t majority)
      : majority_(majority), pending_(servers.size()) {
    for (const RedisServer& server : servers) {
      sockets_.push_back({connections_.emplace_back(server.socket_path()).context()->fd, POLLIN, 0});
    }
  }

  void run(const Cycle& cycle) {
    for (const std::string& request : cycle) {
      broadcast(request);
      await_majority(&request == &cycle.back());
    }
  }

 private:
  void broadcast(const std::string& request) {
    for (Connection& connection : connections_) connection.send(request);
    for (int& count : pending_) ++count;
  }

  void await_majority(bool is_release) {
    for (std::size_t replied = 0; replied < majority_;) {
      require(::poll(sockets_.data(), sockets_.size(), -1) > 0, "poll failed");
      for (std::size_t i = 0; i < sockets_.size(); ++i) {
        if (sockets_[i].revents == 0) continue;
        connections_[i].check(redisBufferRead(connections_[i].context()));
        while (const Reply reply = connections_[i].receive_buffered()) {
          if (--pending_[i] > 0) continue;
          if (is_release) require_released(reply);
          ++replied;
        }
      }
    }
  }

  const std::size_t majority_;
  std::vector<int> pending_;
  std::vector<Connection> connections_;
  std::vector<pollfd> sockets_;
};

void quorum_cycle(State& state) {
  const PinToOneCore pin;
  std::array<RedisServer, 5> servers;
  Client client(url_of(servers), {.quarantine = 0ms});
  // Two names, since a slow server may still have one candidate's lease when the other's turn begins.
  const LeaseKey key(key_name(0)), replay_key(key_name(1));
  double failed = 0;
  const auto library = [&](std::size_t) { failed += try_cycle(client, key) ? 0 : 1; };
  const auto warm_up = [&](Millis length) {
    for (const auto end = std::chrono::steady_clock::now() + length; std::chrono::steady_clock::now() < end;)
      library(0);
  };
  warm_up(200ms);
  const auto stopped = static_cast<std::size_t>(state.range(0));
  for (RedisServer& server : std::span(servers).first(stopped)) server.pause();
  if (stopped > 0) warm_up(1500ms);  // until requests to them have timed out

  const auto recorded = record_cycles(servers.back(), cycles_per_round, [&](std::size_t) {
    run_cycle(client, replay_key);
    std::this_thread::sleep_for(500us);  // the library may skip a server that lags
  });
  QuorumReplay running{std::span(servers).subspan(stopped), servers.size() / 2 + 1};
  measure_medians(state, {{"redlease", library}, {"replay", [&](std::size_t i) { running.run(recorded[i]); }}});
  state.counters["failed"] = failed;
  for (RedisServer& server : servers) server.resume();  // or ~Client waits for them
}
BENCHMARK(quorum_cycle)->ArgName("stopped")->DenseRange(0, 2)->Iterations(10);

}  // namespace
}  // namespace bench
