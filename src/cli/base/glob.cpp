#include "cli/base/glob.hpp"

#include <utility>

namespace redlease::cli {
namespace {

constexpr std::string_view special = "*?[\\";

char next(std::string_view& pattern) noexcept {
  const char c = pattern.front();
  pattern.remove_prefix(1);
  return c;
}

// Consumes a character class such as [a-z] from the front of the pattern, and returns whether it contains `c`. The
// caller has already consumed the '['. As in Redis, a class without a ']' extends to the end of the pattern.
bool class_has(std::string_view& pattern, char c) noexcept {
  const bool inverse = pattern.starts_with('^');
  if (inverse) pattern.remove_prefix(1);
  bool has = false;
  while (!pattern.empty() && pattern.front() != ']') {
    char from = next(pattern);
    if (from == '\\' && !pattern.empty()) {
      has |= next(pattern) == c;
    } else if (pattern.size() >= 2 && pattern.front() == '-') {
      pattern.remove_prefix(1);
      auto low = static_cast<unsigned char>(from), high = static_cast<unsigned char>(next(pattern));
      if (low > high) std::swap(low, high);
      has |= low <= static_cast<unsigned char>(c) && static_cast<unsigned char>(c) <= high;
    } else {
      has |= from == c;
    }
  }
  if (!pattern.empty()) pattern.remove_prefix(1);
  return has != inverse;
}

// Consumes one element (a character, a '?' or a class) from the front of the pattern, and returns whether it matches
// `c`. The pattern must not be empty.
bool one_matches(std::string_view& pattern, char c) noexcept {
  const char first = next(pattern);
  if (first == '?') return true;
  if (first == '[') return class_has(pattern, c);
  if (first == '\\' && !pattern.empty()) return next(pattern) == c;
  return first == c;
}

// Removes the part before the first wildcard from the pattern and returns it.
std::string head_of(std::string_view& pattern) {
  std::string head;
  while (!pattern.empty()) {
    if (special.contains(pattern.front())) {
      if (pattern.front() != '\\') break;
      if (pattern.size() > 1) pattern.remove_prefix(1);
    }
    head += next(pattern);
  }
  return head;
}

}  // namespace

bool glob_matches(std::string_view pattern, std::string_view text) noexcept {
  // After a mismatch, the most recent '*' takes one more character and matching resumes from there. These variables
  // remember that position in the pattern and in the text. It is never necessary to go back to an earlier '*'.
  bool starred = false;
  std::string_view star_pattern, star_text;
  for (;;) {
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      starred = true;
      star_pattern = pattern;
      star_text = text;
      continue;
    }
    if (text.empty() && pattern.empty()) return true;
    if (!text.empty() && !pattern.empty() && one_matches(pattern, text.front())) {
      text.remove_prefix(1);
      continue;
    }
    if (!starred || star_text.empty()) return false;
    star_text.remove_prefix(1);
    text = star_text;
    pattern = star_pattern;
  }
}

std::string glob_head(std::string_view pattern) { return head_of(pattern); }

std::optional<std::string> glob_literal(std::string_view pattern) {
  std::string head = head_of(pattern);
  return pattern.empty() ? std::optional(std::move(head)) : std::nullopt;
}

std::string glob_escaped(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (special.contains(c) || c == ']') out += '\\';
    out += c;
  }
  return out;
}

}  // namespace redlease::cli
