#include <cstddef>
#include <memory>
#include <utility>

#include "../../base/address_text.hpp"
#include "../../base/fence_retention.hpp"
#include "../../wire/credential_cache.hpp"
#include "../../wire/sentinels.hpp"
#include "../engine.hpp"
#include "redis_backend.hpp"
#include "redlease/store/redis_store.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

StoreSetup redis_setup(const Endpoint& server, std::shared_ptr<Observer> observer, const NodeConfig& config) {
  const auto set_up = [server, config](Engine& engine) {
    const auto sentinels =
        server.sentinels.empty() ? nullptr : std::make_shared<Sentinels>(engine.renewal_loop, server);
    const auto backend = [&](Loop& loop, const NodeConfig& with) {
      auto dialer =
          sentinels ? std::make_unique<PrimaryDialer>(loop, sentinels) : std::make_unique<Dialer>(loop, server);
      return std::make_unique<RedisBackend>(std::make_unique<SingleRouter>(std::move(dialer), with), server.display);
    };
    engine.calls = backend(engine.call_loop, config);
    engine.renewals = backend(engine.renewal_loop, config.for_renewals());
  };
  return {server.display, std::move(observer), set_up};
}

}  // namespace

RedisStore::RedisStore(Endpoint endpoint, std::size_t max_connections, std::shared_ptr<Observer> observer,
                       const Clock& clock, unsigned acks, bool on_disk, Millis fence_retention)
    : ServerStore(redis_setup(with_credential_cache(with_display(std::move(endpoint))), std::move(observer),
                              {&clock, checked_retention(fence_retention), {acks, on_disk}, {max_connections}})) {}

}  // namespace redlease::inline v0
