#include "cli/input/password_scope.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <sstream>

#include "cli/input/server_url.hpp"
#include "cli/input/settings.hpp"
#include "redlease/detail/base/sha1.hpp"
#include "redlease/url.hpp"

namespace redlease::cli {
namespace {

// A log may show the scope although it masks the passwords. So the digest is long enough to notice that a script has
// set another password, but too short to identify one among many guesses.
constexpr std::size_t digest_size = 6;

std::string entry_for(std::string_view name, std::string_view value, std::string_view encoded_url) {
  const auto digest = detail::sha1_hex({encoded_url, " ", name, "=", value});
  return fmt::format("{}={}", std::string_view(digest.data(), digest_size), encoded_url);
}

}  // namespace

PasswordScope::PasswordScope() {
  std::istringstream inherited{std::string(from_environment(variable))};
  for (std::string entry; inherited >> entry;) entries_.push_back(entry);
}

bool PasswordScope::excludes(std::string_view name, std::string_view value, const std::string& url) const {
  bool is_bound = false;
  for (const std::string_view entry : entries_) {
    const std::string_view encoded_url = entry.substr(entry.find('=') + 1);
    if (entry != entry_for(name, value, encoded_url)) continue;
    if (names_only_servers_of(url, detail::Url::decoded(encoded_url).value_or(""))) return false;
    is_bound = true;
  }
  return is_bound;
}

void PasswordScope::add(std::string_view name, std::string_view value, const std::string& url) {
  if (value.empty()) return;
  const std::string entry = entry_for(name, value, detail::Url::encoded(without_password(url), /*keep=*/"-._:/@,+"));
  if (!std::ranges::contains(entries_, entry)) entries_.push_back(entry);
}

std::string PasswordScope::str() const { return fmt::format("{}", fmt::join(entries_, " ")); }

}  // namespace redlease::cli
