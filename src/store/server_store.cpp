// The blocking calls of all stores that have servers.
#include <string>
#include <string_view>

#include "../wire/resp.hpp"
#include "engine.hpp"

namespace redlease::inline v0 {
using namespace detail;

struct ServerStore::State {
  template <class Call>
  auto run(const Call& call) {
    auto& backend = static_cast<ServerBackend&>(*engine.get().calls);
    return backend.loop().run([&] { return call(backend); });
  }
  Renewal renew(const RenewRequest& request, const Limits& limits) {
    return run([&](Backend& backend) { return backend.renew(request, limits); });
  }
  Released release(const ReleaseRequest& request, const Limits& limits) {
    return run([&](Backend& backend) { return backend.release(request, limits); });
  }

  const std::string server;
  PerProcess<Engine> engine;
};

ServerStore::ServerStore(const StoreSetup& store)
    : state_(new State{store.server, per_process_engine(store.observer, store.setup)}) {
  const ReplyReader probe;  // throws here if another hiredis is linked, and not when a task connects
}

ServerStore::~ServerStore() = default;

Engine* ServerStore::engine() { return &state_->engine.get(); }

std::string_view ServerStore::server() const noexcept { return state_->server; }

Acquisition ServerStore::acquire(const AcquireRequest& request, const Limits& limits) {
  Doubt doubt;
  return state_->run([&](Backend& backend) { return backend.acquire(request, doubt, limits); });
}

Renewal ServerStore::renew(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) {
  return state_->renew({key, token, ttl}, limits);
}

Renewal ServerStore::adopt(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) {
  return state_->renew({.key = key, .token = token, .ttl = ttl, .adopt = true}, limits);
}

Released ServerStore::release(std::string_view key, std::string_view token, const Limits& limits) {
  return state_->release({key, token}, limits);
}

Released ServerStore::hand_over(std::string_view key, std::string_view token, const Limits& limits) {
  return state_->release({key, token, ReleaseKind::hand_over}, limits);
}

Released ServerStore::release_after(std::string_view key, std::string_view token, Millis min_hold,
                                    const Limits& limits) {
  return state_->release({key, token, ReleaseKind::release, min_hold}, limits);
}

Result<LeaseInfo> ServerStore::inspect(std::string_view key, const Limits& limits) {
  return state_->run([&](ServerBackend& backend) { return backend.inspect(key, limits); });
}

Result<bool> ServerStore::break_lease(std::string_view key, const Limits& limits) {
  return state_->run([&](ServerBackend& backend) { return backend.break_lease(key, std::nullopt, limits); });
}

Result<bool> ServerStore::break_holder(std::string_view key, FencingToken fence, const Limits& limits) {
  return state_->run([&](ServerBackend& backend) { return backend.break_lease(key, fence, limits); });
}

Result<Fenced> ServerStore::fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                                       const Limits& limits) {
  return state_->run([&](ServerBackend& backend) { return backend.fenced_set(key, value, fence, limits); });
}

Result<Unit> ServerStore::ping(const Limits& limits) {
  return state_->run([&](ServerBackend& backend) { return backend.ping(limits); });
}

}  // namespace redlease::inline v0
