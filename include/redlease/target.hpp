#pragma once
// Target, which tells an acquire which names to lock, and with what kind of lock.
#include <concepts>
#include <cstddef>
#include <type_traits>
#include <utility>
#include <vector>

#include "redlease/lease_info.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

class Guard;
class Lease;
class LeaseGuard;
class MultiLeaseGuard;

namespace detail {

struct Access;

// A view of a Target of any type. It does not own the names, so acquiring a single name needs no vector.
struct TargetView {
  const LeaseKey* keys;  // points to `size` names in sorted order
  std::size_t size{1};
  Share share{};
};

// A Guard can hold every kind of target. A Lease can hold only the kinds that always have a single name.
template <class Holder, class Kind>
concept CanHold = std::same_as<Holder, Kind> || std::same_as<Holder, Guard> ||
                  (std::same_as<Holder, Lease> && !std::same_as<Kind, MultiLeaseGuard> && !std::same_as<Kind, Guard>);

}  // namespace detail

/// What an acquire asks for. Blocking and asynchronous calls take the same targets:
///
/// | target                           | is                        | and is held by a         |
/// |----------------------------------|---------------------------|--------------------------|
/// | `"invoices"`                     | an exclusive lease        | LeaseGuard               |
/// | `semaphore("gpu", {.limit = 4})` | permits of a semaphore    | SemaphoreGuard           |
/// | `shared_lease("catalog")`        | a reader's lease          | SharedLeaseGuard         |
/// | `multi_lease("a", "b")`          | several exclusive leases  | MultiLeaseGuard          |
///
/// `Holder` is what the acquire returns. Each target converts to a `Target<Guard>`, for code that decides on the kind
/// at run time. The first three kinds, which have one name, also convert to a `Target<Lease>`. That gives a Lease,
/// which is renewed only when you call renew().
template <class Holder>
class Target {
 public:
  /// The exclusive lease of a name.
  template <std::convertible_to<LeaseKey> Name>
    requires detail::CanHold<Holder, LeaseGuard>
  Target(const Name& name) : keys_{LeaseKey(name)} {}
  /// Converts a target, so that acquiring it gives a plain Guard or a Lease.
  template <class Kind>
    requires detail::CanHold<Holder, Kind>
  Target(const Target<Kind>& other) : keys_(other.keys()), share_(other.share()) {}

  const std::vector<LeaseKey>& keys() const noexcept { return keys_; }  ///< the names, sorted
  const Share& share() const noexcept { return share_; }                ///< the kind of lock, and the permits

 private:
  friend struct detail::Access;
  Target(std::vector<LeaseKey> sorted_keys, Share share) noexcept : keys_(std::move(sorted_keys)), share_(share) {}

  std::vector<LeaseKey> keys_;
  Share share_;
};

namespace detail {

template <class Holder>
TargetView view_of(const Target<Holder>& target) noexcept {
  return {target.keys().data(), target.keys().size(), target.share()};
}

// What a call for a target of this kind returns: `Named` if the caller has given it, as in acquire<Lease>(), and
// otherwise the guard type `Kind`.
template <class Named, class Kind>
using HolderFor = std::conditional_t<std::is_void_v<Named>, Kind, Named>;
template <class Kind, class Named>
concept CanBeHeldBy = CanHold<HolderFor<Named, Kind>, Kind>;

}  // namespace detail

}  // namespace redlease::inline v0
