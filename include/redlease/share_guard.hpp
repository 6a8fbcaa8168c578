#pragma once
// Leases with several holders: semaphores and readers.
#include <cstdint>
#include <optional>
#include <stop_token>
#include <utility>

#include "redlease/client.hpp"
#include "redlease/export.hpp"
#include "redlease/guard.hpp"

namespace redlease::inline v0 {

class SemaphoreGuard;
class SharedLeaseGuard;

/// What a semaphore's holder asks for. Nothing is initialised on the server. While holders have different limits, the
/// lowest one binds, so the limit can change in a rolling deployment.
struct SemaphoreOptions {
  std::uint32_t limit{0};    ///< how many permits all holders may have together; 1 to Share::max_limit
  std::uint32_t permits{1};  ///< how many this holder takes, all at once; 1 to `limit`
};

/// Returns the target for permits of a semaphore. Throws std::invalid_argument for options out of bounds. Acquiring the
/// target throws the same exception if LeaseOptions::min_hold is set, if LeaseOptions::fenced is false, or if the
/// Client uses a quorum.
REDLEASE_EXPORT Target<SemaphoreGuard> semaphore(const LeaseKey&, SemaphoreOptions);

/// Returns the target for a reader's lease. Acquiring it throws std::invalid_argument if LeaseOptions::min_hold is set,
/// if LeaseOptions::fenced is false, or if the Client uses a quorum.
REDLEASE_EXPORT Target<SharedLeaseGuard> shared_lease(const LeaseKey&);

/// Permits of a semaphore, tied to a scope. Guard describes renewal, loss and threads.
///
///     const SemaphoreGuard gpu{client, "gpu", {.limit = 4}, {.wait = 1min}};
///
/// Nobody passes a waiter in the queue, even if that waiter needs more permits than are free. So a holder that waits
/// for further permits can deadlock. Each holder expires on its own, by the server's clock.
class [[nodiscard]] REDLEASE_EXPORT SemaphoreGuard : public Guard {
 public:
  /// One of a semaphore's places, which has one holder at a time.
  struct Slot {
    unsigned index{};  ///< the slot's number: the lowest that was free, and below the limit
    /// A fence that is higher than those of the slot's earlier holders. Use it only for a resource that belongs to this
    /// slot. It does not order your own writes, so after a timeout, follow the advice at FencingToken.
    FencingToken fence{};
  };

  /// Acquires the permits, and waits for up to LeaseOptions::wait or until `stop`. Throws AcquireError if they were not
  /// acquired, and otherwise as semaphore() and the constructor of Guard.
  [[nodiscard]] SemaphoreGuard(const Client& client, const LeaseKey& key, SemaphoreOptions permits,
                               const LeaseOptions& options = {}, const std::stop_token& stop = {})
      : Guard(client, detail::view_of(semaphore(key, permits)), options, stop) {}

  /// The slot, if this holder has exactly one permit. Throws LeaseLost if this guard was moved from.
  std::optional<Slot> slot() const&;
  std::optional<Slot> slot() const&& = delete;  // a temporary releases its lease before the work begins
  /// Identifies this grant. To protect a resource, use the fence of slot(). Throws LeaseLost if this guard was moved
  /// from.
  SharedFence fencing_token() const& { return SharedFence{fence_of(nullptr)}; }
  SharedFence fencing_token() const&& = delete;  // a temporary releases its lease before the work begins

 protected:
  friend struct detail::Access;
  SemaphoreGuard(detail::OfKind, Guard&& guard) noexcept : Guard(std::move(guard)) {}
};

/// A reader's lease, tied to a scope. The writer is a LeaseGuard of the same name. Guard describes renewal, loss and
/// threads.
///
///     const SharedLeaseGuard reader{client, "catalog", {.wait = 5s}};
///
/// No reader passes a waiting writer, so a reader that waits for a second guard of the name can deadlock. There is no
/// upgrade and no downgrade. Readers and the holders of a semaphore exclude each other, so give them different names.
class [[nodiscard]] SharedLeaseGuard : public Guard {
 public:
  /// Acquires the lease, and waits for up to LeaseOptions::wait or until `stop`. Throws AcquireError if it was not
  /// acquired, and otherwise as the constructor of Guard.
  [[nodiscard]] SharedLeaseGuard(const Client& client, const LeaseKey& key, const LeaseOptions& options = {},
                                 const std::stop_token& stop = {})
      : Guard(client, detail::view_of(shared_lease(key)), options, stop) {}

  /// A number that is higher than the fence of each earlier writer, and lower than that of each later one. Throws
  /// LeaseLost if this guard was moved from.
  SharedFence fencing_token() const& { return SharedFence{fence_of(nullptr)}; }
  SharedFence fencing_token() const&& = delete;  // a temporary releases its lease before the work begins

 protected:
  friend struct detail::Access;
  SharedLeaseGuard(detail::OfKind, Guard&& guard) noexcept : Guard(std::move(guard)) {}
};

}  // namespace redlease::inline v0
