// A service that has each of the troubles which docs/alerts.yml looks for, for with_prometheus.py. For each line on its
// standard input, it works for one round and then prints its metrics, followed by an empty line.
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <deque>
#include <iostream>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "redlease/redlease.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

using namespace std::chrono_literals;
using namespace redlease;

namespace {

const char* const no_server = "redis://127.0.0.1:1";
const LeaseOptions patient{.ttl = 10min, .op_timeout = 1min};
const LeaseOptions briefly{.ttl = 10min, .wait = 100ms, .op_timeout = 1min};

// The clock_gettime() at the end of this file adds this to the library's clock, as if the machine had been suspended.
std::atomic<time_t> skipped_seconds{0};

// Prometheus would have to watch a lease or a wait for five minutes. This observer claims that they began earlier.
class Backdater : public Observer {
 public:
  explicit Backdater(std::shared_ptr<Observer> target) : target_(std::move(target)) {}

  void on_event(const Event& event) noexcept override {
    Event earlier = event;
    if (earlier.since) *earlier.since -= 301s;
    target_->on_event(earlier);
  }

 private:
  const std::shared_ptr<Observer> target_;
};

// Two scheduled tasks make two calls each, an hour apart. "import" cannot reach its server, and "export" waits in vain.
// Call this before there are guards, since they would be lost in that hour.
void call_hourly(const std::string& url, const std::shared_ptr<Metrics>& metrics) {
  for (int call = 0; call < 2; ++call) {
    skipped_seconds += 3600;
    (void)Client(no_server, {.observer = metrics}).try_acquire<Lease>("import:1");
    (void)Client(url, {.observer = metrics}).try_acquire<Lease>("export:1", briefly);
  }
}

void lose_by_break(const Client& client) {
  const LeaseGuard guard = client.acquire("order:42", patient);
  (void)client.break_lease("order:42");
}

void lose_by_deadline(const Client& client) {
  const auto guard = client.try_acquire("report:monthly", {.ttl = 300ms, .renew = false});
  if (guard) std::this_thread::sleep_for(400ms);
}

void ignore_the_stop_request(const Client& client) {
  const LeaseGuard guard =
      client.acquire("archive:1", {.ttl = 3s, .wait = 1min, .progress_timeout = 100ms, .stop_before = 1s});
  while (guard.held()) std::this_thread::sleep_for(10ms);
}

// With such a short ttl, every renewal comes less than half a second before the deadline.
void renew_late(const Client& client) {
  auto lease = client.try_acquire<Lease>("leader:web", {.ttl = 450ms});
  if (lease) (void)lease->renew();
}

void get_no_reply(const Client& client, FaultProxy& proxy) {
  // This connects, and reads the server's clock. With an outdated reading, the second call would only ask for the time.
  (void)client.try_acquire("payment:6", patient);
  proxy.withhold_replies();
  (void)client.try_acquire("payment:7", {.op_timeout = 100ms});
  proxy.heal();
}

// Serves 500 accounts in turn. If one of them hangs, its callers are too few for the alert on waits that time out.
void serve_accounts(const std::stop_token& stop, const Client& client) {
  for (int i = 0; !stop.stop_requested(); ++i) {
    (void)client.try_acquire("account:" + std::to_string(i % 500), briefly);
    std::this_thread::sleep_for(5ms);
  }
}

std::jthread start_waiter(const Client& client, const char* name, LeaseOptions options) {
  options.wait = forever;
  return std::jthread([=](const std::stop_token& stop) { (void)client.try_acquire(name, options, stop); });
}

void lead_well(const LeaseGuard& lease) {
  while (!lease.stop_token().stop_requested()) {
    lease.report_progress();
    std::this_thread::sleep_for(10ms);
  }
}

// Unlike a real hang, this ends with the term. So there is another try if the test's pause has ended a term first.
void hang(const LeaseGuard& lease) {
  while (!lease.stop_token().stop_requested()) std::this_thread::sleep_for(10ms);
}

// The work ends when stop_before asks it to, and the lease is released long before it would be lost.
void stop_in_time(const Client& client, const char* name, LeaseOptions options, void (*work)(const LeaseGuard&)) {
  options.ttl = 10min;
  options.max_hold = 61s;
  options.stop_before = 60s;
  work(client.acquire(name, options));
}

std::jthread start_replica(const Client& client, const char* name, const LeaseOptions& options,
                           void (*work)(const LeaseGuard&)) {
  return std::jthread([=](const std::stop_token& stop) { run_as_leader(client, name, options, stop, work); });
}

// The group "invoice", which no alert may name, although its leases and waits seem to be more than five minutes old.
class HealthyGroup {
 public:
  explicit HealthyGroup(const Client& backdated) : client_(backdated) {
    for (int i = 0; i < 3; ++i) add_replica();
    stop_in_time(client_, "invoice:3", {.progress_timeout = 1min, .long_lived = true}, lead_well);  // takes its turn
  }

