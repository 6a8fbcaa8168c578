#pragma once
// A ServerConfig is the parsed form of a URL. It is made when a Client is constructed, and each Dialer keeps a copy.
// The copies share only the objects behind their pointers, which are thread-safe.
#include <atomic>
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
  // `sentinels` lists the sentinels that watch Endpoint::primary, and `cluster` lists some nodes of a cluster. If
  // either list is not empty, `host` and `port` are not used. The other members then apply to the primary, or to every
  // node of the cluster.
  std::vector<ServerConfig> sentinels{}, cluster{};

  std::string client_name{};    // the name for CLIENT SETNAME, which is not sent if this is empty
  bool checks_eviction{false};  // whether to ask for the server's eviction policy, in order to warn the observers
  // Whether the handshake includes CLUSTER SLOTS. Each connection to a cluster's node begins with that command, and
  // sending it separately would cost a round trip.
  bool asks_for_slots{false};
  // Whether an attempt to connect may outlast the call that needs it. That is so in a Client, but not in the checks of
  // `doctor`, which wait for the attempt itself.
  bool connects_in_background{false};
  TlsOptions tls{};
  std::shared_ptr<TlsLoader> tls_loader{};              // loads the files of `tls`: see set_up_tls()
  std::shared_ptr<const TlsContext> tls_context{};      // the Dialer sets it for each connection with TLS
  std::shared_ptr<CredentialCache> credential_cache{};  // if set, provides the login instead of `user` and `password`
  // Whether any connection of the Client has completed its handshake with this configuration. It is null if there is no
  // Client, as in the checks of `doctor`.
  std::shared_ptr<std::atomic<bool>> has_connected{};

  // Whether a handshake may fail because the server expects TLS and the URL lacks it.
  bool may_lack_tls() const noexcept { return kind == Kind::tcp && !(has_connected && *has_connected); }
};

// Parses the URL of a server, of sentinels or of a cluster. Throws std::invalid_argument if it is not valid.
REDLEASE_EXPORT ServerConfig parse_server(std::string_view url);

inline constexpr std::size_t max_quorum_size = 15;

constexpr bool is_quorum(std::string_view url) noexcept { return url.starts_with("quorum:"); }

// Returns the servers of a quorum's URL, in the order given. Throws std::invalid_argument if the URL is invalid. It
// must list an odd number of different standalone servers, from 3 to 15.
REDLEASE_EXPORT std::vector<ServerConfig> parse_quorum(std::string_view url);

}  // namespace redlease::inline v0::detail
