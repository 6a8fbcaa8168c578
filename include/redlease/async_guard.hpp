#pragma once
// The guards and results of AsyncClient and AsioClient.
#include <concepts>
#include <utility>

#include "redlease/acquire_result.hpp"
#include "redlease/lease_guard.hpp"

namespace redlease::inline v0 {

/// The guard of an asynchronous acquire. It is the guard `Kind`, without the members that wait for the server. So work
/// that takes a `const LeaseGuard&` or a `const Guard&` accepts blocking and asynchronous guards alike. The Client
/// renews it from the grant on, even while the program's loop is blocked. At a loss, LeaseOptions::on_lost and
/// callbacks on stop_token() run as for any Guard, and so usually on a thread of the Client. on_lost is not called
/// before the program's loop takes the guard, since a loss until then makes the acquire fail.
///
/// The destructor only queues the release, as if LeaseOptions::await_release were false, and that stays so if the guard
/// is moved into a plain `Kind`. The destructor itself waits only for a running on_lost, or if this guard was the
/// Client's last owner.
template <std::derived_from<Guard> Kind>
class [[nodiscard]] Async : public Kind {
 public:
  void release() = delete;  // pass the guard to AsyncClient::release or AsioClient::async_release
  void cancel() = delete;

 private:
  friend struct detail::Access;
  Async(detail::OfKind kind, Guard&& guard) noexcept : Kind(kind, std::move(guard)) {}
};

/// The guard that an asynchronous acquire of a name gives.
using AsyncGuard = Async<LeaseGuard>;
/// The result of an asynchronous acquire of a name. It owns an AsyncGuard if the lease was acquired.
using AsyncResult = BasicAcquireResult<AsyncGuard>;

}  // namespace redlease::inline v0
