#include "cli/terminal/text.hpp"

#include <fmt/format.h>
#include <locale.h>
#include <clocale>
#include <cwchar>

#include <algorithm>
#include <array>
#include <iterator>

namespace redlease::cli {
namespace {

struct Character {
  char32_t code;
  std::size_t size;  // the character's length in bytes, or 0 if the bytes are not valid UTF-8
};

// Returns the length of the multi-byte UTF-8 sequence that begins with this byte, or 0 if none can begin with it.
std::size_t utf8_sequence_size(unsigned char first) noexcept {
  if (first >= 0xf5) return 0;
  if (first >= 0xf0) return 4;
  if (first >= 0xe0) return 3;
  if (first >= 0xc2) return 2;
  return 0;
}

// Decodes the first UTF-8 character of the text, which must not be empty.
Character first_character(std::string_view text) noexcept {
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

struct Range {
  char32_t from, to;
};
// The characters that printable() escapes: control characters, line separators, characters that change the writing
// direction, and invisible ones (Unicode's "default ignorable"). They could make two different names look the same.
constexpr std::array hidden{
    Range{0x00, 0x1f},     Range{0x7f, 0x9f},       Range{0xad, 0xad},       Range{0x34f, 0x34f},
    Range{0x61c, 0x61c},   Range{0x115f, 0x1160},   Range{0x17b4, 0x17b5},   Range{0x180b, 0x180f},
    Range{0x200b, 0x200f}, Range{0x2028, 0x202e},   Range{0x2060, 0x206f},   Range{0x3164, 0x3164},
    Range{0xfe00, 0xfe0f}, Range{0xfeff, 0xfeff},   Range{0xffa0, 0xffa0},   Range{0xfff0, 0xfffb},
    Range{0xfffe, 0xffff}, Range{0x1bca0, 0x1bca3}, Range{0x1d173, 0x1d17a}, Range{0xe0000, 0xe0fff}};

bool is_hidden(char32_t code) noexcept {
  if (code >= ' ' && code < 0x7f) return false;
  return std::ranges::any_of(hidden, [code](const Range& range) { return range.from <= code && code <= range.to; });
}

// Returns how many terminal columns the character occupies. wcwidth() depends on the thread's locale, so this switches
// to a UTF-8 locale for the call.
std::size_t width_of(const Character& character) noexcept {
  static const locale_t utf8 = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  if (character.code < 0x80 || character.size == 0 || utf8 == nullptr) return 1;
  const locale_t before = ::uselocale(utf8);
  const int width = ::wcwidth(static_cast<wchar_t>(character.code));
  ::uselocale(before);
  return width < 0 ? 1 : static_cast<std::size_t>(width);
}

// The length of the first word, in bytes. Spaces between backticks belong to the word.
std::size_t word_size(std::string_view text) noexcept {
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '`') quoted = !quoted;
    if (text[i] == ' ' && !quoted) return i;
  }
  return text.size();
}

}  // namespace

std::string printable(std::string_view text) {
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

std::string printable_json(std::string_view document) {
  std::string out;
  while (!document.empty()) {
    const auto [code, size] = first_character(document);
    const auto unit = static_cast<unsigned>(code);
    // A raw line end cannot be inside a JSON string. It belongs to the document's layout, and is kept.
    if (code < ' ' || !is_hidden(code)) {
      out += document.substr(0, std::max<std::size_t>(size, 1));
    } else if (code > 0xffff) {
      out += fmt::format("\\u{:04x}\\u{:04x}", 0xd7c0 + (unit >> 10), 0xdc00 + (unit & 0x3ff));
    } else {
      out += fmt::format("\\u{:04x}", unit);
    }
    document.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return out;
}

std::size_t columns_of(std::string_view text) noexcept {
  std::size_t columns = 0;
  while (!text.empty()) {
    const Character character = first_character(text);
    columns += width_of(character);
    text.remove_prefix(std::max<std::size_t>(character.size, 1));
  }
  return columns;
}

std::string fitted(std::string_view text, std::size_t columns) {
  if (columns_of(text) <= columns) return std::string(text);
  std::string out;
  std::size_t taken = 0;
  while (!text.empty()) {
    const Character character = first_character(text);
    taken += width_of(character);
    if (taken + 1 > columns) break;
    const std::size_t size = std::max<std::size_t>(character.size, 1);
    out += text.substr(0, size);
    text.remove_prefix(size);
  }
  return columns > 0 ? out + "…" : "";
}

std::string fitted_in_middle(std::string_view text, std::size_t columns) {
  std::size_t tail_columns = columns_of(text);
  if (tail_columns <= columns || columns < 3) return fitted(text, columns);
  std::string_view tail = text;
  while (tail_columns > columns / 2) {
    const Character character = first_character(tail);
    tail_columns -= width_of(character);
    tail.remove_prefix(std::max<std::size_t>(character.size, 1));
  }
  return fitted(text, columns - tail_columns) + std::string(tail);
}

std::vector<std::string> split_at_width(std::string_view text, std::size_t columns) {
  std::vector<std::string> parts;
  std::size_t taken = 0;
  while (!text.empty()) {
    const Character character = first_character(text);
    if (parts.empty() || taken + width_of(character) > columns) {
      parts.emplace_back();
      taken = 0;
    }
    const std::size_t size = std::max<std::size_t>(character.size, 1);
    parts.back() += text.substr(0, size);
    taken += width_of(character);
    text.remove_prefix(size);
  }
  return parts;
}

std::string wrapped(std::string_view text, std::size_t indent, std::size_t width) {
  if (width == 0) return std::string(text);
  std::string out;
  std::size_t column = indent;
  for (bool first = true; !text.empty(); first = false) {
    const std::string_view word = text.substr(0, word_size(text));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    if (!first && column + 1 + columns_of(word) > width) {
      out += "\n" + std::string(indent, ' ');
      column = indent;
    } else if (!first) {
      out += ' ';
      ++column;
    }
    out += word;
    column += columns_of(word);
  }
  return out;
}

}  // namespace redlease::cli