  void run_round() {
    (void)client_.try_acquire("invoice:1", patient);
    (void)client_.try_acquire("invoice:1", long_lived(briefly));
    (void)run_once(client_, "invoice:1", {.period = 1h}, briefly, [] {});
    // This is one step of a rolling restart.
    replicas_.pop_front();
    add_replica();
  }

 private:
  static LeaseOptions long_lived(LeaseOptions options) {
    options.long_lived = true;
    return options;
  }

  void add_replica() {
    const LeaseOptions options{.ttl = 10min, .op_timeout = 1min, .progress_timeout = 1min};
    replicas_.push_back(start_replica(client_, "invoice:2", options, lead_well));
  }

  const Client client_;
  // A leader and a standby that are written by hand, and others that use run_as_leader.
  const LeaseGuard leader_{client_.acquire("invoice:1", long_lived(patient))};
  const std::jthread standby_{start_waiter(client_, "invoice:1", long_lived(patient))};
  std::deque<std::jthread> replicas_;
};

}  // namespace

int main() {
  const auto metrics = std::make_shared<Metrics>([](std::string_view name) { return name.substr(0, name.rfind(':')); });
  // This server may evict, and it denies the channels by which waiters are woken.
  const RedisServer server(
      {"maxmemory 100mb", "maxmemory-policy volatile-lru", "user default on nopass ~* +@all -@pubsub"});
  const Client elsewhere(server.url());
  const auto export_holder = elsewhere.acquire<Lease>("export:1", {.ttl = 3h, .op_timeout = 1min});
  call_hourly(server.url(), metrics);
  FaultProxy proxy(server.url());
  const Client client(server.url(), {.observer = metrics});
  const Client backdated(server.url(), {.observer = std::make_shared<Backdater>(metrics)});
  const Client behind_proxy(proxy.url(), {.observer = metrics});
  const Client without_server(no_server, {.observer = metrics});

  // These three happen only once, before the first scrape. So Prometheus never sees their counters at 0.
  lose_by_break(client);
  ignore_the_stop_request(client);
  stop_in_time(client, "cleanup:1", {.progress_timeout = 100ms}, hang);
  // All these holders hang. They differ in their options, and in what the other callers do.
  const LeaseGuard cart = client.acquire("cart:1", patient);
  const LeaseGuard upload = client.acquire("upload:1", patient);
  const std::jthread stuck_waiter = start_waiter(backdated, "upload:1", patient);
  const LeaseGuard account = backdated.acquire("account:0", patient);
  const std::jthread bank(serve_accounts, client);
  const LeaseGuard sweep = backdated.acquire("sweep:1", patient);
  const LeaseGuard backup = client.acquire("backup:1", {.ttl = 10min, .op_timeout = 1min, .max_hold = 3s});
  const std::jthread leader = start_replica(client, "scheduler:1", {.ttl = 3s, .progress_timeout = 100ms}, hang);
  HealthyGroup healthy(backdated);

  std::string line;
  for (int round = 1; std::getline(std::cin, line); ++round) {
    // The rules only consider processes that Prometheus has seen call. It first scrapes after round 1.
    if (round == 2) {
      (void)without_server.try_acquire("import:1");
      (void)client.try_acquire("export:1", briefly);
    }
    (void)client.try_acquire("cart:1", briefly);
    (void)client.try_acquire("sweep:1", patient);  // skips its work, since the lease is busy
    healthy.run_round();
    (void)without_server.try_acquire("stock:3");
    lose_by_deadline(client);
    renew_late(client);
    get_no_reply(behind_proxy, proxy);
    std::cout << metrics->to_prometheus() << std::endl;
  }
}

extern "C" __attribute__((visibility("default"))) int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const auto result = static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
  if (clock == CLOCK_BOOTTIME) time->tv_sec += skipped_seconds;
  return result;
}
