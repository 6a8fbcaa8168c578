#pragma once
// Lease, for programs that renew a lease by hand or pass it to another process.
#include <memory>
#include <optional>
#include <string>

#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

namespace detail {
struct LeaseState;
}

/// The right to act under a key until deadline(). It is renewed only when you call renew(), so most programs want a
/// LeaseGuard instead. `client.acquire<Lease>(name)` and `client.try_acquire<Lease>(name)` give one.
///
/// |          | held() | renew()                | release()           | time passes deadline() |
/// |----------|--------|------------------------|---------------------|------------------------|
/// | held     | true   | held on, or lost       | released            | lost (deadline)        |
/// | adopted  | false  | held, or lost          | as the server finds | adopted                |
/// | lost     | false  | lost, nothing is sent  | not_held, see below | lost                   |
/// | released | false  | lost, nothing is sent  | not_held            | released               |
///
/// Move-only. A moved-from Lease counts as released, and its key() and token() are empty. A Lease keeps its Client
/// alive. It is not tied to a thread, and not thread-safe. In a forked child nothing is held and renew(), release() and
/// abandon() send nothing.
class [[nodiscard]] REDLEASE_EXPORT Lease {
 public:
  Lease(Lease&&) noexcept;             ///< takes over the lease, and sends nothing; the other counts as released
  Lease& operator=(Lease&&) noexcept;  ///< releases what was held before

  /// Releases the lease. Sends nothing if it was released or abandoned, if the server said that it is gone or taken, or
  /// if it was adopted and never renewed. Takes at most one op_timeout. Never throws.
  ~Lease();

  /// Whether the lease is held now, as far as this process knows without asking the server. The process may be paused
  /// right after this returns; only the fencing token protects against that.
  [[nodiscard]] bool held() const& noexcept;

  /// Until when the lease is held without another renewal. That is the time before the request's first byte left, plus
  /// the ttl, less the margin for drift. Deadline::min() if this Lease was moved from, or adopted and never renewed.
  Deadline deadline() const& noexcept;

  /// The time left until the deadline, rounded down. It is 0 if the lease is not held.
  Millis remaining() const& noexcept;

  const LeaseKey& key() const noexcept;          ///< the lease's name, without ClientOptions::key_prefix
  const std::string& full_key() const noexcept;  ///< the lease's Redis key: ClientOptions::key_prefix and key()
  const OwnerToken& token() const& noexcept;     ///< the owner token, which another process needs for Client::adopt

  /// The fence of the grant. None if this Lease is not fenced, was moved from, or was adopted and not yet renewed. For
  /// a reader or a semaphore's holder, treat the number as a SharedFence: a resource that refuses lower fences would
  /// refuse rightful holders.
  std::optional<FencingToken> fencing_token() const& noexcept;

  /// How the lease was lost, if it was. The cause is `gone` or `taken` if renew() or release() learned that from the
  /// server before the deadline. Otherwise it is `deadline`, as soon as the deadline has passed.
  [[nodiscard]] std::optional<LossCause> loss() const& noexcept;

  /// Asks the server for another full ttl from now. Takes at most one op_timeout, and never longer than until the
  /// deadline. After `unknown` and `unavailable` the deadline has not changed: try again while held(). Allocates no
  /// memory in steady state, except at a quorum.
  ///
  /// A loss throws nothing, so check the outcome before you work on. If you check held() instead, cast the outcome to
  /// `void`.
  [[nodiscard]] RenewOutcome renew() noexcept;
  /// Renews the lease like renew(), but for `ttl` from now. Call it when you have learned how long the work will take:
  ///
  ///     if (lease.renew(10min) == RenewOutcome::renewed) import_large_file();
  ///
  /// If the server can fail over, this needs ClientOptions::acks. Otherwise a failover can undo the renewal unnoticed,
  /// and the lease may have a second holder for the rest of that time.
  ///
  /// No renewal shortens a lease, so deadline() stays if it is later already. The time applies to this call only, and
  /// renew() goes on asking for LeaseOptions::ttl. At a quorum, the outcome is `unavailable` if `ttl` is longer than
  /// ClientOptions::quarantine. Throws std::invalid_argument, and sends nothing, unless `ttl` is 10 ms to 24 h.
  [[nodiscard]] RenewOutcome renew(Millis ttl);

  /// Releases the lease. Others can acquire it at once, or when LeaseOptions::min_hold is over. held() is false before
  /// the first byte leaves, whatever the outcome. Takes at most one op_timeout. A second release returns `not_held`.
  ///
  /// After the deadline it returns `not_held` too, but still removes this lease's owner token from the server. It never
  /// removes another holder's token. After `unknown` and `unavailable` the Client repeats the release in the background
  /// until the server has replied, the lease has expired or the Client is destroyed. Allocates no memory in steady
  /// state, except at a quorum.
  ///
  /// Whatever the outcome, nobody may adopt or renew the token afterwards, since the release may still arrive.
  ReleaseOutcome release() noexcept;

  /// Gives up the lease without telling the server, which keeps it until it expires. Call it before another process
  /// takes over the token (Client::adopt). Otherwise the destructor sends a release, and the token must not be used
  /// again.
  void abandon() noexcept;

  /// Why the last renew() or release() did not succeed, for example because the lease was lost. The error has no code
  /// if the call succeeded, or if this Lease was moved from.
  [[nodiscard]] const Error& last_error() const& noexcept;

  // A temporary Lease releases its lease before the work begins. Give the Lease a name.
  bool held() const&& = delete;
  Deadline deadline() const&& = delete;
  Millis remaining() const&& = delete;
  const OwnerToken& token() const&& = delete;
  std::optional<FencingToken> fencing_token() const&& = delete;
  std::optional<LossCause> loss() const&& = delete;
  const Error& last_error() const&& = delete;

 private:
  friend struct detail::LeaseState;
  explicit Lease(std::unique_ptr<detail::LeaseState>) noexcept;
  std::unique_ptr<detail::LeaseState> state_;
};

}  // namespace redlease::inline v0
