#pragma once
// The result of try_acquire: a guard or lease, or one of three reasons why there is none.
#include <concepts>
#include <expected>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include "redlease/error.hpp"
#include "redlease/lease_info.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

class LeaseGuard;

#define REDLEASE_NEEDS_A_VARIABLE                                                                     \
  [[deprecated(                                                                                       \
      "this is a temporary, so its lease is released before the work begins. Keep it in a variable: " \
      "if (auto result = client.try_acquire(name); result) work(); else report(result.error());")]]

/// The request was sent and no reply came, so the server may have granted the lease. Do not start the work. While the
/// Client exists, it tries to withdraw the request in the background. If that fails, the lease may stay busy for its
/// ttl, or its min_hold if that is longer.
struct Unknown {
  Error error;  ///< what happened; its code is Errc::unknown_outcome
};

/// The acquire has failed and left nothing on the server: the request was not executed, or its grant was released.
struct Unavailable {
  Error error;  ///< why the acquire has failed, and what to do
};

namespace detail {

// The three outcomes of an acquire that give no lease.
struct AcquireFailure {
  AcquireOutcome outcome{AcquireOutcome::unavailable};
  Unavailable reason{};  // holds the error, also if the outcome is `busy` or `unknown`
  Busy busy{};
};

// Lets the library use the private constructors of public types.
struct Access;

// A tag for the constructors that turn a plain Guard into a LeaseGuard, a SemaphoreGuard and so on. They do not check
// that the Guard holds that kind of lease.
struct OfKind {};

// A std::optional that warns if a temporary one is asked whether it has a lease, or for a member of its lease.
template <class Holder>
class [[nodiscard]] [[gnu::warn_unused]] OptionalHolder : public std::optional<Holder> {
 public:
  using std::optional<Holder>::optional;
  using std::optional<Holder>::operator=;

  [[nodiscard]] bool has_value() const& noexcept { return std::optional<Holder>::has_value(); }
  explicit operator bool() const& noexcept { return has_value(); }
  REDLEASE_NEEDS_A_VARIABLE bool has_value() const&& noexcept { return has_value(); }
  REDLEASE_NEEDS_A_VARIABLE explicit operator bool() const&& noexcept { return has_value(); }
  REDLEASE_NEEDS_A_VARIABLE friend bool operator==(OptionalHolder&& holder, std::nullopt_t) noexcept {
    return !holder.has_value();
  }

  // A temporary gives its lease away by value. A variable that is a reference then keeps the lease alive, where
  // std::optional would leave it with a lease that has been released and destroyed.
  Holder& operator*() & noexcept { return std::optional<Holder>::operator*(); }
  const Holder& operator*() const& noexcept { return std::optional<Holder>::operator*(); }
  Holder operator*() && { return std::move(value()); }
  Holder& value() & { return std::optional<Holder>::value(); }
  const Holder& value() const& { return std::optional<Holder>::value(); }
  Holder value() && { return std::move(value()); }

  Holder* operator->() & noexcept { return &**this; }
  const Holder* operator->() const& noexcept { return &**this; }
  REDLEASE_NEEDS_A_VARIABLE Holder* operator->() && noexcept { return &**this; }
};

}  // namespace detail

