// Defines the faults that need Sentinel or Cluster, such as lagging replicas, failovers and slot migrations.
#include "fault.hpp"

namespace redlease::sim {
namespace {

void lag_replica(Fault& fault) {
  Node& replica = *pick(fault.servers.replicas(fault.any_shard()));
  const Duration lag = between(1ms, 1s);
  fault.strike(fmt::format("{} lags by {}", replica.host().ip, in_millis(lag)));
  replica.replication_lag += lag;
  fault.sleep_for_duration();
  replica.replication_lag -= lag;
  sleep_for(lag);
}

// Makes the replica the primary, and waives the guarantees that this failover can break. `synced` says whether the
// replica has every write of the primary.
void promote(Fault& fault, Node& replica, bool synced) {
  Checker& checker = fault.checker;
  const std::size_t shard = fault.servers.shard_with(replica);
  Waiver& exclusion = checker.exclusion.of_shard(shard);
  // `acks` protects leases only if the shard has never lost data, since a replica may have lost a write that it had
  // acknowledged.
  const bool acknowledged = fault.scenario.acks > 0 && !exclusion.applies_since({});
  if (!(synced || acknowledged) || checker.clock_lag() > 0s) fault.waive(exclusion);
  if (!synced) {
    fault.waive(checker.cleanup.of_shard(shard));
    fault.waive(checker.rollback.of_shard(shard));
  }
  // `acks` does not protect keys that have migrated. Also, a promotion aborts a running migration, and leaves the
  // slot's keys where they are.
  for (const std::string& key : fault.state.migrated) {
    const bool moving = fault.servers.is_migrating() && key == fault.state.migrating;
    if (!fault.servers.has_hosted(shard, key) || (synced && !moving)) continue;
    fault.waive(checker.exclusion.of_name(key));
    fault.waive(checker.cleanup.of_name(key));
    fault.waive(checker.rollback.of_name(key));
  }
  record_milestone(fmt::format("{} is promoted, {}", replica.host().ip, synced ? "in sync" : "not in sync"));
  fault.servers.promote(replica);
}

// Tells the servers and sentinels about the current topology, one after another with random delays.
void announce_topology(Fault& fault, const std::set<const Node*>& except) {
  for (Node* const node : fault.world.nodes) {
    sleep_for(between(10us, 50ms));
    if (!except.contains(node)) fault.servers.inform(*node);
  }
}

// Returns whether this process is allowed to mistake another cluster for the real one. A new Client knows no node IDs
// yet, so it accepts the only cluster that replies at the addresses in its URL (docs/cluster.md#reused-addresses). A
// Client that has certainly heard from the real cluster has no such excuse.
bool may_mistake_cluster(const Fault& fault, const Process& process) {
  if (process.contact == Process::Contact::was_sent_slot_map)
    return fault.state.discovery.applies_since(process.started);
  return process.contact == Process::Contact::none;
}

// A standalone server, or a node of another cluster, takes the address of a dead node.
void reuse_address(Fault& fault, const Node& dead) {
  const bool cluster = fault.scenario.is(Topology::cluster) && one_in(2);
  // These servers are never destroyed, because their timers outlive the fault.
  static auto& strangers = *new std::deque<Deployment>;
  Deployment& other = strangers.emplace_back(Deployment::Options{
      cluster ? Topology::cluster : Topology::single, 1, 0, dead.config, fmt::format("10.1.{}.", strangers.size())});
  Node& stranger = other.primary();
  record_milestone(fmt::format("another {} takes {}", cluster ? "cluster" : "server", dead.host().ip));
  stranger.host().step_wall_clock(dead.host().wall_time() - stranger.host().wall_time());
  fault.world.observe(stranger, [&fault, cluster](std::string_view client, auto words, std::string_view) {
    if (!cluster || !words[0].starts_with("EVAL")) return;
    const Process* const process = fault.world.process_at(client);
    if (process == nullptr || !may_mistake_cluster(fault, *process)) return;
    fault.checker.exclusion.of_name(words[3]).extend({});
    fault.checker.rollback.of_name(words[3]).extend({});
  });
  std::swap(stranger.host().ip, dead.host().ip);
  other.inform_all();
  fault.sleep_for_duration();
  stranger.kill();
  std::swap(stranger.host().ip, dead.host().ip);
}

void crash_primary(Fault& fault) {
  const std::size_t shard = fault.any_shard();
  if (!fault.claim_shard(shard)) return;
  Node &primary = fault.servers.primary(shard), &replica = *pick(fault.servers.replicas(shard));
  fault.strike(fmt::format("the primary {} crashes", primary.host().ip));
  const bool synced = replica.is_synced();
  primary.kill();
  sleep_for(between(1ms, 2s));
  promote(fault, replica, synced);
  announce_topology(fault, {});
  // Most addresses in a URL must lead to the real servers, so only one address at a time passes to a foreign server.
  one_in(2) && fault.claim(&fault.servers) ? reuse_address(fault, primary) : fault.sleep_for_duration();
  primary.restart(Node::Data::kept);
  fault.servers.inform(primary);
}

void switch_primary(Fault& fault) {
  const std::size_t shard = fault.any_shard();
  if (!fault.claim_shard(shard)) return;
  Node &primary = fault.servers.primary(shard), &replica = *pick(fault.servers.replicas(shard));
  fault.strike(fmt::format("the primary {} hangs, and is replaced", primary.host().ip));
  const bool synced = replica.is_synced();
  primary.host().pause();
  fault.sleep_for_duration();
  promote(fault, replica, synced);
  if (one_in(2)) announce_topology(fault, {&primary});
  fault.servers.inform(primary);
  primary.host().resume();
  announce_topology(fault, {});
}

// Promotes a replica without telling the former primary, which goes on granting leases to the clients that reach it.
void split_brain(Fault& fault) {
  const std::size_t shard = fault.any_shard();
  if (!fault.claim_shard(shard)) return;
  Node &primary = fault.servers.primary(shard), &replica = *pick(fault.servers.replicas(shard));
  fault.strike(fmt::format("the primary {} is replaced without knowing it", primary.host().ip));
  promote(fault, replica, false);
  announce_topology(fault, {&primary});
  fault.sleep_for_duration();
  if (fault.scenario.is(Topology::cluster)) {
    fault.servers.set_cluster_down(primary, true);
    sleep_for(between(1ms, 1s));
    fault.servers.set_cluster_down(primary, false);
  }
  fault.servers.inform(primary);
}

// The primary and one sentinel miss a failover. Afterwards clients can reach both, so the sentinel directs them to the
// former primary.
void stale_sentinel(Fault& fault) {
  if (!fault.claim_shard(0)) return;
  Node &primary = fault.servers.primary(), &replica = *pick(fault.servers.replicas());
  const Node& sentinel = pick(fault.servers.sentinels());
  fault.strike(
      fmt::format("the primary {} and the sentinel {} miss a failover", primary.host().ip, sentinel.host().ip));
  const Duration begin = now();
  primary.host().pause();
  promote(fault, replica, replica.is_synced());
  announce_topology(fault, {&primary, &sentinel});
  sleep_for(200ms);
  primary.host().resume();
  for (const Duration end = now() + fault.duration; now() < end; sleep_for(1ms)) {
    if (!fault.state.discovery.applies_since(begin - 1min)) continue;
    if (fault.scenario.acks == 0) fault.checker.exclusion.of_all().extend(2ms);
    fault.checker.cleanup.of_all().extend(2ms);
    fault.checker.rollback.of_all().extend(2ms);
  }
  fault.servers.inform_all();
}

// A sentinel replaces a primary that works, as after SENTINEL FAILOVER, or gets stuck after selecting a replica. The
// former primary goes on accepting writes. No confirmed one may be lost if the clients hear that sentinel in time.
void announced_failover(Fault& fault) {
  if (!fault.claim_shard(0)) return;
  Node& primary = fault.servers.primary();
  Node& replica = *pick(fault.servers.replicas());
  Node& leader = pick(fault.servers.sentinels());
  if (!fault.claim(&leader)) return;
  fault.strike(fmt::format("the sentinel {} selects {}", leader.host().ip, replica.host().ip));
  const Duration begin = now();
  fault.servers.select(leader, replica);
  if (one_in(4)) {
    fault.sleep_for_duration();
    fault.servers.inform(leader);
    return;
  }

  sleep_for(100ms);
  promote(fault, replica, replica.is_synced());
  // A guard that cannot wait for the successor is renewed at the former primary, and the successor lets it expire.
  if (fault.scenario.acks == 0) fault.waive(fault.checker.exclusion.of_all());
  const auto excuse_clients_that_may_not_hear = [&](Duration time) {
    for (const Duration end = now() + time; now() < end; sleep_for(1ms)) {
      if (!fault.state.discovery.applies_since(begin - 1min)) continue;
      fault.checker.cleanup.of_all().extend(2ms);
      fault.checker.rollback.of_all().extend(2ms);
    }
  };
  excuse_clients_that_may_not_hear(between(10ms, 2s));
  for (Node* const node : fault.world.nodes) {
    if (node != &primary) fault.servers.inform(*node);
  }
  excuse_clients_that_may_not_hear(fault.duration);
  fault.servers.inform(primary);
}

void move_slot(Fault& fault) {
  Deployment& servers = fault.servers;
  const std::string keys[]{fault.world.shared_key(), World::order_key(), "convoy"};
  const std::string& key = pick(keys);
  const std::size_t target = fault.any_shard();
  if (target == servers.shard_of(key) || !fault.claim(&fault.state.migrating)) return;
  fault.strike(fmt::format("the slot of {} moves to {}", key, servers.primary(target).host().ip));
  fault.state.migrated.insert(key);
  fault.state.migrating = key;
  if (fault.checker.clock_lag() > 0s) fault.waive(fault.checker.exclusion.of_name(key));
  servers.begin_migration(key, target);
  do sleep_for(dice().up_to(fault.duration / 4));
  while (servers.migrate_key(dice().roll()));
  while (!servers.finish_migration()) sleep_for(50ms);
  announce_topology(fault, {});
}

}  // namespace

std::vector<FaultKind> topology_faults(const Scenario& scenario) {
  if (!scenario.is_replicated()) return {};
  std::vector<FaultKind> kinds{lag_replica, crash_primary, crash_primary, switch_primary};
  if (scenario.lossy || scenario.acks > 0) kinds.push_back(split_brain);
  if (scenario.is(Topology::sentinel))
    kinds.insert(kinds.end(), {stale_sentinel, stale_sentinel, announced_failover, announced_failover});
  if (scenario.is(Topology::cluster)) kinds.insert(kinds.end(), 3, move_slot);
  return kinds;
}

}  // namespace redlease::sim
