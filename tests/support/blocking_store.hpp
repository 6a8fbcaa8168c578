#pragma once
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

#include "lease/core.hpp"
#include "redlease/client.hpp"

namespace redlease::testing_support {

using detail::AcquireRequest;
using detail::Acquisition;
using detail::Doubt;
using detail::Granted;
using detail::InDoubt;
using detail::Limits;
using detail::QueueMode;
using detail::Released;
using detail::Renewal;

// The operations of a Client's Backend as blocking calls, for tests that choose their own tokens and limits. Keys get
// no prefix, and nothing is withdrawn in the background. Thread-safe.
class BlockingStore {
 public:
  explicit BlockingStore(const Client& of) : client_(of) {}
  explicit BlockingStore(std::string_view url, const ClientOptions& options = {}) : client_(url, options) {}

  // The Client that shares its connections.
  const Client& client() const noexcept { return client_; }
  detail::Backend& backend() const { return detail::Core::of(client_)->backend(); }
  std::string_view server() const noexcept { return client_.server(); }

  // Sends one request, without joining the queue. `doubt` learns what may be left of it.
  Acquisition acquire(const AcquireRequest& request, const Limits& limits, Doubt* doubt = nullptr) const {
    Doubt ignored;
    return backend().loop().run([&] { return acquire_once(request, doubt != nullptr ? *doubt : ignored, limits); });
  }
  Renewal renew(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) const {
    return renew({key, token, ttl}, limits);
  }
  Renewal adopt(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) const {
    return renew({.key = key, .token = token, .ttl = ttl, .adopt = true}, limits);
  }
  Released release(std::string_view key, std::string_view token, const Limits& limits) const {
    return release({key, token}, limits);
  }
  Released hand_over(std::string_view key, std::string_view token, const Limits& limits) const {
    return release({key, token, detail::ReleaseKind::hand_over}, limits);
  }
  Released release_after(std::string_view key, std::string_view token, Millis min_hold, const Limits& limits) const {
    return release({key, token, detail::ReleaseKind::release, min_hold}, limits);
  }
  Result<LeaseInfo> inspect(std::string_view key, const Limits& limits) const {
    return backend().loop().run([&] { return backend().inspect(key, limits); });
  }
  Result<bool> break_lease(std::string_view key, const Limits& limits) const {
    return backend().loop().run([&] { return backend().break_lease(key, std::nullopt, limits); });
  }
  Result<bool> break_holder(std::string_view key, FencingToken fence, const Limits& limits) const {
    return backend().loop().run([&] { return backend().break_lease(key, fence, limits); });
  }
  Result<Fenced> fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                            const Limits& limits) const {
    return backend().loop().run([&] { return backend().fenced_set(key, value, fence, limits); });
  }
  Result<Unit> ping(const Limits& limits) const {
    return backend().loop().run([&] { return backend().ping(limits); });
  }

  Renewal renew(const detail::RenewRequest& request, const Limits& limits) const {
    return backend().loop().run([&] { return backend().renew(request, limits); });
  }
  Released release(const detail::ReleaseRequest& request, const Limits& limits) const {
    return backend().loop().run([&] { return backend().release(request, limits); });
  }

 private:
  detail::Task<Acquisition> acquire_once(const AcquireRequest& request, Doubt& doubt, const Limits& limits) const {
    OwnerToken token{std::string(request.token)};
    detail::Waiter waiter(backend().loop(), request, token, doubt);
    detail::WaitReply reply = co_await backend().acquire(waiter, QueueMode::once, Millis(0), limits);
    co_return std::move(reply.outcome);
  }

  Client client_;
};

}  // namespace redlease::testing_support
