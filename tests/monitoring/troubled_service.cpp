// A service that has each of the troubles which docs/alerts.yml looks for, for with_prometheus.py. For each line on its
// standard input, it works for one round and then prints its metrics, followed by an empty line.
#include <chrono>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "redlease/redlease.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

using namespace std::chrono_literals;
using namespace redlease;

namespace {

const LeaseOptions patient{.ttl = 10min, .op_timeout = 1min};

void lose_by_break(const Client& client) {
  const LeaseGuard guard = client.acquire("order:42", patient);
  (void)client.break_lease("order:42");
}

void lose_by_deadline(const Client& client) {
  const auto guard = client.try_acquire("report:monthly", {.ttl = 300ms, .renew = false});
  if (guard) std::this_thread::sleep_for(400ms);
}

// With such a short ttl, every renewal comes less than half a second before the deadline.
void renew_late(const Client& client) {
  auto lease = client.try_acquire<Lease>("leader:web", {.ttl = 450ms});
  if (lease) lease->renew();
}

void get_no_reply(const Client& client, FaultProxy& proxy) {
  (void)client.inspect("payment:7");  // connects
  proxy.withhold_replies();
  (void)client.try_acquire("payment:7", {.op_timeout = 100ms});
  proxy.heal();
}

// Prometheus would have to watch a real wait for five minutes, so this one claims to have begun earlier.
void wait_for_long(Observer& observer) {
  observer.on_event({.kind = Event::Kind::wait_started, .key = "import:1", .since = LeaseClock::now() - 301s});
}

}  // namespace

int main() {
  const auto metrics = std::make_shared<Metrics>([](std::string_view name) { return name.substr(0, name.rfind(':')); });
  // This server may evict, and it denies the channels by which waiters are woken.
  const RedisServer server(
      {"maxmemory 100mb", "maxmemory-policy volatile-lru", "user default on nopass ~* +@all -@pubsub"});
  FaultProxy proxy(server.url());
  const Client client(server.url(), {.observer = metrics});
  const Client behind_proxy(proxy.url(), {.observer = metrics});
  const Client without_server("redis://127.0.0.1:1", {.observer = metrics});

  // This happens only once, before the first scrape. So Prometheus never sees that counter at 0.
  lose_by_break(client);
  wait_for_long(*metrics);
  const LeaseGuard hanging = client.acquire("cart:1", patient);
  // The group "invoice" is healthy, and no alert may name it. It has a holder, a standby and a job that is skipped.
  const LeaseGuard invoice = client.acquire("invoice:1", patient);
  const std::jthread standby([&](const std::stop_token& stop) {
    run_as_leader(client, "invoice:1", patient, stop, [](const LeaseGuard&) {});
  });

  for (std::string line; std::getline(std::cin, line);) {
    const LeaseOptions briefly{.ttl = 10min, .wait = 100ms, .op_timeout = 1min};
    (void)client.try_acquire("cart:1", briefly);
    (void)client.try_acquire("invoice:1", patient);
    (void)run_once(client, "invoice:1", {.period = 1h}, briefly, [] {});
    (void)without_server.try_acquire("stock:3");
    lose_by_deadline(client);
    renew_late(client);
    get_no_reply(behind_proxy, proxy);
    std::cout << metrics->to_prometheus() << std::endl;
  }
}
