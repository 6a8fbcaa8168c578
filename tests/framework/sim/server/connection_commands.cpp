// Implements the simulated server's commands for logins, ACLs, pub/sub and connections, such as CLIENT and PING.
#include <algorithm>

#include "redlease/detail/route/cluster/slots.hpp"
#include "state.hpp"

namespace redlease::sim {

std::size_t ServerState::deliver(std::string_view channel, std::string_view message) {
  const auto found = subscribers.find(channel);
  if (found == subscribers.end()) return 0;
  const std::string bytes = resp::array(3) + resp::bulk(shard_channels.contains(channel) ? "smessage" : "message") +
                            resp::bulk(channel) + resp::bulk(message);
  for (const ClientId id : found->second) write(sessions.at(id), bytes);
  return found->second.size();
}

void ServerState::unsubscribe(Session& session, const std::string& channel) {
  session.channels.erase(channel);
  std::set<ClientId>& ids = subscribers[channel];
  ids.erase(session.id);
  if (!ids.empty()) return;
  shard_channels.erase(channel);
  subscribers.erase(channel);
}

void ServerState::end_moved_subscriptions() {
  const auto serves = [this](const std::string& channel) {
    if (cluster->ranges.empty()) return false;
    const auto& shard = cluster->shards[cluster->shard_of(detail::slot_of(channel))];
    return std::ranges::find(shard, cluster->my_id, &Peer::id) != shard.end();
  };
  for (const std::string& channel : std::set(shard_channels)) {
    if (serves(channel)) continue;
    for (const ClientId id : std::set(subscribers.at(channel))) {
      Session& session = sessions.at(id);
      unsubscribe(session, channel);
      write(session,
            resp::array(3) + resp::bulk("sunsubscribe") + resp::bulk(channel) + resp::integer(session.channels.size()));
    }
  }
}

namespace {

std::string publish(ServerState& server, Session&, Words words) {
  server.changes.messages.emplace_back(words[1], words[2]);
  return resp::integer(server.deliver(words[1], words[2]));
}

std::string change_subscription(ServerState& server, Session& session, Words words) {
  const bool is_sharded = is_word(words[0], "ssubscribe") || is_word(words[0], "sunsubscribe");
  const bool subscribes = is_word(words[0], is_sharded ? "ssubscribe" : "subscribe");
  std::string reply;
  for (const std::string_view word : words.subspan(1)) {
    const std::string channel(word);
    if (subscribes) {
      session.channels.insert(channel);
      server.subscribers[channel].insert(session.id);
      if (is_sharded) server.shard_channels.insert(channel);
    } else {
      server.unsubscribe(session, channel);
    }
    reply +=
        resp::array(3) + resp::bulk(std::string(is_sharded ? "s" : "") + (subscribes ? "subscribe" : "unsubscribe"));
    reply += resp::bulk(channel) + resp::integer(session.channels.size());
  }
  return reply;
}

std::string pubsub(ServerState& server, Session&, Words words) {
  if ((is_word(words[1], "numsub") || is_word(words[1], "shardnumsub")) && words.size() == 3) {
    const auto found = server.subscribers.find(words[2]);
    const std::size_t count = found == server.subscribers.end() ? 0 : found->second.size();
    return resp::array(2) + resp::bulk(words[2]) + resp::integer(count);
  }
  if (!is_word(words[1], "channels")) not_simulated(words);
  std::vector<std::string> channels;
  for (const auto& [channel, ids] : server.subscribers) {
    if (words.size() == 2 || matches(words[2], channel)) channels.push_back(channel);
  }
  return resp::bulks(channels);
}

std::string ping(ServerState&, Session& session, Words words) {
  if (!session.channels.empty()) return resp::bulks({"pong", std::string(words.size() > 1 ? words[1] : "")});
  return words.size() > 1 ? resp::bulk(words[1]) : "+PONG\r\n";
}

std::string echo(ServerState&, Session&, Words words) { return resp::bulk(words[1]); }

std::string monitor(ServerState& server, Session& session, Words) {
  server.monitors.push_back(session.id);
  return resp::ok;
}

std::string auth(ServerState& server, Session& session, Words words) {
  const User& user = server.users[std::string(words.size() == 2 ? "default" : words[1])];
  if (words.size() == 2 && user.no_password) {
    throw CommandError{"ERR AUTH <password> called without any password configured for the default user."};
  }
  if (!user.enabled || !(user.no_password || user.passwords.contains(words.back()))) {
    throw CommandError{"WRONGPASS invalid username-password pair or user is disabled."};
  }
  session.user = &user;
  return resp::ok;
}

// Applies one rule of ACL SETUSER. Key patterns and command categories are not simulated, so every user has `~* +@all`,
// except for the commands that are denied by name.
void apply_rule(User& user, std::string_view rule) {
  const std::string operand(rule.substr(rule.empty() ? 0 : 1));
  const bool names_command = operand.find_first_of("@|") == operand.npos;
  if (rule == "reset") {
    user = {};
  } else if (rule == "on" || rule == "off") {
    user.enabled = rule == "on";
  } else if (rule == "nopass" || rule == "resetpass") {
    user.passwords.clear();
    user.no_password = rule == "nopass";
  } else if (rule.starts_with('>')) {
    user.passwords.insert(operand);
    user.no_password = false;
  } else if (rule.starts_with('<')) {
    user.passwords.erase(operand);
  } else if (rule == "&*" || rule == "allchannels" || rule == "resetchannels") {
    user.all_channels = rule != "resetchannels";
  } else if (rule == "+@all") {
    user.denied.clear();
  } else if (rule.starts_with('-') && names_command) {
    user.denied.insert(operand);
  } else if (rule.starts_with('+') && names_command) {
    user.denied.erase(operand);
  } else if (rule != "~*") {
    not_simulated({&rule, 1});
  }
}

std::string acl(ServerState& server, Session&, Words words) {
  const bool deletes = is_word(words[1], "deluser");
  if (!deletes && !is_word(words[1], "setuser")) not_simulated(words);
  User& user = server.users[std::string(words[2])];
  for (const std::string_view rule : words.subspan(3)) apply_rule(user, rule);
  for (auto& [id, other] : server.sessions) {
    if (other.user == &user && (deletes || (!user.all_channels && !other.channels.empty()))) server.disconnect(other);
  }
  return deletes ? resp::integer(std::exchange(user, {}).enabled) : resp::ok;
}

bool passes_filters(ServerState& server, const Session& session, Words filters) {
  if (filters.size() % 2 != 0) not_simulated(filters);
  for (std::size_t i = 0; i < filters.size(); i += 2) {
    const std::string_view name = filters[i], value = filters[i + 1];
    if (is_word(name, "type")) {
      if (!is_word(value, session.channels.empty() ? "normal" : "pubsub")) return false;
    } else if (is_word(name, "id")) {
      if (value != std::to_string(session.id)) return false;
    } else if (is_word(name, "user")) {
      if (session.user != &server.users[std::string(value)]) return false;
    } else if (!is_word(name, "skipme") || !is_word(value, "yes")) {
      not_simulated(filters);
    }
  }
  return !session.closed;
}

std::string client(ServerState& server, Session& session, Words words) {
  if (is_word(words[1], "setname") && words.size() == 3) {
    session.name = words[2];
    return resp::ok;
  }
  if (is_word(words[1], "pause") && words.size() > 2) {
    server.after(std::chrono::milliseconds(to_integer(words[2])), [&server] {
      --server.pauses;
      for (auto& [id, paused] : server.sessions) server.process(paused);
    });
    ++server.pauses;
    server.pauses_reads = !is_word(words.back(), "write");
    return resp::ok;
  }
  if (is_word(words[1], "kill")) {
    int killed = 0;
    for (auto& [id, other] : server.sessions) {
      if (id == session.id || !passes_filters(server, other, words.subspan(2))) continue;
      server.disconnect(other);
      ++killed;
    }
    return resp::integer(killed);
  }
  if (!is_word(words[1], "list")) not_simulated(words);
  std::string list;
  for (const auto& [id, other] : server.sessions) {
    if (!passes_filters(server, other, words.subspan(2))) continue;
    list += fmt::format("id={} addr={} name={} db=0 sub={} cmd={} resp=2\n", id, other.address, other.name,
                        other.channels.size(), other.last_command);
  }
  return resp::bulk(list);
}

constexpr Command connection_table[]{
    {"publish", 3, Command::while_loading, publish},
    {"pubsub", -2, Command::while_loading, pubsub},
    {"subscribe", -2, Command::anywhere | Command::while_subscribed, change_subscription},
    {"unsubscribe", -2, Command::anywhere | Command::while_subscribed, change_subscription},
    {"spublish", 3, Command::while_loading | Command::sharded, publish},
    {"ssubscribe", 2, Command::while_loading | Command::while_subscribed | Command::sharded, change_subscription},
    {"sunsubscribe", 2, Command::while_loading | Command::while_subscribed | Command::sharded, change_subscription},
    {"ping", -1, Command::at_sentinel | Command::while_subscribed, ping},
    {"echo", 2, Command::while_loading, echo},
    {"auth", -2, Command::anywhere, auth},
    {"client", -2, Command::anywhere, client},
    {"acl", -3, Command::anywhere | Command::admin, acl},
    {"monitor", 1, Command::while_loading | Command::admin, monitor},
};

}  // namespace

const std::span<const Command> connection_commands = connection_table;

}  // namespace redlease::sim
