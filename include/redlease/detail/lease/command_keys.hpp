#pragma once
// Finds the keys among the words of an application's Redis command, for if_held(). Any thread may use it.
#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace redlease::inline v0::detail {

// Where a command has its keys, in the terms of Redis's COMMAND INFO. The command's name has the position 0.
struct KeyPositions {
  static constexpr std::size_t last_word = std::numeric_limits<std::size_t>::max();

  std::size_t first{1};
  std::size_t last{1};
  std::size_t step{1};
};

// Nearly all commands have one key, which follows their name. This function knows the common exceptions. If it misses a
// key, only the early check of that key is lost, since the server itself checks each command of a script.
inline KeyPositions key_positions(std::string name) {
  for (char& c : name) {
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  }
  const auto is_one_of = [&name](std::initializer_list<std::string_view> names) {
    return std::ranges::find(names, name) != names.end();
  };
  if (is_one_of({"DEL", "UNLINK", "EXISTS", "MGET", "PFMERGE", "SDIFFSTORE", "SINTERSTORE", "SUNIONSTORE"}))
    return {.last = KeyPositions::last_word};
  if (is_one_of({"MSET", "MSETNX"})) return {.last = KeyPositions::last_word, .step = 2};
  if (is_one_of({"COPY", "LMOVE", "RENAME", "RENAMENX", "RPOPLPUSH", "SMOVE", "ZRANGESTORE"})) return {.last = 2};
  if (is_one_of({"LMPOP", "XGROUP", "ZMPOP"})) return {.first = 2, .last = 2};
  if (name == "BITOP") return {.first = 2, .last = KeyPositions::last_word};
  if (is_one_of({"PUBLISH", "SPUBLISH", "XREAD", "XREADGROUP"})) return {.last = 0};
  return {};
}

// The command must have at least one word.
inline std::vector<std::string_view> keys_in(std::span<const std::string> command) {
  const KeyPositions positions = key_positions(command.front());
  const std::size_t last = std::min(positions.last, command.size() - 1);
  std::vector<std::string_view> keys;
  for (std::size_t at = positions.first; at <= last; at += positions.step) keys.emplace_back(command[at]);
  return keys;
}

}  // namespace redlease::inline v0::detail
