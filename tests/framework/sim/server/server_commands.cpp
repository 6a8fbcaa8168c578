// Implements the simulated server's commands for configuration, status and replication, and those of cluster nodes and
// sentinels.
#include <algorithm>

#include "redlease/detail/route/cluster/slots.hpp"
#include "state.hpp"

namespace redlease::sim {

std::string ServerState::redirection(const Session& session, Words names, bool are_channels) {
  if (names.empty()) return {};
  const std::uint16_t slot = detail::slot_of(names[0]);
  for (const std::string_view key : names.subspan(1)) {
    if (detail::slot_of(key) != slot) return "CROSSSLOT Keys in request don't hash to the same slot";
  }
  if (cluster->ranges.empty()) return "CLUSTERDOWN Hash slot not served";
  if (cluster->down) return "CLUSTERDOWN The cluster is down";
  const Peer& owner = cluster->shards[cluster->shard_of(slot)].front();
  const bool mine = owner.id == cluster->my_id;
  if (!are_channels && cluster->migration && cluster->migration->slot == slot) {
    const Peer& target = cluster->shards[cluster->migration->target].front();
    const auto present = std::count_if(names.begin(), names.end(), [&](auto key) { return find(key) != nullptr; });
    if (mine && present == 0) return fmt::format("ASK {} {}:{}", slot, target.ip, target.port);
    if (mine || (session.asking && target.id == cluster->my_id)) {
      if (names.size() == 1 || present == std::ssize(names)) return {};
      return "TRYAGAIN Multiple keys request during rehashing of slot";
    }
  }
  return mine ? "" : fmt::format("MOVED {} {}:{}", slot, owner.ip, owner.port);
}

std::int64_t ServerState::acknowledged(const Session& session) const {
  return std::count_if(replica_offsets.begin(), replica_offsets.end(), [&](auto at) { return at >= session.offset; });
}

void ServerState::end_wait(Session& session, std::string_view reply) {
  session.wait.reset();
  write(session, reply);
  process(session);
}

namespace {

std::string wait_for_replicas(ServerState& server, Session& session, Words words) {
  if (server.primary) throw CommandError{"ERR WAIT cannot be used with replica instances."};
  const std::int64_t replicas = to_integer(words[1]), timeout = to_integer(words[2]);
  if (server.acknowledged(session) >= replicas) return resp::integer(server.acknowledged(session));
  session.wait = {replicas, ++server.serial};
  if (timeout == 0) return {};
  server.after(std::chrono::milliseconds(timeout), [&server, id = session.id, serial = server.serial] {
    const auto found = server.sessions.find(id);
    if (found == server.sessions.end() || !found->second.wait || found->second.wait->serial != serial) return;
    server.end_wait(found->second, resp::integer(server.acknowledged(found->second)));
  });
  return {};
}

std::string replicaof(ServerState& server, Session&, Words words) {
  server.link_up = false;
  server.primary.reset();
  if (!is_word(words[1], "no")) {
    server.primary = Peer{std::string(words[1]), static_cast<std::uint16_t>(to_integer(words[2]))};
    for (auto& [id, other] : server.sessions) {
      if (!other.wait) continue;
      server.disconnect(other);
      server.end_wait(other, resp::error("UNBLOCKED force unblock from blocking operation, instance state changed"));
    }
  }
  server.environment.on_replicaof(server.primary);
  return resp::ok;
}

// Returns only the first element of a real ROLE reply, because the library reads no other.
std::string role(ServerState& server, Session&, Words) {
  return resp::bulks({server.sentinel ? "sentinel" : server.primary ? "slave" : "master"});
}

std::string server_time(ServerState& server, Session&, Words) {
  return resp::bulks({std::to_string(server.now_us / 1'000'000), std::to_string(server.now_us % 1'000'000)});
}

std::string info(ServerState& server, Session&, Words words) {
  std::string text;
  const auto add = [&](std::string_view name, const auto& value) { text += fmt::format("{}:{}\r\n", name, value); };
  add("redis_version", "7.0.0");
  add("run_id", server.run_id);
  add("uptime_in_seconds", server.now_ms / 1'000 - server.started_ms / 1'000);
  if (is_word(words.back(), "server")) return resp::bulk(text);
  add("connected_clients", server.sessions.size());
  add("loading", server.loading ? 1 : 0);
  add("role", server.primary ? "slave" : "master");
  add("connected_slaves", server.replica_offsets.size());
  if (server.primary) {
    add("master_host", server.primary->ip);
    add("master_port", server.primary->port);
    add("master_link_status", server.link_up ? "up" : "down");
  }
  std::uint64_t total = 0;
  for (const auto& [command, counts] : server.statistics) {
    total += counts.calls;
    if (words.size() == 1) continue;
    text += fmt::format("cmdstat_{}:calls={},failed_calls={}\r\n", command->name, counts.calls, counts.failed);
  }
  add("total_commands_processed", total - 1);  // not counting this INFO command
  return resp::bulk(text);
}

std::string configure(ServerState& server, Session&, Words words) {
  if (is_word(words[1], "resetstat")) {
    server.statistics.clear();
    return resp::ok;
  }
  if (is_word(words[1], "get") && words.size() == 3) {
    std::vector<std::string> reply;
    for (const auto& [name, value] : server.settings) {
      if (matches(words[2], name)) reply.insert(reply.end(), {name, value});
    }
    return resp::bulks(reply);
  }
  if (!is_word(words[1], "set") || words.size() != 4) not_simulated(words);
  const std::string name(words[2]), value(words[3]);
  if (!server.settings.contains(name)) not_simulated(words);
  // Memory use is not simulated, so any limit counts as exceeded.
  if (name == "maxmemory") server.out_of_memory = to_integer(value) != 0;
  if (name == "min-replicas-to-write") server.min_replicas = static_cast<std::size_t>(to_integer(value));
  if (name == "requirepass") {
    server.users["default"].passwords = {value};
    server.users["default"].no_password = value.empty();
  }
  server.settings[name] = value;
  return resp::ok;
}

const ClusterView& cluster_view(const ServerState& server) {
  if (!server.cluster) throw CommandError{"ERR This instance has cluster support disabled"};
  return *server.cluster;
}

std::string asking(ServerState& server, Session& session, Words) {
  cluster_view(server);
  session.asking = true;
  return resp::ok;
}

std::string cluster_slots(ServerState& server, Session&, Words words) {
  const ClusterView& view = cluster_view(server);
  if (!is_word(words[1], "slots")) not_simulated(words);
  std::string reply = resp::array(view.ranges.size());
  for (const auto& [first, shard] : view.ranges) {
    const auto next = view.ranges.upper_bound(first);
    reply += resp::array(2 + view.shards[shard].size()) + resp::integer(first);
    reply += resp::integer((next == view.ranges.end() ? detail::slot_count : next->first) - 1);
    for (const Peer& node : view.shards[shard]) {
      reply += resp::array(3) + resp::bulk(node.ip) + resp::integer(node.port) + resp::bulk(node.id);
    }
  }
  return reply;
}

std::string sentinel_report(ServerState& server, Session&, Words words) {
  const SentinelView& view = *server.sentinel;
  const std::string port = std::to_string(view.primary.port);
  if (is_word(words[1], "myid")) return resp::bulk(view.my_id);
  if (is_word(words[1], "get-master-addr-by-name")) {
    return words.back() == view.name ? resp::bulks({view.primary.ip, port}) : "*-1\r\n";
  }
  if (!is_word(words[1], "master")) not_simulated(words);
  if (words.back() != view.name) throw CommandError{"ERR No such master with that name"};
  std::vector<std::string> fields({"name", view.name, "ip", view.primary.ip, "port", port, "runid", view.primary.id,
                                   "flags", view.flags, "config-epoch", std::to_string(view.epoch),
                                   "num-other-sentinels", std::to_string(view.other_sentinels)});
  if (view.selected) fields.insert(fields.end(), {"failover-state", "wait_promotion"});
  return resp::bulks(fields);
}

constexpr Command server_table[]{
    {"time", 1, Command::while_loading, server_time},
    {"wait", 3, 0, wait_for_replicas},
    {"info", -1, Command::anywhere, info},
    {"role", 1, Command::anywhere, role},
    {"config", -2, Command::while_loading | Command::admin, configure},
    {"replicaof", 3, Command::admin, replicaof},
    {"asking", 1, 0, asking},
    {"cluster", -2, 0, cluster_slots},
    {"sentinel", -2, Command::anywhere, sentinel_report},
};

}  // namespace

const std::span<const Command> server_commands = server_table;

}  // namespace redlease::sim
