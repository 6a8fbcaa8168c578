#pragma once
// MultiLeaseGuard and multi_lease(), for work that needs the leases of several names at once.
#include <concepts>
#include <stop_token>
#include <utility>
#include <vector>

#include "redlease/client.hpp"
#include "redlease/export.hpp"
#include "redlease/guard.hpp"

namespace redlease::inline v0 {

namespace detail {

template <class Range>
concept RangeOfNames = std::convertible_to<decltype(*std::begin(std::declval<Range&>())), LeaseKey>;

template <RangeOfNames Range>
std::vector<LeaseKey> keys_of(Range&& names) {
  std::vector<LeaseKey> keys;
  for (auto&& name : names) keys.emplace_back(name);
  return keys;
}

}  // namespace detail

/// Returns the target for the exclusive leases of all these names. A name that is given twice is acquired once.
/// Throws std::invalid_argument if there is no name.
REDLEASE_EXPORT Target<MultiLeaseGuard> multi_lease(std::vector<LeaseKey> keys);
/// Returns the target for the exclusive leases of any range of names, such as a std::set of std::string, or a view.
template <detail::RangeOfNames Range>
Target<MultiLeaseGuard> multi_lease(Range&& names) {
  return multi_lease(detail::keys_of(names));
}
/// Returns the target for the exclusive leases of names that are written out:
///
///     auto both = client.acquire(multi_lease("lock:account:7", "lock:account:3"), {.wait = 5s});
template <std::convertible_to<LeaseKey>... Keys>
Target<MultiLeaseGuard> multi_lease(const Keys&... keys) {
  return multi_lease(std::vector<LeaseKey>{LeaseKey(keys)...});
}

/// Exclusive leases of several names, all or none, tied to a scope. Guard describes renewal, loss and threads.
///
///     const MultiLeaseGuard both{client, {"lock:account:7", "lock:account:3"}, {.wait = 5s}};
///
/// The first name in sorted order is acquired alone, and the others are then tried in a pipeline, so free names take
/// two round trips, and one more for each further 512. They may be in different cluster slots. If a name is busy, the
/// call releases the names behind it and waits for that one, so two such guards cannot deadlock.
///
/// Earlier names are held and renewed during the wait for later ones. If an earlier name is lost during that wait, all
/// names are released, and the acquire starts again if there is time left. If a name is lost after the acquire, the
/// others stay held until the release.
///
/// LeaseOptions::wait applies to all names together. Names that remain when it ends are still tried once each, within
/// one op_timeout for them all. The release also has one op_timeout for all names, even after a stop request. on_lost
/// is called for the first loss. The other options apply to each name, from its grant on.
class [[nodiscard]] MultiLeaseGuard : public Guard {
 public:
  /// Acquires all names. If that fails, it releases those that it has got, perhaps in the background. Throws as
  /// multi_lease() and Guard's constructor do. The AcquireError describes the name that failed. Its code is Errc::lost
  /// if an acquired name was lost, and no time was left to start again.
  [[nodiscard]] MultiLeaseGuard(const Client& client, std::vector<LeaseKey> keys, const LeaseOptions& options = {},
                                const std::stop_token& stop = {})
      : Guard(client, detail::view_of(multi_lease(std::move(keys))), options, stop) {}
  /// Acquires all names of any range, such as a std::set of std::string, or a view.
  template <detail::RangeOfNames Range>
  [[nodiscard]] MultiLeaseGuard(const Client& client, Range&& names, const LeaseOptions& options = {},
                                const std::stop_token& stop = {})
      : MultiLeaseGuard(client, detail::keys_of(names), options, stop) {}

  /// The fence of one name. Throws LeaseLost if this guard was moved from, and std::invalid_argument for another name.
  FencingToken fencing_token(const LeaseKey& key) const& { return FencingToken{fence_of(&key)}; }
  // A temporary releases its lease before the work begins.
  FencingToken fencing_token(const LeaseKey&) const&& = delete;

 protected:
  friend struct detail::Access;
  MultiLeaseGuard(detail::OfKind, Guard&& guard) noexcept : Guard(std::move(guard)) {}
};

}  // namespace redlease::inline v0
