#pragma once
// Recognizes a key or a certificate that was given in place of its file's path, which no message may then show. The
// library and the tool use this on any thread. It may block, since it asks the file system.
#include <sys/stat.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

namespace redlease::inline v0::detail {

// The end of a sentence that begins with the name of the option.
inline constexpr std::string_view tls_path_expected =
    "must be the path of a file, and there is no such file. Its value is not shown, because it may be a key or a "
    "certificate itself. Save such a text in a file, and give that file's path";

inline bool path_exists(const std::string& path) {
  struct stat status{};
  return ::lstat(path.c_str(), &status) == 0;
}

// Whether the first component of the path exists, as /run does for /run/secrets/redis.
inline bool first_component_exists(const std::string& path) {
  return path_exists(path.substr(0, path.find('/', path.find_first_not_of('/'))));
}

// Whether the text has a part of the first or last line of PEM, even if a shell has split that line at its spaces.
inline bool has_pem_marker(std::string_view text) noexcept {
  return text.contains("-----BEGIN") || text.contains("-----END");
}

// Whether a value that names no file may be the content of one.
inline bool may_be_tls_text(const std::string& value) {
  // The smallest private key, for Ed25519, has this size in base64. Other keys and other encodings as text are longer.
  constexpr std::size_t shortest_text = 64;
  // A line end behind a path comes from an env file, and the user must see it there.
  const std::string_view trimmed = std::string_view(value).substr(0, value.find_last_not_of("\t\r\n") + 1);
  const bool has_control = std::ranges::any_of(trimmed, [](unsigned char c) { return c < ' '; });
  // A null byte or the shell's splitting can cut DER off before its first control character.
  const bool is_der = value.starts_with("0\x81") || value.starts_with("0\x82");
  const bool is_long_and_no_path = value.size() >= shortest_text && !first_component_exists(value);
  return (has_pem_marker(value) || has_control || is_der || is_long_and_no_path) && !path_exists(value);
}

}  // namespace redlease::inline v0::detail
