#pragma once
// LeaseGuard, the guard that Client::acquire returns for a name.
#include <stop_token>
#include <utility>

#include "redlease/export.hpp"
#include "redlease/guard.hpp"
#include "redlease/lease.hpp"

namespace redlease::inline v0 {

/// The exclusive lease of one name, tied to a scope. Guard describes renewal, loss and threads.
///
///     auto lease = client.acquire("lock:invoices", {.ttl = 30s, .wait = 5s});
///
/// The constructor does the same as Client::acquire. Client::try_acquire returns a failure instead of throwing it.
class [[nodiscard]] REDLEASE_EXPORT LeaseGuard : public Guard {
 public:
  /// Acquires the lease, and waits for up to LeaseOptions::wait or until `stop`. Throws AcquireError if the lease was
  /// not acquired. The constructor of Guard lists the other exceptions.
  [[nodiscard]] LeaseGuard(const Client& client, const LeaseKey& key, const LeaseOptions& options = {},
                           const std::stop_token& stop = {})
      : Guard(client, detail::TargetView{&key}, options, stop) {}

  /// Takes over a Lease of this Client, and renews it from now on, with the ttl and op_timeout that it has. A lease
  /// from Client::adopt is renewed at once. Throws LeaseLost if the lease is not held and cannot be renewed, and
  /// std::invalid_argument for a reader's lease, for permits of a semaphore, and for the lease of another Client.
  [[nodiscard]] LeaseGuard(const Client&, Lease);
  /// Takes over a Lease of this Client, and renews it from now on with these options. Their ttl replaces that of
  /// the Lease, even if it is the default of 30 s.
  ///
  /// - The lease keeps its current deadline, even if the new ttl is shorter.
  /// - max_hold counts from the grant, so the guard is lost from the start if that time is over. After Client::adopt,
  ///   it counts from the first renewal.
  /// - If the options have no min_hold, the lease keeps its own.
  /// - If they have no op_timeout, the lease keeps its own too. With another ttl, it gets the default instead.
  /// - Other processes go on seeing the label with which the lease was acquired.
  ///
  /// Throws as the constructor without options does. It also throws std::invalid_argument for invalid options, and
  /// for `fenced = false` or `long_lived` if the Lease does not have them, or a fence_floor that the grant does not
  /// meet. After any exception the Lease is destroyed, which releases it unless it was adopted and never renewed.
  [[nodiscard]] LeaseGuard(const Client&, Lease, const LeaseOptions&);

  /// The number to pass to the resource with every write. It does not order your own writes, so see FencingToken for
  /// what to do after a timeout. Throws LeaseLost if this guard was moved from, and std::logic_error if it was acquired
  /// with LeaseOptions::fenced = false.
  FencingToken fencing_token() const& { return FencingToken{fence_of(nullptr)}; }
  FencingToken fencing_token() const&& = delete;  // a temporary releases its lease before the work begins

 protected:
  friend struct detail::Access;
  LeaseGuard(detail::OfKind, Guard&& guard) noexcept : Guard(std::move(guard)) {}
};

}  // namespace redlease::inline v0
