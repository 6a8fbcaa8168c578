#pragma once
// What is known of each Redis command: whether a script may run it, whether it writes, how many words it has, and where
// its keys are. Any thread may use it.
//
// A script could ask the server about each command, but that is slow and needs a permission, and a cluster must be told
// the keys beforehand. The table covers Redis 6.2 to 8.12, Valkey up to 9.2, and their JSON modules. The tests of the
// suite CommandTable compare it with the server that they run on.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

namespace redlease::inline v0::detail {

// What a command does if a script runs it.
enum class CommandUse : std::uint8_t {
  reads,
  writes,  // or sends a message, or changes the state of the server
  blocks,  // it waits for data, which a script cannot. Some servers fail it there, and others return at once
  barred,  // not all servers let a script run it, or it cannot do its job there
  parent,  // it depends on the subcommand, which has an entry such as "XGROUP|CREATE"
};

// Which of the words behind a command's name are keys, and which must come in groups.
enum class CommandLayout : std::uint8_t {
  none,
  first,              // KEY ...
  second,             // word KEY ...
  two,                // KEY KEY ...
  first_and_third,    // KEY word KEY ...
  all,                // KEY KEY KEY
  but_last,           // KEY KEY word
  from_second,        // word KEY KEY
  pairs,              // KEY value KEY value
  triples,            // KEY path value KEY path value
  fields,             // KEY field value field value
  counted,            // 2 KEY KEY ...
  counted_pairs,      // 2 KEY value KEY value ...
  first_and_counted,  // KEY 2 KEY KEY ...
  slot,               // the first word is no key, but a cluster gives it a slot as if it were one
  everything,         // it names no key, but changes whole databases or slots
  // Each of the others is named after a command that has a syntax of its own.
  copy,
  georadius,
  migrate,
  move,
  sort,
  stralgo,
  xadd,
  xread,
  zadd,
};

// The arity of a command is its number of words, including its name. A negative arity means that many words or more.
constexpr std::size_t min_words_of(int arity) noexcept { return static_cast<std::size_t>(arity < 0 ? -arity : arity); }
constexpr bool arity_allows(int arity, std::size_t words) noexcept {
  return arity < 0 ? words >= min_words_of(arity) : words == min_words_of(arity);
}

struct CommandFacts {
  // Returns whether each server from Redis 7.0 on that has the command lets a script run it with this many words.
  constexpr bool is_surely_accepted(std::size_t words) const noexcept {
    return arity_allows(common_arity != 0 ? common_arity : arity, words);
  }

