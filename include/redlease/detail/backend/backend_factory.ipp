// This file implements make_backend_factory() from engine.hpp, which chooses a Client's backends by its URL.
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/backend/engine.hpp"
#include "redlease/detail/backend/memory/memory_backend.hpp"
#include "redlease/detail/backend/quorum/quorum_backend.hpp"
#include "redlease/detail/backend/redis/cluster_router.hpp"
#include "redlease/detail/backend/redis/redis_backend.hpp"
#include "redlease/detail/base/tls_support.hpp"
#include "redlease/detail/resp/credential_cache.hpp"
#include "redlease/detail/resp/tls_loader.hpp"
#include "redlease/detail/route/sentinel/sentinels.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::string_view memory_scheme = "memory:";

BackendFactory memory_factory(std::string_view url, const NodeConfig& config) {
  const std::string name(url.substr(memory_scheme.size()));
  if (name.starts_with('/') || name.contains('?'))
    throw std::invalid_argument("redlease: memory: takes a bare name (memory:jobs) or none, and no options");
  // The Client takes hold of the table now, and not at its first call. Otherwise the leases in `memory:NAME` would be
  // forgotten if all other Clients of that URL were destroyed before then.
  const auto table = std::make_shared<PerProcess<std::shared_ptr<MemoryTable>>>(
      [name, clock = config.clock] { return new std::shared_ptr(table_called(name, *clock)); });
  (void)table->get();
  const auto add_backends = [server = std::string(url), table, config](Engine& engine) {
    engine.calls = std::make_unique<MemoryBackend>(engine.call_loop, table->get(), config.retention, server);
    engine.renewals = std::make_unique<MemoryBackend>(engine.renewal_loop, table->get(), config.retention, server);
  };
  return {std::string(url), add_backends};
}

BackendFactory quorum_factory(const std::vector<ServerConfig>& servers, Millis quarantine, const NodeConfig& config) {
  static_assert(max_quorum_size <= max_nodes);
  std::string name;
  for (const ServerConfig& server : servers) name += (name.empty() ? "quorum:" : ",") + server.display;
  const auto add_backends = [servers, quarantine, config, name](Engine& engine) {
    const auto quorum = std::make_shared<Quorum>(servers, quarantine);
    const auto backend = [&](Loop& loop, const NodeConfig& with) {
      const std::scoped_lock lock(loop);  // the backend's queues create Signals
      return std::make_unique<QuorumBackend>(loop, quorum, with, name);
    };
    engine.calls = backend(engine.call_loop, config);
    engine.renewals = backend(engine.renewal_loop, config.for_renewals());
  };
  return {name, add_backends};
}

// Makes the factory for a cluster. The Client's two loops share the slot map.
BackendFactory cluster_factory(const ServerConfig& seeds, const NodeConfig& config) {
  const auto add_backends = [seeds, config](Engine& engine) {
    const auto topology = std::make_shared<ClusterTopology>(seeds);
    auto renewals = std::make_unique<ClusterRouter>(engine.renewal_loop, topology, config.for_renewals());
    auto calls = std::make_unique<ClusterRouter>(engine.call_loop, topology, config);
    engine.calls = std::make_unique<RedisBackend>(std::move(calls), seeds.display);
    engine.renewals = std::make_unique<RedisBackend>(std::move(renewals), seeds.display);
  };
  return {seeds.display, add_backends};
}

// Makes the factory for a single server or for Sentinel. The Client's two loops share what the sentinels have reported.
BackendFactory redis_factory(const ServerConfig& server, const NodeConfig& config) {
  const auto add_backends = [server, config](Engine& engine) {
    const auto sentinels =
        server.sentinels.empty() ? nullptr : std::make_shared<Sentinels>(engine.renewal_loop, server);
    const auto router = [&](Loop& loop, const NodeConfig& with) -> std::unique_ptr<Router> {
      if (sentinels) return std::make_unique<SingleRouter>(std::make_unique<PrimaryDialer>(loop, sentinels), with);
      return std::make_unique<SingleRouter>(std::make_unique<Dialer>(loop, server), with);
    };
    engine.calls = std::make_unique<RedisBackend>(router(engine.call_loop, config), server.display);
    engine.renewals =
        std::make_unique<RedisBackend>(router(engine.renewal_loop, config.for_renewals()), server.display);
    if (sentinels) engine.renewals->set_suspension(sentinels->suspension());
  };
  return {server.display, add_backends};
}

