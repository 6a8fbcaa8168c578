// Defines the faults that affect a server itself, such as pauses, restarts, refused commands, bad replies and clock
// jumps.
#include "fault.hpp"

namespace redlease::sim {
namespace {

void pause_servers(Fault& fault) {
  const Node* const chosen = one_in(3) ? nullptr : pick(fault.world.nodes);
  std::vector<Host*> hosts;
  for (const Node* const node : fault.world.nodes) {
    if ((chosen == nullptr || node == chosen) && fault.claim(node)) hosts.push_back(&node->host());
  }
  if (hosts.empty()) return;
  fault.strike_network(hosts.size() == 1 ? hosts[0]->ip + " is paused" : "all servers are paused");
  for (Host* const host : hosts) host->pause();
  fault.sleep_for_duration();
  for (Host* const host : hosts) host->resume();
}

void slow_down_server(Fault& fault) {
  Node& node = fault.servers.primary(fault.any_shard());
  if (!fault.claim(&node.capacity)) return;
  node.capacity = {
      .per_command = between(1us, 2ms), .per_byte = between(1ns, 1us), .slow_command_per_turn = between(100us, 200ms)};
  fault.strike_network(fmt::format("{} takes {} for a command, beside a neighbour's of {}", node.host().ip,
                                   in_millis(node.capacity.per_command),
                                   in_millis(node.capacity.slow_command_per_turn)));
  fault.sleep_for_duration();
  node.capacity = {};
}

void restart_server(Fault& fault) {
  Node& node = *pick(fault.world.nodes);
  if (!fault.claim(&node)) return;
  const bool durable = fault.scenario.durable, empty = (fault.scenario.lossy || !durable) && one_in(2);
  const bool power_failure = one_in(4);
  const Duration loading = one_in(2) ? between(1ms, 2s) : 0s;
  fault.strike_network(fmt::format("{} {}, and restarts {} its data", node.host().ip,
                                   power_failure ? "loses power" : "crashes", empty ? "without" : "with"));
  const std::size_t shard = fault.servers.shard_with(node);
  if (empty && shard < fault.servers.shards()) {  // a sentinel has no data
    durable ? fault.checker.on_data_loss(node) : fault.checker.on_quarantine(node);
    // While the server is down, its replicas still have the data. They lose it when the server comes back empty, so
    // exclusion is waived until then.
    if (fault.scenario.is_replicated()) fault.waive(fault.checker.exclusion.of_shard(shard));
    fault.waive(fault.checker.rollback.of_shard(shard));
  }
  node.kill(power_failure ? Host::Peers::unaware : Host::Peers::notified);
  fault.sleep_for_duration();
  node.restart(empty ? Node::Data::lost : Node::Data::kept, loading);
  sleep_for(loading);
  // With a single server, recovery is faster, because waiters subscribe again as soon as the server replies.
  if (fault.scenario.is(Topology::single)) fault.recovery = 2s;
  fault.recovery += fault.scenario.quarantine;
}

void flush_data(Fault& fault) {
  const Node* const chosen = one_in(2) ? nullptr : &fault.servers.primary(fault.any_shard());
  fault.strike("FLUSHALL at " + (chosen == nullptr ? "all primaries" : chosen->host().ip));
  for (std::size_t shard = 0; shard < fault.servers.shards(); ++shard) {
    Node& node = fault.servers.primary(shard);
    if (!node.is_up() || (chosen != nullptr && &node != chosen)) continue;
    fault.checker.on_data_loss(node);
    send(node, {"FLUSHALL"});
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
  Node& node = fault.servers.primary(fault.any_shard());
  const std::size_t max_clients = one_in(2) ? 1 : connections(node.host()).size() + dice().one_of(3);
  const Setting settings[]{{"maxmemory", "1", "0"},
                           {"maxclients", std::to_string(max_clients), "10000"},
                           {"min-replicas-to-write", "3", "0"}};
  const Setting& setting = pick(settings);
  fault.strike(fmt::format("{} has {} {}", node.host().ip, setting.name, setting.bad));
  send(node, {"CONFIG", "SET", setting.name, setting.bad});
  fault.sleep_for_duration();
  send(node, {"CONFIG", "SET", setting.name, setting.good});
}

void deny_command(Fault& fault) {
  const std::string commands[]{"publish", "subscribe", "unsubscribe", "pubsub", "time",
                               "evalsha", "wait",      "set",         "ping"};
  const std::string& command = pick(commands);
  fault.strike("an ACL denies " + command);
  fault.waive(fault.checker.cleanup.of_all());
  for (Node& node : fault.servers.nodes()) send(node, {"ACL", "SETUSER", "default", '-' + command});
  fault.sleep_for_duration();
  for (Node& node : fault.servers.nodes()) send(node, {"ACL", "SETUSER", "default", '+' + command});
}

// Makes single commands fail, so that one command of a pipeline can succeed while the next one fails. That happens in
// reality if a slot moves, or another client's script hangs, between the two. The other faults hardly ever hit so short
// a moment.
void fail_single_commands(Fault& fault) {
  Node& node = fault.servers.primary(fault.any_shard());
  if (!fault.claim(&node.error_injector)) return;
  std::vector<Redis::InjectedError> errors{
      {.text = "BUSY Redis is busy running a script.", .command_runs = false},
      {.text = "LOADING Redis is loading the dataset in memory", .command_runs = false},
      {.text = "ERR the proxy has lost its connection to the server", .command_runs = true}};
  if (fault.scenario.is(Topology::cluster)) {
    errors.push_back({.text = "TRYAGAIN Multiple keys request during rehashing of slot", .command_runs = false});
    errors.push_back({.text = "CLUSTERDOWN The cluster is down", .command_runs = false});
  }
  const Redis::InjectedError error = pick(errors);
  const bool hits_all_reads = one_in(2);
  fault.strike(fmt::format("{} answers {} with {}", node.host().ip,
                           hits_all_reads ? "GET and GETRANGE" : "some commands", error.text));
  if (!hits_all_reads && !error.command_runs) fault.waive(fault.checker.meta.of_shard(fault.servers.shard_with(node)));
  node.error_injector = [=](std::string_view command) {
    const bool is_hit = hits_all_reads ? command.starts_with("get") : dice().chance(30);
    return is_hit ? std::optional(error) : std::nullopt;
  };
  fault.sleep_for_duration();
  node.error_injector = nullptr;
}

void send_garbage(Fault& fault) {
  const Host& host = pick(fault.world.nodes)->host();
  const std::string_view garbage[]{"HTTP/1.1 400\r\n", "*99999999\r\n", "$-x\r\n"};
  fault.strike_network(host.ip + " sends something that is not RESP");
  for (const auto& socket : connections(host)) socket->send(pick(garbage));
}

// Sends replies that no client has asked for. Each is well-formed, and would mean success for some request.
void send_surplus_replies(Fault& fault) {
  const Host& host = pick(fault.world.nodes)->host();
  const std::string_view replies[]{"+OK\r\n", ":1\r\n", ":2\r\n", "$-1\r\n"};
  fault.strike_replies(host.ip + " sends surplus replies");
  for (const Duration end = now() + fault.duration; now() < end; sleep_for(between(100us, 100ms))) {
    if (const auto sockets = connections(host); !sockets.empty()) pick(sockets)->send(pick(replies));
  }
}

void duplicate_replies(Fault& fault) {
  Node& node = *pick(fault.world.nodes);
  if (!fault.claim(&node.duplicate_percent)) return;
  node.duplicate_percent = one_in(2) ? 3 : 30;
  fault.strike_replies(fmt::format("{} sends {} % of its replies twice", node.host().ip, node.duplicate_percent));
  fault.sleep_for_duration();
  node.duplicate_percent = 0;
}

void change_password(Fault& fault) {
  if (!fault.claim(&fault.world.provider.password)) return;
  const std::string password = fmt::format("secret{}", summary().faults);
  const bool provider_first = one_in(2), disconnect = one_in(2);
  fault.strike(fmt::format("the password changes, first at the {}", provider_first ? "provider" : "servers"));
  if (provider_first) {
    fault.world.provider.password = password;
    fault.sleep_for_duration();
  }
  for (Node& node : fault.servers.nodes()) {
    node.config.back() = "requirepass " + password;
    send(node, {"CONFIG", "SET", "requirepass", password});
    if (disconnect) send(node, {"CLIENT", "KILL", "SKIPME", "yes"});
  }
  if (!provider_first) fault.sleep_for_duration();
  fault.world.provider.password = password;
}

void step_clock(Fault& fault) {
  const Node& node = pick(fault.servers.nodes());
  Host& host = node.host();
  const bool forward = fault.scenario.lossy && one_in(2);
  const Duration step = between(1ms, 1s);
  fault.strike(fmt::format("the clock of {} steps {} by {}", host.ip, forward ? "forward" : "back", in_millis(step)));
  fault.checker.clock_lag();
  host.step_wall_clock(forward ? step : -step);
  if (forward) {  // leases and a quarantine end early
    fault.checker.on_data_loss(node);
    if (!fault.scenario.durable) fault.checker.exclusion.of_all().extend(fault.scenario.quarantine);
  } else {  // leases last longer, and a late request is not refused
    fault.checker.cleanup.of_shard(fault.servers.shard_with(node)).extend(1min);
  }
  fault.recovery += fault.checker.clock_lag();
}

}  // namespace

void send(Node& node, const std::vector<std::string>& command) {
  if (!node.is_up()) return;
  const std::string reply = node.redis().command(command);
  if (reply.starts_with('-')) report_violation("simulation", command.front(), reply);
}

std::vector<FaultKind> server_faults(const Scenario& scenario) {
  std::vector<FaultKind> kinds{pause_servers,   restart_server, restart_server, flush_scripts,   kill_clients,
                               refuse_commands, deny_command,   send_garbage,   slow_down_server};
  kinds.push_back(fail_single_commands);
  kinds.push_back(one_in(2) ? send_surplus_replies : duplicate_replies);
  if (scenario.passwords) kinds.insert(kinds.end(), 2, change_password);
  if (scenario.lossy) kinds.insert(kinds.end(), 2, flush_data);
  if (scenario.lossy || !scenario.is_replicated()) kinds.push_back(step_clock);
  return kinds;
}

}  // namespace redlease::sim
