// Experiments in which one server or one connection has a problem. They check that leases which do not depend on it are
// unaffected, and that clients recover.
#include <atomic>

#include "experiment.hpp"
#include "fault.hpp"
#include "framework/clients/event_loop.hpp"
#include "redlease/share_guard.hpp"

namespace redlease::sim {
namespace {

void expect_released(const Experiment& experiment, const std::string& key) {
  const auto has_key = [&](Node* node) { return node->redis().find(key) != nullptr; };
  const std::vector<Node*> servers = experiment.servers();
  if (2 * std::ranges::count_if(servers, has_key) > std::ssize(servers))
    report_violation("release", key, "is still held at a server that answers");
}

// Acquires guards on two shards, makes one shard hang, and destroys all guards. Checks that the leases on the healthy
// shard are released within `delay`. If there is only one shard, nothing hangs. `acquire` returns a guard for a name.
void end_guards_together(const Experiment& experiment, std::size_t max_at_healthy_node, std::size_t max_at_hung_node,
                         Duration delay, auto acquire) {
  Deployment& servers = experiment.world.servers;
  const std::size_t hung_shard = (experiment.shard + 1) % servers.shards();
  const auto acquire_many = [&](std::size_t shard, std::size_t max) {
    std::deque<decltype(acquire(""))> guards;
    for (auto count = between(1ns, Duration(max)).count(); count > 0; --count)
      guards.push_back(acquire(experiment.begin(experiment.new_name(shard)).key));
    return guards;
  };
  auto healthy = acquire_many(experiment.shard, max_at_healthy_node);
  if (servers.shards() > 1) {
    auto stuck = acquire_many(hung_shard, max_at_hung_node);
    ++summary().faults;
    record_milestone(fmt::format("{} hangs, and {} guards end", servers.primary(hung_shard).address(), stuck.size()));
    servers.primary(hung_shard).host().pause();
  }
  if (one_in(2)) sleep_for(dice().up_to(2s));

  record_milestone(fmt::format("{} guards end", healthy.size()));
  std::vector<std::string> keys;
  for (; !healthy.empty(); healthy.pop_front()) keys.emplace_back(healthy.front().key().str());
  sleep_for(delay);
  for (const std::string& key : keys) expect_released(experiment, key);
  servers.primary(hung_shard).host().resume();
}

}  // namespace

// Destroys many guards at once, and checks that their leases are released although another node of the cluster, or one
// server of the quorum, hangs.
void guards_end_together(const Experiment& experiment) {
  if (one_in(2))
    return end_guards_together(experiment, 2'000, 4, 0s,
                               [&](const std::string& key) { return LeaseGuard(experiment.client, key); });
  testing_support::AsyncCaller caller(experiment.client);
  end_guards_together(experiment, 2'000, 1'000, 50ms + 40 * experiment.world.scenario.latency,
                      [&](const std::string& key) { return caller.hold(key, {}); });
}

// Like guards_end_together(), but with only a few guards.
void few_guards_end_together(const Experiment& experiment) {
  end_guards_together(experiment, 4, 4, 0s, [&](const std::string& key) { return LeaseGuard(experiment.client, key); });
}

// The servers reach maxclients between a grant and its first renewal, so the Client cannot open a connection for
// renewals. It must renew the lease on the connection that it already has.
void full_server(const Experiment& experiment) {
  const Call call = experiment.begin(experiment.new_name(experiment.shard));
  const LeaseOptions options{.ttl = millis_between(2s, 30s)};
  std::optional<Lease> lease = experiment.client.try_acquire<Lease>(call.key, options).lease();
  if (!lease) report_violation("outcome", call.key, "was not acquired, and no fault explains it");
  sleep_for(100ms);  // lets the servers' counts of connections settle
  ++summary().faults;
  record_milestone("the servers accept no more connections");
  for (Node* const node : experiment.servers())
    send(*node, {"CONFIG", "SET", "maxclients", std::to_string(node->redis().connections())});

  const LeaseGuard guard(experiment.client, *std::move(lease), options);
  const Checker::Holder holder(experiment.world.checker, call, options, guard);
  sleep_for(2 * options.ttl);
  if (!guard.held()) report_violation("loss", call.key, "was lost beside a working connection");
}

// Two processes take turns with one lease. Then the connection on which one of them is notified of its grants becomes
// half-open. Five seconds later, they must take turns almost as fast as before.
void silent_subscriber(const Experiment& experiment) {
  const std::string key = experiment.new_name(experiment.shard);
  const Duration hold_time = 20ms + 10 * experiment.world.scenario.latency;  // lets the other process join the queue
  int turns = 0;
  std::atomic<bool> done{false};
  const auto take_turns = [&](const Worker& worker) {
    const LeaseOptions options{.ttl = 6s, .wait = forever};  // with a heartbeat of 1 s
    for (; !done; ++turns) {
      const Call call = worker.begin(key);
      const LeaseGuard guard(worker.client, key, options);
      const Checker::Holder holder(worker.world.checker, call, options, guard);
      sleep_for(hold_time);
    }
  };
  const auto turns_in = [&](Duration duration) {
    const int before = turns;
    sleep_for(duration);
    return turns - before;
  };
  std::string subscriber;
  experiment.world.observe(*experiment.servers().front(), [&](std::string_view client, auto words, std::string_view) {
    if (words[0] == "SUBSCRIBE") subscriber = client;
  });
  const std::jthread own([&] { take_turns(experiment); }), rival = experiment.start_rival(take_turns);
  sleep_for(500ms);
  const int before = turns_in(1s);

  ++summary().faults;
  record_milestone(subscriber + " becomes half-open");
  for (const auto& socket : connections(experiment.servers().front()->host())) {
    if (socket->peer_address() == subscriber) socket->cut(Socket::Cut::silence);
  }
  sleep_for(5s);
  if (const int after = turns_in(1s); 10 * after < 8 * before)
    report_violation("recovery", key, fmt::format("has {} turns a second, and had {}", after, before));
  done = true;
  experiment.world.observe(*experiment.servers().front(), [](auto...) {});
  // Excuse the leftover subscription, because the server keeps the half-open connection for a minute.
  experiment.world.checker.cleanup.of_name(key).extend({});
}

// A lease's slot migrates while a reader holds the lease and a writer waits for it. Readers that come later must not
// overtake the writer.
void migration_with_waiting_writer(const Experiment& experiment) {
  constexpr Millis heartbeat = 1s;
  Deployment& servers = experiment.world.servers;
  const std::string key = experiment.begin(experiment.new_name(experiment.shard)).key;
  std::optional<SharedLeaseGuard> reader(std::in_place, experiment.client, key);
  const std::jthread writer = experiment.start_rival([&](const Worker& rival) {
    try {
      const LeaseGuard guard(rival.client, key, {.ttl = 6 * heartbeat, .wait = 20s});
    } catch (const AcquireError& error) {
      report_violation("starvation", key, fmt::format("never went to the writer: {}", error.what()));
    }
  });
  sleep_for(100ms + dice().up_to(4 * heartbeat));

  ++summary().faults;
  record_milestone("the slot begins to move");
  servers.begin_migration(key, (experiment.shard + 1) % servers.shards());
  do sleep_for(dice().up_to(2 * heartbeat));
  while (servers.migrate_key(dice().roll()));
  servers.finish_migration();
  servers.inform_all();
  record_milestone("the slot has moved");

  // The writer notices the migration within one heartbeat, and then subscribes at the new node.
  sleep_for(2 * heartbeat);
  for (int i = 0; i < 10; ++i, sleep_for(200ms)) {
    const auto late = experiment.client.try_acquire(shared_lease(key));
    if (late) report_violation("order", key, "went to a reader that came after a waiting writer");
    if (!late.busy()) report_violation("outcome", key, "was not busy for a late reader: " + late.error().detail);
  }
  reader.reset();
}

}  // namespace redlease::sim
