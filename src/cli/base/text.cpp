#include "cli/base/text.hpp"

#include <fmt/format.h>
#include <locale.h>
#include <clocale>
#include <cwchar>

#include <algorithm>
#include <iterator>

namespace redlease::cli {
namespace {

using detail::Character;
using detail::first_character;
using detail::is_hidden;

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
  // A long listing asks for the width of each cell several times, and nearly all are plain ASCII.
  if (std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; })) return text.size();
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
      out += '\n';
      out.append(indent, ' ');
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
