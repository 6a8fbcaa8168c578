#include <cstddef>
#include <memory>
#include <stdexcept>
#include <utility>

#include "../base/address_text.hpp"
#include "../base/fence_retention.hpp"
#include "../wire/credential_cache.hpp"
#include "../wire/sentinels.hpp"
#include "cluster/cluster_router.hpp"
#include "engine.hpp"
#include "redis/redis_backend.hpp"
#include "redlease/store/cluster_store.hpp"
#include "redlease/store/redis_store.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

template <class MakeRouter>
void add_backends(Engine& engine, const NodeConfig& config, const std::string& name, const MakeRouter& router) {
  engine.calls = std::make_unique<RedisBackend>(router(engine.call_loop, config), name);
  engine.renewals = std::make_unique<RedisBackend>(router(engine.renewal_loop, config.for_renewals()), name);
}

StoreSetup redis_setup(const Endpoint& server, std::shared_ptr<Observer> observer, const NodeConfig& config) {
  const auto set_up = [server, config](Engine& engine) {
    const auto sentinels =
        server.sentinels.empty() ? nullptr : std::make_shared<Sentinels>(engine.renewal_loop, server);
    add_backends(engine, config, server.display, [&](Loop& loop, const NodeConfig& with) {
      auto dialer =
          sentinels ? std::make_unique<PrimaryDialer>(loop, sentinels) : std::make_unique<Dialer>(loop, server);
      return std::make_unique<SingleRouter>(std::move(dialer), with);
    });
  };
  return {server.display, std::move(observer), set_up};
}

StoreSetup cluster_setup(const Endpoint& seeds, std::shared_ptr<Observer> observer, const NodeConfig& config) {
  if (seeds.cluster.empty()) throw std::invalid_argument("redlease: a cluster needs the address of a node");
  const auto set_up = [seeds, config](Engine& engine) {
    const auto topology = std::make_shared<ClusterTopology>(seeds);
    add_backends(engine, config, seeds.display, [&](Loop& loop, const NodeConfig& with) {
      return std::make_unique<ClusterRouter>(loop, topology, with);
    });
  };
  return {seeds.display, std::move(observer), set_up};
}

}  // namespace

RedisStore::RedisStore(Endpoint endpoint, std::size_t max_connections, std::shared_ptr<Observer> observer,
                       const Clock& clock, unsigned acks, bool on_disk, Millis fence_retention)
    : ServerStore(redis_setup(with_credential_cache(with_display(std::move(endpoint))), std::move(observer),
                              {&clock, checked_retention(fence_retention), {acks, on_disk}, {max_connections}})) {}

ClusterStore::ClusterStore(Endpoint endpoint, std::size_t max_connections, std::shared_ptr<Observer> observer,
                           const Clock& clock, unsigned acks, bool on_disk, Millis fence_retention)
    : ServerStore(cluster_setup(with_credential_cache(with_display(std::move(endpoint))), std::move(observer),
                                {&clock, checked_retention(fence_retention), {acks, on_disk}, {max_connections}})) {}

}  // namespace redlease::inline v0
