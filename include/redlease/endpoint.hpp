#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/export.hpp"
#include "redlease/format.hpp"

namespace redlease::inline v0 {

/// Where a server is, and the login that its URL gives. ClientOptions::credentials is asked with one.
struct Endpoint {
  /// The way to the server.
  enum class Kind : std::uint8_t {
    tcp,          ///< redis://
    tls,          ///< rediss://
    unix_socket,  ///< unix://
  };
  Kind kind{Kind::tcp};                   ///< decides which of `host` with `port`, and `path`, is used
  std::string host{};                     ///< tcp, tls: a name, or an IPv4 or IPv6 literal without brackets
  std::uint16_t port{6379};               ///< tcp, tls
  std::string path{};                     ///< unix_socket
  std::string user{};                     ///< empty: the default user
  std::optional<std::string> password{};  ///< none: no login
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
