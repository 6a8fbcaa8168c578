#include <cstddef>
#include <memory>
#include <stdexcept>
#include <utility>

#include "../../base/address_text.hpp"
#include "../../base/fence_retention.hpp"
#include "../../wire/credential_cache.hpp"
#include "../engine.hpp"
#include "../redis/redis_backend.hpp"
#include "cluster_router.hpp"
#include "redlease/store/cluster_store.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

StoreSetup cluster_setup(const Endpoint& seeds, std::shared_ptr<Observer> observer, const NodeConfig& config) {
  if (seeds.cluster.empty()) throw std::invalid_argument("redlease: a cluster needs the address of a node");
  const auto set_up = [seeds, config](Engine& engine) {
    const auto topology = std::make_shared<ClusterTopology>(seeds);
    const auto backend = [&](Loop& loop, const NodeConfig& with) {
      return std::make_unique<RedisBackend>(std::make_unique<ClusterRouter>(loop, topology, with), seeds.display);
    };
    engine.calls = backend(engine.call_loop, config);
    engine.renewals = backend(engine.renewal_loop, config.for_renewals());
  };
  return {seeds.display, std::move(observer), set_up};
}

}  // namespace

ClusterStore::ClusterStore(Endpoint endpoint, std::size_t max_connections, std::shared_ptr<Observer> observer,
                           const Clock& clock, unsigned acks, bool on_disk, Millis fence_retention)
    : ServerStore(cluster_setup(with_credential_cache(with_display(std::move(endpoint))), std::move(observer),
                                {&clock, checked_retention(fence_retention), {acks, on_disk}, {max_connections}})) {}

}  // namespace redlease::inline v0
