#pragma once
// Leases with several holders: semaphores and readers.
#include <cstdint>
#include <iosfwd>
#include <mutex>
#include <optional>

#include "redlease/guard_set.hpp"

namespace redlease::inline v0 {

/// The fence of one among several holders. It comes from the same counter as the name's FencingToken, but does not
/// convert to one: a resource that refuses all below the highest would refuse rightful holders.
enum class SharedFence : std::uint64_t {};
/// The number itself.
constexpr std::uint64_t to_integer(SharedFence fence) noexcept { return static_cast<std::uint64_t>(fence); }
/// Prints the number.
template <class Char, class Traits>
std::basic_ostream<Char, Traits>& operator<<(std::basic_ostream<Char, Traits>& out, SharedFence fence) {
  return out << to_integer(fence);
}
/// The same for fmt.
constexpr std::uint64_t format_as(SharedFence fence) noexcept { return to_integer(fence); }

/// What a semaphore's holder asks for. Nothing is initialised on the server. While holders have different limits, the
/// lowest one binds, so the limit can change in a rolling deployment.
struct SemaphoreOptions {
  std::uint32_t limit{0};    ///< how many permits all holders may have together; 1 to Share::max_limit
  std::uint32_t permits{1};  ///< how many this holder takes, all at once; 1 to `limit`
};

/// One of a semaphore's places, which has one holder at a time.
struct SemaphoreSlot {
  unsigned index{};      ///< below the limit: the lowest that was free
  FencingToken fence{};  ///< for the resource of this slot alone; higher than that of its former holders
};

class AsyncGuard;
namespace detail {

inline constexpr Share reader_share{Share::Kind::reader, 1, Share::max_holders};
constexpr Share semaphore_share(SemaphoreOptions options) noexcept {
  return {Share::Kind::semaphore, options.permits, options.limit};
}
REDLEASE_EXPORT std::optional<SemaphoreSlot> semaphore_slot(const LeaseGuard&);
REDLEASE_EXPORT std::optional<SemaphoreSlot> semaphore_slot(const AsyncGuard&);

}  // namespace detail

/// Permits of a semaphore, tied to a scope. Use it as SemaphoreGuard.
///
/// First come, first served: nobody passes a waiter that needs more permits than are free. So a holder that waits for
/// further permits can deadlock. Each holder expires on its own, by the server's clock.
template <class Guard>
class [[nodiscard]] BasicSemaphoreGuard : public GuardSet<Guard> {
 public:
  /// Waits and throws as LeaseGuard's constructor. Also throws std::invalid_argument, before anything is sent, for
  /// SemaphoreOptions out of bounds, for a min_hold, at a quorum, and with a LeaseStore of your own.
  [[nodiscard]] BasicSemaphoreGuard(Client& client, const LeaseKey& key, SemaphoreOptions semaphore,
                                    const LeaseOptions& options = {},
                                    const std::stop_token& stop = {}) requires detail::BlockingGuard<Guard>
      : GuardSet<Guard>(detail::acquire_guards(client, {{key}, detail::semaphore_share(semaphore)}, options, stop)) {}
  /// Tries once. If it is busy, owns() is false and nothing is thrown.
  template <std::same_as<std::try_to_lock_t> Tag>
  [[nodiscard]] BasicSemaphoreGuard(Client& client, const LeaseKey& key, SemaphoreOptions semaphore, Tag,
                                    const LeaseOptions& options = {}) requires detail::BlockingGuard<Guard>
      : GuardSet<Guard>(detail::try_acquire_guards(client, {{key}, detail::semaphore_share(semaphore)}, options)) {}

  /// The slot, if this holder has one permit. Throws LeaseLost if it never owned any, as do the next two.
  std::optional<SemaphoreSlot> slot() const { return detail::semaphore_slot(this->first()); }
  /// Identifies this grant. To protect a resource, use the fence of slot().
  SharedFence fencing_token() const { return SharedFence{to_integer(this->first().fencing_token())}; }
  const LeaseKey& key() const { return this->first().key(); }  ///< the name

 private:
  friend struct detail::GuardAccess;
  BasicSemaphoreGuard() = default;
};

/// `SemaphoreGuard gpu{client, "gpu", {.limit = 4}, {.wait = 1min}};`
using SemaphoreGuard = BasicSemaphoreGuard<LeaseGuard>;

/// A reader's lease, tied to a scope. Use it as SharedLeaseGuard. The writer is a LeaseGuard of the same name.
///
/// Up to Share::max_holders read at a time. No reader passes a waiting writer, so a reader that waits for a second
/// guard of the name can deadlock. There is no upgrade and no downgrade.
template <class Guard>
class [[nodiscard]] BasicSharedGuard : public GuardSet<Guard> {
 public:
  /// Waits and throws as LeaseGuard's constructor. Also throws std::invalid_argument, before anything is sent, for a
  /// min_hold, at a quorum, and with a LeaseStore of your own.
  [[nodiscard]] BasicSharedGuard(Client& client, const LeaseKey& key, const LeaseOptions& options = {},
                                 const std::stop_token& stop = {}) requires detail::BlockingGuard<Guard>
      : GuardSet<Guard>(detail::acquire_guards(client, {{key}, detail::reader_share}, options, stop)) {}
  /// Tries once. If it is busy, owns() is false and nothing is thrown.
  template <std::same_as<std::try_to_lock_t> Tag>
  [[nodiscard]] BasicSharedGuard(Client& client, const LeaseKey& key, Tag,
                                 const LeaseOptions& options = {}) requires detail::BlockingGuard<Guard>
      : GuardSet<Guard>(detail::try_acquire_guards(client, {{key}, detail::reader_share}, options)) {}

  /// Higher than the fence of each earlier writer, and lower than that of each later one. Throws LeaseLost if this
  /// guard never owned a lease, as does key().
  SharedFence fencing_token() const { return SharedFence{to_integer(this->first().fencing_token())}; }
  const LeaseKey& key() const { return this->first().key(); }  ///< the name

 private:
  friend struct detail::GuardAccess;
  BasicSharedGuard() = default;
};

/// `SharedLeaseGuard reader{client, "catalog", {.wait = 5s}};`
using SharedLeaseGuard = BasicSharedGuard<LeaseGuard>;

}  // namespace redlease::inline v0
