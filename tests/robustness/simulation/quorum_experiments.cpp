// Experiments on how a lease ends at a quorum. Each has its own Clients, so that it can tell their connections apart.
#include <algorithm>

#include "experiment.hpp"
#include "fault.hpp"

namespace redlease::sim {

// A minority of the servers is down, and another server is slower than the rest. A break must still reach the holder
// with its next renewal, or with its release.
void loss_while_minority_is_down(const Experiment& experiment) {
  const std::vector<Node*> servers = experiment.servers();
  const std::span<Node* const> down(servers.data(), servers.size() / 2);
  Host& slow = servers.back()->host();
  ++summary().faults;
  record_milestone("a minority of the servers is down");
  for (Node* const node : down) node->kill();
  slow.latency += 5ms;

  const Client client = experiment.new_client(10min);
  for (const bool releases : {false, true}) {
    const std::string key = experiment.new_name(experiment.shard);
    bool is_told = false;
    LeaseOptions options{.on_lost = [&](LossCause) { is_told = true; }};
    if (!releases) options.renew_interval = millis_between(10ms, 100ms);
    LeaseGuard guard(client, key, options);
    sleep_for(1s);
    (void)client.break_lease(key);
    if (releases) {
      (void)guard.release();
    } else {
      sleep_for(250ms);
    }
    if (!is_told) report_violation("loss", key, "was broken, but its holder is not told");
  }

  slow.latency -= 5ms;
  for (Node* const node : down) node->restart(Node::Data::kept);
  sleep_for(2s);
}

// A release overtakes its guard's renewals, and a former holder releases too before they arrive. The servers then no
// longer know that the guard's token is revoked, but the lease must stay free.
void renewals_arrive_after_release(const Experiment& experiment) {
  const std::string key = experiment.new_name(experiment.shard);
  const Client client = experiment.new_client(10min);
  auto former = client.acquire<Lease>(key);
  (void)former.renew();
  (void)client.break_lease(key);
  sleep_for(100ms);
  const auto for_calls = connections(experiment.process.host);

  LeaseGuard guard(client, key, {.renew_interval = millis_between(10ms, 100ms)});
  sleep_for(between(200ms, 1s));
  ++summary().faults;
  record_milestone("the renewals stall");
  for (const auto& socket : connections(experiment.process.host)) {
    if (std::ranges::find(for_calls, socket) == for_calls.end()) socket->stall(400ms);
  }
  sleep_for(150ms);
  (void)guard.release();
  (void)former.release();
  sleep_for(350ms);
  const AcquireResult next = client.try_acquire(key);
  if (!next) report_violation("release", key, "has come back after its release");
}

}  // namespace redlease::sim
