// Semaphores and readers with many holders and waiters, on one event loop.
#include <deque>
#include <limits>
#include <redlease/async.hpp>
#include <thread>

#include "event_loop.hpp"
#include "harness.hpp"

namespace bench {
namespace {

using SharedGuard = redlease::Async<redlease::Guard>;

// Tasks that wait for one target, and hold it for a fixed time.
class Crowd {
 public:
  Crowd(const RedisServer& server, redlease::Target<redlease::Guard> target, Millis hold)
      : client_(server.unix_url()), target_(std::move(target)), hold_(hold) {}

  // Keeps up to `at_once` tasks going until `total` have ended, or until the deadline.
  void run(std::int64_t at_once, std::int64_t total, redlease::Deadline until = redlease::Deadline::max()) {
    for (; ended() < total && redlease::LeaseClock::now() < until; loop_.run_for(1ms)) {
      for (; !holding_.empty() && holding_.front().until <= redlease::LeaseClock::now(); holding_.pop_front())
        tally.add(holding_.front().guard.held());
      for (; started_ < std::min(total, ended() + at_once); ++started_) start();
    }
  }
  std::size_t holders() const { return holding_.size(); }

  Tally tally;

 private:
  struct Holding {
    SharedGuard guard;
    redlease::Deadline until;
  };

  std::int64_t ended() const { return tally.succeeded + tally.failed; }
  void start() {
    leases_.try_acquire(target_, {.wait = 1min}, [this](redlease::BasicAcquireResult<SharedGuard> result) {
      if (!result) return tally.add(false);
      holding_.push_back({*std::move(result), redlease::deadline_in(hold_)});
    });
  }

  const Client client_;
  const redlease::Target<redlease::Guard> target_;
  const Millis hold_;
  EventLoop loop_;
  std::deque<Holding> holding_;  // all hold equally long, so the first ends first
  std::int64_t started_{0};
  const redlease::AsyncClient leases_{client_, loop_.post()};
};

constexpr std::int64_t endless = std::numeric_limits<std::int64_t>::max() / 2;

void shares_tasks(State& state) {
  const RedisServer server;
  Crowd crowd(server, redlease::semaphore("bench:tasks", {.limit = 200}), 50ms);
  while (state.KeepRunning()) crowd.run(state.range(0), 10'000);
  state.counters["failed"] = static_cast<double>(crowd.tally.failed);
}
BENCHMARK(shares_tasks)
    ->ArgName("at_once")
    ->Arg(300)
    ->Arg(10'000)
    ->Iterations(1)
    ->Unit(benchmark::kSecond)
    ->UseRealTime();

void shares_readers(State& state) {
  const RedisServer server;
  Crowd crowd(server, redlease::shared_lease("bench:readers"), 20ms);
  while (state.KeepRunning()) crowd.run(state.range(0), endless, redlease::deadline_in(1s));
  state.SetItemsProcessed(crowd.tally.succeeded);
  state.counters["failed"] = static_cast<double>(crowd.tally.failed);
}
BENCHMARK(shares_readers)->ArgName("readers")->Arg(50)->Arg(300)->Iterations(2)->UseRealTime();

// The append-only file gets the same bytes as a replica.
void shares_idle(State& state) {
  constexpr std::int64_t readers = 2'000, waiters = 1'000;
  const RedisServer server({"appendonly yes"});
  Connection control(server.socket_path());
  Crowd holding(server, redlease::shared_lease("bench:idle"), 1h), waiting(server, "bench:idle", 0ms);
  holding.run(readers, readers, redlease::deadline_in(1s));
  state.counters["holders"] = static_cast<double>(holding.holders());

  const Client client(server.unix_url());
  redlease::Lease share = client.acquire(redlease::Target<redlease::Lease>(redlease::shared_lease("bench:idle")));
  const double bytes_before = control.info("aof_current_size:");
  for (int i = 0; i < 100; ++i) require(share.renew() == redlease::RenewOutcome::renewed, "a renewal failed");
  state.counters["renewal_bytes"] = (control.info("aof_current_size:") - bytes_before) / 100;

  waiting.run(waiters, waiters, redlease::deadline_in(1s));
  const double cpu_before = cpu_seconds(control);
  while (state.KeepRunning()) waiting.run(waiters, waiters, redlease::deadline_in(10s));
  state.counters["server_cpu"] = (cpu_seconds(control) - cpu_before) / 10;
  state.counters["failed"] = static_cast<double>(holding.tally.failed + waiting.tally.failed);
}
BENCHMARK(shares_idle)->Iterations(1)->Repetitions(1);

// Times the one request that finds a sweep due, and so reads all shares. The server does nothing else meanwhile.
void shares_sweep(State& state) {
  const RedisServer server;
  const Client client(server.unix_url());
  const redlease::Target<redlease::Lease> permit(redlease::semaphore("bench:sweep", {.limit = 1'000'000}));
  const redlease::LeaseOptions lasting{.ttl = 1h, .op_timeout = 1min};
  for (std::int64_t holder = 0; holder < state.range(0); ++holder) client.acquire(permit, lasting).abandon();

  // The sweep is due after a share has expired, and 1 ms later for each 16 holders.
  client.acquire(permit, {.ttl = 1s}).abandon();
  std::this_thread::sleep_for(1'100ms + Millis(state.range(0) / 16));
  while (state.KeepRunning()) client.acquire(permit, lasting).abandon();
}
BENCHMARK(shares_sweep)
    ->ArgName("holders")
    ->RangeMultiplier(10)
    ->Range(1'000, 100'000)
    ->Iterations(1)
    ->Repetitions(1)
    ->Unit(benchmark::kMillisecond)
    ->UseRealTime();

}  // namespace
}  // namespace bench
