#include "redlease/endpoint.hpp"

#include <arpa/inet.h>
#include <sys/un.h>

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>
#include "address_text.hpp"
#include "number.hpp"
#include "tls_support.hpp"
#include "url_list.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

// Error messages must not quote any part of the URL that could belong to a password. A password with a raw '/', '?' or
// ':' in it, or a forgotten '@', makes parts of it look like a port, a database or a path.
[[noreturn]] void refuse(const std::string& what) {
  throw std::invalid_argument(
      fmt::format("redlease: not a server URL: {}. Write redis://[user[:password]@]host[:port][/db], rediss:// "
                  "likewise (TLS), redis+sentinel://host[:port],host[:port]/name for the primary that sentinels watch, "
                  "redis+cluster://host[:port],host[:port] for a cluster of which these are some nodes, "
                  "unix://[user[:password]@]/path[?db=n], quorum: and several of these with commas between them, or "
                  "memory: for leases within this process; for example redis://127.0.0.1:6379/0",
                  what));
}

// For a URL that a Client takes, where one server must be named.
[[noreturn]] void refuse_here(const std::string& what) {
  throw std::invalid_argument(fmt::format("redlease: {}. Name one server, for example redis://127.0.0.1:6379/0", what));
}

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

int hex_value(char c) {
  if (is_digit(c)) return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

std::string percent_decoded(std::string_view text, const char* where) {
  std::string out;
  out.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      out += text[i];
      continue;
    }
    const int high = i + 2 < text.size() ? hex_value(text[i + 1]) : -1;
    const int low = i + 2 < text.size() ? hex_value(text[i + 2]) : -1;
    if (high < 0 || low < 0) {
      refuse(fmt::format("a '%' in the {} is not followed by two hexadecimal digits (write % itself as %25)", where));
    }
    if (high == 0 && low == 0) refuse("%00 in the " + std::string(where));
    out += static_cast<char>(high * 16 + low);
    i += 2;
  }
  return out;
}

unsigned db_number(std::string_view text) {
  const auto db = number_in<unsigned>(text);
  if (!db || *db > 0x7fffffffU) refuse("the database is not a number (0, 1, 2, …)");
  return *db;
}

void read_userinfo(std::string_view text, Endpoint& endpoint) {
  const auto colon = text.find(':');
  endpoint.user = percent_decoded(text.substr(0, colon), "user");
  if (colon != text.npos) endpoint.password = percent_decoded(text.substr(colon + 1), "password");
}

void use_tls(Endpoint& endpoint) {
  if (!has_tls) {
    throw std::invalid_argument(
        fmt::format("redlease: URLs with rediss:// or sentinel_tls=yes cannot be used: {}", tls_missing));
  }
  endpoint.kind = Endpoint::Kind::tls;
}

// Reads how to log in to the sentinels. Returns false for an unknown key.
bool read_sentinel_option(std::string_view key, std::string_view value, std::vector<Endpoint>& sentinels) {
  for (Endpoint& sentinel : sentinels) {
    if (key == "sentinel_user") {
      sentinel.user = percent_decoded(value, "sentinel_user");
    } else if (key == "sentinel_password") {
      sentinel.password = percent_decoded(value, "sentinel_password");
    } else if (key == "sentinel_tls") {
      if (value != "yes" && value != "no") refuse("sentinel_tls is yes or no");
      sentinel.kind = Endpoint::Kind::tcp;
      if (value == "yes") use_tls(sentinel);
    } else {
      return false;
    }
  }
  return true;
}

// Returns the part before the '?'. After it, unix:// accepts the key db, and a URL with sentinels accepts keys that
// begin with sentinel_.
std::string_view read_query(std::string_view text, Endpoint& endpoint) {
  const auto mark = text.find('?');
  if (mark == text.npos) return text;
  std::vector<std::string_view> seen;
  for (std::string_view rest = text.substr(mark + 1);;) {
    const auto end = std::min(rest.find('&'), rest.size());
    const std::string_view item = rest.substr(0, end);
    const std::string_view key = item.substr(0, item.find('='));
    const std::string_view value = item.substr(std::min(item.size(), key.size() + 1));
    if (key.empty()) refuse("the query after '?' has an empty key");
    if (std::ranges::find(seen, key) != seen.end()) refuse(fmt::format("the query gives {} twice", key));
    if (key == "db" && endpoint.kind == Endpoint::Kind::unix_socket) {
      endpoint.db = db_number(value);
    } else if (key == "db") {
      refuse("unknown query key 'db' (the database of this scheme stands after a slash, as in redis://host/1)");
    } else if (endpoint.sentinels.empty() || !read_sentinel_option(key, value, endpoint.sentinels)) {
      // What looks like a key may be a part of a password in which '?' was not written as %3F, so it is not shown.
      refuse(!endpoint.sentinels.empty()
                 ? "unknown query key (known are sentinel_user, sentinel_password, sentinel_tls)"
             : endpoint.kind == Endpoint::Kind::unix_socket ? "unknown query key (only db is known)"
                                                            : "unknown query key (this scheme has none)");
    }
    seen.push_back(key);
    if (end == rest.size()) return text.substr(0, mark);
    rest.remove_prefix(end + 1);
  }
}

