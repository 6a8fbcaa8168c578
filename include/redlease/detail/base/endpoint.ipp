// This file parses a server's URL into a ServerConfig, for parse_endpoint() and parse_server(). Url (url.hpp) splits
// the text, and the functions here check and interpret its parts.
#include "redlease/detail/base/server_config.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>
#include "redlease/detail/base/address_text.hpp"
#include "redlease/detail/base/number.hpp"
#include "redlease/detail/base/stray_characters.hpp"
#include "redlease/detail/base/tls_support.hpp"
#include "redlease/url.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

// Error messages must not quote any part of the URL that could belong to a password. A password with a raw '/', '?' or
// ':' in it, or a forgotten '@', makes parts of it look like a port, a database or a path.
[[noreturn]] void refuse(const std::string& what) {
  throw std::invalid_argument(fmt::format("redlease: not a server URL: {}", what));
}

// Throws for a URL such as "quorum:…" or "memory:", which a Client accepts but which does not name a single server.
[[noreturn]] void refuse_here(const std::string& what) {
  throw std::invalid_argument(fmt::format("redlease: {}. Name one server, for example redis://127.0.0.1:6379/0", what));
}

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

std::string decode_part(std::string_view text, const char* where) {
  auto decoded = Url::decoded(text);
  if (!decoded) {
    refuse(fmt::format("a '%' in the {} is not followed by two hexadecimal digits (write % itself as %25)", where));
  }
  if (decoded->contains('\0')) refuse(fmt::format("%00 in the {}", where));
  return *std::move(decoded);
}

// Throws if a mistyped separator, such as '&' for '?', has put a password into a part of the URL that messages show.
void refuse_stray_password(std::string_view text, const char* where) {
  if (!may_hold_password(text)) return;
  refuse(fmt::format(
      "the {} seems to contain a password (a login follows '//', the first parameter '?', and each further one '&'). "
      "If it does not, write ':' as %3A and '=' as %3D",
      where));
}

unsigned db_number(std::string_view text) {
  const auto db = number_in<unsigned>(text);
  if (!db || *db > 0x7fffffffU) refuse("the database is not a number (0, 1, 2, …)");
  return *db;
}

void use_tls(ServerConfig& endpoint) {
  if (!has_tls) {
    throw std::invalid_argument(
        fmt::format("redlease: URLs with rediss:// or sentinel_tls=yes cannot be used: {}", tls_missing));
  }
  endpoint.kind = ServerConfig::Kind::tls;
}

// Applies a URL parameter such as sentinel_password to all sentinels. Returns false for an unknown parameter.
bool read_sentinel_option(std::string_view key, std::string_view value, std::vector<ServerConfig>& sentinels) {
  for (ServerConfig& sentinel : sentinels) {
    if (key == "sentinel_user") {
      refuse_stray_password(value, "sentinel_user");
      if (value.contains(':')) refuse("a ':' in sentinel_user (use sentinel_password, or write ':' as %3A)");
      sentinel.user = decode_part(value, "sentinel_user");
    } else if (key == "sentinel_password") {
      sentinel.password = decode_part(value, "sentinel_password");
    } else if (key == "sentinel_tls") {
      if (value != "yes" && value != "no") refuse("sentinel_tls is yes or no");
      sentinel.kind = ServerConfig::Kind::tcp;
      if (value == "yes") use_tls(sentinel);
    } else {
      return false;
    }
  }
  return true;
}

bool has_at_sign(const Url::Parameter& parameter) {
  return (parameter.key + parameter.value.value_or("")).contains('@');
}

// Returns whether an unknown parameter may really be the rest of a password with an unescaped '?' or '&' in it. An
// error message must not show it then.
bool may_be_password(const Url& url, const Url::Parameter& parameter) {
  const auto in_names = [](char c) { return is_letter(c) || c == '_' || c == '-' || c == '.'; };
  const auto is_password = [](const Url::Parameter& other) { return other.key == "sentinel_password"; };
  const bool looks_like_name = parameter.key.size() <= 40 && std::ranges::all_of(parameter.key, in_names);
  if (!looks_like_name) return true;
  // In "redis://user:123?abc", where the host was forgotten, the password looks like a port and a parameter.
  const bool port_may_begin_password = !url.has_login() && url.hosts.contains(':');
  if (port_may_begin_password && !parameter.value) return true;
  const bool follows_password = std::any_of(url.query.data(), &parameter, is_password);
  return follows_password || std::ranges::any_of(url.query, has_at_sign);
}

