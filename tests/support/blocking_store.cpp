#include "blocking_store.hpp"

#include <utility>

#include "redlease/detail/lease/core.hpp"

namespace redlease::testing_support {
using namespace detail;
namespace {

Task<Acquisition> acquire_once(Backend& backend, const AcquireRequest& request, Doubt& doubt, const Limits& limits) {
  OwnerToken token{std::string(request.token)};
  Waiter waiter(backend.loop(), request, token, doubt);
  WaitReply reply = co_await backend.acquire(waiter, QueueMode::once, Millis(0), limits);
  co_return std::move(reply.outcome);
}

}  // namespace

Backend& BlockingStore::backend() const { return Core::of(client_)->backend(); }

Backend& BlockingStore::renewal_backend() const { return *Core::of(client_)->engine.get().renewals; }

Acquisition BlockingStore::acquire(const AcquireRequest& request, const Limits& limits, Doubt* doubt) const {
  Doubt ignored;
  Backend& calls = backend();
  return calls.loop().run([&] { return acquire_once(calls, request, doubt != nullptr ? *doubt : ignored, limits); });
}

Renewal BlockingStore::renew(const RenewRequest& request, const Limits& limits) const {
  return backend().loop().run([&] { return backend().renew(request, limits); });
}

Released BlockingStore::release(const ReleaseRequest& request, const Limits& limits) const {
  return backend().loop().run([&] { return backend().release(request, limits); });
}

Result<LeaseInfo> BlockingStore::inspect(std::string_view key, const Limits& limits) const {
  return backend().loop().run([&] { return backend().inspect(key, limits); });
}

Result<bool> BlockingStore::break_lease(std::string_view key, const Limits& limits) const {
  return backend().loop().run([&] { return backend().break_lease(key, std::nullopt, BreakMode::force, limits); });
}

Result<Fenced> BlockingStore::fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                                         const Limits& limits) const {
  return backend().loop().run([&] { return backend().fenced_set(key, value, fence, limits); });
}

Result<std::optional<std::string>> BlockingStore::fenced_get(std::string_view key, const Limits& limits) const {
  return backend().loop().run([&] { return backend().fenced_get(key, limits); });
}

Result<Unit> BlockingStore::ping(const Limits& limits) const {
  return backend().loop().run([&] { return backend().ping(limits); });
}

}  // namespace redlease::testing_support
