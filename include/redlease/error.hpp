#pragma once
// How the library reports failures: error codes, Error and Result, and the exceptions AcquireError and LeaseLost.
#include <concepts>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>  // and std::runtime_error, its base
#include <type_traits>
#include <utility>

#include "redlease/export.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

/// What can go wrong. docs/errors.md says what to do about each.
enum class Errc {
  busy = 1,         ///< somebody else holds the lease
  unknown_outcome,  ///< the request was sent and got no reply, so it may have been executed, or may still be
  lost,             ///< the caller no longer holds the lease
  /// The deadline has passed, and the request has had no effect: it was not executed, or it was undone.
  timed_out,
  cancelled,          ///< a stop was requested
  resolve_failed,     ///< the host name has no address
  connect_failed,     ///< no address of the host accepted a connection
  connection_closed,  ///< the server, or something on the way, has closed the connection
  tls_failed,         ///< a certificate or the handshake has failed, or the server does not speak TLS
  denied,             ///< the server has refused the login or a command: NOAUTH, WRONGPASS or NOPERM
  /// The server cannot serve the request now, but may later. For example, it has replied LOADING, READONLY, OOM,
  /// NOREPLICAS, MASTERDOWN, CLUSTERDOWN, MISCONF, BUSY or TRYAGAIN.
  not_ready,
  not_a_lease,   ///< the key holds other data than the call expects
  no_quorum,     ///< fewer than a majority of the servers agreed
  too_few_acks,  ///< too few replicas have confirmed a grant or a renewal
  unsupported,   ///< the server lacks what was asked for
  server_error,  ///< an error reply that is none of the above
  bad_reply,     ///< the reply does not fit the request
  /// The request was not sent, because the server could not have answered it in time, or because the Client has too
  /// many requests.
  overloaded,
  /// A command of a write has failed, and Error::failed_command says which. Those before it have run, and the rest have
  /// not.
  command_failed,
  /// A write is done at the primary, but too few replicas have confirmed it, so a failover can undo it.
  unconfirmed,
  /// Client::update has written nothing, because a key that its reads had found has expired or was deleted since.
  /// Another update will see that the key is missing.
  key_expired,
};

}  // namespace redlease::inline v0

/// So that an Errc converts to a std::error_code, and can be compared with one.
template <>
struct std::is_error_code_enum<redlease::Errc> : std::true_type {};

namespace redlease::inline v0 {

/// The code in the category "redlease". std::error_code calls this, so an Errc can be written where a code is expected.
///
/// The codes compare equal to the std::errc that means the same: timed_out, operation_canceled (cancelled),
/// device_or_resource_busy (busy), permission_denied (denied), connection_refused (connect_failed), connection_reset
/// (connection_closed), host_unreachable (resolve_failed), not_supported (unsupported), and
/// resource_unavailable_try_again (not_ready, overloaded).
REDLEASE_EXPORT std::error_code make_error_code(Errc) noexcept;

/// The enumerator's name, for logs; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(Errc) noexcept;
template <>
inline constexpr bool detail::is_named_enum<Errc> = true;

/// What went wrong.
struct REDLEASE_EXPORT Error {
  /// Whether simply trying again is useless or harmful. It is useless for `denied`, `not_a_lease`, `unsupported`,
  /// `server_error` and `tls_failed`, until somebody changes the configuration or the data, and if needs_new_lease is
  /// set. It is harmful if may_have_written is set. The library itself uses this to decide whether to retry.
  ///
  /// If a Client has connected before and its own TLS files have changed since, it reports `not_ready` instead of
  /// `tls_failed`, because the rotation of those files may not be complete yet.
  [[nodiscard]] bool is_final() const noexcept;

