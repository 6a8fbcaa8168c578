#pragma once
// Goes through the words of an application's Redis command, to find its keys and what is wrong with it.
//
// In a cluster, no key may be missed. The node would refuse the command only after those before it have run. Valkey
// 9.1.0 even fails all later scripts, once a script has run a command whose keys are in different slots.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/base/number.hpp"
#include "redlease/detail/data/command_table.hpp"

namespace redlease::inline v0::detail {

enum class CommandFlaw : std::uint8_t {
  none,
  lacks_value,  // it has half of a pair, or none at all
  lacks_key,    // it has fewer keys than it announces, or none at all
  blocks,       // it has the option BLOCK
  // These are flaws only in a cluster.
  has_key_pattern,
  reaches_other_keys,
};

class CommandParser {
 public:
  // The command must have as many words as its arity demands. Its keys are appended to `keys`.
  CommandParser(std::span<const std::string> command, bool in_cluster, std::vector<std::string_view>& keys) noexcept
      : words_(command), in_cluster_(in_cluster), keys_(keys) {}

  CommandFlaw parse(CommandLayout layout) {
    using enum CommandLayout;
    const std::size_t last = words_.size() - 1;
    switch (layout) {
      case none: break;
      case first: add_key(1); break;
      case second: add_key(2); break;
      case two: add_keys(1, 2); break;
      case first_and_third: add_keys(1, 3, 2); break;
      case all: add_keys(1, last); break;
      case but_last: add_keys(1, last - 1); break;
      case from_second: add_keys(2, last); break;
      case pairs: parse_groups(2); break;
      case triples: parse_groups(3); break;
      case fields: parse_key_and_pairs(2); break;
      case counted: parse_counted(1); break;
      case counted_pairs: parse_counted(1, 2); break;
      case first_and_counted:
        add_key(1);
        parse_counted(2);
        break;
      case slot:
        if (in_cluster_) add_key(1);
        break;
      case everything: flaw_in_cluster(CommandFlaw::reaches_other_keys); break;
      case copy: parse_copy(); break;
      case georadius: parse_georadius(); break;
      case migrate: parse_migrate(); break;
      case move:
        add_key(1);
        flaw_in_cluster(CommandFlaw::reaches_other_keys);
        break;
      case sort: parse_sort(); break;
      case stralgo: parse_stralgo(); break;
      case xadd: parse_options_and_pairs(1); break;
      case xread: parse_xread(); break;
      case zadd: parse_options_and_pairs(0); break;
    }
    return flaw_;
  }

 private:
  // Returns whether the command has one of these keywords at this position. The command's name has the position 0.
  bool is_at(std::size_t at, std::initializer_list<std::string_view> keywords) const noexcept {
    return at < words_.size() && is_one_of(words_[at], keywords);
  }

  void add_key(std::size_t at) {
    if (at < words_.size()) keys_.emplace_back(words_[at]);
  }

  void add_keys(std::size_t first, std::size_t last, std::size_t step = 1) {
    for (std::size_t at = first; at <= last; at += step) add_key(at);
  }

  void flaw_in_cluster(CommandFlaw flaw) noexcept {
    if (in_cluster_) flaw_ = flaw;
  }

  void expect_groups(std::size_t first, std::size_t size) noexcept {
    if (first >= words_.size() || (words_.size() - first) % size != 0) flaw_ = CommandFlaw::lacks_value;
  }

  void parse_groups(std::size_t size) {
    add_keys(1, words_.size() - 1, size);
    expect_groups(1, size);
  }

  void parse_key_and_pairs(std::size_t first_pair) {
    add_key(1);
    expect_groups(first_pair, 2);
  }

  void parse_counted(std::size_t count_at, std::size_t step = 1) {
    const std::size_t count = number_in<std::size_t>(words_[count_at]).value_or(0);
    if (count == 0 || count > (words_.size() - count_at - 1) / step) {
      flaw_ = step == 1 ? CommandFlaw::lacks_key : CommandFlaw::lacks_value;
      return;
    }
    add_keys(count_at + 1, count_at + count * step, step);
  }

  // ZADD and XADD have a key, options and pairs. XADD has an ID before its pairs.
  void parse_options_and_pairs(std::size_t id_words) {
    std::size_t at = 2;
    while (true) {
      if (is_at(at, {"CH", "GT", "INCR", "LT", "NOMKSTREAM", "NX", "XX"})) {
        at += 1;
      } else if (is_at(at, {"LIMIT", "MAXLEN", "MINID"})) {
        at += is_at(at + 1, {"~", "="}) ? 3U : 2U;
      } else {
        break;
      }
    }
    // A score or an ID comes next. A word that begins with a letter may be an option of a newer server, though.
    if (at < words_.size() && words_[at][0] >= 'A' && !is_at(at, {"INF"})) {
      add_key(1);
    } else {
      parse_key_and_pairs(at + id_words);
    }
  }

  void parse_copy() {
    add_keys(1, 2);
    for (std::size_t at = 3; at < words_.size(); ++at) {
      if (is_at(at, {"DB"}) && !is_at(at + 1, {"0"})) flaw_in_cluster(CommandFlaw::reaches_other_keys);
    }
  }

  // The options begin behind the unit, which GEORADIUSBYMEMBER has at position 4, and GEORADIUS at 5.
  void parse_georadius() {
    add_key(1);
    for (std::size_t at = 5; at < words_.size(); ++at) {
      if (is_at(at, {"STORE", "STOREDIST"})) add_key(at + 1);
    }
  }

  void parse_migrate() {
    for (std::size_t at = 6; at < words_.size(); ++at) {
      if (is_at(at, {"AUTH"})) {
        at += 1;
      } else if (is_at(at, {"AUTH2"})) {
        at += 2;
      } else if (is_at(at, {"KEYS"})) {
        add_keys(at + 1, words_.size() - 1);
        return;
      }
    }
    add_key(3);
  }

  // The key behind STORE is not skipped. If it is called "store", a server takes the next word for a key as well.
  void parse_sort() {
    add_key(1);
    for (std::size_t at = 2; at + 1 < words_.size(); ++at) {
      if (is_at(at, {"STORE"})) {
        add_key(at + 1);
      } else if (is_at(at, {"BY", "GET"})) {
        // BY without a star only turns the sorting off. The nodes of Redis 7.0 refuse any GET, even `GET #`.
        if (is_at(at, {"GET"}) || words_[at + 1].contains('*')) flaw_in_cluster(CommandFlaw::has_key_pattern);
        at += 1;
      }
    }
  }

  void parse_stralgo() {
    for (std::size_t at = 2; at < words_.size() && !is_at(at, {"STRINGS"}); ++at) {
      if (is_at(at, {"KEYS"})) {
        add_keys(at + 1, at + 2);
        return;
      }
    }
  }

  // STREAMS is followed by the keys, and then by an ID for each.
  void parse_xread() {
    std::size_t at = 1;
    while (at < words_.size() && !is_at(at, {"STREAMS"})) {
      if (is_at(at, {"BLOCK"})) flaw_ = CommandFlaw::blocks;
      at += is_at(at, {"GROUP"}) ? 3U : 1U;  // a group and a consumer can have any name
    }
    expect_groups(at + 1, 2);
    if (flaw_ == CommandFlaw::none) add_keys(at + 1, at + (words_.size() - at - 1) / 2);
  }

  std::span<const std::string> words_;
  bool in_cluster_;
  std::vector<std::string_view>& keys_;
  CommandFlaw flaw_{CommandFlaw::none};
};

}  // namespace redlease::inline v0::detail