// Reads the database number and the URL's parameters. `db_path` is the part of the path that may name the database,
// such as "/2". It may also be "/" or empty.
void read_db_and_query(const Url& url, std::string_view db_path, ServerConfig& endpoint) {
  const bool db_in_path = db_path.size() > 1;
  if (db_in_path) endpoint.db = db_number(db_path.substr(1));
  for (const Url::Parameter& parameter : url.query) {
    const std::string& key = parameter.key;
    const std::string value = parameter.value.value_or("");
    if (key.empty()) refuse("the query after '?' has an empty key");
    if (key == "db") {
      if (db_in_path && endpoint.db != db_number(value)) refuse("the path and ?db= name different databases");
      endpoint.db = db_number(value);
    } else if (endpoint.sentinels.empty() || !read_sentinel_option(key, value, endpoint.sentinels)) {
      if (may_be_password(url, parameter)) {
        refuse("unknown parameter, not shown because it may be part of a password (write '?' as %3F and '&' as %26)");
      }
      refuse(fmt::format("unknown parameter '{}' (known: db{})", key,
                         endpoint.sentinels.empty() ? "" : ", sentinel_user, sentinel_password, sentinel_tls"));
    }
    if (std::ranges::count(url.query, key, &Url::Parameter::key) > 1)
      refuse(fmt::format("the query gives {} twice", key));
  }
}

bool is_name(std::string_view text) {
  return std::ranges::all_of(text,
                             [](char c) { return is_digit(c) || is_letter(c) || c == '.' || c == '-' || c == '_'; });
}

std::string ipv6_literal(std::string_view text) {
  std::string host = decode_part(text, "host");
  const auto zone = host.find('%');
  in6_addr ignored{};
  const bool named = zone == host.npos || (zone + 1 < host.size() && is_name(std::string_view(host).substr(zone + 1)));
  if (::inet_pton(AF_INET6, host.substr(0, zone).c_str(), &ignored) != 1 || !named) {
    refuse("what stands in brackets is not an IPv6 address");
  }
  return host;
}

void read_host_and_port(std::string_view text, ServerConfig& endpoint) {
  const auto [host, port] = split_host(text);
  if (host.starts_with('[')) {
    const auto end = host.find(']');
    if (end == host.npos) refuse("the '[' of an IPv6 address has no ']'");
    endpoint.host = ipv6_literal(host.substr(1, end - 1));
    if (end + 1 != host.size()) refuse("after ']' only a port may follow, as in [::1]:6379");
  } else {
    endpoint.host = host;
    if (port && port->contains(':')) {
      refuse(
          "more than one ':' after the user and password (an IPv6 address needs brackets, as in redis://[::1]:6379)");
    }
    if (endpoint.host.empty()) refuse("the host is missing");
    if (endpoint.host.size() > 253 || !is_name(endpoint.host)) refuse("the host is not a name or an address");
  }
  if (!port) return;
  const auto value = number_in<std::uint16_t>(*port);
  if (!value || *value == 0) refuse("the port is not a number from 1 to 65535 (was an '@' before the host forgotten?)");
  endpoint.port = *value;
}

void read_login(const Url& url, ServerConfig& endpoint) {
  const bool misplaced = (url.user + url.password.value_or("")).contains('?') || url.path.contains('@') ||
                         std::ranges::any_of(url.query, has_at_sign);
  if (misplaced && endpoint.kind != ServerConfig::Kind::unix_socket) {
    refuse("an '@' after the host (in user and password, write '/' as %2F, '?' as %3F and '@' as %40)");
  }
  endpoint.user = decode_part(url.user, "user");
  if (url.password) endpoint.password = decode_part(*url.password, "password");
}

void read_tcp(const Url& url, ServerConfig& endpoint) {
  if (url.hosts.contains(',')) {
    refuse("a ',' in the host (several hosts need redis+cluster://, redis+sentinel:// or quorum:)");
  }
  read_host_and_port(url.hosts, endpoint);
  read_db_and_query(url, url.path, endpoint);
}

// Reads a list of the form host[:port],host[:port] into `servers`. `port` is the default port, and the servers use TLS
// if the endpoint `of` does.
void read_hosts(std::string_view list, std::uint16_t port, const ServerConfig& of, std::vector<ServerConfig>& servers) {
  constexpr std::size_t max_hosts = 1'000;  // the most nodes that a cluster is meant to have
  while (!list.empty()) {
    if (servers.size() == max_hosts) refuse(fmt::format("it names more than {} hosts; a few are enough", max_hosts));
    const auto comma = std::min(list.find(','), list.size());
    ServerConfig& server = servers.emplace_back();
    server.kind = of.kind;
    server.port = port;
    read_host_and_port(list.substr(0, comma), server);
    list.remove_prefix(std::min(comma + 1, list.size()));
  }
}

