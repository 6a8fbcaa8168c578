#pragma once
// Wildcard patterns in the syntax of Redis, with which `ls`, `watch` and `trace` select leases by name. The functions
// have no state, so any thread may call them.
#include <optional>
#include <string>
#include <string_view>

namespace redlease::cli {

/// Matches like the server's patterns (SCAN MATCH, KEYS): `*`, `?`, `[a-z]`, `[^a]`, and `\` to escape a character.
bool glob_matches(std::string_view pattern, std::string_view text) noexcept;

/// Returns the text before the pattern's first wildcard, with which every matching name begins.
std::string glob_head(std::string_view pattern);

/// If the pattern has no wildcards, returns the one name that it matches.
std::optional<std::string> glob_literal(std::string_view pattern);

/// Escapes the wildcards in `text`, which gives a pattern that matches only that text.
std::string glob_escaped(std::string_view text);

}  // namespace redlease::cli
