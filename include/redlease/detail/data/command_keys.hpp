#pragma once
// Finds the keys among the words of an application's Redis command, for if_held(). Any thread may use it.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/base/number.hpp"

namespace redlease::inline v0::detail {

// A word that names a command or one of its options. Servers ignore the case of such words.
class Keyword {
 public:
  explicit Keyword(std::string word) : word_(std::move(word)) {
    for (char& c : word_) {
      if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
    }
  }
  std::string_view text() const noexcept { return word_; }  // in upper case
  bool is(std::string_view name) const noexcept { return word_ == name; }
  bool is_one_of(std::initializer_list<std::string_view> names) const noexcept {
    return std::ranges::find(names, word_) != names.end();
  }

 private:
  std::string word_;
};

// Where a command has its keys. The command's name has the position 0.
struct KeyPositions {
  // These three have the same meaning as in Redis's COMMAND INFO.
  std::size_t first{1};
  std::size_t last{1};
  std::size_t step{1};
  // If this is not 0, the word at this position says how many further keys follow it, `step` words apart.
  std::size_t count_at{0};
};

// Nearly all commands have one key, which follows their name. This function knows the exceptions. It misses a key that
// follows an option, as in SORT's STORE. Then only the early check of that key is lost, since the server itself checks
// each command of a script.
inline KeyPositions key_positions(const Keyword& name, std::size_t last_word) noexcept {
  if (name.is_one_of({"DEL", "EXISTS", "MGET", "PFCOUNT", "PFMERGE", "SDIFF", "SDIFFSTORE", "SINTER", "SINTERSTORE",
                      "SUNION", "SUNIONSTORE", "TOUCH", "UNLINK"}))
    return {.last = last_word};
  if (name.is_one_of({"MSET", "MSETNX"})) return {.last = last_word, .step = 2};
  if (name.is_one_of({"BLMOVE", "BRPOPLPUSH", "COPY", "GEOSEARCHSTORE", "LCS", "LMOVE", "RENAME", "RENAMENX",
                      "RPOPLPUSH", "SMOVE", "ZRANGESTORE"}))
    return {.last = 2};
  if (name.is_one_of({"MEMORY", "OBJECT", "PFDEBUG", "XGROUP", "XINFO"})) return {.first = 2, .last = 2};
  if (name.is_one_of({"BLPOP", "BRPOP", "BZPOPMAX", "BZPOPMIN"})) return {.last = last_word - 1};
  if (name.is("BITOP")) return {.first = 2, .last = last_word};
  if (name.is_one_of({"LMPOP", "SINTERCARD", "ZDIFF", "ZINTER", "ZINTERCARD", "ZMPOP", "ZUNION"}))
    return {.last = 0, .count_at = 1};
  if (name.is("MSETEX")) return {.last = 0, .step = 2, .count_at = 1};
  if (name.is_one_of({"BLMPOP", "BZMPOP"})) return {.last = 0, .count_at = 2};
  if (name.is_one_of({"ZDIFFSTORE", "ZINTERSTORE", "ZUNIONSTORE"})) return {.count_at = 2};
  if (name.is_one_of({"CLUSTERSCAN", "ECHO", "FLUSHALL", "FLUSHDB", "KEYS", "MIGRATE", "PING", "PUBLISH", "SCAN",
                      "SELECT", "SPUBLISH", "SWAPDB", "XREAD", "XREADGROUP"}))
    return {.last = 0};
  return {};
}

// Returns the number that the command has at this position, or 0 if it has none there.
inline std::size_t count_in(std::span<const std::string> command, std::size_t position) noexcept {
  if (position >= command.size()) return 0;
  return number_in<std::uint32_t>(command[position]).value_or(0);
}

// The command must have at least one word.
inline std::vector<std::string_view> keys_in(std::span<const std::string> command) {
  const KeyPositions positions = key_positions(Keyword(command.front()), command.size() - 1);
  std::vector<std::string_view> keys;
  const auto add_keys = [&](std::size_t first, std::size_t last) {
    last = std::min(last, command.size() - 1);
    for (std::size_t at = first; at <= last; at += positions.step) keys.emplace_back(command[at]);
  };
  add_keys(positions.first, positions.last);
  if (const std::size_t at = positions.count_at; at != 0) add_keys(at + 1, at + count_in(command, at) * positions.step);
  return keys;
}

}  // namespace redlease::inline v0::detail
