#pragma once
// Helpers for all fuzz targets. Each target defines LLVMFuzzerTestOneInput, which is called by libFuzzer or corpus.cpp.
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

namespace redlease::fuzz {

// Aborts the program unless `holds` is true. It first prints the rule that was violated, and `seen`, the data that
// violated it.
inline void check(bool holds, std::string_view rule, std::string_view seen = "") {
  if (holds) return;
  std::fprintf(stderr, "Broken rule: %.*s\nSeen: %.*s\n", static_cast<int>(rule.size()), rule.data(),
               static_cast<int>(seen.size()), seen.data());
  std::abort();
}

// Removes the first line from `text`, and returns it without the newline.
inline std::string_view take_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(line.size() < text.size() ? line.size() + 1 : text.size());
  return line;
}

inline std::string_view text_of(const unsigned char* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

}  // namespace redlease::fuzz
