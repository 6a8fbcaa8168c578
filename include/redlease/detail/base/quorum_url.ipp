// This file implements parse_quorum() of server_config.hpp, which reads a URL such as
// quorum:redis://a,redis://b,redis://c.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <stdexcept>
#include <string_view>
#include <vector>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/url.hpp"

namespace redlease::inline v0::detail {
namespace {

[[noreturn]] void refuse_quorum(std::string_view what) {
  throw std::invalid_argument(fmt::format("redlease: a quorum {}", what));
}

// Parses the URL of one server of a quorum. `number` is its position in the list, counted from 1, for error messages.
ServerConfig parse_member(std::string_view url, std::size_t number) try {
  ServerConfig server = parse_server(url);
  if (!server.sentinels.empty()) {
    throw std::invalid_argument(
        "redlease: not a server URL: a failover by sentinels may forget leases, so the servers of a quorum are named "
        "themselves");
  }
  if (!server.cluster.empty()) {
    throw std::invalid_argument(
        "redlease: not a server URL: a cluster's failover may forget leases, so the servers of a quorum are "
        "independent ones");
  }
  return server;
} catch (const std::invalid_argument& refused) {
  const bool is_list = url.contains(',');
  throw std::invalid_argument(
      fmt::format("{}. This is server {} of the quorum{}", refused.what(), number,
                  is_list ? "; each needs its own redis://, as in quorum:redis://a,redis://b,redis://c" : ""));
}

void check_size(std::size_t size) {
  if (size < 3) {
    refuse_quorum(
        fmt::format("needs at least 3 servers, and this names {}: with fewer it does not outlast the failure of one (a "
                    "comma ends a URL only before a scheme such as redis://)",
                    size));
  }
  if (size > max_quorum_size) refuse_quorum(fmt::format("has at most {} servers", max_quorum_size));
  if (size % 2 == 0) {
    refuse_quorum(
        fmt::format("needs an odd number of servers, and this names {}: the last one makes it slower and outlasts no "
                    "further failure",
                    size));
  }
}

}  // namespace

std::vector<ServerConfig> parse_quorum(std::string_view url) {
  url.remove_prefix(std::min(url.find(':') + 1, url.size()));
  std::vector<ServerConfig> servers;
  while (!url.empty()) servers.push_back(parse_member(Url::take_first(url), servers.size() + 1));
  check_size(servers.size());
  for (const ServerConfig& server : servers) {
    if (std::ranges::count(servers, server.display, &ServerConfig::display) > 1)
      refuse_quorum(fmt::format("names {} twice", server.display));
  }
  return servers;
}

}  // namespace redlease::inline v0::detail
