#pragma once
// Escapes text that may come from a server or from another client, so that it can neither forge a line of a log nor
// control a terminal. The library and the tool use this on any thread.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <string_view>

namespace redlease::inline v0::detail {

struct Character {
  char32_t code;
  std::size_t size;  // the character's length in bytes, or 0 if the bytes are not valid UTF-8
};

// Returns the length of the multi-byte UTF-8 sequence that begins with this byte, or 0 if none can begin with it.
inline std::size_t utf8_sequence_size(unsigned char first) noexcept {
  if (first >= 0xf5) return 0;
  if (first >= 0xf0) return 4;
  if (first >= 0xe0) return 3;
  if (first >= 0xc2) return 2;
  return 0;
}

// Decodes the first UTF-8 character of the text, which must not be empty.
inline Character first_character(std::string_view text) noexcept {
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  const unsigned char first = byte(0);
  if (first < 0x80) return {first, 1};
  const std::size_t size = utf8_sequence_size(first);
  if (size == 0 || text.size() < size) return {first, 0};
  char32_t code = first & (0xffU >> (size + 1));
  for (std::size_t i = 1; i < size; ++i) {
    if ((byte(i) & 0xc0) != 0x80) return {first, 0};
    code = code << 6 | (byte(i) & 0x3fU);
  }
  const bool overlong = (size == 3 && code < 0x800) || (size == 4 && code < 0x10000);
  const bool surrogate = code >= 0xd800 && code < 0xe000;
  return {code, overlong || surrogate || code > 0x10ffff ? 0 : size};
}

inline bool is_visible_ascii(char c) noexcept { return c >= ' ' && c <= '~'; }

// Whether printable() escapes the character. That is so for control characters, line separators, characters that change
// the writing direction, and invisible ones (Unicode's "default ignorable"), which could make two names look the same.
inline bool is_hidden(char32_t code) noexcept {
  struct Range {
    char32_t from, to;
  };
  static constexpr std::array hidden{
      Range{0x00, 0x1f},     Range{0x7f, 0x9f},       Range{0xad, 0xad},       Range{0x34f, 0x34f},
      Range{0x61c, 0x61c},   Range{0x115f, 0x1160},   Range{0x17b4, 0x17b5},   Range{0x180b, 0x180f},
      Range{0x200b, 0x200f}, Range{0x2028, 0x202e},   Range{0x2060, 0x206f},   Range{0x3164, 0x3164},
      Range{0xfe00, 0xfe0f}, Range{0xfeff, 0xfeff},   Range{0xffa0, 0xffa0},   Range{0xfff0, 0xfffb},
      Range{0xfffe, 0xffff}, Range{0x1bca0, 0x1bca3}, Range{0x1d173, 0x1d17a}, Range{0xe0000, 0xe0fff}};
  if (code >= ' ' && code < 0x7f) return false;
  return std::ranges::any_of(hidden, [code](const Range& range) { return range.from <= code && code <= range.to; });
}

// Replaces hidden characters, and bytes that are not UTF-8, by escapes such as \x1b and \u202e. Backslashes are left as
// they are, so it does no harm to escape a text twice.
inline std::string printable(std::string_view text) {
  if (std::ranges::all_of(text, is_visible_ascii)) return std::string(text);
  std::string out;
  while (!text.empty()) {
    const auto [code, size] = first_character(text);
    if (size == 0 || (code < 0x80 && is_hidden(code))) {
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(text[0]));
    } else if (is_hidden(code)) {
      out += code > 0xffff ? fmt::format("\\U{:08x}", static_cast<unsigned>(code))
                           : fmt::format("\\u{:04x}", static_cast<unsigned>(code));
    } else {
      out += text.substr(0, size);
    }
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return out;
}

}  // namespace redlease::inline v0::detail
