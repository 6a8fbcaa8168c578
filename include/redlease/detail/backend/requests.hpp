#pragma once
// These are the requests that a Backend takes, and the results that it returns. They are plain data, which the layers
// `lease` and `background` fill in on any thread. A string_view in a request must stay valid until the call ends, and
// each key includes the Client's prefix.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "redlease/detail/backend/in_doubt_requests.hpp"
#include "redlease/detail/base/backoff.hpp"
#include "redlease/detail/base/function_ref.hpp"
#include "redlease/error.hpp"
#include "redlease/lease_info.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

struct ReadWithAcquire;

struct AcquireRequest {
  std::string_view key, token;
  Millis ttl{};                         // LeaseOptions::ttl, or min_hold if that is longer
  std::optional<FencingToken> floor{};  // if set, the granted fence must be higher than this
  std::string_view holder{};            // who asks for the lease, as "host:pid" without spaces
  std::string_view label{};
  Millis op_timeout{1'000};  // the timeout of a waiter's auxiliary requests, such as a test of its subscription
  bool fenced{true};         // false if the caller needs no fencing token, so that the grant may lack one
  // A read that RedisBackend may run together with the grant of an exclusive lease.
  ReadWithAcquire* read{nullptr};
};

struct Granted {
  FencingToken fence{};     // can be 0 if the request asked for no fencing token
  Deadline counted_from{};  // the holder counts its ttl from this time, which was read before the request left
  // Whether some servers of a quorum lack the lease's key. The next renewal may create the key at those servers.
  bool partial{false};
  std::uint32_t slot{0};    // the index of the permit, if this is a single permit of a semaphore
  bool handed_over{false};  // another client's request has made this grant, with that client's fence_retention
};

// The whole request was sent and no reply came, so the lease may have been granted.
struct InDoubt {
  Error error;
};

// The four outcomes of a request for a lease. An Error proves that the server has executed nothing.
using Acquisition = std::variant<Granted, Busy, InDoubt, Error>;

struct Renewal {
  RenewOutcome outcome{RenewOutcome::unavailable};
  std::optional<LossCause> cause{};     // if the lease is lost, whether its key is gone or taken
  std::optional<FencingToken> fence{};  // the lease's fence, if RenewRequest::adopt asked for it
  Deadline counted_from{};              // if the lease was renewed, the time from which its new ttl counts
  Error error{};                        // the reason, if the outcome is `unknown` or `unavailable`
  bool partial{false};                  // the lease was renewed, but some servers of a quorum lack it
  bool kept_meta{false};                // the lease was renewed, and the helper key `meta` was extended with it

  // Whether an early renewal or a fallback has failed because this backend has no connection to its server.
  bool lacks_connection{false};

  // These members concern only early renewals.
  bool is_connecting{false};   // that connection is being opened
  bool is_unconfirmed{false};  // the primary has renewed the lease, but `acks` also requires replicas to have it
  // Whether a regular renewal would have used the same connection, and would have kept it.
  bool used_regular_connection{true};
};

// What a holder knows about the helper key `meta`, which stores the fence and must outlast the lease.
struct MetaCoverage {
  // Returns how far a new expiry of the lease lies beyond the one that `meta` was given time for.
  LeaseClock::duration exceeded_by(Deadline new_expiry) const noexcept {
    if (expiry == Deadline::min()) return LeaseClock::duration::max();
    return time_left(new_expiry, expiry);
  }

