#pragma once
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/endpoint.hpp"
#include "redlease/export.hpp"
#include "redlease/options.hpp"

namespace redlease::inline v0::detail {

class CredentialCache;
class TlsLoader;
struct TlsContext;

// All that is needed to connect to a server: what its URL says, and what ClientOptions add.
struct ServerConfig : Endpoint {
  // The sentinels that watch Endpoint::primary, or some nodes of a cluster. If there are any, `host` and `port` are not
  // used, and the other members are for the primary or for every node.
  std::vector<ServerConfig> sentinels{}, cluster{};

  std::string client_name{};    // for CLIENT SETNAME; empty: none
  bool checks_eviction{false};  // whether to ask the server for its eviction policy, for an observer
  TlsOptions tls{};
  std::shared_ptr<TlsLoader> tls_loader{};              // loads the files of `tls`: see set_up_tls()
  std::shared_ptr<const TlsContext> tls_context{};      // the Dialer sets it for each connection with TLS
  std::shared_ptr<CredentialCache> credential_cache{};  // if set, provides the login instead of `user` and `password`
};

// Reads a URL and throws as parse_endpoint does.
REDLEASE_EXPORT ServerConfig parse_server(std::string_view url);

inline constexpr std::size_t max_quorum_size = 15;

constexpr bool is_quorum(std::string_view url) noexcept { return url.starts_with("quorum:"); }

// Reads the servers of a quorum's URL, in its order. Also throws std::invalid_argument if they make no sound quorum.
REDLEASE_EXPORT std::vector<ServerConfig> parse_quorum(std::string_view url);

}  // namespace redlease::inline v0::detail
