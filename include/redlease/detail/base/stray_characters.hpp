#pragma once
// Recognizes what editors and files of environment variables add to a value without showing it. The library and the
// tool use this on any thread, to name the cause of an error. They never remove such characters, which may be meant.
#include <optional>
#include <string_view>

namespace redlease::inline v0::detail {

inline constexpr std::string_view utf8_bom = "\xef\xbb\xbf";

// Whether the bytes look like the beginning of a text in UTF-16, with or without a byte order mark.
constexpr bool looks_like_utf16(std::string_view bytes) noexcept {
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) return true;
  return bytes.size() >= 4 && ((bytes[0] == 0 && bytes[2] == 0) || (bytes[1] == 0 && bytes[3] == 0));
}

// If the value seems to have stray characters, returns the end of a sentence that names them and their usual source.
constexpr std::optional<std::string_view> stray_characters_in(std::string_view value) noexcept {
  if (value.empty()) return std::nullopt;
  if (value.contains('\r')) return "contains a carriage return (CR), as from a file with CRLF line ends";
  if (value.starts_with(utf8_bom)) return "begins with a byte order mark (BOM), which an editor has put into a file";
  constexpr std::string_view white_space = " \t\n";
  if (white_space.contains(value.back())) return "ends with white space";
  if (white_space.contains(value.front())) return "begins with white space";
  const bool is_quoted = value.size() > 1 && value.front() == value.back() && (value[0] == '"' || value[0] == '\'');
  if (is_quoted) return "is enclosed in quotes, which an env file such as Docker's keeps as part of the value";
  return std::nullopt;
}

// The same for a prefix of keys, which must not have a comment either. In a name, as in "order #5", that is usual text.
constexpr std::optional<std::string_view> stray_characters_in_prefix(std::string_view prefix) noexcept {
  // systemd removes the white space after "=", so the comment on an empty value comes first.
  if (prefix.contains(" #") || prefix.contains("\t#") || prefix.starts_with("# "))
    return "contains a comment, which the env files of Docker and systemd keep as part of the value";
  return stray_characters_in(prefix);
}

}  // namespace redlease::inline v0::detail
