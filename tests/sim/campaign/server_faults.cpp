// Each fault waives only what docs/guarantees.md does not promise for it.
#include "fault.hpp"

namespace redlease::sim {
namespace {

void send(Node& node, const std::vector<std::string>& command) {
  if (!node.is_up()) return;
  const std::string reply = node.redis().command(command);
  if (reply.starts_with('-')) report_violation("simulation", command.front(), reply);
}

void pause_servers(Fault& fault) {
  const Node* const chosen = one_in(3) ? nullptr : pick(fault.world.nodes);
  std::vector<Host*> hosts;
  for (const Node* const node : fault.world.nodes) {
    if ((chosen == nullptr || node == chosen) && fault.claim(node)) hosts.push_back(&node->host());
  }
  if (hosts.empty()) return;
  fault.strike_network(hosts.size() == 1 ? hosts[0]->ip + " is paused" : "all servers are paused");
  for (Host* const host : hosts) host->pause();
  fault.last();
  for (Host* const host : hosts) host->resume();
}

void restart_server(Fault& fault) {
  Node& node = *pick(fault.world.nodes);
  if (!fault.claim(&node)) return;
  const bool durable = fault.scenario.durable, empty = (fault.scenario.lossy || !durable) && one_in(2);
  const bool power_failure = one_in(4);
  const Duration loading = one_in(2) ? between(1ms, 2s) : 0s;
  fault.strike_network(fmt::format("{} {}, and restarts {} its data", node.host().ip,
                                   power_failure ? "loses power" : "crashes", empty ? "without" : "with"));
  if (empty && durable) fault.waive(fault.checker.exclusion);
  node.kill(power_failure ? Host::Peers::unaware : Host::Peers::notified);
  fault.last();
  node.restart(empty ? Node::Data::lost : Node::Data::kept, loading);
  sleep_for(loading);
  if (fault.scenario.is(Topology::single)) fault.recovery = 2s;  // waiters subscribe at its first reply
  if (!durable) fault.recovery += fault.scenario.max_ttl;        // the quarantine
}

void flush_data(Fault& fault) {
  fault.strike("FLUSHALL");
  fault.waive(fault.checker.exclusion);
  for (std::size_t shard = 0; shard < fault.servers.shards(); ++shard) {
    if (!one_in(8)) send(fault.servers.primary(shard), {"FLUSHALL"});
  }
}

void flush_scripts(Fault& fault) {
  fault.strike("SCRIPT FLUSH, again and again");
  for (const Duration end = now() + fault.duration; now() < end; sleep_for(between(1ms, 200ms)))
    send(fault.servers.primary(fault.any_shard()), {"SCRIPT", "FLUSH"});
}

void kill_clients(Fault& fault) {
  fault.strike_network("CLIENT KILL");
  for (Node* const node : fault.world.nodes) {
    if (!one_in(4)) send(*node, {"CLIENT", "KILL", "SKIPME", "yes"});
  }
}

void refuse_commands(Fault& fault) {
  struct Setting {
    std::string name, bad, good;
  };
  const Setting settings[]{{"maxmemory", "1", "0"}, {"maxclients", "1", "10000"}, {"min-replicas-to-write", "3", "0"}};
  const Setting& setting = pick(settings);
  Node& node = fault.servers.primary(fault.any_shard());
  fault.strike(fmt::format("{} has {} {}", node.host().ip, setting.name, setting.bad));
  send(node, {"CONFIG", "SET", setting.name, setting.bad});
  fault.last();
  send(node, {"CONFIG", "SET", setting.name, setting.good});
}

void deny_command(Fault& fault) {
  const std::string commands[]{"publish", "subscribe", "unsubscribe", "pubsub", "time",
                               "evalsha", "wait",      "set",         "ping"};
  const std::string& command = pick(commands);
  fault.strike("an ACL denies " + command);
  fault.waive(fault.checker.cleanup);
  for (Node& node : fault.servers.nodes()) send(node, {"ACL", "SETUSER", "default", '-' + command});
  fault.last();
  for (Node& node : fault.servers.nodes()) send(node, {"ACL", "SETUSER", "default", '+' + command});
}

void send_garbage(Fault& fault) {
  const Host& host = pick(fault.world.nodes)->host();
  const std::string_view garbage[]{"HTTP/1.1 400\r\n", "*99999999\r\n", "$-x\r\n"};
  fault.strike_network(host.ip + " sends something that is not RESP");
  for (const auto& socket : connections(host)) socket->send(pick(garbage));
}

void change_password(Fault& fault) {
  if (!fault.claim(&fault.world.provider.password)) return;
  const std::string password = fmt::format("secret{}", summary().faults);
  const bool provider_first = one_in(2), disconnect = one_in(2);
  fault.strike(fmt::format("the password changes, first at the {}", provider_first ? "provider" : "servers"));
  if (provider_first) {
    fault.world.provider.password = password;
    fault.last();
  }
  for (Node& node : fault.servers.nodes()) {
    node.config.back() = "requirepass " + password;
    send(node, {"CONFIG", "SET", "requirepass", password});
    if (disconnect) send(node, {"CLIENT", "KILL", "SKIPME", "yes"});
  }
  if (!provider_first) fault.last();
  fault.world.provider.password = password;
}

void step_clock(Fault& fault) {
  Host& host = pick(fault.servers.nodes()).host();
  const bool forward = fault.scenario.lossy && one_in(2);
  const Duration step = between(1ms, 1s);
  fault.strike(fmt::format("the clock of {} steps {} by {}", host.ip, forward ? "forward" : "back", in_millis(step)));
  fault.checker.clock_lag();
  host.step_wall_clock(forward ? step : -step);
  // Forward, leases and a quarantine end early. Back, they last longer, and a late request is not refused.
  const Duration quarantine = fault.scenario.durable ? 0s : fault.scenario.max_ttl;
  forward ? fault.checker.exclusion.extend(quarantine) : fault.checker.cleanup.extend(1min);
  fault.recovery += fault.checker.clock_lag();
}

void lag_replica(Fault& fault) {
  Node& replica = *pick(fault.servers.replicas(fault.any_shard()));
  const Duration lag = between(1ms, 1s);
  fault.strike(fmt::format("{} lags by {}", replica.host().ip, in_millis(lag)));
  replica.replication_lag += lag;
  fault.last();
  replica.replication_lag -= lag;
  sleep_for(lag);
}

// `synced`: the replica has all that the primary has executed.
void promote(Fault& fault, Node& replica, bool synced) {
  Checker& checker = fault.checker;
  // Acks do not cover migrated keys, nor what a replica has lost since.
  const bool acknowledged =
      fault.scenario.acks > 0 && !fault.state.has_migrated && !checker.exclusion.applies_since({});
  const bool migrating = fault.servers.is_migrating();
  if (!(synced || acknowledged) || migrating || checker.clock_lag() > 0s) fault.waive(checker.exclusion);
  if (!synced || migrating) fault.waive(checker.cleanup);
  record_milestone(fmt::format("{} is promoted, {}", replica.host().ip, synced ? "in sync" : "not in sync"));
  fault.servers.promote(replica);
}

void spread_news(Fault& fault, const std::set<const Node*>& except) {
  for (Node* const node : fault.world.nodes) {
    sleep_for(between(10us, 50ms));
    if (!except.contains(node)) fault.servers.inform(*node);
  }
}

// A standalone server, or a node of another cluster, takes the address of a dead node.
void reuse_address(Fault& fault, const Node& dead) {
  const bool cluster = fault.scenario.is(Topology::cluster) && one_in(2);
  static auto& strangers = *new std::deque<Deployment>;  // their timers outlive the fault
  Deployment& other = strangers.emplace_back(Deployment::Options{
      cluster ? Topology::cluster : Topology::single, 1, 0, dead.config, fmt::format("10.1.{}.", strangers.size())});
  Node& stranger = other.primary();
  record_milestone(fmt::format("another {} takes {}", cluster ? "cluster" : "server", dead.host().ip));
  World::observe(stranger);
  std::swap(stranger.host().ip, dead.host().ip);
  other.inform_all();
  fault.last();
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
  spread_news(fault, {});
  // Most addresses of a URL must be right, so there is one stranger at a time.
  one_in(2) && fault.claim(&fault.servers) ? reuse_address(fault, primary) : fault.last();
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
  fault.last();
  promote(fault, replica, synced);
  if (one_in(2)) spread_news(fault, {&primary});
  fault.servers.inform(primary);
  primary.host().resume();
  spread_news(fault, {});
}

// The former primary goes on granting leases to the clients that reach it.
void split_brain(Fault& fault) {
  const std::size_t shard = fault.any_shard();
  if (!fault.claim_shard(shard)) return;
  Node &primary = fault.servers.primary(shard), &replica = *pick(fault.servers.replicas(shard));
  fault.strike(fmt::format("the primary {} is replaced without knowing it", primary.host().ip));
  promote(fault, replica, false);
  spread_news(fault, {&primary});
  fault.last();
  if (fault.scenario.is(Topology::cluster)) {
    fault.servers.set_cluster_down(primary, true);
    sleep_for(between(1ms, 1s));
    fault.servers.set_cluster_down(primary, false);
  }
  fault.servers.inform(primary);
}

// A primary and a sentinel miss a failover. Then the clients reach both again.
void stale_sentinel(Fault& fault) {
  if (!fault.claim_shard(0)) return;
  Node &primary = fault.servers.primary(), &replica = *pick(fault.servers.replicas());
  const Node& sentinel = pick(fault.servers.sentinels());
  fault.strike(
      fmt::format("the primary {} and the sentinel {} miss a failover", primary.host().ip, sentinel.host().ip));
  const Duration begin = now();
  primary.host().pause();
  promote(fault, replica, replica.is_synced());
  spread_news(fault, {&primary, &sentinel});
  sleep_for(200ms);
  primary.host().resume();
  for (const Duration end = now() + fault.duration; now() < end; sleep_for(1ms)) {
    if (!fault.state.discovery.applies_since(begin - 1min)) continue;
    if (fault.scenario.acks == 0) fault.checker.exclusion.extend(2ms);
    fault.checker.cleanup.extend(2ms);
  }
  fault.servers.inform_all();
}

void move_slot(Fault& fault) {
  Deployment& servers = fault.servers;
  const std::string keys[]{fault.world.shared_key(), World::order_key(), "convoy"};
  const std::string& key = pick(keys);
  const std::size_t target = fault.any_shard();
  if (target == servers.shard_of(key) || !fault.claim(&fault.state.has_migrated)) return;
  fault.strike(fmt::format("the slot of {} moves to {}", key, servers.primary(target).host().ip));
  fault.state.has_migrated = true;
  if (fault.checker.clock_lag() > 0s) fault.waive(fault.checker.exclusion);
  servers.begin_migration(key, target);
  do sleep_for(dice().up_to(fault.duration / 4));
  while (servers.migrate_key(dice().roll()));
  while (!servers.finish_migration()) sleep_for(50ms);
  spread_news(fault, {});
}

}  // namespace

std::vector<FaultKind> server_faults(const Scenario& scenario) {
  std::vector<FaultKind> kinds{pause_servers, restart_server,  restart_server, flush_scripts,
                               kill_clients,  refuse_commands, deny_command,   send_garbage};
  if (scenario.passwords) kinds.insert(kinds.end(), 2, change_password);
  if (scenario.lossy) kinds.insert(kinds.end(), 2, flush_data);
  if (scenario.lossy || !scenario.is_replicated()) kinds.push_back(step_clock);
  if (scenario.is_replicated()) kinds.insert(kinds.end(), {lag_replica, crash_primary, crash_primary, switch_primary});
  if (scenario.is_replicated() && (scenario.lossy || scenario.acks > 0)) kinds.push_back(split_brain);
  if (scenario.is(Topology::sentinel)) kinds.insert(kinds.end(), 2, stale_sentinel);
  if (scenario.is(Topology::cluster)) kinds.insert(kinds.end(), 3, move_slot);
  return kinds;
}

}  // namespace redlease::sim
