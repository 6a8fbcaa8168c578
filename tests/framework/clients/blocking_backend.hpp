#pragma once
#include <optional>
#include <string>
#include <string_view>

#include "redlease/client.hpp"
#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/base/cancellation.hpp"

namespace redlease::inline v0::detail {
class Backend;
}

namespace redlease::testing_support {

using detail::AcquireRequest;
using detail::Acquisition;
using detail::Cancellation;
using detail::Granted;
using detail::InDoubt;
using detail::InDoubtRequests;
using detail::Released;
using detail::Renewal;

// Offers the operations of a Client's Backend as blocking calls, for tests that choose their own owner tokens and
// timeouts. Keys get no prefix, and nothing is withdrawn in the background. It is thread-safe.
class BlockingBackend {
 public:
  explicit BlockingBackend(const Client& of) : client_(of) {}
  explicit BlockingBackend(std::string_view url, const ClientOptions& options = {}) : client_(url, options) {}

  // Returns the Client that owns the backend. Its calls use the same connections.
  const Client& client() const noexcept { return client_; }
  detail::Backend& backend() const;
  // Returns the Backend that renews the leases of guards. It has connections of its own.
  detail::Backend& renewal_backend() const;
  std::string_view server() const noexcept { return client_.server(); }

  // Sends one acquire, without joining the queue. If the request ends in doubt, it is recorded in `in_doubt_requests`,
  // which the test can pass to withdraw().
  Acquisition acquire(const AcquireRequest&, const Cancellation&, InDoubtRequests* in_doubt_requests = nullptr) const;
  Renewal renew(const detail::RenewRequest&, const Cancellation&) const;
  Released release(const detail::ReleaseRequest&, const Cancellation&) const;
  Result<LeaseInfo> inspect(std::string_view key, const Cancellation&) const;
  // Breaks the lease with BreakMode::force, because the tests' owner tokens do not have the library's format.
  Result<bool> break_lease(std::string_view key, const Cancellation&) const;
  Result<Unit> fenced_set(std::string_view key, std::string_view value, FencingToken, const Cancellation&) const;
  Result<std::optional<std::string>> fenced_get(std::string_view key, const Cancellation&) const;
  Result<Unit> ping(const Cancellation&) const;

  Renewal renew(std::string_view key, std::string_view token, Millis ttl, const Cancellation& cancellation) const {
    return renew({key, token, ttl}, cancellation);
  }
  Renewal adopt(std::string_view key, std::string_view token, Millis ttl, const Cancellation& cancellation) const {
    return renew({.key = key, .token = token, .ttl = ttl, .adopt = true}, cancellation);
  }
  Released release(std::string_view key, std::string_view token, const Cancellation& cancellation) const {
    return release({key, token}, cancellation);
  }
  Released release_after(std::string_view key, std::string_view token, Millis min_hold,
                         const Cancellation& cancellation) const {
    return release({key, token, detail::ReleaseKind::release, min_hold}, cancellation);
  }
  // Sends one withdrawal, which is ordered after the requests in `in_doubt_requests`.
  Released withdraw(const AcquireRequest& of, InDoubtRequests& in_doubt_requests,
                    const Cancellation& cancellation) const {
    return release({.key = of.key,
                    .token = of.token,
                    .kind = detail::ReleaseKind::withdraw,
                    .in_doubt_requests = &in_doubt_requests},
                   cancellation);
  }

 private:
  Client client_;
};

}  // namespace redlease::testing_support
