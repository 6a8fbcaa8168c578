#pragma once
// Finds out whether a common write command lacks words, for if_held(). Any thread may use it.
//
// A command that is built from an empty container is a frequent mistake. MULTI would refuse the whole transaction then,
// but a script finds out only when it reaches that command, and has run the ones before it.
#include <cstddef>
#include <span>
#include <string>

#include "redlease/detail/lease/command_keys.hpp"

namespace redlease::inline v0::detail {

// Returns the fewest words that the command must have, including its name, or 1 if the command is not known here. There
// is no upper limit, because servers add options to their commands from time to time.
inline std::size_t min_words(const Keyword& name) noexcept {
  if (name.is_one_of({"DECR", "DEL", "GETDEL", "GETEX", "INCR", "LPOP", "PERSIST", "PFADD", "PFMERGE", "RPOP", "SPOP",
                      "UNLINK", "ZPOPMAX", "ZPOPMIN"}))
    return 2;
  if (name.is_one_of({"APPEND",      "COPY",        "DECRBY", "EXPIRE",   "EXPIREAT",    "GETSET", "HDEL",
                      "INCRBY",      "INCRBYFLOAT", "LPUSH",  "LPUSHX",   "MSET",        "MSETNX", "PEXPIRE",
                      "PEXPIREAT",   "PUBLISH",     "RENAME", "RENAMENX", "RPOPLPUSH",   "RPUSH",  "RPUSHX",
                      "SADD",        "SDIFFSTORE",  "SET",    "SETNX",    "SINTERSTORE", "SREM",   "SPUBLISH",
                      "SUNIONSTORE", "XDEL",        "ZREM"}))
    return 3;
  if (name.is_one_of({"BITOP",
                      "HINCRBY",
                      "HINCRBYFLOAT",
                      "HMSET",
                      "HSET",
                      "HSETNX",
                      "LREM",
                      "LSET",
                      "LTRIM",
                      "MSETEX",
                      "PSETEX",
                      "SETBIT",
                      "SETEX",
                      "SETRANGE",
                      "SMOVE",
                      "XACK",
                      "XTRIM",
                      "ZADD",
                      "ZDIFFSTORE",
                      "ZINCRBY",
                      "ZINTERSTORE",
                      "ZREMRANGEBYLEX",
                      "ZREMRANGEBYRANK",
                      "ZREMRANGEBYSCORE",
                      "ZUNIONSTORE"}))
    return 4;
  if (name.is_one_of({"GEOADD", "HGETDEL", "HPERSIST", "LINSERT", "LMOVE", "XADD", "ZRANGESTORE"})) return 5;
  if (name.is_one_of({"HEXPIRE", "HEXPIREAT", "HPEXPIRE", "HPEXPIREAT", "HSETEX", "XACKDEL"})) return 6;
  return 1;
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