  std::string_view name;  // as COMMAND INFO knows it, in upper case
  CommandUse use;
  int arity{-1};  // it allows all that any known server accepts
  CommandLayout layout{CommandLayout::first};
  int common_arity{0};  // if servers differ, this allows only what all of them accept
};

// Returns the entry with this name, which must be in upper case, or null if there is none.
inline const CommandFacts* facts_named(std::string_view name) noexcept {
  using enum CommandLayout;
  constexpr CommandUse r = CommandUse::reads;
  constexpr CommandUse w = CommandUse::writes;
  constexpr CommandUse waits = CommandUse::blocks;
  constexpr CommandUse no = CommandUse::barred;
  constexpr CommandUse sub = CommandUse::parent;
  // clang-format off
  static constexpr CommandFacts table[]{
      {"ACL", no}, {"APPEND", w, 3}, {"ARCOUNT", r, 2}, {"ARDEL", w, -3}, {"ARDELRANGE", w, -4}, {"ARGET", r, 3},
      {"ARGETRANGE", r, 4}, {"ARGREP", r, -6}, {"ARINFO", r, -2}, {"ARINSERT", w, -3}, {"ARLASTITEMS", r, -3},
      {"ARLEN", r, 2}, {"ARMGET", r, -3}, {"ARMSET", w, -4, fields}, {"ARNEXT", r, 2}, {"AROP", r, -5},
      {"ARRING", w, -4}, {"ARSCAN", r, -4}, {"ARSEEK", w, 3}, {"ARSET", w, -4}, {"ASKING", no}, {"AUTH", no},
      {"BACKUP", sub, -2, none}, {"BACKUP|ABORT", no}, {"BACKUP|CLEANUP", no}, {"BACKUP|HELP", r, 2, none},
      {"BACKUP|LIST", r, 2, none}, {"BACKUP|SEAL", no}, {"BACKUP|START", no}, {"BACKUP|STATUS", r, 2, none},
      {"BGREWRITEAOF", no}, {"BGSAVE", no}, {"BITCONVERT", no}, {"BITCOUNT", r, -2}, {"BITFIELD", w, -2},
      {"BITFIELD_RO", r, -2}, {"BITOP", w, -4, from_second}, {"BITPOS", r, -3}, {"BITRANGEINTARRAY", r, -4},
      {"BITROAROP", no}, {"BLESS", sub, -2, none}, {"BLESS|CLEAR", w, 4, second}, {"BLESS|GET", r, 3, second},
      {"BLESS|SCAN", r, -4, none}, {"BLESS|SET", w, 4, second}, {"BLMOVE", waits}, {"BLMOVEM", waits},
      {"BLMPOP", waits}, {"BLPOP", waits}, {"BRPOP", waits},
      {"BRPOPLPUSH", waits}, {"BZMOVE", waits}, {"BZMPOP", waits},
      {"BZPOPMAX", waits}, {"BZPOPMIN", waits},
      {"CLIENT", no}, {"CLUSTER", sub, -2, none}, {"CLUSTERSCAN", r, -2, slot}, {"CLUSTER|ADDSLOTS", w, -3, none},
      {"CLUSTER|ADDSLOTSRANGE", w, -4, none}, {"CLUSTER|BUMPEPOCH", w, 2, none},
      {"CLUSTER|CANCELSLOTMIGRATIONS", w, 2, none}, {"CLUSTER|COUNT-FAILURE-REPORTS", r, 3, none},
      {"CLUSTER|COUNTKEYSINSLOT", r, 3, none}, {"CLUSTER|DELSLOTS", w, -3, none},
      {"CLUSTER|DELSLOTSRANGE", w, -4, none}, {"CLUSTER|FAILOVER", w, -2, none},
      {"CLUSTER|FLUSHSLOT", w, -3, everything}, {"CLUSTER|FLUSHSLOTS", w, 2, none}, {"CLUSTER|FORGET", w, 3, none},
      {"CLUSTER|GETKEYSINSLOT", r, 4, none}, {"CLUSTER|GETSLOTMIGRATIONS", r, 2, none}, {"CLUSTER|HELP", r, 2, none},
      {"CLUSTER|INFO", r, 2, none}, {"CLUSTER|KEYSLOT", r, 3, none}, {"CLUSTER|LINKS", r, 2, none},
      {"CLUSTER|MEET", w, -4, none}, {"CLUSTER|MIGRATESLOTS", w, -4, none}, {"CLUSTER|MIGRATION", w, -4, none},
      {"CLUSTER|MYID", r, 2, none}, {"CLUSTER|MYSHARDID", r, 2, none}, {"CLUSTER|NODES", r, 2, none},
      {"CLUSTER|REPLICAS", r, 3, none}, {"CLUSTER|REPLICATE", no}, {"CLUSTER|RESET", no},
      {"CLUSTER|SAVECONFIG", w, 2, none}, {"CLUSTER|SET-CONFIG-EPOCH", w, 3, none}, {"CLUSTER|SETSLOT", w, -4, none},
      {"CLUSTER|SHARDS", r, 2, none}, {"CLUSTER|SLAVES", r, 3, none}, {"CLUSTER|SLOT-STATS", r, -4, none},
      {"CLUSTER|SLOTS", r, 2, none}, {"CLUSTER|SYNCSLOTS", w, -3, none}, {"COMMAND", sub, -1, none},
      {"COMMANDLOG", sub, -2, none}, {"COMMANDLOG|GET", r, 4, none}, {"COMMANDLOG|HELP", r, 2, none},
      {"COMMANDLOG|LEN", r, 3, none}, {"COMMANDLOG|RESET", w, 3, none}, {"COMMAND|COUNT", r, 2, none},
      {"COMMAND|DOCS", r, -2, none}, {"COMMAND|GETKEYS", r, -3, none, -4}, {"COMMAND|GETKEYSANDFLAGS", r, -3, none, -4},
      {"COMMAND|HELP", r, 2, none}, {"COMMAND|INFO", r, -2, none}, {"COMMAND|LIST", r, -2, none}, {"CONFIG", no},
      {"COPY", w, -3, copy},
      {"DBSIZE", r, 1, none}, {"DEBUG", no}, {"DECR", w, 2}, {"DECRBY", w, 3}, {"DEL", w, -2, all},
      {"DELEX", w, -2, first, 4}, {"DELIFEQ", w, 3}, {"DIGEST", r, 2}, {"DISCARD", no}, {"DUMP", r, 2},
      {"ECHO", r, 2, none}, {"EVAL", no}, {"EVALSHA", no}, {"EVALSHA_RO", no}, {"EVAL_RO", no}, {"EXEC", no},
      {"EXISTS", r, -2, all}, {"EXPIRE", w, -3}, {"EXPIREAT", w, -3}, {"EXPIRETIME", r, 2},
      {"FAILOVER", no}, {"FCALL", no}, {"FCALL_RO", no}, {"FLUSHALL", w, -1, everything},
      {"FLUSHDB", w, -1, everything}, {"FUNCTION", no},
      {"GEOADD", w, -5}, {"GEODIST", r, -4}, {"GEOHASH", r, -2}, {"GEOPOS", r, -2}, {"GEORADIUS", w, -6, georadius},
      {"GEORADIUSBYMEMBER", w, -5, georadius}, {"GEORADIUSBYMEMBER_RO", r, -5}, {"GEORADIUS_RO", r, -6},
      {"GEOSEARCH", r, -7}, {"GEOSEARCHSTORE", w, -8, two}, {"GET", r, 2}, {"GETBIT", r, 3}, {"GETDEL", w, 2},
      {"GETEX", w, -2}, {"GETRANGE", r, 4}, {"GETSET", w, 3},
      {"HDEL", w, -3}, {"HELLO", no}, {"HEXISTS", r, 3}, {"HEXPIRE", w, -6}, {"HEXPIREAT", w, -6},
      {"HEXPIRETIME", r, -5}, {"HGET", r, 3}, {"HGETALL", r, 2}, {"HGETDEL", w, -5}, {"HGETEX", w, -5},
      {"HIMPORT", sub, -2, none}, {"HIMPORT|DISCARD", w, 3, none}, {"HIMPORT|DISCARDALL", w, 2, none},
      {"HIMPORT|PREPARE", w, -4, none}, {"HIMPORT|SET", w, -5, second}, {"HINCRBY", w, 4}, {"HINCRBYFLOAT", w, 4},
      {"HKEYS", r, 2}, {"HLEN", r, 2}, {"HMGET", r, -3}, {"HMSET", w, -4, fields}, {"HOTKEYS", sub, -2, none},
      {"HOTKEYS|HELP", r, 2, none}, {"HOTKEYS|RESET", no}, {"HOTKEYS|START", no}, {"HOTKEYS|STOP", no},
      {"HPERSIST", w, -5}, {"HPEXPIRE", w, -6}, {"HPEXPIREAT", w, -6}, {"HPEXPIRETIME", r, -5}, {"HPTTL", r, -5},
      {"HRANDFIELD", r, -2}, {"HSCAN", r, -3}, {"HSET", w, -4, fields}, {"HSETEX", w, -6}, {"HSETNX", w, 4},
      {"HSTRLEN", r, 3}, {"HTTL", r, -5}, {"HVALS", r, 2},
      {"INCR", w, 2}, {"INCRBY", w, 3}, {"INCRBYFLOAT", w, 3}, {"INCREX", w, -2}, {"INFO", r, -1, none},
      {"JSON.ARRAPPEND", w, -3, first, -4}, {"JSON.ARRINDEX", r, -4}, {"JSON.ARRINSERT", w, -5}, {"JSON.ARRLEN", r, -2},
      {"JSON.ARRPOP", w, -2}, {"JSON.ARRTRIM", w, 5}, {"JSON.CLEAR", w, -2}, {"JSON.COPY", w, -5, first_and_third},
      {"JSON.COUNT", r, 3}, {"JSON.DEBUG", sub, -2, second}, {"JSON.DEBUG|DEFRAG_INFO", r, -2, none},
      {"JSON.DEBUG|DEPTH", r, 3, second}, {"JSON.DEBUG|FIELDS", r, -3, second}, {"JSON.DEBUG|HELP", r, 2, none},
      {"JSON.DEBUG|MAX-DEPTH-KEY", r, 2, none}, {"JSON.DEBUG|MAX-SIZE-KEY", r, 2, none},
      {"JSON.DEBUG|MEMORY", r, -3, second}, {"JSON.DEL", w, -2}, {"JSON.FORGET", w, -2}, {"JSON.GET", r, -2},
      {"JSON.MERGE", w, -4, first, 4}, {"JSON.MGET", r, -3, but_last}, {"JSON.MSET", w, -4, triples},
      {"JSON.NUMINCRBY", w, 4}, {"JSON.NUMMULTBY", w, 4}, {"JSON.NUMPOWBY", w, 4}, {"JSON.OBJKEYS", r, -2},
      {"JSON.OBJLEN", r, -2}, {"JSON.PATH", r, -2}, {"JSON.RESP", r, -2}, {"JSON.SET", w, -4},
      {"JSON.STRAPPEND", w, -3}, {"JSON.STRLEN", r, -2}, {"JSON.TOGGLE", w, -2, first, 3}, {"JSON.TYPE", r, -2},
      {"KEYS", r, 2, none},
      {"LASTSAVE", r, 1, none}, {"LATENCY", no}, {"LCS", r, -3, two}, {"LINDEX", r, 3}, {"LINSERT", w, 5},
      {"LLEN", r, 2}, {"LMOVE", w, 5, two}, {"LMOVEM", w, -5, two}, {"LMPOP", w, -4, counted}, {"LOLWUT", r, -1, none},
      {"LPOP", w, -2}, {"LPOS", r, -3}, {"LPUSH", w, -3}, {"LPUSHX", w, -3}, {"LRANGE", r, 4}, {"LREM", w, 4},
      {"LSET", w, 4}, {"LTRIM", w, 4},
      {"MEMORY", sub, -2, none}, {"MEMORY|DOCTOR", r, 2, none}, {"MEMORY|HELP", r, 2, none},
      {"MEMORY|MALLOC-STATS", r, 2, none}, {"MEMORY|PURGE", w, 2, none}, {"MEMORY|STATS", r, 2, none},
      {"MEMORY|USAGE", r, -3, second}, {"MGET", r, -2, all}, {"MIGRATE", w, -6, migrate}, {"MODULE", no},
      {"MONITOR", no}, {"MOVE", w, -3, move, 3}, {"MSET", w, -3, pairs}, {"MSETEX", w, -4, counted_pairs},
      {"MSETNX", w, -3, pairs}, {"MULTI", no},
      {"OBJECT", sub, -2, second}, {"OBJECT|ENCODING", r, 3, second}, {"OBJECT|FREQ", r, 3, second},
      {"OBJECT|HELP", r, 2, none}, {"OBJECT|IDLETIME", r, 3, second}, {"OBJECT|REFCOUNT", r, 3, second},
      {"PERSIST", w, 2}, {"PEXPIRE", w, -3}, {"PEXPIREAT", w, -3}, {"PEXPIRETIME", r, 2}, {"PFADD", w, -2},
      {"PFCOUNT", r, -2, all}, {"PFDEBUG", w, 3, second}, {"PFMERGE", w, -2, all}, {"PFSELFTEST", r, 1, none},
      {"PHDEL", w, -3}, {"PHGET", r, -4}, {"PHGETALL", r, 3}, {"PHMGET", r, -6}, {"PHMSET", w, -7},
      {"PHPATHCOUNT", r, -2}, {"PHPATHDEL", w, -3}, {"PHPATHEXISTS", r, 3}, {"PHPATHSCAN", r, -3},
      {"PHPREFIXES", r, -3}, {"PHSCAN", r, -4}, {"PHSET", w, -7}, {"PING", r, -1, none}, {"PSETEX", w, 4},
      {"PSUBSCRIBE", no}, {"PSYNC", no}, {"PTTL", r, 2}, {"PUBLISH", w, 3, none}, {"PUBSUB", sub, -2, none},
      {"PUBSUB|CHANNELS", r, -2, none}, {"PUBSUB|HELP", r, 2, none}, {"PUBSUB|NUMPAT", r, 2, none},
      {"PUBSUB|NUMSUB", r, -2, none}, {"PUBSUB|SHARDCHANNELS", r, -2, none}, {"PUBSUB|SHARDNUMSUB", r, -2, none},
      {"PUNSUBSCRIBE", no},
      {"QUIT", no},
      {"RANDOMKEY", r, 1, none}, {"READONLY", no}, {"READWRITE", no}, {"RENAME", w, 3, two}, {"RENAMENX", w, 3, two},
      {"REPLCONF", no}, {"REPLICAOF", no}, {"RESET", no}, {"RESTORE", w, -4}, {"RESTORE-ASKING", w, -4}, {"ROLE", no},
      {"RPOP", w, -2}, {"RPOPLPUSH", w, 3, two}, {"RPUSH", w, -3}, {"RPUSHX", w, -3},
      {"SADD", w, -3}, {"SADDEX", w, -5}, {"SAVE", no}, {"SCAN", r, -2, none}, {"SCARD", r, 2}, {"SCRIPT", no},
      {"SDIFF", r, -2, all}, {"SDIFFCARD", r, -3, counted}, {"SDIFFSTORE", w, -3, all}, {"SELECT", no}, {"SET", w, -3},
      {"SETBIT", w, 4}, {"SETEX", w, 4}, {"SETNX", w, 3}, {"SETRANGE", w, 4}, {"SEXPIRE", w, -6}, {"SEXPIREAT", w, -6},
      {"SEXPIRETIME", r, -5}, {"SFLUSH", w, -3, everything}, {"SHUTDOWN", no}, {"SINTER", r, -2, all},
      {"SINTERCARD", r, -3, counted}, {"SINTERSTORE", w, -3, all}, {"SISMEMBER", r, -3, first, 3}, {"SLAVEOF", no},
      {"SLOWLOG", sub, -2, none}, {"SLOWLOG|GET", r, -2, none}, {"SLOWLOG|HELP", r, 2, none},
      {"SLOWLOG|LEN", r, 2, none}, {"SLOWLOG|RESET", w, 2, none}, {"SMEMBERS", r, 2}, {"SMISMEMBER", r, -3},
      {"SMOVE", w, 4, two}, {"SORT", w, -2, sort}, {"SORT_RO", r, -2, sort}, {"SPERSIST", w, -5}, {"SPEXPIRE", w, -6},
      {"SPEXPIREAT", w, -6}, {"SPEXPIRETIME", r, -5}, {"SPOP", w, -2}, {"SPTTL", r, -5}, {"SPUBLISH", w, 3, slot},
      {"SRANDMEMBER", r, -2}, {"SREM", w, -3}, {"SSCAN", r, -3}, {"SSUBSCRIBE", no}, {"STRALGO", r, -2, stralgo},
      {"STRLEN", r, 2}, {"STTL", r, -5}, {"SUBSCRIBE", no}, {"SUBSTR", r, 4}, {"SUNION", r, -2, all},
      {"SUNIONCARD", r, -3, counted}, {"SUNIONSTORE", w, -3, all}, {"SUNSUBSCRIBE", no}, {"SWAPDB", w, 3, everything},
      {"SYNC", no},
      {"TIME", r, 1, none}, {"TOUCH", r, -2, all}, {"TRIMSLOTS", w, -5, everything}, {"TTL", r, 2}, {"TYPE", r, 2},
      {"UNLINK", w, -2, all}, {"UNSUBSCRIBE", no}, {"UNWATCH", no},
      {"VADD", w, -5}, {"VCARD", r, 2}, {"VDIM", r, 2}, {"VEMB", r, -3}, {"VGETATTR", r, 3}, {"VINFO", r, 2},
      {"VISMEMBER", r, 3}, {"VLINKS", r, -3}, {"VRANDMEMBER", r, -2}, {"VRANGE", r, -4}, {"VREM", w, 3},
      {"VSETATTR", w, 4}, {"VSIM", r, -4},
      {"WAIT", no}, {"WAITAOF", no}, {"WATCH", no},
      {"XACK", w, -4}, {"XACKDEL", w, -6}, {"XADD", w, -5, xadd}, {"XAUTOCLAIM", w, -6}, {"XCFGSET", w, -2},
      {"XCLAIM", w, -6}, {"XDEL", w, -3}, {"XDELEX", w, -5}, {"XGROUP", sub, -2, second},
      {"XGROUP|CREATE", w, -5, second}, {"XGROUP|CREATECONSUMER", w, 5, second}, {"XGROUP|DELCONSUMER", w, 5, second},
      {"XGROUP|DESTROY", w, 4, second}, {"XGROUP|HELP", r, 2, none}, {"XGROUP|SETID", w, -5, second},
      {"XIDMPRECORD", w, 5}, {"XINFO", sub, -2, second}, {"XINFO|CONSUMERS", r, 4, second},
      {"XINFO|GROUPS", r, 3, second}, {"XINFO|HELP", r, 2, none}, {"XINFO|STREAM", r, -3, second}, {"XLEN", r, 2},
      {"XNACK", w, -7}, {"XPENDING", r, -3}, {"XRANGE", r, -4}, {"XREAD", r, -4, xread}, {"XREADGROUP", w, -7, xread},
      {"XREVRANGE", r, -4}, {"XSETID", w, -3}, {"XTRIM", w, -4},
      {"ZADD", w, -4, zadd}, {"ZCARD", r, 2}, {"ZCOUNT", r, 4}, {"ZDIFF", r, -3, counted},
      {"ZDIFFSTORE", w, -4, first_and_counted}, {"ZINCRBY", w, 4}, {"ZINTER", r, -3, counted},
      {"ZINTERCARD", r, -3, counted}, {"ZINTERSTORE", w, -4, first_and_counted}, {"ZLEXCOUNT", r, 4},
      {"ZMOVE", w, -4, two}, {"ZMOVEMEMBER", w, -6, two}, {"ZMPOP", w, -4, counted}, {"ZMSCORE", r, -3},
      {"ZPOPMAX", w, -2}, {"ZPOPMIN", w, -2}, {"ZRANDMEMBER", r, -2}, {"ZRANGE", r, -4}, {"ZRANGEBYLEX", r, -4},
      {"ZRANGEBYSCORE", r, -4}, {"ZRANGESTORE", w, -5, two}, {"ZRANK", r, -3, first, 3}, {"ZREM", w, -3},
      {"ZREMRANGEBYLEX", w, 4}, {"ZREMRANGEBYRANK", w, 4}, {"ZREMRANGEBYSCORE", w, 4}, {"ZREVRANGE", r, -4},
      {"ZREVRANGEBYLEX", r, -4}, {"ZREVRANGEBYSCORE", r, -4}, {"ZREVRANK", r, -3, first, 3}, {"ZSCAN", r, -3},
      {"ZSCORE", r, 3}, {"ZUNION", r, -3, counted}, {"ZUNIONSTORE", w, -4, first_and_counted},
  };
  // clang-format on
  static_assert(std::ranges::is_sorted(table, {}, &CommandFacts::name));
  const CommandFacts* const found = std::ranges::lower_bound(table, name, {}, &CommandFacts::name);
  return found != std::ranges::end(table) && found->name == name ? found : nullptr;
}

// Servers ignore the case of the words that name commands and options, whatever the locale.
constexpr char ascii_upper(char c) noexcept { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; }

inline bool is_one_of(std::string_view word, std::initializer_list<std::string_view> keywords) noexcept {
  return std::ranges::any_of(
      keywords, [&](std::string_view keyword) { return std::ranges::equal(word, keyword, {}, ascii_upper); });
}

// Returns the entry of the command's subcommand if there is one, or else that of the command, or else null. The command
// must have at least one word.
inline const CommandFacts* facts_of(std::span<const std::string> command) noexcept {
  std::array<char, 40> name{};  // longer than any name in the table
  if (command[0].size() > name.size()) return nullptr;
  char* end = std::ranges::transform(command[0], name.data(), ascii_upper).out;
  const CommandFacts* const facts = facts_named({name.data(), end});
  if (facts == nullptr || facts->use != CommandUse::parent || command.size() < 2) return facts;

  if (command[0].size() + 1 + command[1].size() > name.size()) return facts;
  *end++ = '|';
  end = std::ranges::transform(command[1], end, ascii_upper).out;
  const CommandFacts* const subcommand = facts_named({name.data(), end});
  return subcommand != nullptr ? subcommand : facts;
}

}  // namespace redlease::inline v0::detail
