#include "blocking_backend.hpp"

#include <utility>

#include "redlease/detail/lease/core.hpp"

namespace redlease::testing_support {
using namespace detail;
namespace {

Task<Acquisition> acquire_once(Backend& backend, const AcquireRequest& request, InDoubtRequests& in_doubt_requests,
                               const Cancellation& cancellation) {
  OwnerToken token{std::string(request.token)};
  Waiter waiter(backend.loop(), request, token, in_doubt_requests);
  WaitReply reply = co_await backend.acquire(waiter, QueueMode::once, Millis(0), cancellation);
  co_return std::move(reply.outcome);
}

}  // namespace

Backend& BlockingBackend::backend() const { return Core::of(client_)->backend(); }

Backend& BlockingBackend::renewal_backend() const { return *Core::of(client_)->engine.get().renewals; }

Acquisition BlockingBackend::acquire(const AcquireRequest& request, const Cancellation& cancellation,
                                     InDoubtRequests* in_doubt_requests) const {
  InDoubtRequests ignored;
  Backend& calls = backend();
  return calls.loop().run([&] {
    return acquire_once(calls, request, in_doubt_requests != nullptr ? *in_doubt_requests : ignored, cancellation);
  });
}

Renewal BlockingBackend::renew(const RenewRequest& request, const Cancellation& cancellation) const {
  return backend().loop().run([&] { return backend().renew(request, cancellation); });
}

Released BlockingBackend::release(const ReleaseRequest& request, const Cancellation& cancellation) const {
  return backend().loop().run([&] { return backend().release(request, cancellation); });
}

Result<LeaseInfo> BlockingBackend::inspect(std::string_view key, const Cancellation& cancellation) const {
  return backend().loop().run([&] { return backend().inspect(key, InspectScope::all, cancellation); });
}

Result<bool> BlockingBackend::break_lease(std::string_view key, const Cancellation& cancellation) const {
  return backend().loop().run([&] { return backend().break_lease(key, std::nullopt, BreakMode::force, cancellation); });
}

Result<Unit> BlockingBackend::fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                                         const Cancellation& cancellation) const {
  return backend().loop().run([&] { return backend().fenced_set(key, value, fence, cancellation); });
}

Result<std::optional<std::string>> BlockingBackend::fenced_get(std::string_view key,
                                                               const Cancellation& cancellation) const {
  return backend().loop().run([&] { return backend().fenced_get(key, std::nullopt, cancellation); });
}

Result<Unit> BlockingBackend::ping(const Cancellation& cancellation) const {
  return backend().loop().run([&] { return backend().ping(cancellation); });
}

}  // namespace redlease::testing_support
