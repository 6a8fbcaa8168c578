#pragma once
// Beside the key of a lease, the server has helper keys for the lease's last grant, for its waiters, and for the last
// run of the job that it protects. This file has the suffixes of those keys. A lease's name must not end with one of
// them. The file also has functions for putting names into messages. The library and the tool use all this on any
// thread.
#include <fmt/format.h>

#include <string>
#include <string_view>

#include "redlease/detail/base/printable.hpp"

namespace redlease::inline v0::detail {

inline constexpr std::string_view meta_suffix = "lease:meta";
inline constexpr std::string_view queue_suffix = "lease:queue";
inline constexpr std::string_view seen_suffix = "lease:seen";
inline constexpr std::string_view once_suffix = "lease:once";
// This follows the ID of a guarded write, in the key of that write's record.
inline constexpr std::string_view write_suffix = ".lease:write-record";
// This key is never written. While a slot migrates, a cluster refuses a script if one of its keys is missing. A script
// that declares this key is therefore refused as a whole, and not after it has deleted another key that it needs again.
// It ends like `seen`, so that every version of redlease refuses it as a name.
inline constexpr std::string_view absent_suffix = "absent.lease:seen";

// The holder of a name that is closed because the server has lost a grant: see src/lua/lib/lock_delay.lua.
inline constexpr std::string_view lock_delay_holder = "redlease-lock-delay";

// Whether a lease with this name could collide with a key that the server stores beside another lease, such as that
// lease's queue.
constexpr bool is_helper_name(std::string_view name) noexcept {
  return name.ends_with(meta_suffix) || name.ends_with(queue_suffix) || name.ends_with(seen_suffix) ||
         name.ends_with(once_suffix) || name.ends_with(write_suffix);
}

// Returns a lease's name as the program knows it, which is its key without the Client's key prefix.
constexpr std::string_view name_under(std::string_view prefix, std::string_view key) noexcept {
  return key.substr(key.starts_with(prefix) ? prefix.size() : 0);
}

// Puts a name in quotes for a message or a log, and makes it printable(). The function is not called `quoted`, because
// for a std::string the compiler would find std::quoted too.
inline std::string in_quotes(std::string_view name) {
  std::string out = "\"";
  for (const char c : name) {
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  out += '"';
  return printable(out);
}

// Appends a sentence to a message. Most messages end without a full stop. But some end with a question or with a
// server's own words, so use this whenever the message was written elsewhere.
inline std::string with_sentence(std::string message, std::string_view sentence) {
  const bool has_ended = message.ends_with('.') || message.ends_with('?') || message.ends_with('!');
  message += has_ended ? " " : ". ";
  message += sentence;
  return message;
}

}  // namespace redlease::inline v0::detail