// Reads a Sentinel URL, whose hosts and path have the form host[:port],host[:port]/name[/db].
void read_sentinels(const Url& url, ServerConfig& endpoint) {
  read_hosts(url.hosts, 26379, endpoint, endpoint.sentinels);
  if (endpoint.sentinels.empty()) refuse("the hosts of the sentinels are missing");
  std::string_view path = url.path;
  path.remove_prefix(std::min<std::size_t>(path.size(), 1));
  const auto slash = std::min(path.find('/'), path.size());
  const std::string_view name = path.substr(0, slash);
  if (name.empty()) {
    refuse("the name of the primary is missing after the sentinels, as in redis+sentinel://host/mymaster");
  }
  refuse_stray_password(name, "name of the primary");
  read_db_and_query(url, path.substr(slash), endpoint);
  endpoint.primary = name;
  // The display name is made before the primary's name is decoded. Otherwise a %0A in that name would put a line break
  // into logs.
  endpoint.display = display_of(endpoint);
  endpoint.primary = decode_part(name, "name of the primary");
}

// Reads a cluster's URL, whose hosts have the form host[:port],host[:port].
void read_cluster(const Url& url, ServerConfig& endpoint) {
  read_hosts(url.hosts, endpoint.port, endpoint, endpoint.cluster);
  if (endpoint.cluster.empty()) refuse("the hosts of the cluster's nodes are missing");
  read_db_and_query(url, url.path, endpoint);
  if (endpoint.db != 0) refuse("in a cluster, redlease supports only the database 0");
}

void read_unix(const Url& url, ServerConfig& endpoint) {
  if (url.path.empty()) refuse("the path of the socket is missing (three slashes, as in unix:///run/redis.sock)");
  if (!url.hosts.empty()) {
    refuse(
        "the path of a unix socket comes behind three slashes, as in unix:///run/redis.sock; only user:password@ may "
        "stand before it (and a '/' in them as %2F)");
  }
  refuse_stray_password(url.path, "path of the socket");
  read_db_and_query(url, "", endpoint);
  endpoint.path = url.path;
  // The display name is made before the path is decoded. Otherwise a %0A in the path would put a line break into logs.
  endpoint.display = display_of(endpoint);
  endpoint.path = decode_part(url.path, "path");
  if (endpoint.path == "/") refuse("the path of the socket is missing, as in unix:///run/redis.sock");
  if (constexpr std::size_t max_length = sizeof(sockaddr_un{}.sun_path) - 1; endpoint.path.size() > max_length) {
    refuse(
        fmt::format("the path of the socket has {} bytes, and the system takes {}", endpoint.path.size(), max_length));
  }
}

}  // namespace

std::string_view to_string(Endpoint::Kind kind) noexcept {
  switch (kind) {
    case Endpoint::Kind::tcp: return "tcp";
    case Endpoint::Kind::tls: return "tls";
    case Endpoint::Kind::unix_socket: return "unix_socket";
  }
  return "?";
}

Endpoint parse_endpoint(std::string_view url) { return parse_server(url); }

ServerConfig detail::parse_server(std::string_view url) {
  if (url.empty()) refuse("it is empty");
  const auto unfit = [](char c) { return static_cast<unsigned char>(c) <= ' ' || c == '\x7f'; };
  if (std::ranges::any_of(url, unfit)) refuse("it holds a space, a line end or a control character");
  if (const auto stray = stray_characters_in(url)) refuse(fmt::format("it {}", *stray));

  if (is_quorum(url)) refuse_here("quorum: names several servers, and here only one can be used");
  if (url.starts_with("memory:")) refuse_here("memory: names no server, and here one is needed");
  std::string_view more = url;
  (void)Url::take_first(more);
  if (!more.empty()) refuse("several URLs need 'quorum:' before them");
  const std::optional<Url> parts = Url::split(url);
  const auto in_schemes = [](char c) { return is_digit(c) || is_letter(c) || c == '+' || c == '.' || c == '-'; };
  if (!parts || parts->scheme.empty() || parts->scheme.size() > 40 || !std::ranges::all_of(parts->scheme, in_schemes)) {
    refuse("it does not begin with redis://, rediss://, valkey://, valkeys://, unix:// or memory:");
  }
  const std::optional<Scheme> scheme = parse_scheme(parts->scheme);
  if (!scheme) {
    refuse(fmt::format(
        "unknown scheme '{}' (known: redis, rediss, valkey, valkeys, each also with +sentinel or +cluster; tcp; unix)",
        parts->scheme));
  }

  ServerConfig endpoint;
  if (scheme->tls) use_tls(endpoint);
  if (scheme->target == Scheme::Target::unix_socket) endpoint.kind = ServerConfig::Kind::unix_socket;
  read_login(*parts, endpoint);
  switch (scheme->target) {
    case Scheme::Target::host: read_tcp(*parts, endpoint); break;
    case Scheme::Target::unix_socket: read_unix(*parts, endpoint); break;
    case Scheme::Target::sentinels: read_sentinels(*parts, endpoint); break;
    case Scheme::Target::cluster: read_cluster(*parts, endpoint); break;
  }
  return with_display(std::move(endpoint));
}

}  // namespace redlease::inline v0
