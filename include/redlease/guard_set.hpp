#pragma once
#include <concepts>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include "redlease/export.hpp"
#include "redlease/lease_guard.hpp"

namespace redlease::inline v0 {
namespace detail {

// What a guard of any kind asks for.
struct Wanted {
  std::vector<LeaseKey> keys;
  Share share{};
};

// Constructors and release() wait for the server, so the asynchronous guards lack them.
template <class Guard>
concept BlockingGuard = std::same_as<Guard, LeaseGuard>;

struct GuardAccess {
  template <class Set>
  static auto& list(Set& set) noexcept {
    return set.guards_;
  }
  template <class Set, class Guard>
  static Set make(std::vector<Guard> guards) noexcept {
    Set set;
    set.guards_ = std::move(guards);
    return set;
  }
};

// Both throw as LeaseGuard's constructors. Empty: it is busy.
REDLEASE_EXPORT std::vector<LeaseGuard> acquire_guards(Client&, Wanted, const LeaseOptions&, const std::stop_token&);
REDLEASE_EXPORT std::vector<LeaseGuard> try_acquire_guards(Client&, Wanted, LeaseOptions);

// The outcome of two releases together. A loss matters most.
constexpr ReleaseOutcome worse(ReleaseOutcome a, ReleaseOutcome b) noexcept {
  return a == ReleaseOutcome::released || b == ReleaseOutcome::not_held ? b : a;
}

}  // namespace detail

/// What SemaphoreGuard, SharedLeaseGuard, MultiLeaseGuard and their asynchronous forms have in common. Each consists of
/// one LeaseGuard or AsyncGuard per name, and has its rules for renewal, loss, threads and destruction. Move-only.
template <class Guard>
class GuardSet {
 public:
  GuardSet(GuardSet&&) noexcept = default;             ///< the other owns nothing
  GuardSet& operator=(GuardSet&&) noexcept = default;  ///< releases what was held before

  /// Whether it was acquired and not released.
  bool owns() const noexcept { return !guards_.empty() && guards_.front().owns(); }
  /// The same as owns().
  explicit operator bool() const noexcept { return owns(); }
  /// Whether each name is owned, not lost and before its deadline.
  bool held() const noexcept {
    for (const Guard& guard : guards_) {
      if (!guard.held()) return false;
    }
    return owns();
  }
  /// Throws LeaseLost, with the name and the reason, unless held().
  void ensure_held() const {
    (void)first();
    for (const Guard& guard : guards_) guard.ensure_held();
  }
  /// Stops when any name is lost, or stop_before ahead of that.
  std::stop_token stop_token() const noexcept {
    // All have the same token. But once the Client is gone, only the guard that is asked notices its deadline.
    const Deadline earliest = deadline();
    for (const Guard& guard : guards_) {
      if (guard.deadline() == earliest || &guard == &guards_.back()) return guard.stop_token();
    }
    return {};
  }
  /// The earliest deadline. Deadline::min() if it never owned anything.
  Deadline deadline() const noexcept {
    Deadline earliest = guards_.empty() ? Deadline::min() : Deadline::max();
    for (const Guard& guard : guards_) {
      if (const Deadline own = guard.deadline(); own < earliest) earliest = own;
    }
    return earliest;
  }
  /// How a name was lost, if one was.
  std::optional<LossCause> loss() const noexcept {
    for (const Guard& guard : guards_) {
      if (const auto cause = guard.loss()) return cause;
    }
    return std::nullopt;
  }

  /// As LeaseGuard::release, name by name. Returns not_held if any was not held, and released only if all were.
  ReleaseOutcome release() noexcept requires detail::BlockingGuard<Guard> {
    ReleaseOutcome outcome = owns() ? ReleaseOutcome::released : ReleaseOutcome::not_held;
    for (Guard& guard : guards_) outcome = detail::worse(outcome, guard.release());
    return outcome;
  }
  /// Why a release did not succeed; empty if all did.
  Error last_error() const {
    for (const Guard& guard : guards_) {
      if (guard.last_error().code) return guard.last_error();
    }
    return {};
  }

 protected:
  /// The guards share one stop token.
  explicit GuardSet(std::vector<Guard> guards = {}) noexcept : guards_(std::move(guards)) {}
  /// Throws LeaseLost if there is none.
  const Guard& first() const {
    if (guards_.empty()) throw LeaseLost({Errc::lost, "this guard never held a lease"});
    return guards_.front();
  }

 private:
  friend struct detail::GuardAccess;
  std::vector<Guard> guards_;
};

}  // namespace redlease::inline v0