  /// For programs: compare it with an Errc.
  std::error_code code;
  /// A message for people. It says what happened, to which key and at which server, what is known about the request's
  /// effect, and what to do. It never contains a password.
  std::string detail;
  /// If fenced_set() or fenced_get() has failed with Errc::lost, the highest fence that the value has seen, as for
  /// LeaseOptions::fence_floor. It is 0 in all other errors.
  FencingToken highest_fence{};
  /// With Errc::command_failed, the position of the command that has failed, counted from 1. It is 0 in all other
  /// errors.
  std::uint32_t failed_command{};
  /// Whether the call can succeed only under a new lease: a read or write has found its lease lost, or fenced_set() or
  /// fenced_get() its fence stale. is_final() is then true, whatever the code.
  bool needs_new_lease{};
  /// Whether a write may have been done in spite of the error, so that another try could count twice. That is so for
  /// `command_failed` and `unconfirmed`, and for the `unknown_outcome` of a write, an update, fenced_set(),
  /// Client::break_lease() or reset_last_run(). is_final() is then true.
  bool may_have_written{};
};

namespace detail {
// An Error without a code, which lives until the process ends.
REDLEASE_EXPORT const Error& no_error() noexcept;

// Headers throw through these, so that programs can include them with -fno-exceptions.
[[noreturn]] REDLEASE_EXPORT void throw_system_error(const Error&);
[[noreturn]] REDLEASE_EXPORT void throw_acquire_error(AcquireOutcome, const Error&);
[[noreturn]] REDLEASE_EXPORT void throw_invalid_argument(const char* what);

// Some configurations of libc++, such as zig's, still have the function std::unexpected, which makes that name
// ambiguous.
using Unexpected = std::expected<void, Error>::unexpected_type;

// A Result, or a std::expected with an Error.
template <class T>
concept ValueOrError = requires(const T& result) {
  { result.error() } -> std::same_as<const Error&>;
};
}  // namespace detail

/// The value of a Result that says only whether something worked.
struct Unit {};

/// A T or an Error. It converts from and to a `std::expected<T, Error>`, and chains calls in the same way:
///
///     std::expected<bool, redlease::Error> is_held(const redlease::Client& client) {
///       return client.inspect("lock:invoices").transform([](const redlease::LeaseInfo& info) { return info.held; });
///     }
///
/// Unlike std::expected, it has no operator bool, because `if (result)` would be misread for a Result<bool>.
template <class T>
class [[nodiscard]] Result {
 public:
  /// Makes a result that holds a value.
  template <class U>
    requires std::same_as<std::remove_cvref_t<U>, T>
  Result(U&& value) : expected_(std::in_place, std::forward<U>(value)) {}
  /// Makes a result that holds an error.
  Result(Error error) : expected_(std::unexpect, std::move(error)) {}
  /// Makes a result from a `std::expected<T, Error>` or a `std::unexpected<Error>`.
  template <class U>
    requires std::same_as<std::remove_cvref_t<U>, std::expected<T, Error>> ||
             std::same_as<std::remove_cvref_t<U>, detail::Unexpected>
  Result(U&& expected) : expected_(std::forward<U>(expected)) {}

  /// Copies the value or the error.
  operator std::expected<T, Error>() const& { return expected_; }
  /// Moves the value or the error out.
  operator std::expected<T, Error>() && { return std::move(expected_); }

  /// Whether there is a value. If not, there is an error.
  [[nodiscard]] bool has_value() const noexcept { return expected_.has_value(); }

  /// The value. Throws std::system_error with the error's code and detail if there is none.
  T& value() & {
    check();
    return *expected_;
  }
  /// The value of a const result. Throws std::system_error if there is an error instead.
  const T& value() const& {
    check();
    return *expected_;
  }
  /// Moves the value out, or throws std::system_error if there is none. It returns no reference, so `for (auto& w :
  /// client.inspect(key).value().waiting)` is safe.
  T value() && {
    check();
    return *std::move(expected_);
  }
  /// The value, or `fallback` if there is an error instead.
  template <class U = T>
  [[nodiscard]] T value_or(this auto&& self, U&& fallback) {
    return std::forward_like<decltype(self)>(self.expected_).value_or(std::forward<U>(fallback));
  }

