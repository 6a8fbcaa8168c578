#pragma once
// What the benchmarks share. Each starts its own servers. report.py turns their counters into the tables of the docs.
#include <benchmark/benchmark.h>
#include <malloc.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <redlease/redlease.hpp>
#include <redlease/testing/fault_proxy.hpp>
#include <redlease/testing/redis_server.hpp>
#include <span>
#include <thread>
#include <vector>

#include "baseline.hpp"

namespace bench {

using namespace std::chrono_literals;
using benchmark::State;
using redlease::Client;
using redlease::LeaseKey;
using redlease::Millis;
using redlease::RedisServer;

inline std::string key_name(std::size_t index) { return fmt::format("bench:{:06}", index); }

inline std::string url_of(std::span<const RedisServer> servers) {
  if (servers.size() == 1) return servers[0].unix_url();
  std::string url;
  for (const RedisServer& server : servers) url += (url.empty() ? "quorum:" : ",") + server.unix_url();
  return url;
}

[[nodiscard]] inline bool try_cycle(Client& client, const LeaseKey& key, bool fenced = true) {
  auto lease = client.try_acquire<redlease::Lease>(key, {.fenced = fenced}).lease();
  return lease && lease->release() == redlease::ReleaseOutcome::released;
}

inline void run_cycle(Client& client, const LeaseKey& key, bool fenced = true) {
  require(try_cycle(client, key, fenced), "acquire or release of a free name failed");
}

inline constexpr std::size_t few_callers = 16, many_callers = 256;

// A server behind a proxy that adds 1 ms to each round trip.
struct DelayedServer {
  DelayedServer() {
    redlease::Faults faults;
    faults.up.delay = 1ms;
    proxy.on_new(faults);
  }
  RedisServer server;
  redlease::FaultProxy proxy{server.url()};
};

inline double cpu_seconds(Connection& server) { return server.info("used_cpu_sys:") + server.info("used_cpu_user:"); }

// Reports how many cycles the server has served for each second of its CPU time. Every library ends one with DEL.
inline void report_server_rate(State& state, const RedisServer& server) {
  Connection control(server.socket_path());
  state.counters["per_server_core"] = control.info("cmdstat_del:calls=") / cpu_seconds(control);
}

// Not the resident size, which would hide the reuse of what earlier benchmarks have freed.
inline double allocated_bytes() {
  const auto heap = ::mallinfo2();
  return static_cast<double>(heap.uordblks + heap.hblkhd);
}

inline double in_seconds(std::chrono::duration<double> time) { return time.count(); }

using Durations = std::vector<std::chrono::duration<double>>;

// In seconds.
inline double percentile(Durations samples, std::size_t percent) {
  std::sort(samples.begin(), samples.end());
  return samples.at(samples.size() * percent / 100).count();
}

struct Tally {
  std::atomic<std::int64_t> succeeded{}, failed{};
  void add(bool success) { ++(success ? succeeded : failed); }
};

// Threads that repeat `operation(thread index, stop)` until this is destroyed. Google Benchmark's own threads each run
// a fixed count, so the load would fall as the first ones finish.
class Workers {
 public:
  Workers(std::size_t count, const std::function<bool(std::size_t, std::stop_token)>& operation) {
    for (std::size_t i = 0; i < count; ++i) {
      threads_.emplace_back([this, operation, i](std::stop_token stop) {
        started_.wait(false);
        while (!stop.stop_requested()) tally_.add(operation(i, stop));
      });
    }
    started_ = true;
    started_.notify_all();
  }
  ~Workers() {
    for (std::jthread& thread : threads_) thread.request_stop();
  }
  const Tally& tally() const { return tally_; }

 private:
  Tally tally_;
  std::atomic<bool> started_{};
  std::vector<std::jthread> threads_;
};

inline constexpr Millis default_warm_up = 400ms;

// Reports the rate of work that runs in the background. An iteration is one second of it.
inline void measure_rate(State& state, const Tally& tally, Millis warm_up = default_warm_up) {
  std::this_thread::sleep_for(warm_up);
  const std::int64_t before = tally.succeeded;
  while (state.KeepRunning()) std::this_thread::sleep_for(1s);
  state.SetItemsProcessed(tally.succeeded - before);
  state.counters["failed"] = static_cast<double>(tally.failed);
}

}  // namespace bench