  // The expiry that the lease had when this Client last wrote or extended `meta`. It is Deadline::min() if only another
  // Client has done so, whose fence_retention may be shorter, and Deadline::max() if the lease needs no `meta`.
  Deadline expiry{Deadline::max()};
};

struct RenewRequest {
  std::string_view key, token;
  Millis ttl{};
  // If true, the renewal also returns the lease's fence, or a new one if the server has forgotten it. It also detects a
  // released lease whose key remains until its min_hold is over, and leaves that key alone. A plain renewal would
  // extend the key.
  bool adopt{false};
  // Once the request has been sent, it waits for its reply until this time, even if the call's deadline is earlier.
  Deadline late_until{Deadline::min()};
  // If this callback is set, a quorum calls it as soon as a majority has renewed the lease, and then waits for the
  // slower servers. The callback runs a second time, with `partial` set, if one of the slower servers lacks the lease
  // and the first call did not have `partial` set.
  FunctionRef<void(const Renewal&)> on_majority{};
  // The result of MetaCoverage::exceeded_by() for this renewal. RedisBackend decides from it whether to extend the
  // helper key `meta` too.
  LeaseClock::duration beyond_meta{};
  // If true, the lease does not depend on this renewal, so it must not add to the servers' trouble in an outage. It
  // uses only connections that are open, replaces none, and waits neither for replicas nor for a late reply.
  bool is_early{false};
  // Whether this regular renewal is sent on the connection of the program's calls, because the last renewal has failed.
  // Over TLS, a fallback does not open that connection, since a handshake for the renewals may already be queued at the
  // same server. Its result then has Renewal::lacks_connection set.
  bool is_fallback{false};
  // Until when this regular renewal's lease can afford to wait for a server that is loading. That server may be a
  // former primary, so the connection is replaced afterwards: see ConnectionState::kept_until.
  std::optional<Deadline> may_wait_until{};
  // These two are for may_connect_early(): whether the holder has set LeaseOptions::renew_interval, and what
  // ConnectTurns says.
  bool has_interval{false};
  bool is_turn_to_connect{false};
};

enum class ReleaseKind : std::uint8_t {
  release,
  hand_over,  // a release for which others probably wait, so it does a little more work to notify them sooner
  withdraw,   // removes a lease or a queue entry that its caller no longer wants
};

struct ReleaseRequest {
  // Whether this is a withdrawal that no call waits for. It is the last attempt if the process ends before the reply.
  bool is_in_background() const noexcept { return kind == ReleaseKind::withdraw && late_until != Deadline::min(); }

  std::string_view key, token;
  ReleaseKind kind{};
  // The key is freed no sooner than this long after the grant. Until then it remains, with its owner token revoked. A
  // value of 0 frees the key at once, unless an earlier release has already left it to wait for its min_hold.
  std::optional<Millis> min_hold{};
  // The entry to remove from the server's queue, if the token has one.
  std::string_view queue_entry{};
  // The token's unanswered requests, if any. The release is sent on their connection, so that the server executes it
  // after them. The backend updates this object with what the reply proves.
  InDoubtRequests* in_doubt_requests{nullptr};
  // Once the request has been sent, it waits for its reply until this time, or until its connection is replaced. This
  // avoids sending the same request again and again to a server that has stalled.
  Deadline late_until{Deadline::min()};
  // The fence and the age of an exclusive lease, if the holder has acquired it itself. Passing them saves the server
  // from looking them up. A hand-over of any kind has the age too, which counts from the claim if there was one.
  std::optional<FencingToken> fence{};
  Millis held_for{};
};

struct Released {
  ReleaseOutcome outcome{ReleaseOutcome::unavailable};
  std::optional<LossCause> cause{};  // if the outcome is `not_held`, whether the key is gone or taken
  Error error{};                     // the reason, if the outcome is `unknown` or `unavailable`
  bool notify_failed{false};         // the lease is released, but the next waiter could not be told
  std::uint64_t connection{0};       // if the request is in doubt, its connection, which a withdrawal should use
};

// How much an inspection finds out about a name.
enum class InspectScope : std::uint8_t {
  all,
  // The inspection need not read the entries of the queue, so a server's work is the same for any number of waiters.
  // LeaseInfo::waiting may then be empty, and LeaseInfo::waiters may include waiters that have died.
  holders,
  // Like `holders`, but the server's work has a bound for any number of shares too. If a name has more than a few
  // hundred, only LeaseInfo::held is set. That counts shares which have expired, until the next sweep or the key's end.
  summary,
};

// Whether a release or withdrawal with this outcome leaves nothing on the server.
constexpr bool nothing_left(ReleaseOutcome outcome) noexcept {
  return outcome == ReleaseOutcome::released || outcome == ReleaseOutcome::not_held;
}

// Returns the error in the outcome, or null if the lease was granted or is busy.
inline Error* error_in(Acquisition& outcome) noexcept {
  auto* const in_doubt = std::get_if<InDoubt>(&outcome);
  return in_doubt != nullptr ? &in_doubt->error : std::get_if<Error>(&outcome);
}

}  // namespace redlease::inline v0::detail
