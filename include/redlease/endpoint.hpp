#pragma once
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/export.hpp"
#include "redlease/options.hpp"

namespace redlease::inline v0 {

namespace detail {
class CredentialCache;
}

/// How to reach one server, and how to log in there.
struct Endpoint {
  /// The way to the server.
  enum class Kind : std::uint8_t {
    tcp,          ///< redis://
    tls,          ///< rediss://
    unix_socket,  ///< unix://
  };
  Kind kind{Kind::tcp};                 ///< decides which of `host` with `port`, and `path`, is used
  std::string host;                     ///< tcp, tls: a name, or an IPv4 or IPv6 literal without brackets
  std::uint16_t port{6379};             ///< tcp, tls
  std::string path;                     ///< unix_socket
  std::string user;                     ///< empty: the default user
  std::optional<std::string> password;  ///< none: no login
  unsigned db{0};                       ///< the number of the database
  std::string client_name;              ///< CLIENT SETNAME; empty: none
  TlsOptions tls;                       ///< for Kind::tls
  std::string display;  ///< for messages: "redis://host:6379/0", without user and password; stores fill it in if empty

  /// The sentinels, and the name of the primary that they watch. If there are any, `host` and `port` are not used. The
  /// other members, from `user` to `tls`, are for the primary.
  std::vector<Endpoint> sentinels{};
  std::string primary{};  ///< the name that the sentinels know

  /// Some nodes of a cluster, which name all others. If there are any, `host` and `port` are not used. The other
  /// members are for every node.
  std::vector<Endpoint> cluster{};

  /// If set, provides the login instead of `user` and `password`: see ClientOptions::credentials.
  std::function<Credentials(const Endpoint&)> credentials{};
  /// Leave it empty. Stores keep the results of `credentials` here.
  std::shared_ptr<detail::CredentialCache> credential_cache{};
};

/// Reads a URL that begins with redis://, rediss://, unix://, redis+sentinel://, rediss+sentinel://, redis+cluster://
/// or rediss+cluster://; valkey and valkeys mean the same as redis and rediss. The database is /2 or ?db=2. Throws
/// std::invalid_argument saying what is wrong, without the password.
REDLEASE_EXPORT Endpoint parse_endpoint(std::string_view url);

/// Whether this is the URL of a quorum: "quorum:" and the URLs of its servers, with commas between them.
constexpr bool is_quorum(std::string_view url) noexcept { return url.starts_with("quorum:"); }

/// The servers of a quorum's URL, in its order. Throws as parse_endpoint does.
REDLEASE_EXPORT std::vector<Endpoint> parse_quorum(std::string_view url);

}  // namespace redlease::inline v0
