// The asynchronous front, used by one thread.
#include <filesystem>
#include <fstream>
#include <redlease/async.hpp>

#include "event_loop.hpp"
#include "harness.hpp"

namespace bench {
namespace {

using redlease::AsyncClient;
using redlease::AsyncResult;

void repeat_cycle(const AsyncClient& leases, const LeaseKey& key, bool fenced, Tally& tally) {
  leases.try_acquire(key, {.fenced = fenced}, [&, fenced](AsyncResult result) {
    auto guard = std::move(result).lease();
    if (!guard) return tally.add(false);
    leases.release(*std::move(guard), [&, fenced](redlease::ReleaseOutcome outcome) {
      tally.add(outcome == redlease::ReleaseOutcome::released);
      repeat_cycle(leases, key, fenced, tally);
    });
  });
}

void delayed_async(State& state) {
  const DelayedServer delayed;
  Client client(delayed.proxy.url());
  EventLoop loop;
  const AsyncClient leases(client, loop.post());
  std::vector<LeaseKey> keys;
  for (std::size_t i = 0; i < many_callers; ++i) keys.emplace_back(key_name(i));
  Tally tally;
  const std::jthread thread([&](std::stop_token stop) {
    for (const LeaseKey& key : keys) repeat_cycle(leases, key, state.range(0) != 0, tally);
    loop.run_until(stop);
  });
  measure_rate(state, tally);
}
BENCHMARK(delayed_async)->ArgName("fenced")->DenseRange(0, 1)->Iterations(2)->UseRealTime();

// Waits for up to 100 held names. The time is that from cancelling all until they have completed and the queues are
// empty.
void async_waits(State& state) {
  const auto waits = static_cast<std::size_t>(state.range(0));
  const RedisServer server;
  Connection control(server.socket_path());
  Client client(server.unix_url());
  std::vector<redlease::Lease> held;
  for (std::size_t i = 0; i < 100; ++i)
    held.push_back(client.try_acquire<redlease::Lease>(key_name(i), {.ttl = 10min}).lease().value());
  EventLoop loop;
  const AsyncClient leases(client, loop.post());
  const auto await_queued = [&](std::size_t expected) {
    for (const auto end = redlease::deadline_in(30s);; loop.run_for(20ms)) {
      const Reply queued = control.call({"EVAL",
                                         "local n = 0 for _, key in ipairs(redis.call('KEYS', '*lease:queue')) do n = "
                                         "n + redis.call('ZCARD', key) end return n",
                                         "0"});
      if (std::cmp_equal(queued->integer, expected)) return;
      require(redlease::LeaseClock::now() < end, "the queues do not reach their size");
    }
  };

  const double bytes_before = allocated_bytes();
  std::stop_source stop;
  Tally cancelled;
  for (std::size_t i = 0; i < waits; ++i) {
    leases.try_acquire(held[i % held.size()].key(), {.wait = 1min}, stop.get_token(), [&](const AsyncResult& result) {
      cancelled.add(result.error().code == redlease::Errc::cancelled);
    });
  }
  await_queued(waits);
  loop.run_for(2500ms);  // until idle threads have ended
  state.counters["bytes_per_wait"] = (allocated_bytes() - bytes_before) / static_cast<double>(waits);
  state.counters["connections"] = control.info("connected_clients:") - 1;
  double threads = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::ifstream(task.path() / "comm") >> name;
    if (name.starts_with("redlease-")) ++threads;
  }
  state.counters["library_threads"] = threads;
  while (state.KeepRunning()) {
    stop.request_stop();
    while (std::cmp_less(cancelled.succeeded + cancelled.failed, waits)) loop.run_for(1ms);
    await_queued(0);
  }
  state.counters["failed"] = static_cast<double>(cancelled.failed);
}
BENCHMARK(async_waits)->Arg(1)->Arg(10'000)->Iterations(1)->Repetitions(1)->Unit(benchmark::kSecond)->UseRealTime();

}  // namespace
}  // namespace bench