/// The result of every try_acquire, blocking or asynchronous: exactly one of four outcomes. `Holder` is a guard or
/// Lease. The result owns the holder, so destroying the result releases the lease:
///
///     const auto result = client.try_acquire("lock:invoices");
///     if (!result.busy()) send_invoices(*result);  // *result throws if the acquire has failed for another reason
///
/// A result must be tested before the work begins. With -Wall, g++ and clang warn about a result that is stored and
/// never used. g++ does not count the test in `if (auto result = …)` as a use. So if the work does not mention the
/// result, write `if (auto result = …; result)` to avoid that warning. Testing a temporary result gives a warning or
/// does not compile, since its lease ends with the statement.
///
/// Move-only, and not thread-safe.
template <class Holder>
class [[nodiscard]] [[gnu::warn_unused]] BasicAcquireResult {
 public:
  /// Makes a result with the outcome `unavailable`. Asio needs a default constructor.
  BasicAcquireResult() : BasicAcquireResult(Unavailable{{Errc::cancelled, "no result"}}) {}
  /// Makes a result with the outcome `acquired`.
  BasicAcquireResult(Holder holder) noexcept : value_(std::move(holder)) {}
  /// Makes a result with the outcome `busy`.
  BasicAcquireResult(Busy busy, Error why = {Errc::busy, "another holds the lease"}) noexcept
      : value_(detail::AcquireFailure{AcquireOutcome::busy, {std::move(why)}, std::move(busy)}) {}
  /// Makes a result with the outcome `unknown`.
  BasicAcquireResult(Unknown unknown) noexcept
      : value_(detail::AcquireFailure{AcquireOutcome::unknown, {std::move(unknown.error)}}) {}
  /// Makes a result with the outcome `unavailable`.
  BasicAcquireResult(Unavailable unavailable) noexcept
      : value_(detail::AcquireFailure{AcquireOutcome::unavailable, std::move(unavailable)}) {}

  /// Which of the four outcomes it is. Moving the holder out does not change that.
  AcquireOutcome outcome() const& noexcept {
    return failure() != nullptr ? failure()->outcome : AcquireOutcome::acquired;
  }
  /// The outcome of a temporary result. The compiler warns, because its lease is released at the end of the statement.
  REDLEASE_NEEDS_A_VARIABLE AcquireOutcome outcome() const&& noexcept { return outcome(); }
  /// Whether the lease was acquired.
  explicit operator bool() const& noexcept { return failure() == nullptr; }
  explicit operator bool() const&& = delete;  // a temporary releases its lease before the work begins

  /// The lease or guard. Throws AcquireError, with error(), if the outcome is not `acquired`.
  Holder& operator*() & {
    check();
    return std::get<Holder>(value_);
  }
  /// The lease or guard of a const result. Throws AcquireError if the outcome is not `acquired`.
  const Holder& operator*() const& {
    check();
    return std::get<Holder>(value_);
  }
  /// Moves the lease or guard out of the result. Throws AcquireError if the outcome is not `acquired`.
  Holder operator*() && { return std::move(**this); }
  /// Accesses a member of the lease or guard. Throws AcquireError if the outcome is not `acquired`.
  Holder* operator->() & { return &**this; }
  /// Accesses a const member of the lease or guard. Throws AcquireError if the outcome is not `acquired`.
  const Holder* operator->() const& { return &**this; }
  void operator->() const&& = delete;  // a temporary releases its lease before the work begins

  /// Moves the lease or guard out, into a std::optional that is empty if the outcome is not `acquired`. Keep the
  /// optional in a variable, because the lease is released when the optional is destroyed. Testing a temporary optional
  /// gives a warning.
  detail::OptionalHolder<Holder> lease() && noexcept {
    auto* const holder = std::get_if<Holder>(&value_);
    if (holder == nullptr) return std::nullopt;
    return std::move(*holder);
  }

  /// Moves the lease or guard, or else error(), into a std::expected. Keep that in a variable, because the lease is
  /// released when it is destroyed. Unlike for this class, the compiler does not warn if you test a temporary one.
  operator std::expected<Holder, Error>() && noexcept {
    if (auto* const holder = std::get_if<Holder>(&value_)) return std::move(*holder);
    return detail::Unexpected(std::move(std::get_if<detail::AcquireFailure>(&value_)->reason.error));
  }