  /// The error. If there is a value instead, the error has no code, so `result.error().code == Errc::busy` is safe.
  const Error& error() const noexcept { return has_value() ? detail::no_error() : expected_.error(); }

  /// Returns `next(value)`, which must be a Result or a std::expected with an Error. If there is no value, it returns
  /// the error in that type, and does not call `next`.
  template <class Self, class Next,
            detail::ValueOrError Returned =
                std::remove_cvref_t<std::invoke_result_t<Next, decltype(std::forward_like<Self>(std::declval<T&>()))>>>
  [[nodiscard]] Returned and_then(this Self&& self, Next&& next) {
    if (!self.has_value()) return detail::Unexpected(std::forward_like<Self>(self.expected_).error());
    return std::invoke(std::forward<Next>(next), *std::forward_like<Self>(self.expected_));
  }
  /// Returns a Result with `convert(value)`, or with a Unit if `convert` returns nothing. If there is no value, it
  /// returns the error, and does not call `convert`.
  template <class Convert>
  [[nodiscard]] auto transform(this auto&& self, Convert&& convert) {
    auto converted = std::forward_like<decltype(self)>(self.expected_).transform(std::forward<Convert>(convert));
    using Value = decltype(converted)::value_type;
    if constexpr (std::is_void_v<Value>) {
      return Result<Unit>(std::move(converted).transform([] { return Unit{}; }));
    } else {
      return Result<Value>(std::move(converted));
    }
  }
  /// Returns a std::expected with the value, or with `convert(error)` as its error, such as a status of your service.
  template <class Convert>
  [[nodiscard]] auto transform_error(this auto&& self, Convert&& convert) {
    return std::forward_like<decltype(self)>(self.expected_).transform_error(std::forward<Convert>(convert));
  }
  /// Returns this result if it has a value, else `recover(error)`, which must convert to a Result<T>.
  template <class Recover>
  Result or_else(this auto&& self, Recover&& recover) {
    if (self.has_value()) return std::forward<decltype(self)>(self);
    return std::invoke(std::forward<Recover>(recover), std::forward_like<decltype(self)>(self.expected_).error());
  }

 private:
  void check() const {
    if (!has_value()) detail::throw_system_error(expected_.error());
  }
  std::expected<T, Error> expected_;
};

/// A guard did not get its lease. `outcome()` is `busy`, `unknown` or `unavailable`. `code()` is Errc::busy,
/// Errc::unknown_outcome, or the reason why nothing was executed.
class REDLEASE_EXPORT AcquireError : public std::system_error {
 public:
  /// Makes the exception for a failed acquire. Your tests may throw one, to check the code that catches it.
  AcquireError(AcquireOutcome, Error);
  /// Copies the exception, without throwing. A move copies too, so that its source keeps the error.
  AcquireError(const AcquireError&) = default;
  /// Assigns a copy, without throwing.
  AcquireError& operator=(const AcquireError&) = default;

  /// How the acquire has ended: `busy`, `unknown` or `unavailable`.
  AcquireOutcome outcome() const noexcept { return outcome_; }
  /// Why the lease was not acquired. Its Error::is_final() says whether trying again is useless.
  const Error& error() const noexcept { return *error_; }
  /// Says for people why the lease was not acquired. The text is Error::detail.
  const char* what() const noexcept override;

 private:
  AcquireOutcome outcome_;
  std::shared_ptr<const Error> error_;  // shared, because copying an exception must not throw
};

/// The lease is no longer held, so stop the work. `code()` is Errc::lost.
class REDLEASE_EXPORT LeaseLost : public std::system_error {
 public:
  /// Makes the exception for a lost lease. Your tests may throw one, to check the code that catches it.
  explicit LeaseLost(Error);
  /// Says for people which lease was lost, and how. The text is Error::detail.
  const char* what() const noexcept override;

 private:
  std::runtime_error detail_;  // holds the message; unlike a std::string, it is copied without throwing
};

}  // namespace redlease::inline v0
