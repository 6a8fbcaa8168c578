#pragma once
// Names that leases may not have, and how to show a name to people.
#include <fmt/format.h>

#include <string>
#include <string_view>

namespace redlease::inline v0::detail {

inline constexpr std::string_view meta_suffix = "lease:meta";
inline constexpr std::string_view queue_suffix = "lease:queue";
inline constexpr std::string_view seen_suffix = "lease:seen";
inline constexpr std::string_view once_suffix = "lease:once";

// Whether a lease with this name could collide with a helper key of another lease.
constexpr bool is_helper_name(std::string_view name) noexcept {
  return name.ends_with(meta_suffix) || name.ends_with(queue_suffix) || name.ends_with(seen_suffix) ||
         name.ends_with(once_suffix);
}

// The name that a Client with this prefix uses for the lease at `key`.
constexpr std::string_view name_under(std::string_view prefix, std::string_view key) noexcept {
  return key.substr(key.starts_with(prefix) ? prefix.size() : 0);
}

// Quotes a name for logs. Control characters appear as \xHH. Not called `quoted`: for a std::string, the compiler would
// find std::quoted too.
inline std::string in_quotes(std::string_view name) {
  std::string out = "\"";
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (byte >= 0x20 && byte != 0x7f) {
      out += c;  // UTF-8 included
    } else {
      out += fmt::format("\\x{:02x}", byte);
    }
  }
  return out += '"';
}

// Appends a sentence to a message. Messages end without a full stop, but they may end with a question.
inline std::string with_sentence(std::string message, std::string_view sentence) {
  message += message.ends_with('?') ? " " : ". ";
  return message += sentence;
}

}  // namespace redlease::inline v0::detail