  /// Calls the handler for this outcome, and returns what it returns. The handler gets the holder, a Busy, an Unknown
  /// or an Unavailable, which is moved out of this result. It does not compile if a handler is missing, or if the
  /// handlers return different types.
  template <class OnAcquired, class OnBusy, class OnUnknown, class OnUnavailable>
  auto match(OnAcquired&& on_acquired, OnBusy&& on_busy, OnUnknown&& on_unknown,
             OnUnavailable&& on_unavailable) && -> std::invoke_result_t<OnAcquired, Holder> {
    static_assert(std::is_invocable_v<OnBusy, Busy>, "match: the second handler takes a Busy");
    static_assert(std::is_invocable_v<OnUnknown, Unknown>, "match: the third handler takes an Unknown");
    static_assert(std::is_invocable_v<OnUnavailable, Unavailable>, "match: the fourth handler takes an Unavailable");
    using Returned = std::invoke_result_t<OnAcquired, Holder>;
    static_assert(std::same_as<Returned, std::invoke_result_t<OnBusy, Busy>> &&
                      std::same_as<Returned, std::invoke_result_t<OnUnknown, Unknown>> &&
                      std::same_as<Returned, std::invoke_result_t<OnUnavailable, Unavailable>>,
                  "match: all four handlers return the same type");
    auto* const refused = std::get_if<detail::AcquireFailure>(&value_);
    if (refused == nullptr) return std::forward<OnAcquired>(on_acquired)(std::get<Holder>(std::move(value_)));
    if (refused->outcome == AcquireOutcome::busy) return std::forward<OnBusy>(on_busy)(std::move(refused->busy));
    if (refused->outcome == AcquireOutcome::unknown)
      return std::forward<OnUnknown>(on_unknown)(Unknown{std::move(refused->reason.error)});
    return std::forward<OnUnavailable>(on_unavailable)(std::move(refused->reason));
  }

  /// Who holds the lease if the outcome is `busy`, else null. The pointer lives as long as this result.
  [[nodiscard]] const Busy* busy() const& noexcept {
    return outcome() == AcquireOutcome::busy ? &failure()->busy : nullptr;
  }
  /// Who holds the lease if the outcome of a temporary result is `busy`, else null. The compiler warns, because the
  /// result and its lease end with the statement.
  REDLEASE_NEEDS_A_VARIABLE const Busy* busy() const&& noexcept { return busy(); }
  /// Why the acquire has failed if the outcome is `unavailable`, else null. The pointer lives as long as this result.
  [[nodiscard]] const Unavailable* unavailable() const& noexcept {
    return outcome() == AcquireOutcome::unavailable ? &failure()->reason : nullptr;
  }
  /// Why the acquire has failed if the outcome of a temporary result is `unavailable`, else null. The compiler warns,
  /// because the result and its lease end with the statement.
  REDLEASE_NEEDS_A_VARIABLE const Unavailable* unavailable() const&& noexcept { return unavailable(); }
  /// Why the lease was not acquired, whatever the outcome. The error has no code if it was acquired.
  [[nodiscard]] const Error& error() const& noexcept {
    const detail::AcquireFailure* const failed = failure();
    return failed != nullptr ? failed->reason.error : detail::no_error();
  }
  const Error& error() const&& = delete;  // a temporary releases its lease before the work begins

 private:
  friend struct detail::Access;

  explicit BasicAcquireResult(detail::AcquireFailure failure) noexcept : value_(std::move(failure)) {}

  const detail::AcquireFailure* failure() const noexcept { return std::get_if<detail::AcquireFailure>(&value_); }
  void check() const {
    if (failure() != nullptr) detail::throw_acquire_error(outcome(), error());
  }

  std::variant<Holder, detail::AcquireFailure> value_;
};

/// The result of Client::try_acquire for a name. That of `try_acquire<Lease>` is a `BasicAcquireResult<Lease>`.
using AcquireResult = BasicAcquireResult<LeaseGuard>;

struct detail::Access {
  template <class Holder>
  static BasicAcquireResult<Holder> refused(AcquireFailure failure) noexcept {
    return BasicAcquireResult<Holder>(std::move(failure));
  }

  // Converts the plain Guard in a result to the guard type `Kind`. The caller knows that it holds that kind of lease.
  template <class Kind, class Plain>
  static BasicAcquireResult<Kind> of_kind(BasicAcquireResult<Plain>&& result) noexcept {
    if (auto* const guard = std::get_if<Plain>(&result.value_)) return Kind(OfKind{}, std::move(*guard));
    return refused<Kind>(std::move(*std::get_if<AcquireFailure>(&result.value_)));
  }

  template <class Target, class Keys>
  static Target make_target(Keys sorted_keys, Share share) noexcept {
    return Target(std::move(sorted_keys), share);
  }
};

#undef REDLEASE_NEEDS_A_VARIABLE

}  // namespace redlease::inline v0