bool is_name(std::string_view text) {
  return std::ranges::all_of(text,
                             [](char c) { return is_digit(c) || is_letter(c) || c == '.' || c == '-' || c == '_'; });
}

std::string ipv6_literal(std::string_view text) {
  std::string host = percent_decoded(text, "host");
  const auto zone = host.find('%');
  in6_addr ignored{};
  const bool named = zone == host.npos || (zone + 1 < host.size() && is_name(std::string_view(host).substr(zone + 1)));
  if (::inet_pton(AF_INET6, host.substr(0, zone).c_str(), &ignored) != 1 || !named) {
    refuse("what stands in brackets is not an IPv6 address");
  }
  return host;
}

void read_host_and_port(std::string_view text, Endpoint& endpoint) {
  std::string_view port;
  bool port_given = false;
  if (text.starts_with('[')) {
    const auto end = text.find(']');
    if (end == text.npos) refuse("the '[' of an IPv6 address has no ']'");
    endpoint.host = ipv6_literal(text.substr(1, end - 1));
    port = text.substr(end + 1);
    if (!port.empty() && port[0] != ':') refuse("after ']' only a port may follow, as in [::1]:6379");
    port_given = !port.empty();
    if (port_given) port.remove_prefix(1);
  } else {
    const auto colon = text.find(':');
    endpoint.host = text.substr(0, colon);
    port_given = colon != text.npos;
    if (port_given) port = text.substr(colon + 1);
    if (port.find(':') != port.npos) {
      refuse(
          "more than one ':' after the user and password (an IPv6 address needs brackets, as in redis://[::1]:6379)");
    }
    if (endpoint.host.empty()) refuse("the host is missing");
    if (endpoint.host.size() > 253 || !is_name(endpoint.host)) refuse("the host is not a name or an address");
  }
  if (!port_given) return;
  const auto value = number_in<std::uint16_t>(port);
  if (!value || *value == 0) refuse("the port is not a number from 1 to 65535 (was an '@' before the host forgotten?)");
  endpoint.port = *value;
}

struct Parts {
  std::string_view hosts, path;  // "host:port", "/db?key=value"
};

// Reads user and password, and returns the text after them.
Parts read_authority(std::string_view rest, Endpoint& endpoint) {
  const auto end = std::min(rest.find_first_of("/?"), rest.size());
  Parts parts{rest.substr(0, end), rest.substr(end)};
  if (parts.path.find('@') != parts.path.npos) {
    refuse("an '@' after the host (in user and password, write '/' as %2F, '?' as %3F and '@' as %40)");
  }
  if (const auto at = parts.hosts.rfind('@'); at != parts.hosts.npos) {
    read_userinfo(parts.hosts.substr(0, at), endpoint);
    parts.hosts.remove_prefix(at + 1);
  }
  return parts;
}

void read_tcp(std::string_view rest, Endpoint& endpoint) {
  const Parts parts = read_authority(rest, endpoint);
  read_host_and_port(parts.hosts, endpoint);
  const std::string_view path = read_query(parts.path, endpoint);
  if (path.size() > 1) endpoint.db = db_number(path.substr(1));
}

// Reads host[:port],host[:port] into `servers`, which use TLS if `of` does.
void read_hosts(std::string_view list, std::uint16_t port, const Endpoint& of, std::vector<Endpoint>& servers) {
  while (!list.empty()) {
    const auto comma = std::min(list.find(','), list.size());
    Endpoint& server = servers.emplace_back();
    server.kind = of.kind;
    server.port = port;
    read_host_and_port(list.substr(0, comma), server);
    list.remove_prefix(std::min(comma + 1, list.size()));
  }
}

// host[:port],host[:port]/name[/db]
void read_sentinels(std::string_view rest, Endpoint& endpoint) {
  const Parts parts = read_authority(rest, endpoint);
  read_hosts(parts.hosts, 26379, endpoint, endpoint.sentinels);
  if (endpoint.sentinels.empty()) refuse("the hosts of the sentinels are missing");
  std::string_view path = read_query(parts.path, endpoint);
  path.remove_prefix(std::min<std::size_t>(path.size(), 1));
  const auto slash = std::min(path.find('/'), path.size());
  const std::string_view name = path.substr(0, slash);
  if (name.empty()) {
    refuse("behind the sentinels stands the name of the primary that they watch, as in redis+sentinel://host/mymaster");
  }
  if (slash + 1 < path.size()) endpoint.db = db_number(path.substr(slash + 1));
  endpoint.primary = name;
  endpoint.display = display_of(endpoint);  // with the name as written, so that an escaped line end stays escaped
  endpoint.primary = percent_decoded(name, "name of the primary");
}

