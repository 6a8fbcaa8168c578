// Implements the simulated server's commands for keys, strings, hashes and sorted sets.
#include <algorithm>
#include <array>

#include "redlease/detail/base/number.hpp"
#include "state.hpp"

namespace redlease::sim {

Entry* ServerState::find(std::string_view key) {
  const auto found = keys.find(key);
  if (found == keys.end()) return nullptr;
  if (found->second.expires_at == 0 || now_ms <= found->second.expires_at) return &found->second;
  if (primary) return nullptr;  // a replica hides the key until its primary deletes it
  mark_changed(key);
  keys.erase(found);
  return nullptr;
}

std::vector<std::string> ServerState::live_keys(std::string_view glob) {
  std::vector<std::string> names;
  for (const auto& [key, entry] : keys) {
    if ((entry.expires_at == 0 || now_ms <= entry.expires_at) && matches(glob, key)) names.push_back(key);
  }
  return names;
}

namespace {

using Type = Entry::Type;

// read_key() returns this empty entry for a key that does not exist.
const Entry no_entry;

const Entry& read_key(ServerState& server, std::string_view key, Type type) {
  const Entry* const entry = server.find(key);
  if (entry == nullptr) return no_entry;
  if (entry->type != type) {
    throw CommandError{server.settings.at("wrongtype-prefix") +
                       "WRONGTYPE Operation against a key holding the wrong kind of value"};
  }
  return *entry;
}

Entry& write_key(ServerState& server, std::string_view key, Type type) {
  read_key(server, key, type);
  server.mark_changed(key);
  return server.keys.try_emplace(std::string(key), Entry{type}).first->second;
}

bool erase_key(ServerState& server, std::string_view key) {
  if (server.find(key) == nullptr) return false;
  server.mark_changed(key);
  server.keys.erase(server.keys.find(key));
  return true;
}

std::string get(ServerState& server, Session&, Words words) {
  const Entry& entry = read_key(server, words[1], Type::string);
  return &entry == &no_entry ? resp::nil : resp::bulk(entry.text);
}

// Offsets that count from the end are not simulated.
std::string getrange(ServerState& server, Session&, Words words) {
  const std::string& text = read_key(server, words[1], Type::string).text;
  const std::size_t first = std::stoul(std::string(words[2]));
  const std::size_t last = std::stoul(std::string(words[3]));
  if (first >= text.size() || first > last) return resp::bulk("");
  return resp::bulk(text.substr(first, last - first + 1));
}

std::string set(ServerState& server, Session&, Words words) {
  const Entry* const old = server.find(words[1]);
  Entry entry{.text = std::string(words[2])};
  bool allowed = true;
  for (std::size_t i = 3; i < words.size(); ++i) {
    if (is_word(words[i], "nx") || is_word(words[i], "xx")) {
      allowed = is_word(words[i], "nx") == (old == nullptr);
    } else if (is_word(words[i], "keepttl")) {
      entry.expires_at = old != nullptr ? old->expires_at : 0;
    } else if (is_word(words[i], "px") && i + 1 < words.size()) {
      entry.expires_at = server.now_ms + to_integer(words[++i]);
      if (entry.expires_at <= server.now_ms) throw CommandError{"ERR invalid expire time in 'set' command"};
    } else {
      not_simulated(words);
    }
  }
  if (!allowed) return resp::nil;
  server.mark_changed(words[1]);
  server.keys[std::string(words[1])] = std::move(entry);
  return resp::ok;
}

std::string append(ServerState& server, Session&, Words words) {
  return resp::integer(std::ssize(write_key(server, words[1], Type::string).text.append(words[2])));
}

std::string incr(ServerState& server, Session&, Words words) {
  const bool exists = server.find(words[1]) != nullptr;
  Entry& entry = write_key(server, words[1], Type::string);
  const std::int64_t value = exists ? to_integer(entry.text) + 1 : 1;
  entry.text = std::to_string(value);
  return resp::integer(value);
}

std::string del(ServerState& server, Session&, Words words) {
  int count = 0;
  for (const std::string_view key : words.subspan(1)) count += erase_key(server, key) ? 1 : 0;
  return resp::integer(count);
}

std::string exists(ServerState& server, Session&, Words words) {
  return resp::integer(std::ranges::count_if(words.subspan(1), [&](auto key) { return server.find(key) != nullptr; }));
}

std::string pttl(ServerState& server, Session&, Words words) {
  const Entry* const entry = server.find(words[1]);
  if (entry == nullptr) return resp::integer(-2);
  return resp::integer(entry->expires_at == 0 ? -1 : entry->expires_at - server.now_ms);
}

std::string pexpire(ServerState& server, Session&, Words words) {
  const std::int64_t ttl = to_integer(words[2]);
  Entry* const entry = server.find(words[1]);
  if (entry == nullptr || ttl <= 0) return resp::integer(erase_key(server, words[1]));
  server.mark_changed(words[1]);
  entry->expires_at = server.now_ms + ttl;
  return resp::integer(1);
}

std::string pexpireat(ServerState& server, Session& session, Words words) {
  const std::string ttl = std::to_string(to_integer(words[2]) - server.now_ms);
  return pexpire(server, session, std::array<std::string_view, 3>{words[0], words[1], ttl});
}

std::string persist(ServerState& server, Session&, Words words) {
  Entry* const entry = server.find(words[1]);
  server.mark_changed(words[1]);
  return resp::integer(entry != nullptr && std::exchange(entry->expires_at, 0) != 0);
}

std::string list_keys(ServerState& server, Session&, Words words) { return resp::bulks(server.live_keys(words[1])); }

std::string flushall(ServerState& server, Session&, Words) {
  server.keys.clear();
  server.changes.flush = true;
  return resp::ok;
}

std::string hget(ServerState& server, Session&, Words words) {
  const auto& fields = read_key(server, words[1], Type::hash).fields;
  const auto found = fields.find(std::string(words[2]));
  return found == fields.end() ? resp::nil : resp::bulk(found->second);
}

std::string hmget(ServerState& server, Session& session, Words words) {
  std::string reply = resp::array(words.size() - 2);
  for (const std::string_view field : words.subspan(2))
    reply += hget(server, session, std::array{words[0], words[1], field});
  return reply;
}

// The fields are returned in sorted order. A real server promises no order, and no script relies on one.
std::string hgetall(ServerState& server, Session&, Words words) {
  std::vector<std::string> all;
  for (const auto& [field, value] : read_key(server, words[1], Type::hash).fields)
    all.insert(all.end(), {field, value});
  return resp::bulks(all);
}

std::string hexists(ServerState& server, Session& session, Words words) {
  return resp::integer(hget(server, session, words) != resp::nil);
}

std::string hset(ServerState& server, Session&, Words words) {
  if (words.size() % 2 != 0) not_simulated(words);
  auto& fields = write_key(server, words[1], Type::hash).fields;
  const std::size_t before = fields.size();
  for (std::size_t i = 2; i < words.size(); i += 2) fields[std::string(words[i])] = words[i + 1];
  return resp::integer(fields.size() - before);
}

std::string hdel(ServerState& server, Session&, Words words) {
  int removed = 0;
  for (const std::string_view field : words.subspan(2)) {
    if (!read_key(server, words[1], Type::hash).fields.contains(std::string(field))) continue;
    auto& fields = write_key(server, words[1], Type::hash).fields;
    fields.erase(std::string(field));
    if (fields.empty()) erase_key(server, words[1]);
    ++removed;
  }
  return resp::integer(removed);
}

std::optional<std::size_t> rank_of(const Entry& entry, std::string_view member) {
  for (std::size_t rank = 0; rank < entry.members.size(); ++rank) {
    if (entry.members[rank].second == member) return rank;
  }
  return std::nullopt;
}

void erase_member(ServerState& server, std::string_view key, std::size_t rank) {
  auto& members = write_key(server, key, Type::zset).members;
  members.erase(members.begin() + static_cast<std::ptrdiff_t>(rank));
  if (members.empty()) erase_key(server, key);
}

std::string zadd(ServerState& server, Session&, Words words) {
  const bool only_new = is_word(words[2], "nx");
  if (words.size() % 2 != (only_new ? 1U : 0U)) not_simulated(words);
  int added = 0;
  for (std::size_t i = only_new ? 3 : 2; i < words.size(); i += 2) {
    const auto score = detail::number_in<double>(words[i]);
    if (!score) throw CommandError{"ERR value is not a valid float"};
    Entry& entry = write_key(server, words[1], Type::zset);
    if (const auto rank = rank_of(entry, words[i + 1])) {
      if (only_new) continue;
      entry.members.erase(entry.members.begin() + static_cast<std::ptrdiff_t>(*rank));
    } else {
      ++added;
    }
    const std::pair member(*score, std::string(words[i + 1]));
    entry.members.insert(std::lower_bound(entry.members.begin(), entry.members.end(), member), member);
  }
  return resp::integer(added);
}

std::string zrem(ServerState& server, Session&, Words words) {
  int removed = 0;
  for (const std::string_view member : words.subspan(2)) {
    const auto rank = rank_of(read_key(server, words[1], Type::zset), member);
    if (!rank) continue;
    erase_member(server, words[1], *rank);
    ++removed;
  }
  return resp::integer(removed);
}

std::string zpopmin(ServerState& server, Session&, Words words) {
  const auto& members = read_key(server, words[1], Type::zset).members;
  if (members.empty()) return resp::array(0);
  std::string reply = resp::bulks({members[0].second, to_text(members[0].first)});
  erase_member(server, words[1], 0);
  return reply;
}

std::string zcard(ServerState& server, Session&, Words words) {
  return resp::integer(read_key(server, words[1], Type::zset).members.size());
}

std::string zrank(ServerState& server, Session&, Words words) {
  const auto rank = rank_of(read_key(server, words[1], Type::zset), words[2]);
  return rank ? resp::integer(*rank) : resp::nil;
}

std::string zscore(ServerState& server, Session&, Words words) {
  const Entry& entry = read_key(server, words[1], Type::zset);
  const auto rank = rank_of(entry, words[2]);
  return rank ? resp::bulk(to_text(entry.members[*rank].first)) : resp::nil;
}

std::string zrange(ServerState& server, Session&, Words words) {
  const bool with_scores = words.size() == 5 && is_word(words[4], "withscores");
  if (words.size() > 4 && !with_scores) not_simulated(words);
  const auto& members = read_key(server, words[1], Type::zset).members;
  const auto from_front = [&](std::int64_t index) { return index < 0 ? index + std::ssize(members) : index; };
  const std::int64_t first = from_front(to_integer(words[2])), last = from_front(to_integer(words[3]));
  std::vector<std::string> reply;
  for (std::int64_t rank = std::max<std::int64_t>(first, 0); rank <= last && rank < std::ssize(members); ++rank) {
    const auto& [score, member] = members[static_cast<std::size_t>(rank)];
    reply.push_back(member);
    if (with_scores) reply.push_back(to_text(score));
  }
  return resp::bulks(reply);
}

constexpr int reading = Command::keyed, writing = reading | Command::writes, growing = writing | Command::grows;
constexpr Command data_table[]{
    {"get", 2, reading, get},
    {"getrange", 4, reading, getrange},
    {"set", -3, growing, set},
    {"pttl", 2, reading, pttl},
    {"pexpire", 3, writing, pexpire},
    {"del", -2, writing, del},
    {"zcard", 2, reading, zcard},
    {"zpopmin", 2, writing, zpopmin},
    {"zadd", -4, growing, zadd},
    {"zrem", -3, writing, zrem},
    {"zrank", 3, reading, zrank},
    {"zscore", 3, reading, zscore},
    {"zrange", -4, reading, zrange},
    {"hget", 3, reading, hget},
    {"hset", -4, growing, hset},
    {"hdel", -3, writing, hdel},
    {"hexists", 3, reading, hexists},
    {"exists", -2, reading, exists},
    {"incr", 2, growing, incr},
    {"persist", 2, writing, persist},
    {"keys", 2, 0, list_keys},
    {"flushall", 1, Command::writes, flushall},
    {"pexpireat", 3, writing, pexpireat},
    {"hmget", -3, reading, hmget},
    {"hgetall", 2, reading, hgetall},
    {"append", 3, growing, append},
};

}  // namespace

const std::span<const Command> data_commands = data_table;

}  // namespace redlease::sim
