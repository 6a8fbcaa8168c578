#pragma once
// The address and login of one server, and the function that reads them from a URL.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/export.hpp"
#include "redlease/format.hpp"

namespace redlease::inline v0 {

/// Where a server is, and the login that its URL gives. The function in ClientOptions::credentials gets one as its
/// argument.
struct Endpoint {
  /// How the server is reached.
  enum class Kind : std::uint8_t {
    tcp,          ///< plain TCP, for redis://
    tls,          ///< TCP with TLS, for rediss://
    unix_socket,  ///< a Unix socket, for unix://
  };
  /// With `unix_socket`, the address is `path`. Otherwise it is `host` and `port`.
  Kind kind{Kind::tcp};
  std::string host{};                     ///< a host name, or an IPv4 or IPv6 address without brackets
  std::uint16_t port{6379};               ///< the TCP port; not used for a Unix socket
  std::string path{};                     ///< the path of the Unix socket
  std::string user{};                     ///< the user to log in as; empty for the default user
  std::optional<std::string> password{};  ///< the password, if the URL has one
  unsigned db{0};                         ///< the number of the database
  std::string display{};                  ///< for messages: "redis://host:6379/0", without user and password
  std::string primary{};                  ///< the name under which sentinels know the server; empty without sentinels
};

/// The enumerator's name, for logs; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(Endpoint::Kind) noexcept;
template <>
inline constexpr bool detail::is_named_enum<Endpoint::Kind> = true;

/// Reads the URL of one server, for a program that connects to it with another library too. The forms are those of
/// Client's constructor, without `quorum:` and `memory:`. For sentinels and clusters, `host` and `port` mean nothing.
///
/// Throws std::invalid_argument, which says what is wrong and never quotes the password.
REDLEASE_EXPORT Endpoint parse_endpoint(std::string_view url);

}  // namespace redlease::inline v0
