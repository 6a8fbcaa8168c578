#pragma once
// Finds out whether an application's command has the right number of words, for if_held(). Any thread may use it.
//
// A command that is built from an empty container is a frequent mistake. MULTI would refuse the whole transaction then,
// but a script finds out only when it reaches that command, and has run the ones before it. The script could ask the
// server about each command, but that is slow, and needs a permission.
#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <span>
#include <string>
#include <string_view>

#include "redlease/detail/data/command_keys.hpp"

namespace redlease::inline v0::detail {

// The arity of a command is its number of words, including its name. A negative arity means that many words or more.
struct Arity {
  std::size_t min_words() const noexcept { return static_cast<std::size_t>(std::abs(words)); }
  bool allows(std::size_t count) const noexcept { return words < 0 ? count >= min_words() : count == min_words(); }
  // Returns an arity that refuses nothing which any known server accepts.
  int lenient() const noexcept { return has_later_option ? -words : words; }

  std::string_view name;
  int words;
  bool has_later_option{false};  // the arity is fixed in Redis 7.0, but a later server accepts more words
};

// Returns the name by which a server's COMMAND INFO knows the command, such as "SET" or "XGROUP|CREATE".
inline Keyword full_name_of(std::span<const std::string> command) {
  Keyword name(command.front());
  if (command.size() < 2 || !name.is_one_of({"MEMORY", "OBJECT", "XGROUP", "XINFO"})) return name;
  return Keyword(command[0] + '|' + command[1]);
}

// Returns the arity that a command for data has in Redis 7.0, or in the later server that has added it. Returns null if
// the command is not known here. Servers add options from time to time, so a command with more words may be right.
inline const Arity* arity_of(const Keyword& full_name) noexcept {
  // clang-format off
  static constexpr Arity table[]{
      {"APPEND", 3}, {"BITCOUNT", -2}, {"BITFIELD", -2}, {"BITFIELD_RO", -2}, {"BITOP", -4}, {"BITPOS", -3},
      {"BLMOVE", 6}, {"BLMPOP", -5}, {"BLPOP", -3}, {"BRPOP", -3}, {"BRPOPLPUSH", 4}, {"BZMPOP", -5}, {"BZPOPMAX", -3},
      {"BZPOPMIN", -3}, {"COPY", -3}, {"DBSIZE", 1}, {"DECR", 2}, {"DECRBY", 3}, {"DEL", -2}, {"DELIFEQ", 3},
      {"DUMP", 2}, {"ECHO", 2}, {"EXISTS", -2}, {"EXPIRE", -3}, {"EXPIREAT", -3}, {"EXPIRETIME", 2}, {"FLUSHALL", -1},
      {"FLUSHDB", -1}, {"GEOADD", -5}, {"GEODIST", -4}, {"GEOHASH", -2}, {"GEOPOS", -2}, {"GEORADIUS", -6},
      {"GEORADIUSBYMEMBER", -5}, {"GEORADIUSBYMEMBER_RO", -5}, {"GEORADIUS_RO", -6}, {"GEOSEARCH", -7},
      {"GEOSEARCHSTORE", -8}, {"GET", 2}, {"GETBIT", 3}, {"GETDEL", 2}, {"GETEX", -2}, {"GETRANGE", 4}, {"GETSET", 3},
      {"HDEL", -3}, {"HEXISTS", 3}, {"HEXPIRE", -6}, {"HEXPIREAT", -6}, {"HEXPIRETIME", -5}, {"HGET", 3},
      {"HGETALL", 2}, {"HGETDEL", -5}, {"HGETEX", -5}, {"HINCRBY", 4}, {"HINCRBYFLOAT", 4}, {"HKEYS", 2}, {"HLEN", 2},
      {"HMGET", -3}, {"HMSET", -4}, {"HPERSIST", -5}, {"HPEXPIRE", -6}, {"HPEXPIREAT", -6}, {"HPEXPIRETIME", -5},
      {"HPTTL", -5}, {"HRANDFIELD", -2}, {"HSCAN", -3}, {"HSET", -4}, {"HSETEX", -6}, {"HSETNX", 4}, {"HSTRLEN", 3},
      {"HTTL", -5}, {"HVALS", 2}, {"INCR", 2}, {"INCRBY", 3}, {"INCRBYFLOAT", 3}, {"KEYS", 2}, {"LCS", -3},
      {"LINDEX", 3}, {"LINSERT", 5}, {"LLEN", 2}, {"LMOVE", 5}, {"LMPOP", -4}, {"LOLWUT", -1}, {"LPOP", -2},
      {"LPOS", -3}, {"LPUSH", -3}, {"LPUSHX", -3}, {"LRANGE", 4}, {"LREM", 4}, {"LSET", 4}, {"LTRIM", 4},
      {"MEMORY|USAGE", -3}, {"MGET", -2}, {"MIGRATE", -6}, {"MOVE", 3}, {"MSET", -3}, {"MSETEX", -4}, {"MSETNX", -3},
      {"OBJECT|ENCODING", 3}, {"OBJECT|FREQ", 3}, {"OBJECT|IDLETIME", 3}, {"OBJECT|REFCOUNT", 3}, {"PERSIST", 2},
      {"PEXPIRE", -3}, {"PEXPIREAT", -3}, {"PEXPIRETIME", 2}, {"PFADD", -2}, {"PFCOUNT", -2}, {"PFMERGE", -2},
      {"PSETEX", 4}, {"PTTL", 2}, {"PUBLISH", 3}, {"RANDOMKEY", 1}, {"RENAME", 3}, {"RENAMENX", 3}, {"RESTORE", -4},
      {"RESTORE-ASKING", -4}, {"RPOP", -2}, {"RPOPLPUSH", 3}, {"RPUSH", -3}, {"RPUSHX", -3}, {"SADD", -3}, {"SCAN", -2},
      {"SCARD", 2}, {"SDIFF", -2}, {"SDIFFSTORE", -3}, {"SELECT", 2}, {"SET", -3}, {"SETBIT", 4}, {"SETEX", 4},
      {"SETNX", 3}, {"SETRANGE", 4}, {"SINTER", -2}, {"SINTERCARD", -3}, {"SINTERSTORE", -3}, {"SISMEMBER", 3},
      {"SMEMBERS", 2}, {"SMISMEMBER", -3}, {"SMOVE", 4}, {"SORT", -2}, {"SORT_RO", -2}, {"SPOP", -2}, {"SPUBLISH", 3},
      {"SRANDMEMBER", -2}, {"SREM", -3}, {"SSCAN", -3}, {"STRLEN", 2}, {"SUBSTR", 4}, {"SUNION", -2},
      {"SUNIONSTORE", -3}, {"SWAPDB", 3}, {"TIME", 1}, {"TOUCH", -2}, {"TTL", 2}, {"TYPE", 2}, {"UNLINK", -2},
      {"XACK", -4}, {"XACKDEL", -6}, {"XADD", -5}, {"XAUTOCLAIM", -6}, {"XCLAIM", -6}, {"XDEL", -3},
      {"XGROUP|CREATE", -5}, {"XGROUP|CREATECONSUMER", 5}, {"XGROUP|DELCONSUMER", 5}, {"XGROUP|DESTROY", 4},
      {"XGROUP|SETID", -5}, {"XINFO|CONSUMERS", 4}, {"XINFO|GROUPS", 3}, {"XINFO|STREAM", -3}, {"XLEN", 2},
      {"XPENDING", -3}, {"XRANGE", -4}, {"XREAD", -4}, {"XREADGROUP", -7}, {"XREVRANGE", -4}, {"XSETID", -3},
      {"XTRIM", -4}, {"ZADD", -4}, {"ZCARD", 2}, {"ZCOUNT", 4}, {"ZDIFF", -3}, {"ZDIFFSTORE", -4}, {"ZINCRBY", 4},
      {"ZINTER", -3}, {"ZINTERCARD", -3}, {"ZINTERSTORE", -4}, {"ZLEXCOUNT", 4}, {"ZMPOP", -4}, {"ZMSCORE", -3},
      {"ZPOPMAX", -2}, {"ZPOPMIN", -2}, {"ZRANDMEMBER", -2}, {"ZRANGE", -4}, {"ZRANGEBYLEX", -4}, {"ZRANGEBYSCORE", -4},
      {"ZRANGESTORE", -5}, {"ZRANK", 3, true}, {"ZREM", -3}, {"ZREMRANGEBYLEX", 4}, {"ZREMRANGEBYRANK", 4},
      {"ZREMRANGEBYSCORE", 4}, {"ZREVRANGE", -4}, {"ZREVRANGEBYLEX", -4}, {"ZREVRANGEBYSCORE", -4},
      {"ZREVRANK", 3, true}, {"ZSCAN", -3}, {"ZSCORE", 3}, {"ZUNION", -3}, {"ZUNIONSTORE", -4},
  };
  // clang-format on
  static_assert(std::ranges::is_sorted(table, {}, &Arity::name));
  const Arity* const found = std::ranges::lower_bound(table, full_name.text(), {}, &Arity::name);
  return found != std::ranges::end(table) && full_name.is(found->name) ? found : nullptr;
}

// Returns the position of the first word behind the key and the options of ZADD or XADD.
inline std::size_t end_of_options(std::span<const std::string> command) {
  std::size_t at = 2;
  while (at < command.size()) {
    const Keyword option(command[at]);
    if (option.is_one_of({"CH", "GT", "INCR", "LT", "NOMKSTREAM", "NX", "XX"})) {
      at += 1;
    } else if (option.is_one_of({"LIMIT", "MAXLEN", "MINID"})) {
      const bool has_operator = at + 1 < command.size() && (command[at + 1] == "~" || command[at + 1] == "=");
      at += has_operator ? 3 : 2;
    } else {
      break;
    }
  }
  return at;
}

// Returns whether the command ends with pairs, such as fields and their values, and has none or half of one.
inline bool lacks_pair(std::span<const std::string> command) {
  const auto is_incomplete_from = [&](std::size_t first) {
    return first >= command.size() || (command.size() - first) % 2 != 0;
  };
  const Keyword name(command.front());
  if (name.is_one_of({"MSET", "MSETNX"})) return is_incomplete_from(1);
  if (name.is_one_of({"HMSET", "HSET"})) return is_incomplete_from(2);
  if (name.is("MSETEX")) return command.size() < 2 + 2 * count_in(command, 1);
  if (!name.is_one_of({"XADD", "ZADD"})) return false;

  // A score or an ID comes next. A word that begins with a letter may be an option of a newer server, though.
  const std::size_t next = end_of_options(command);
  const bool may_be_option = next < command.size() && command[next][0] >= 'A' && !Keyword(command[next]).is("INF");
  if (may_be_option) return false;
  return is_incomplete_from(name.is("XADD") ? next + 1 : next);
}

}  // namespace redlease::inline v0::detail
