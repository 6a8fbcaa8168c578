// Fuzzes the parsing of URLs. If a URL is accepted, its display form must contain no user or password, and must lead to
// the same servers. If it is rejected, the error message must not reveal the password.
#include <algorithm>
#include <stdexcept>
#include <string>
#include <vector>

#include "fuzz.hpp"
#include "redlease/detail/base/server_config.hpp"

using namespace redlease;
using namespace redlease::detail;
using fuzz::check;

namespace {

// The corpus has this password in many malformed URLs. No error message may contain it.
constexpr std::string_view secret = "hunter2";

std::string encoded(std::string_view text) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    out.append({'%', digits[byte >> 4U], digits[byte & 15U]});
  }
  return out;
}

bool same_place(const ServerConfig& one, const ServerConfig& other) {
  return one.kind == other.kind && one.host == other.host && one.port == other.port && one.path == other.path &&
         one.db == other.db && one.primary == other.primary && one.display == other.display &&
         std::ranges::equal(
             one.sentinels, other.sentinels,
             [](const ServerConfig& a, const ServerConfig& b) { return a.host == b.host && a.port == b.port; }) &&
         std::ranges::equal(one.cluster, other.cluster, same_place);
}

void check_display_url(const ServerConfig& endpoint) {
  const std::string& shown = endpoint.display;
  const ServerConfig again = parse_server(shown);
  check(same_place(again, endpoint), "a display URL must parse to the same servers", shown);
  check(again.user.empty() && !again.password, "a display URL must contain no user or password", shown);
  std::string whole = shown;
  whole.insert(shown.find("://") + 3, encoded(endpoint.user) + ":" + encoded(endpoint.password.value_or("")) + "@");
  const ServerConfig with_login = parse_server(whole);
  check(same_place(with_login, endpoint) && with_login.user == endpoint.user &&
            with_login.password == endpoint.password.value_or(""),
        "a percent-encoded user and password must be parsed back unchanged", whole);
}

template <class Parse>
auto parsed(Parse parse, std::string_view url) -> decltype(parse(url)) {
  try {
    return parse(url);
  } catch (const std::invalid_argument& refused) {
    // An error message may quote the scheme, so the password may appear if it is part of the scheme.
    const bool in_scheme = url.substr(0, url.find("://")).find(secret) != url.npos;
    const std::string_view message = refused.what();
    // The message about a duplicate server quotes that server's display form, whose host or path may happen to contain
    // the password. check_display_url() checks that a display form has no login.
    const bool is_duplicate = message.starts_with("redlease: a quorum names ");
    check(in_scheme || is_duplicate || message.find(secret) == url.npos,
          "an error message must not contain the password", url);
    return {};
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const unsigned char* data, std::size_t size) {
  std::string_view url = fuzz::text_of(data, size);
  if (url.ends_with('\n')) url.remove_suffix(1);  // editors end the corpus files with a newline
  const ServerConfig endpoint = parsed(parse_server, url);
  if (!endpoint.display.empty()) check_display_url(endpoint);
  if (!is_quorum(url)) return 0;
  const std::vector<ServerConfig> servers = parsed(parse_quorum, url);
  std::string shown = "quorum:";
  for (const ServerConfig& server : servers) {
    check_display_url(server);
    shown.append(shown.ends_with(':') ? "" : ",").append(server.display);
  }
  if (!servers.empty()) {
    check(std::ranges::equal(parse_quorum(shown), servers, same_place),
          "a quorum's display URL must parse to the same servers", shown);
  }
  return 0;
}
