#include "open_store.hpp"

#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "../wire/credential_cache.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/store/cluster_store.hpp"
#include "redlease/store/memory_store.hpp"
#include "redlease/store/quorum_store.hpp"
#include "redlease/store/redis_store.hpp"

namespace redlease::inline v0::detail {

std::shared_ptr<LeaseStore> open_store(std::string_view url, const ClientOptions& options) {
  const Clock& clock = options.clock != nullptr ? *options.clock : Clock::real();
  constexpr std::string_view memory = "memory:";
  if (url.starts_with(memory) || is_quorum(url)) {
    if (options.acks != 0) {
      throw std::invalid_argument("redlease: acks must be 0 for memory: and quorum:, whose servers have no replicas");
    }
    if (options.on_disk) throw std::invalid_argument("redlease: on_disk must be false for memory: and quorum:");
  }
  if (url.starts_with(memory)) {
    const std::string_view name = url.substr(memory.size());
    if (name.starts_with('/') || name.find('?') != std::string_view::npos) {
      throw std::invalid_argument("redlease: memory: takes a bare name (memory:jobs) or none, and no options");
    }
    if (name.empty()) return std::make_shared<MemoryStore>(clock, options.fence_retention);
    if (options.clock != nullptr) {
      throw std::invalid_argument(
          "redlease: a shared memory:name runs on the real clock; for a clock of your own use memory: "
          "or hand in a MemoryStore");
    }
    return MemoryStore::shared(name, options.fence_retention);
  }
  const auto credentials = options.credentials ? std::make_shared<CredentialCache>(options.credentials) : nullptr;
  const auto configure = [&](Endpoint& server) {
    server.client_name = options.name;
    server.tls = options.tls;
    server.credential_cache = credentials;
  };
  if (is_quorum(url)) {
    std::vector<Endpoint> servers = parse_quorum(url);
    for (Endpoint& server : servers) configure(server);
    return std::make_shared<QuorumStore>(std::move(servers), options.quarantine, options.max_connections,
                                         options.observer, clock, options.fence_retention);
  }
  Endpoint endpoint = parse_endpoint(url);
  configure(endpoint);
  for (Endpoint& sentinel : endpoint.sentinels) {
    sentinel.tls = options.tls;
    // Sentinels have users of their own, and most have none: they would refuse the primary's login.
    if (!sentinel.user.empty() && !sentinel.password) sentinel.credential_cache = credentials;
  }
  if (!endpoint.cluster.empty()) {
    return std::make_shared<ClusterStore>(std::move(endpoint), options.max_connections, options.observer, clock,
                                          options.acks, options.on_disk, options.fence_retention);
  }
  return std::make_shared<RedisStore>(std::move(endpoint), options.max_connections, options.observer, clock,
                                      options.acks, options.on_disk, options.fence_retention);
}

}  // namespace redlease::inline v0::detail
