#pragma once
// Recognizes what editors and files of environment variables add to a value without showing it. The library and the
// tool use this on any thread, to name the cause of an error. They never remove such characters, which may be meant.
#include <cstddef>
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

// Whether a prefix of keys seems to end in a comment. Docker keeps the white space before the "#", but systemd drops it
// after a quoted or empty value. What is left differs from a prefix such as "app#1:" or "app#1" in that white space
// follows the "#", or in that the text goes on after the prefix's separator and does not end with another.
constexpr bool has_comment(std::string_view prefix) noexcept {
  const auto is_alphanumeric = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c & 0x80) != 0;
  };
  if (prefix.contains(" #") || prefix.contains("\t#") || prefix.contains("# ") || prefix.contains("#\t")) return true;
  const std::size_t mark = prefix.find('#');
  if (mark == prefix.npos) return false;
  const bool has_words = prefix.find_first_of(" \t", mark) != prefix.npos;
  if (has_words) return !prefix.ends_with(':');
  return is_alphanumeric(prefix.back()) && (mark == 0 || !is_alphanumeric(prefix[mark - 1]));
}

// Like stray_characters_in(), for a prefix, which must not have a comment either. In a name, as in "order #5", that is
// usual text.
constexpr std::optional<std::string_view> stray_characters_in_prefix(std::string_view prefix) noexcept {
  if (has_comment(prefix))
    return "contains a comment, which the env files of Docker and systemd keep as part of the value";
  return stray_characters_in(prefix);
}

}  // namespace redlease::inline v0::detail
