#include "cli/base/shell_word.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "cli/base/text.hpp"

namespace redlease::cli {
namespace {

bool is_plain(char c) {
  constexpr std::string_view others = "-_./:@%+=,";
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || others.contains(c);
}

std::string with_escapes(std::string_view word) {
  std::string out = "$'";
  for (const char c : word) {
    out += is_plain(c) || c == ' ' ? std::string(1, c) : fmt::format("\\{:03o}", static_cast<unsigned char>(c));
  }
  return out + "'";
}

}  // namespace

std::string shell_word(std::string_view word) {
  if (!word.empty() && std::ranges::all_of(word, is_plain)) return std::string(word);
  if (printable(word) != word) return with_escapes(word);
  std::string out = "'";
  for (const char c : word) out += c == '\'' ? "'\\''" : std::string(1, c);
  return out + "'";
}

}  // namespace redlease::cli
