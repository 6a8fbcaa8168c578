#pragma once
// ExpiryWatch works out which keys must still exist when an update writes. A lease keeps other writers away, but does
// not stop a key from expiring after the read. A command such as INCR would then create it anew, without an expiry.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/data/command_table.hpp"

namespace redlease::inline v0::detail {

// Returns which of the command's keys it replaces or deletes whole, expiry included, whether or not they exist. The
// command must have passed check_command(), which has found these keys.
inline std::span<const std::string_view> replaced_keys(std::span<const std::string> command,
                                                       std::span<const std::string_view> keys) {
  const CommandFacts* const facts = facts_of(command);
  if (facts == nullptr || keys.empty()) return {};
  const auto is = [&](std::initializer_list<std::string_view> names) {
    return std::ranges::find(names, facts->name) != names.end();
  };
  const auto has_option = [&](std::size_t from, std::initializer_list<std::string_view> options) {
    return std::ranges::any_of(command.subspan(from),
                               [&](const std::string& word) { return is_one_of(word, options); });
  };

  if (is({"SET", "MSETEX"})) {
    const std::size_t options_at = facts->name == "SET" ? 3 : 2 + 2 * keys.size();
    if (has_option(options_at, {"IFDEQ", "IFDNE", "IFEQ", "IFNE", "KEEPTTL", "NX", "XX"})) return {};
    return keys;
  }
  if (is({"DEL", "GETDEL", "GETSET", "MSET", "PSETEX", "SETEX", "UNLINK"})) return keys;
  if (is({"RESTORE"})) return keys.first(has_option(4, {"REPLACE"}) ? 1 : 0);
  // The destination of these comes first, and that of the next follows the source.
  if (is({"BITOP"}) || facts->name.ends_with("STORE")) return keys.first(1);
  if (is({"GEORADIUS", "GEORADIUSBYMEMBER", "RENAME", "SORT"})) return keys.subspan(1);
  if (is({"COPY"}) && has_option(3, {"REPLACE"})) return keys.subspan(1);
  return {};
}

class ExpiryWatch {
 public:
  // `found` has the keys that existed at the read, in sorted order.
  explicit ExpiryWatch(std::span<const std::string_view> found) : found_(found), first_uses_(found.size()) {}

  // Call this for each command of the write, in their order.
  void on_command(std::span<const std::string> command, std::span<const std::string_view> keys) {
    if (found_.empty()) return;
    const std::span<const std::string_view> replaced = replaced_keys(command, keys);
    // A destination may be a source too, so the sources count first.
    for (const std::string_view& key : keys) {
      const bool is_replaced = !replaced.empty() && &key >= &replaced.front() && &key <= &replaced.back();
      if (!is_replaced) note(key, FirstUse::builds_on);
    }
    for (const std::string_view key : replaced) note(key, FirstUse::replaces);
  }

  bool must_exist(std::string_view key) const noexcept {
    const std::size_t index = index_of(key);
    return index < found_.size() && first_uses_[index] == FirstUse::builds_on;
  }

 private:
  enum class FirstUse : std::uint8_t { none, builds_on, replaces };

  // Returns the number of found keys if this is none of them.
  std::size_t index_of(std::string_view key) const noexcept {
    const auto at = std::ranges::lower_bound(found_, key);
    return at != found_.end() && *at == key ? static_cast<std::size_t>(at - found_.begin()) : found_.size();
  }
  void note(std::string_view key, FirstUse use) noexcept {
    const std::size_t index = index_of(key);
    if (index < found_.size() && first_uses_[index] == FirstUse::none) first_uses_[index] = use;
  }

  std::span<const std::string_view> found_;
  std::vector<FirstUse> first_uses_;  // one for each found key
};

}  // namespace redlease::inline v0::detail
