#pragma once
// How the library reports failures: error codes, Error and Result, and the exceptions AcquireError and LeaseLost.
#include <concepts>
#include <string>
#include <string_view>
#include <system_error>  // and std::runtime_error, its base
#include <type_traits>
#include <utility>
#include <variant>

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
  /// Whether trying again cannot help until somebody changes the configuration or the data. That is so for `denied`,
  /// `not_a_lease`, `unsupported`, `server_error` and `tls_failed`, and if needs_new_lease is set. It is also true for
  /// `command_failed` and `unconfirmed`, after which another try would write again. The library itself uses this to
  /// decide whether to retry.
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
};

namespace detail {
// An Error without a code, which lives until the process ends.
REDLEASE_EXPORT const Error& no_error() noexcept;

// Headers throw through these, so that programs can include them with -fno-exceptions.
[[noreturn]] REDLEASE_EXPORT void throw_system_error(const Error&);
[[noreturn]] REDLEASE_EXPORT void throw_acquire_error(AcquireOutcome, const Error&);
[[noreturn]] REDLEASE_EXPORT void throw_invalid_argument(const char* what);
}  // namespace detail

/// A T or an Error. It has no operator bool, because `if (result)` would be misread for a Result<bool>.
template <class T>
class [[nodiscard]] Result {
 public:
  /// Makes a result that holds a value.
  template <class U>
    requires std::same_as<std::remove_cvref_t<U>, T>
  Result(U&& value) : v_(std::in_place_index<0>, std::forward<U>(value)) {}
  /// Makes a result that holds an error.
  Result(Error error) : v_(std::in_place_index<1>, std::move(error)) {}

  /// Whether there is a value. If not, there is an error.
  [[nodiscard]] bool has_value() const noexcept { return v_.index() == 0; }

  /// The value. Throws std::system_error with the error's code and detail if there is none.
  T& value() & {
    check();
    return std::get<0>(v_);
  }
  /// The value of a const result. Throws std::system_error if there is an error instead.
  const T& value() const& {
    check();
    return std::get<0>(v_);
  }
  /// Moves the value out, or throws std::system_error if there is none. It returns no reference, so `for (auto& w :
  /// client.inspect(key).value().waiting)` is safe.
  T value() && {
    check();
    return std::get<0>(std::move(v_));
  }

  /// The error. Throws std::bad_variant_access if there is a value instead.
  const Error& error() const { return std::get<1>(v_); }

 private:
  void check() const {
    if (const Error* e = std::get_if<1>(&v_)) detail::throw_system_error(*e);
  }
  std::variant<T, Error> v_;
};

/// The value of a Result that says only whether something worked.
struct Unit {};

/// A guard did not get its lease. `outcome()` is `busy`, `unknown` or `unavailable`. `code()` is Errc::busy,
/// Errc::unknown_outcome, or the reason why nothing was executed.
class REDLEASE_EXPORT AcquireError : public std::system_error {
 public:
  /// Makes the exception for a failed acquire. Your tests may throw one, to check the code that catches it.
  AcquireError(AcquireOutcome, Error);
  /// How the acquire has ended: `busy`, `unknown` or `unavailable`.
  AcquireOutcome outcome() const noexcept { return outcome_; }
  /// Says for people why the lease was not acquired. The text is Error::detail.
  const char* what() const noexcept override;

 private:
  AcquireOutcome outcome_;
  std::runtime_error detail_;  // holds the message; unlike a std::string, it is copied without throwing
};

/// The lease is no longer held, so stop the work. `code()` is Errc::lost.
class REDLEASE_EXPORT LeaseLost : public std::system_error {
 public:
  /// Makes the exception for a lost lease. Your tests may throw one, to check the code that catches it.
  explicit LeaseLost(Error);
  /// Says for people which lease was lost, and how. The text is Error::detail.
  const char* what() const noexcept override;

 private:
  std::runtime_error detail_;
};

}  // namespace redlease::inline v0
