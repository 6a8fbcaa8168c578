#pragma once
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "redlease/export.hpp"
#include "redlease/lease_guard.hpp"

namespace redlease::inline v0 {

/// LeaseOptions for asynchronous calls, with the same meanings and bounds. Use AsyncGuard::stop_token() instead of
/// on_lost. It has no destructor, because g++ 12 runs that twice in `co_await f({.ttl = 5s})`.
struct AsyncOptions {
  Millis ttl{30'000};                         ///< see LeaseOptions::ttl
  Millis wait{0};                             ///< see LeaseOptions::wait
  std::optional<Millis> op_timeout{};         ///< see LeaseOptions::op_timeout
  bool renew{true};                           ///< see LeaseOptions::renew
  std::optional<Millis> max_hold{};           ///< see LeaseOptions::max_hold
  std::optional<Millis> min_hold{};           ///< see LeaseOptions::min_hold
  Millis stop_before{0};                      ///< see LeaseOptions::stop_before
  std::optional<FencingToken> fence_floor{};  ///< see LeaseOptions::fence_floor
  std::string_view label{};                   ///< see LeaseOptions::label; copied before the call returns
};
static_assert(std::is_trivially_destructible_v<AsyncOptions>);

/// A LeaseGuard that never waits for the server. The Client renews it from the grant on, even while the program's loop
/// is blocked. Its members are LeaseGuard's const members, with the same thread safety.
///
/// Callbacks on stop_token() run on a thread of the Client: post from there to your loop. Move-only.
class [[nodiscard]] REDLEASE_EXPORT AsyncGuard : private LeaseGuard {
 public:
  AsyncGuard(AsyncGuard&&) noexcept = default;   ///< the other owns nothing; renewals go on
  AsyncGuard& operator=(AsyncGuard&&) noexcept;  ///< queues the release of what was held before
  /// Queues the release. A later asynchronous acquire of the same name and Client goes behind it. The Client's
  /// destructor waits for queued releases, so destroy guards first: otherwise the process may exit before they are
  /// sent.
  ~AsyncGuard();

  using LeaseGuard::deadline;
  using LeaseGuard::ensure_held;
  using LeaseGuard::fencing_token;
  using LeaseGuard::held;
  using LeaseGuard::key;
  using LeaseGuard::last_error;
  using LeaseGuard::loss;
  using LeaseGuard::owns;
  using LeaseGuard::stop_token;
  using LeaseGuard::token;
  using LeaseGuard::operator bool;

 private:
  friend struct LeaseMaker;
  explicit AsyncGuard(LeaseGuard guard) noexcept : LeaseGuard(std::move(guard)) {}
};

/// No reply came, so the lease may have been granted. The Client withdraws it in the background.
struct Unknown {
  Error error;  ///< what happened
};

/// The result of an asynchronous acquire: exactly one of four. It owns the lease, so dropping it queues the release.
/// Move-only, not thread-safe.
template <class Guard>
class [[nodiscard]] BasicAsyncResult {
 public:
  /// Unavailable. Asio needs a default constructor.
  BasicAsyncResult() : BasicAsyncResult(Unavailable{{Errc::cancelled, "no result"}}) {}
  BasicAsyncResult(Guard g) : v_(std::move(g)) {}                                         ///< acquired
  BasicAsyncResult(Busy b, Error why) : v_(std::move(b)), busy_error_(std::move(why)) {}  ///< busy
  BasicAsyncResult(Unknown u) : v_(std::move(u)) {}                                       ///< unknown
  BasicAsyncResult(Unavailable u) : v_(std::move(u)) {}                                   ///< unavailable

  /// Which of the four it is.
  AcquireOutcome outcome() const noexcept { return static_cast<AcquireOutcome>(v_.index()); }

  /// Calls the one handler that fits, with the guard, Busy, Unknown or Unavailable moved in. All return the same
  /// type.
  template <std::invocable<Guard> OnGuard, std::invocable<Busy> OnBusy, std::invocable<Unknown> OnUnknown,
            std::invocable<Unavailable> OnUnavailable>
  decltype(auto) match(OnGuard&& on_guard, OnBusy&& on_busy, OnUnknown&& on_unknown,
                       OnUnavailable&& on_unavailable) && {
    if (v_.index() == 0) return std::forward<OnGuard>(on_guard)(std::get<0>(std::move(v_)));
    if (v_.index() == 1) return std::forward<OnBusy>(on_busy)(std::get<1>(std::move(v_)));
    if (v_.index() == 2) return std::forward<OnUnknown>(on_unknown)(std::get<2>(std::move(v_)));
    return std::forward<OnUnavailable>(on_unavailable)(std::get<3>(std::move(v_)));
  }

  /// The guard if the lease was acquired, else nothing. outcome() and error() stay as they are.
  std::optional<Guard> guard() && noexcept {
    Guard* const owned = std::get_if<Guard>(&v_);
    if (owned == nullptr || !owned->owns()) return std::nullopt;
    return std::move(*owned);
  }
  /// Who holds it if it is busy, else null. Lives as long as this result.
  const Busy* busy() const noexcept { return std::get_if<Busy>(&v_); }
  /// Why it is unavailable, if it is, else null. Lives as long as this result.
  const Unavailable* unavailable() const noexcept { return std::get_if<Unavailable>(&v_); }
  /// Why the lease was not acquired, as in an AcquireError; empty if it was. Lives as long as this result.
  const Error& error() const noexcept {
    if (const auto* const unknown = std::get_if<Unknown>(&v_)) return unknown->error;
    return unavailable() != nullptr ? unavailable()->error : busy_error_;
  }

 private:
  std::variant<Guard, Busy, Unknown, Unavailable> v_;
  Error busy_error_;
};

/// The result for an exclusive lease.
using AsyncResult = BasicAsyncResult<AsyncGuard>;

}  // namespace redlease::inline v0
