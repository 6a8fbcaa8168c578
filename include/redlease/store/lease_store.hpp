#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "redlease/clock.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/lease_info.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

namespace detail {
struct Engine;
}

/// A request for a lease. The views need to live only as long as the call. Keys include the Client's prefix, here
/// and in all calls below.
struct AcquireRequest {
  std::string_view key;    ///< 1 to 512 bytes
  std::string_view token;  ///< 1 to 256 bytes: what the holder will be known by
  Millis ttl{};            ///< how long the store keeps it: LeaseOptions::ttl, or min_hold if that is longer
  std::optional<FencingToken> floor{};  ///< the fence that is granted is higher
  std::string_view holder{};            ///< "host:pid", no spaces
  std::string_view label{};             ///< LeaseOptions::label
  Millis op_timeout{1'000};             ///< the limit for a withdrawal of this request
};

/// The lease was granted.
struct Granted {
  FencingToken fence{};     ///< higher than that of every earlier grant of the name
  Deadline counted_from{};  ///< read before the first byte of the request left; the ttl begins here for the holder
  bool partial{false};      ///< some servers of the store may lack the lease: a guard renews it early to repair that
  std::uint8_t slot{0};     ///< of a semaphore's single permit, in the built-in stores
};

/// The requests for one token that got no reply. The Client withdraws them with LeaseStore::release.
struct Doubt {
  /// From this time on the store refuses them, if it has not executed them yet. Until then a withdrawal may overtake
  /// them, so it is repeated afterwards. The default means that none can still be executed. Deadline::max(): unknown.
  Deadline refused_after{Deadline::min()};

  /// The connection of the latest ones; 0: none. This member and the following are for the built-in stores.
  std::uint64_t connection{0};
  Deadline unordered_until{Deadline::min()};  ///< refused_after of those on other connections
  std::string queue_entry{};                  ///< a waiter's, which a withdrawal removes too
  bool several{false};                        ///< after one was undone, another may still be executed
  bool withdrawn{false};                      ///< a withdrawal may be on its way, so the token is spent
};

/// The whole request was sent and no reply came, so the lease may have been granted.
struct Doubtful {
  Doubt doubt;  ///< set Doubt::refused_after
  Error error;  ///< what happened
};

/// Exactly one of four outcomes. An Error proves that the server executed nothing.
using Acquisition = std::variant<Granted, Busy, Doubtful, Error>;

/// The result of a renewal.
struct Renewal {
  RenewOutcome outcome{RenewOutcome::unavailable};  ///< what is proved
  std::optional<LossCause> cause{};                 ///< of lost: gone or taken
  std::optional<FencingToken> fence{};              ///< adopt only
  Deadline counted_from{};                          ///< of renewed: read before the request left
  Error error{};                                    ///< of unknown and unavailable
  bool partial{false};                              ///< of renewed: see Granted::partial
};

/// The result of a release.
struct Released {
  ReleaseOutcome outcome{ReleaseOutcome::unavailable};  ///< what is proved
  std::optional<LossCause> cause{};                     ///< of not_held: gone or taken
  Error error{};                                        ///< of unknown and unavailable
  bool unheard{false};                                  ///< released, and the next in the queue could not be notified
  std::uint64_t connection{0};                          ///< of unknown, in the built-in stores: see Doubt::connection
};

/// Where leases are kept. Derive from it to keep them elsewhere, or to wrap another store.
///
/// An implementation is thread-safe, keeps each call within its Limits (the deadline is LeaseClock time), and works
/// after fork(): in the child it starts with new connections. A call must not destroy the Client that makes it.
///
/// Its waiters poll, in no order. Calls run on the caller's thread, but guards' renewals and background withdrawals run
/// one by one on a thread of the Client: a slow one delays those behind it, but no loss is signalled late.
/// Asynchronous acquires and releases run one by one on another.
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
  /// For Client::break_lease with a fence: ends only the grant that has it. The default fails with Errc::unsupported.
  virtual Result<bool> break_holder(std::string_view key, FencingToken, const Limits&);
  /// For redlease::fenced_set: compares the fence and writes in one atomic step.
  virtual Result<Fenced> fenced_set(std::string_view key, std::string_view value, FencingToken, const Limits&) = 0;
  /// For Client::ping: whether the store replies.
  virtual Result<Unit> ping(const Limits&) = 0;
  /// For messages: where the leases are kept. Never contains a password.
  virtual std::string_view server() const noexcept = 0;

 private:
  friend struct detail::Engine;
  virtual detail::Engine* engine() { return nullptr; }
};

}  // namespace redlease::inline v0
