#pragma once
// Writes the address of a server as a URL without user and password. That text, Endpoint::display, names the server in
// errors, events and metrics. The functions have no state, so any thread may call them.
#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include "redlease/detail/base/server_config.hpp"
#include "redlease/url.hpp"

namespace redlease::inline v0::detail {

// Whether a text that should have no password looks as if one had slipped into it, as in "user:secret@" or
// "password=secret".
inline bool may_hold_password(std::string_view text) noexcept {
  const auto is_same = [](char c, char lower) { return (c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c) == lower; };
  constexpr std::string_view word = "password=";
  const bool has_assignment = std::ranges::contains_subrange(text, word, is_same);
  const bool has_login = text.find('@', text.find(':')) != text.npos;
  return has_assignment || has_login;
}

// Returns a host and its port as a URL has them, such as "10.0.0.5:6379" or "[fe80::1%25eth0]:6379". The port may be a
// number or a text.
std::string host_and_port(std::string_view host, const auto& port) {
  if (!host.contains(':')) return fmt::format("{}:{}", host, port);
  return fmt::format("[{}]:{}", Url::encoded(host, ":.-_~"), port);
}

// Returns the scheme, host and port of a TCP or TLS server, such as "redis://10.0.0.5:6379".
inline std::string address_text(const ServerConfig& endpoint) {
  return fmt::format("{}://{}", endpoint.kind == ServerConfig::Kind::tls ? "rediss" : "redis",
                     host_and_port(endpoint.host, endpoint.port));
}

// Returns the name of a server or a group of servers for messages, such as "redis://10.0.0.5:6379/0" or
// "redis+sentinel://10.0.0.5:26379,10.0.0.6:26379/main/0".
inline std::string display_of(const ServerConfig& endpoint) {
  if (endpoint.kind == ServerConfig::Kind::unix_socket)
    return fmt::format("unix://{}?db={}", endpoint.path, endpoint.db);
  const bool is_cluster = !endpoint.cluster.empty();
  const std::vector<ServerConfig>& servers = is_cluster ? endpoint.cluster : endpoint.sentinels;
  if (servers.empty()) return fmt::format("{}/{}", address_text(endpoint), endpoint.db);
  std::string hosts;
  for (const ServerConfig& server : servers) {
    if (!hosts.empty()) hosts += ',';
    hosts += host_and_port(server.host, server.port);
  }
  const std::string_view scheme = endpoint.kind == ServerConfig::Kind::tls ? "rediss" : "redis";
  return is_cluster ? fmt::format("{}+cluster://{}", scheme, hosts)
                    : fmt::format("{}+sentinel://{}/{}/{}", scheme, hosts, endpoint.primary, endpoint.db);
}

// Fills in the `display` name of the server, and of its sentinels or cluster nodes, wherever it is still empty.
inline ServerConfig with_display(ServerConfig endpoint) {
  for (std::vector<ServerConfig>* servers : {&endpoint.sentinels, &endpoint.cluster}) {
    for (ServerConfig& server : *servers) {
      if (server.display.empty()) server.display = address_text(server);
    }
  }
  if (endpoint.display.empty()) endpoint.display = display_of(endpoint);
  return endpoint;
}

}  // namespace redlease::inline v0::detail
