#pragma once
#include <memory>
#include <optional>
#include <string_view>
#include <variant>

#include "redlease/clock.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/lease_info.hpp"
#include "redlease/store/batch_executor.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

/// What an acquire asks for. The views need to live only as long as the call. Keys include the Client's prefix, here
/// and in all calls below.
struct AcquireRequest {
  std::string_view key;    ///< 1 to 512 bytes
  std::string_view token;  ///< 1 to 256 bytes: what the holder will be known by
  Millis ttl{};            ///< how long the store keeps it: LeaseOptions::ttl, or min_hold if that is longer
  std::optional<FencingToken> floor{};  ///< the fence that is granted is higher
  std::string_view holder{};            ///< "host:pid", no spaces
  std::string_view label{};             ///< LeaseOptions::label
  Millis op_timeout{1'000};             ///< the limit for a withdrawal that a dropped Doubt sends
};

/// The lease was granted.
struct Granted {
  FencingToken fence{};     ///< higher than that of every earlier grant of the name
  Deadline counted_from{};  ///< read before the first byte of the request left; the ttl begins here for the holder
  bool partial{false};      ///< some servers of the store may lack the lease: a guard renews it early to repair that
};

class Doubt;
class WaitSession;
/// The whole request was sent and no reply came, so the lease may have been granted.
struct Doubtful {
  std::unique_ptr<Doubt> doubt;  ///< never null
  Error error;                   ///< what happened
};

/// Exactly one of four outcomes. An Error proves that the server executed nothing.
using Acquisition = std::variant<Granted, Busy, Doubtful, Error>;

/// What a store says to a renewal.
struct Renewal {
  RenewOutcome outcome{RenewOutcome::unavailable};  ///< what is proved
  std::optional<LossCause> cause{};                 ///< of lost: gone or taken
  std::optional<FencingToken> fence{};              ///< adopt only
  Deadline counted_from{};                          ///< of renewed: read before the request left
  Error error{};                                    ///< of unknown and unavailable
};

/// What a store says to a release.
struct Released {
  ReleaseOutcome outcome{ReleaseOutcome::unavailable};  ///< what is proved
  std::optional<LossCause> cause{};                     ///< of not_held: gone or taken
  Error error{};                                        ///< of unknown and unavailable
  bool unheard{false};                                  ///< released, and the next in the queue could not be told
};

/// A store's part of a Claim: an acquire that may have been executed, and the means to follow it up. Nothing is
/// withdrawn while it lives. Its destructor sends a withdrawal behind the request and does not wait for the answer;
/// where the connection is lost, it sends nothing.
class REDLEASE_EXPORT Doubt {
 public:
  virtual ~Doubt() = default;
  /// Whether retry() can follow the doubtful request on its connection. If not, withdraw and acquire with a new token.
  virtual bool can_retry() noexcept = 0;
  /// Sends the same request again, with the same token. If that is in doubt too, the answer is a new Doubtful and this
  /// object is of no further use.
  virtual Acquisition retry(const AcquireRequest&, const Limits&) = 0;
  /// Takes back what the request may have got.
  virtual Released withdraw(const Limits&) = 0;
  /// Forgets the request: nothing is withdrawn.
  virtual void abandon() noexcept = 0;
  /// From this time on the server refuses the request if it has not executed it yet. Until then "not held" is not
  /// final, unless the withdrawal followed the request on the same connection. Deadline::max(): nobody knows.
  virtual Deadline refused_after() const noexcept { return Deadline::min(); }
  /// The waiter's entry in the queue, which a withdrawal has to remove as well; empty if there is none. The view lives
  /// as long as this object.
  virtual std::string_view queue_entry() const noexcept { return {}; }
  /// Whether earlier requests with this token may still be executed besides this one, as those of a waiter.
  virtual bool several() const noexcept { return !queue_entry().empty(); }
};

/// Where leases are kept. Derive from it to keep them elsewhere, or to wrap another store.
///
/// An implementation is thread-safe, keeps each call within its Limits (the deadline is LeaseClock time), and works
/// after fork(): in the child it starts with new connections. A call must not destroy the Client that makes it.
///
/// Every store keeps these rules:
/// - acquire is idempotent: the same token gets the same lease and the same fence again;
/// - renew and release compare the token and act in one atomic step;
/// - neither renew nor acquire shortens the time that a key has left, except that a key without an expiry gets one;
/// - renew never creates a key;
/// - each grant of a name gets a higher fence than the one before.
class REDLEASE_EXPORT LeaseStore {
 public:
  virtual ~LeaseStore() = default;
  /// Grants the lease if nobody holds it, or if the request's token does.
  virtual Acquisition acquire(const AcquireRequest&, const Limits&) = 0;
  /// Lets the key last for another `ttl` from now if it has this token.
  virtual Renewal renew(std::string_view key, std::string_view token, Millis ttl, const Limits&) = 0;
  /// As renew, and returns the fence of the grant, or a new one if the store has forgotten it.
  virtual Renewal adopt(std::string_view key, std::string_view token, Millis ttl, const Limits&) = 0;
  /// Frees the key if it has this token.
  virtual Released release(std::string_view key, std::string_view token, const Limits&) = 0;
  /// As release, for a lease that others probably wait for. A store may do a little more work to tell them sooner.
  virtual Released hand_over(std::string_view key, std::string_view token, const Limits& limits) {
    return release(key, token, limits);
  }
  /// As release, but frees the key no sooner than `min_hold` after the grant. A release before that time returns
  /// released, and the key keeps its token until then. The token is of no further use: acquire, adopt and another
  /// release_after treat it as gone. break_lease removes the key at once.
  ///
  /// With a `min_hold` of 0 it releases at once, unless the lease was given back like this before.
  ///
  /// The default is for stores that cannot shorten a key's time: before `min_hold` is over, they leave the key to its
  /// ttl.
  virtual Released release_after(std::string_view key, std::string_view token, Millis min_hold, const Limits&);
  /// For Client::inspect. Changes nothing.
  virtual Result<LeaseInfo> inspect(std::string_view key, const Limits&) = 0;
  /// For Client::break_lease: frees the key, whoever holds it.
  virtual Result<bool> break_lease(std::string_view key, const Limits&) = 0;
  /// For redlease::fenced_set: compares the fence and writes in one atomic step.
  virtual Result<Fenced> fenced_set(std::string_view key, std::string_view value, FencingToken, const Limits&) = 0;
  /// For Client::ping: whether the store answers.
  virtual Result<Unit> ping(const Limits&) = 0;
  /// Renews and releases many leases in the background. The result must not outlive the store. By default it calls
  /// renew() and release() one after the other on a thread of its own. There, a slow call delays the renewals behind
  /// it, but no loss is signalled late. A store that wraps another returns the other's.
  virtual std::unique_ptr<BatchExecutor> batch_executor() { return threaded_batch_executor(*this); }
  /// Starts to wait for a lease; see wait_session.hpp. The session has a token of its own and ignores the request's.
  /// What the request points to must live as long as the session. By default there is no queue: polling_session(). A
  /// store that wraps another returns the other's.
  virtual std::unique_ptr<WaitSession> wait_session(const AcquireRequest&);
  /// For messages: where the leases are kept. Never contains a password.
  virtual std::string_view server() const noexcept = 0;
};

}  // namespace redlease::inline v0
