#pragma once
#include <chrono>
#include <concepts>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/lease_info.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

struct LeaseMaker;  // lets the library call the private constructors below

/// The right to act under a key until deadline(). It is renewed only when you call renew().
///
/// |          | held() | renew()                | release()           | time passes deadline() |
/// |----------|--------|------------------------|---------------------|------------------------|
/// | held     | true   | held on, or lost       | released            | lost (deadline)        |
/// | adopted  | false  | held, or lost          | as the server finds | adopted                |
/// | lost     | false  | lost, nothing is sent  | not_held, see below | lost                   |
/// | released | false  | lost, nothing is sent  | not_held            | released               |
///
/// Move-only. A moved-from Lease counts as released; do not call its key() or token(). Not tied to a thread, not
/// thread-safe. In a forked child nothing is held and the verbs do nothing.
class [[nodiscard]] REDLEASE_EXPORT Lease {
 public:
  Lease(Lease&&) noexcept;             ///< leaves the other released; sends nothing
  Lease& operator=(Lease&&) noexcept;  ///< releases what was held before

  /// Releases the lease. Sends nothing if it was released or abandoned, if the server said that it is gone or taken, or
  /// if it was adopted and never renewed. Takes at most one op_timeout. Never throws.
  ~Lease();

  /// Whether the lease is ours now, as far as this process knows without asking the server. The process may be paused
  /// right after this returns; only the fencing token protects against that.
  bool held() const noexcept;

  /// The time before the request's first byte left, plus the ttl, less the margin for drift. Deadline::min() if this
  /// Lease was moved from, or adopted and never renewed.
  Deadline deadline() const noexcept;

  /// Until the deadline, rounded down; 0 if not held.
  Millis remaining() const noexcept;

  const LeaseKey& key() const noexcept;      ///< as it was given, without ClientOptions::key_prefix
  const OwnerToken& token() const noexcept;  ///< to hand the lease to another process: see abandon()

  /// The fence of the grant. None if this Lease was moved from, or adopted and not yet renewed.
  std::optional<FencingToken> fencing_token() const noexcept;

  /// How it was lost, if it was: `deadline` as soon as that has passed; `gone` or `taken` if renew() or release() found
  /// that out before.
  std::optional<LossCause> loss() const noexcept;

  /// Asks the server for another full ttl from now. Takes at most one op_timeout, and never longer than until the
  /// deadline. After `unknown` and `unavailable` the deadline has not changed: try again while held(). Allocates no
  /// memory in steady state, except at a quorum.
  RenewOutcome renew() noexcept;

  /// Releases the lease. Others can acquire it at once, or when LeaseOptions::min_hold is over. held() is false before
  /// the first byte leaves, whatever the outcome. Takes at most one op_timeout. A second release returns not_held.
  ///
  /// After the deadline it returns not_held too, but still removes the token from the server, never another's. After
  /// `unknown` and `unavailable` the Client repeats the release in the background until the server has replied or the
  /// ttl has passed. Allocates no memory in steady state, except at a quorum.
  ReleaseOutcome release() noexcept;

  /// Gives up the lease without telling the server, which keeps it until its ttl. Call it before another process takes
  /// over the token (Client::adopt).
  void abandon() noexcept;

  /// Why the last renew() or release() did not succeed, also if the lease was lost; empty if it did. A moved-from Lease
  /// has none.
  const Error& last_error() const noexcept;

 private:
  friend struct LeaseMaker;
  struct State;
  explicit Lease(std::unique_ptr<State>) noexcept;
  std::unique_ptr<State> state_;
};

class AcquireResult;

/// An acquire of unknown outcome: the whole request was sent and no reply came, so the lease may be ours on the server.
/// Find out with retry(), take it back with withdraw(), or drop the Claim, which withdraws in the background.
///
/// Move-only, not thread-safe. A moved-from Claim has nothing to withdraw; do not call its token() or error(). In a
/// forked child the verbs do nothing: retry() returns unavailable, and withdraw() returns not_held.
class [[nodiscard]] REDLEASE_EXPORT Claim {
 public:
  Claim(Claim&&) noexcept;             ///< the other has nothing to withdraw
  Claim& operator=(Claim&&) noexcept;  ///< drops what was claimed before

  /// Withdraws in the background, until the server has replied or the ttl has passed. Does not wait. Never throws.
  ~Claim();

  /// The token that the lease has, if the server has granted it.
  const OwnerToken& token() const noexcept;

  /// What happened, to which key, at which server.
  const Error& error() const noexcept;

