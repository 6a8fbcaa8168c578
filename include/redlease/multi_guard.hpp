#pragma once
#include <mutex>
#include <utility>
#include <vector>

#include "redlease/guard_set.hpp"

namespace redlease::inline v0 {
namespace detail {
[[noreturn]] REDLEASE_EXPORT void throw_unknown_name(const LeaseKey&);
}

/// Exclusive leases of several names, all or none, tied to a scope. Use it as MultiLeaseGuard.
///
/// The names are acquired one by one in sorted order, so two such guards cannot deadlock. They may be in different
/// cluster slots. Earlier names are held and renewed while it waits for later ones. If one is lost later, the others
/// are held until the release.
template <class Guard>
class [[nodiscard]] BasicMultiGuard : public GuardSet<Guard> {
 public:
  /// LeaseOptions::wait is for all names together; each is tried at least once. on_lost is called for the first loss.
  /// The other options apply to each name, from its grant on.
  ///
  /// Throws as LeaseGuard's constructor, after releasing what it had acquired. The AcquireError is that of the first
  /// name that failed, or unavailable with Errc::lost if an earlier name was lost meanwhile. No name, or the same name
  /// twice, is std::invalid_argument.
  [[nodiscard]] BasicMultiGuard(Client& client, std::vector<LeaseKey> keys, const LeaseOptions& options = {},
                                const std::stop_token& stop = {}) requires detail::BlockingGuard<Guard>
      : GuardSet<Guard>(detail::acquire_guards(client, {std::move(keys)}, options, stop)) {}
  /// Tries each name once. If one is busy, owns() is false and nothing is thrown.
  template <std::same_as<std::try_to_lock_t> Tag>
  [[nodiscard]] BasicMultiGuard(Client& client, std::vector<LeaseKey> keys, Tag,
                                const LeaseOptions& options = {}) requires detail::BlockingGuard<Guard>
      : GuardSet<Guard>(detail::try_acquire_guards(client, {std::move(keys)}, options)) {}

  /// The fence of one name. Throws LeaseLost if this guard never owned any, and std::invalid_argument for another name.
  FencingToken fencing_token(const LeaseKey& key) const {
    (void)this->first();
    for (const Guard& guard : guards()) {
      if (guard.key() == key) return guard.fencing_token();
    }
    detail::throw_unknown_name(key);
  }
  /// The guard of each name, sorted by name.
  const std::vector<Guard>& guards() const noexcept { return detail::GuardAccess::list(*this); }

 private:
  friend struct detail::GuardAccess;
  BasicMultiGuard() = default;
};

/// `MultiLeaseGuard both{client, {"account:7", "account:3"}, {.wait = 5s}};`
using MultiLeaseGuard = BasicMultiGuard<LeaseGuard>;

}  // namespace redlease::inline v0