// host[:port],host[:port]
void read_cluster(std::string_view rest, Endpoint& endpoint) {
  const Parts parts = read_authority(rest, endpoint);
  read_hosts(parts.hosts, endpoint.port, endpoint, endpoint.cluster);
  if (endpoint.cluster.empty()) refuse("the hosts of the cluster's nodes are missing");
  const std::string_view path = read_query(parts.path, endpoint);
  if (path.size() > 1 && db_number(path.substr(1)) != 0) refuse("a cluster has only the database 0");
}

void read_unix(std::string_view rest, Endpoint& endpoint) {
  const auto slash = rest.find('/');
  if (slash == rest.npos) refuse("the path of the socket is missing (three slashes, as in unix:///run/redis.sock)");
  if (const std::string_view authority = rest.substr(0, slash); !authority.empty()) {
    if (authority.back() != '@') {
      refuse(
          "the path of a unix socket comes behind three slashes, as in unix:///run/redis.sock; only user:password@ may "
          "stand before it (and a '/' in them as %2F)");
    }
    read_userinfo(authority.substr(0, authority.size() - 1), endpoint);
  }
  const std::string_view path = read_query(rest.substr(slash), endpoint);
  endpoint.path = path;
  endpoint.display = display_of(endpoint);  // as in read_sentinels
  endpoint.path = percent_decoded(path, "path");
  if (endpoint.path == "/") refuse("the path of the socket is missing, as in unix:///run/redis.sock");
  if (constexpr std::size_t most = sizeof(sockaddr_un{}.sun_path) - 1; endpoint.path.size() > most) {
    refuse(fmt::format("the path of the socket has {} bytes, and the system takes {}", endpoint.path.size(), most));
  }
}

}  // namespace

Endpoint parse_endpoint(std::string_view url) {
  const auto unfit = [](char c) { return static_cast<unsigned char>(c) <= ' ' || c == '\x7f'; };
  if (std::ranges::any_of(url, unfit)) refuse("it holds a space, a line end or a control character");

  if (is_quorum(url)) refuse_here("quorum: names several servers, and here only one can be used");
  if (url.starts_with("memory:")) refuse_here("memory: names no server, and here one is needed");
  std::string_view more = url;
  (void)take_url(more);
  if (!more.empty()) refuse("several URLs need 'quorum:' before them");
  const auto colon = url.find("://");
  const std::string_view scheme = url.substr(0, colon);
  const auto in_schemes = [](char c) { return is_digit(c) || is_letter(c) || c == '+' || c == '.' || c == '-'; };
  if (colon == url.npos || scheme.empty() || scheme.size() > 40 || !std::ranges::all_of(scheme, in_schemes)) {
    refuse("it does not begin with redis://, rediss://, unix:// or memory:");
  }

  Endpoint endpoint;
  const std::string_view rest = url.substr(colon + 3);
  if (scheme.starts_with("rediss")) use_tls(endpoint);
  if (scheme == "redis" || scheme == "rediss") {
    read_tcp(rest, endpoint);
  } else if (scheme == "redis+sentinel" || scheme == "rediss+sentinel") {
    read_sentinels(rest, endpoint);
  } else if (scheme == "unix") {
    endpoint.kind = Endpoint::Kind::unix_socket;
    read_unix(rest, endpoint);
  } else if (scheme == "redis+cluster" || scheme == "rediss+cluster") {
    read_cluster(rest, endpoint);
  } else {
    refuse("unknown scheme '" + std::string(scheme) + "'");
  }
  return with_display(std::move(endpoint));
}

std::vector<Endpoint> parse_quorum(std::string_view url) {
  url.remove_prefix(std::min(url.find(':') + 1, url.size()));
  std::vector<Endpoint> servers;
  while (!url.empty()) {
    const std::string_view server = take_url(url);
    try {
      Endpoint read = parse_endpoint(server);
      if (!read.sentinels.empty()) {
        refuse("a failover by sentinels may forget leases, so the servers of a quorum are named themselves");
      }
      if (!read.cluster.empty()) {
        refuse("a cluster's failover may forget leases, so the servers of a quorum are independent ones");
      }
      servers.push_back(std::move(read));
    } catch (const std::invalid_argument& refused) {
      const bool list = server.find(',') != server.npos;
      throw std::invalid_argument(
          fmt::format("{}. This is server {} of the quorum{}", refused.what(), servers.size() + 1,
                      list ? "; each needs its own redis://, as in quorum:redis://a,redis://b,redis://c" : ""));
    }
  }
  return servers;
}

}  // namespace redlease::inline v0