  /// Sends the same request again on the same connection. If the first one was executed, the lease is found and
  /// acquired. Without that connection, at a quorum and with a custom store, the token is withdrawn and a new one is
  /// tried. Returns at the deadline at the latest.
  AcquireResult retry(Deadline) &&;
  /// The same, for so long from now.
  template <class Rep, class Period>
  AcquireResult retry(std::chrono::duration<Rep, Period> limit) &&;

  /// Takes back what the request may have got. After released and not_held, nothing is left on the server. After any
  /// other outcome the Client continues in the background. Returns at the deadline at the latest.
  ReleaseOutcome withdraw(Deadline) &&;
  /// The same, for so long from now.
  template <class Rep, class Period>
  ReleaseOutcome withdraw(std::chrono::duration<Rep, Period> limit) && {
    return std::move(*this).withdraw(deadline_in(limit));
  }

  /// Forgets the request, so that its token can be passed on. What it may have got stays on the server until its ttl.
  /// Only for a Claim that try_acquire() returned, without ClientOptions::acks and on_disk. In all other cases, and if
  /// error() says that the lease was granted too late, a withdrawal may be on the way. It would end the next holder's
  /// lease.
  void abandon() && noexcept;

 private:
  friend struct LeaseMaker;
  struct State;
  explicit Claim(std::unique_ptr<State>) noexcept;
  std::unique_ptr<State> state_;
};

/// Nothing of ours is on the server: the request was not executed, or what it got was given back.
struct Unavailable {
  Error error;  ///< why, and what to do
};

/// The result of an acquire: exactly one of four. match() handles all of them, and does not compile if one is left out.
class [[nodiscard]] REDLEASE_EXPORT AcquireResult {
 public:
  AcquireResult(Lease l) : v_(std::move(l)) {}        ///< acquired
  AcquireResult(Busy b) : v_(std::move(b)) {}         ///< busy
  AcquireResult(Claim c) : v_(std::move(c)) {}        ///< unknown
  AcquireResult(Unavailable u) : v_(std::move(u)) {}  ///< unavailable

  /// Which of the four it is.
  AcquireOutcome outcome() const noexcept { return static_cast<AcquireOutcome>(v_.index()); }

  /// Calls the one handler that fits, with the Lease, Busy, Claim or Unavailable moved in. All return the same type.
  template <class OnLease, class OnBusy, class OnClaim, class OnUnavailable>
  auto match(OnLease&& l, OnBusy&& b, OnClaim&& c, OnUnavailable&& u) && -> std::invoke_result_t<OnLease, Lease> {
    static_assert(std::is_invocable_v<OnBusy, Busy>, "match: the second handler takes a Busy");
    static_assert(std::is_invocable_v<OnClaim, Claim>, "match: the third handler takes a Claim");
    static_assert(std::is_invocable_v<OnUnavailable, Unavailable>, "match: the fourth handler takes an Unavailable");
    using R = std::invoke_result_t<OnLease, Lease>;
    static_assert(std::same_as<R, std::invoke_result_t<OnBusy, Busy>> &&
                      std::same_as<R, std::invoke_result_t<OnClaim, Claim>> &&
                      std::same_as<R, std::invoke_result_t<OnUnavailable, Unavailable>>,
                  "match: all four handlers return the same type");
    switch (v_.index()) {
      case 0: return std::forward<OnLease>(l)(std::get<0>(std::move(v_)));
      case 1: return std::forward<OnBusy>(b)(std::get<1>(std::move(v_)));
      case 2: return std::forward<OnClaim>(c)(std::get<2>(std::move(v_)));
    }
    return std::forward<OnUnavailable>(u)(std::get<3>(std::move(v_)));
  }

  /// The Lease if it was acquired, else nothing. Leaves an empty one behind.
  std::optional<Lease> lease() &&;
  /// The Claim if the outcome is unknown, else nothing. Leaves an empty one behind.
  std::optional<Claim> claim() &&;
  /// Who holds it if it is busy, else null. Lives as long as this result.
  const Busy* busy() const noexcept { return std::get_if<Busy>(&v_); }
  /// Why it is unavailable, if it is, else null. Lives as long as this result.
  const Unavailable* unavailable() const noexcept { return std::get_if<Unavailable>(&v_); }

 private:
  std::variant<Lease, Busy, Claim, Unavailable> v_;
};

template <class Rep, class Period>
AcquireResult Claim::retry(std::chrono::duration<Rep, Period> limit) && {
  return std::move(*this).retry(deadline_in(limit));
}

}  // namespace redlease::inline v0
