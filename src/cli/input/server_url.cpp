#include "cli/input/server_url.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstring>
#include <set>

#include "cli/base/exit_code.hpp"
#include "redlease/client.hpp"
#include "redlease/detail/base/address_text.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/url.hpp"

namespace redlease::cli {
namespace {

using detail::Url;

bool names_password(const std::string& text) {
  const auto url = Url::split(text);
  return url && url->password;
}

std::string user_in(const std::string& text) {
  const auto url = Url::split(text);
  return url ? url->user : "";
}

bool is_sentinel_password(const Url::Parameter& parameter) { return parameter.key == "sentinel_password"; }

// Applies `change` to the URL of each server in `url` (a quorum has several), and returns the reassembled URL.
template <class Change>
std::string each_changed(const std::string& url, Change change) {
  std::vector<std::string> urls = server_urls(url);
  for (std::string& one : urls) {
    if (auto parts = Url::split(one)) {
      change(*parts);
      one = parts->str();
    }
  }
  return names_quorum(url) ? fmt::format("quorum:{}", fmt::join(urls, ",")) : urls.front();
}

bool has_server_scheme(const std::string& word) {
  const auto url = Url::split(word);
  return url && (names_quorum(word) || detail::parse_scheme(url->scheme));
}

// Throws if the common password of a quorum would be sent in clear, although the quorum uses TLS. The user has probably
// left out the second "s" of one "rediss".
void refuse_partial_tls(const std::string& url) {
  const std::vector<std::string> servers = server_urls(url);
  const auto has_tls = [](const std::string& one) { return parse_endpoint(one).kind == Endpoint::Kind::tls; };
  if (std::ranges::none_of(servers, has_tls)) return;
  for (const std::string& one : servers) {
    const Endpoint server = parse_endpoint(one);
    if (server.kind != Endpoint::Kind::tcp || server.password) continue;
    throw Failure(Exit::usage, "usage",
                  fmt::format("the quorum uses TLS, but its password would be sent in clear to {}. Use a URL with "
                              "rediss://, or give that server its own password in the URL",
                              server.display));
  }
}

// Parses the servers of a URL. There are none if it is invalid, or `memory:`.
std::vector<detail::ServerConfig> servers_in(const std::string& url) {
  if (validate_url(url) || url.starts_with("memory:")) return {};
  return names_quorum(url) ? detail::parse_quorum(url) : std::vector{detail::parse_server(url)};
}

// Returns a text for each place to which a URL leads, whatever its login and its database are.
std::set<std::string> places_of(const std::string& url) {
  std::set<std::string> places;
  for (detail::ServerConfig& server : servers_in(url)) {
    server.db = 0;
    for (const detail::ServerConfig& node : server.cluster) places.insert(detail::display_of(node));
    if (server.cluster.empty()) places.insert(detail::display_of(server));
  }
  return places;
}

// Returns where the URL begins in a word such as "--url=redis://…".
std::size_t start_of_url(std::string_view word) {
  const std::size_t equals = word.rfind('=', word.find("://"));
  return equals == word.npos ? 0 : equals + 1;
}

}  // namespace

std::vector<std::string> server_urls(const std::string& url) {
  if (!names_quorum(url)) return {url};
  std::vector<std::string> urls;
  std::string_view list = url;
  list.remove_prefix(list.find(':') + 1);
  while (!list.empty()) urls.emplace_back(Url::take_first(list));
  return urls;
}

std::string node_url(const std::string& cluster_url, const Endpoint& node) {
  Url url = Url::split(cluster_url).value();
  url.scheme = node.kind == Endpoint::Kind::tls ? "rediss" : "redis";
  url.hosts = detail::host_and_port(node.host, node.port);
  url.path.clear();
  url.query.clear();
  return url.str();
}

std::string with_password(const std::string& url, std::string_view password) {
  if (!lacks_password(url)) {
    throw Failure(Exit::usage, "usage", "a password is given twice: in the URL, and in a file or REDLEASE_PASSWORD");
  }
  if (names_quorum(url)) refuse_partial_tls(url);
  return each_changed(url, [&](Url& one) {
    if (!one.password) one.password = Url::encoded(password);
  });
}

std::string with_sentinel_password(const std::string& url, std::string_view password) {
  if (names_quorum(url) || parse_endpoint(url).primary.empty()) return url;
  Url parts = Url::split(url).value();
  if (std::ranges::any_of(parts.query, is_sentinel_password)) {
    throw Failure(Exit::usage, "usage",
                  "the sentinels' password is given twice: in the URL, and in REDLEASE_SENTINEL_PASSWORD");
  }
  parts.query.push_back({"sentinel_password", Url::encoded(password)});
  return parts.str();
}

bool has_only_sentinel_user(const std::string& url) {
  const auto parts = Url::split(url);
  const auto is_user = [](const Url::Parameter& each) { return each.key == "sentinel_user" && each.value > ""; };
  return parts && std::ranges::any_of(parts->query, is_user) &&
         std::ranges::none_of(parts->query, is_sentinel_password);
}

bool has_password(const std::string& url) { return std::ranges::any_of(server_urls(url), names_password); }

bool lacks_password(const std::string& url) { return !std::ranges::all_of(server_urls(url), names_password); }

bool has_one_user(const std::string& url) {
  const std::vector<std::string> servers = server_urls(url);
  return std::ranges::all_of(servers, [&](const std::string& one) { return user_in(one) == user_in(servers.front()); });
}

bool uses_tls(const std::string& url) {
  const auto is_tls = [](const Endpoint& one) { return one.kind == Endpoint::Kind::tls; };
  return std::ranges::any_of(servers_in(url), [&](const detail::ServerConfig& server) {
    return is_tls(server) || std::ranges::any_of(server.sentinels, is_tls);
  });
}

bool names_only_servers_of(const std::string& url, const std::string& other) {
  return std::ranges::includes(places_of(other), places_of(url));
}

void overwrite_passwords(char* word) {
  char* const url = word + start_of_url(word);
  if (!has_server_scheme(url)) return;
  const auto overwrite = [](std::optional<std::string>& password) {
    if (password) std::ranges::fill(*password, 'x');
  };
  const std::string hidden = each_changed(url, [&](Url& one) {
    overwrite(one.password);
    for (Url::Parameter& parameter : one.query) {
      if (is_sentinel_password(parameter)) overwrite(parameter.value);
    }
  });
  std::strncpy(url, hidden.c_str(), std::strlen(url));  // fills up with null bytes if the URL has become shorter
}

std::string without_password(const std::string& url) {
  return each_changed(url, [](Url& one) {
    one.password.reset();
    std::erase_if(one.query, is_sentinel_password);
  });
}

std::string without_possible_password(const std::string& url) {
  return without_password(each_changed(url, [](Url& one) {
    if (!one.user.empty() && one.user != "default" && !one.password) one.user = "USER";
  }));
}

bool is_url_with_password(const std::string& text) {
  // The URL may follow a name, as in "REDLEASE_URL=redis://…", and ends where a label's other words begin.
  const std::size_t begin = start_of_url(text);
  const std::string url = text.substr(begin, text.find(' ', begin) - begin);
  if (!has_server_scheme(url)) return false;
  // The colon of the scheme must not be taken for the one between a user and a password.
  return without_possible_password(url) != url || detail::may_hold_password(url.substr(url.find("://") + 1));
}

std::string without_secret(const std::string& word) {
  const bool has_login_or_query = word.find_first_of("@?", word.find("://")) != word.npos;
  const bool is_variable = word.starts_with("REDISCLI_AUTH=");
  const bool is_mistyped_url = has_server_scheme(word) && validate_url(word);
  return has_login_or_query || is_mistyped_url || is_variable || detail::may_hold_password(word) ? "…" : word;
}

}  // namespace redlease::cli