// A Sentinel URL can have TLS for only the sentinels or only the data servers. That is no oversight, since it takes the
// parameter sentinel_tls, so it counts as using TLS.
bool uses_tls(const ServerConfig& server) {
  return server.kind == Endpoint::Kind::tls || std::ranges::any_of(server.sentinels, uses_tls);
}

// Returns the servers of a URL. Throws std::invalid_argument if there are TLS options and the URL lacks TLS, even for
// just one server of a quorum. Whoever sets those options believes that the password is sent encrypted.
std::vector<ServerConfig> checked_servers(std::string_view url, const TlsOptions& tls) {
  std::vector<ServerConfig> servers = is_quorum(url) ? parse_quorum(url) : std::vector{parse_server(url)};
  if (!asks_for_tls(tls)) return servers;
  const bool any_uses_tls = std::ranges::any_of(servers, uses_tls);
  for (const ServerConfig& server : servers) {
    if (uses_tls(server)) continue;
    // A quorum may reach its local server through a Unix socket, which sends nothing over the network.
    if (any_uses_tls && server.kind == Endpoint::Kind::unix_socket) continue;
    std::string_view scheme = "rediss://";
    if (!server.sentinels.empty()) scheme = "rediss+sentinel://";
    if (!server.cluster.empty()) scheme = "rediss+cluster://";
    throw std::invalid_argument(
        fmt::format("redlease: ClientOptions::tls is set, but the connection to {} would not be encrypted. Use a URL "
                    "with {}, or remove the TLS settings",
                    server.display, scheme));
  }
  return servers;
}

// Throws std::invalid_argument if the options ask for something that the URL's servers cannot give.
NodeConfig checked_node_config(std::string_view url, const ClientOptions& options) {
  if (options.acks != 0 && (url.starts_with(memory_scheme) || is_quorum(url)))
    throw std::invalid_argument("redlease: acks must be 0 for memory: and quorum:, whose servers have no replicas");
  if (options.store && !url.starts_with(memory_scheme))
    throw std::invalid_argument(
        "redlease: ClientOptions::store needs the URL memory:, since a server has its own data");
  return {.clock = options.clock != nullptr ? options.clock : &Clock::real(),
          .retention = options.fence_retention,
          .acks = options.acks};
}

}  // namespace

void check_url(std::string_view url, const ClientOptions& options) {
  const NodeConfig config = checked_node_config(url, options);
  if (url.starts_with(memory_scheme)) {
    (void)memory_factory(url, config);
  } else {
    (void)checked_servers(url, options.tls);
  }
}

BackendFactory make_backend_factory(std::string_view url, const ClientOptions& options) {
  const NodeConfig config = checked_node_config(url, options);
  if (url.starts_with(memory_scheme)) return memory_factory(url, config);

  // Constructing a ReplyReader throws if an incompatible hiredis is linked. That should happen here, in the Client's
  // constructor, and not later in a task that connects.
  const ReplyReader probe;
  const auto credentials = options.credentials ? std::make_shared<CredentialCache>(options.credentials) : nullptr;
  std::vector<ServerConfig> servers = checked_servers(url, options.tls);
  for (ServerConfig& server : servers) {
    server.client_name = options.name;
    server.checks_eviction = true;
    server.connects_in_background = true;
    server.credential_cache = credentials;
    server.has_connected = std::make_shared<std::atomic<bool>>(false);
    for (ServerConfig& sentinel : server.sentinels) {
      sentinel.connects_in_background = true;
      sentinel.has_connected = std::make_shared<std::atomic<bool>>(false);
      // Sentinels have their own users, and most need no login at all, so they would refuse the primary's credentials.
      // A sentinel therefore uses the credentials provider only if the URL gives it a user but no password.
      if (!sentinel.user.empty() && !sentinel.password) sentinel.credential_cache = credentials;
    }
  }
  set_up_tls(servers, options.tls);
  if (is_quorum(url)) return quorum_factory(servers, options.quarantine, config);
  const ServerConfig& server = servers.front();
  return server.cluster.empty() ? redis_factory(server, config) : cluster_factory(server, config);
}

}  // namespace redlease::inline v0::detail
