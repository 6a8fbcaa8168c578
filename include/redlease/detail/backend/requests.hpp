#pragma once
// What a Backend is asked, and what it answers. Views live as long as the call, and keys include the Client's prefix.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "redlease/detail/base/backoff.hpp"
#include "redlease/detail/base/function_ref.hpp"
#include "redlease/error.hpp"
#include "redlease/lease_info.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

struct AcquireRequest {
  std::string_view key, token;
  Millis ttl{};                         // LeaseOptions::ttl, or min_hold if that is longer
  std::optional<FencingToken> floor{};  // the granted fence is higher
  std::string_view holder{};            // "host:pid", without spaces
  std::string_view label{};
  Millis op_timeout{1'000};  // for the requests that serve the wait, such as a subscription
  bool fenced{true};         // false: the grant needs no fence, and may have none
};

struct Granted {
  FencingToken fence{};     // 0: see AcquireRequest::fenced
  Deadline counted_from{};  // read before the first byte of the request left; the holder's ttl begins here
  bool partial{false};      // some servers of a quorum lack the lease, which an early renewal repairs
  std::uint32_t slot{0};    // of a semaphore's single permit
};

// The requests of one token that have got no reply, and that a withdrawal must undo.
struct InDoubtRequests {
  // From this time on the server refuses those that it has not executed yet. Until then a withdrawal may overtake them,
  // so it is repeated afterwards. Deadline::min(): none can still be executed. Deadline::max(): the time is unknown.
  Deadline refused_after{Deadline::min()};
  std::uint64_t connection{0};                // of the latest requests; 0: none
  Deadline unordered_until{Deadline::min()};  // the refused_after of those on other connections
  std::string queue_entry{};                  // a waiter's, which a withdrawal removes too
  bool withdrawn{false};                      // a withdrawal may be on its way, so the token is spent
};

// The whole request was sent and no reply came, so the lease may have been granted.
struct InDoubt {
  Error error;
};

// The four outcomes of a request for a lease. An Error proves that the server has executed nothing.
using Acquisition = std::variant<Granted, Busy, InDoubt, Error>;

struct Renewal {
  RenewOutcome outcome{RenewOutcome::unavailable};
  std::optional<LossCause> cause{};     // if lost: gone or taken
  std::optional<FencingToken> fence{};  // see RenewRequest::adopt
  Deadline counted_from{};              // if renewed: see Granted
  Error error{};                        // if unknown or unavailable
  bool partial{false};                  // if renewed: see Granted
};

struct RenewRequest {
  std::string_view key, token;
  Millis ttl{};
  // Also returns the fence of the grant, or a new one if the server has forgotten it. Unlike a plain renewal, this does
  // not extend a lease that was released before its min_hold.
  bool adopt{false};
  // A request that was sent within the limits waits for its reply until then.
  Deadline late_until{Deadline::min()};
  // If set, a quorum passes its result here first, and goes on until the slower servers have replied.
  FunctionRef<void(const Renewal&)> on_majority{};
  // The time since the grant, now and at the latest confirmed renewal. A server's backend decides from these when to
  // extend the helper key meta. They stay 0 for a lease without a fence, which has no meta.
  LeaseClock::duration held_for{};
  LeaseClock::duration confirmed_after{};

  // Sets those two. `deadline` is the lease's current one, and so shows when the latest confirmed renewal was sent.
  void set_age(FencingToken fence, Deadline acquired, Deadline deadline, Deadline now) noexcept {
    if (fence == FencingToken{}) return;
    held_for = time_left(now, acquired);
    confirmed_after = time_left(deadline - ttl, acquired);
  }
};

enum class ReleaseKind : std::uint8_t {
  release,
  hand_over,  // others probably wait for the lease, so a little more work to tell them sooner pays off
  withdraw,   // takes back a lease or a queue entry that nobody wants any more
};

struct ReleaseRequest {
  std::string_view key, token;
  ReleaseKind kind{};
  // The key is freed no sooner than this after the grant. Until then it keeps its token, which is of no further use.
  // With 0 the key is freed at once, unless the lease was released like this before.
  std::optional<Millis> min_hold{};
  std::string_view queue_entry{};
  InDoubtRequests* in_doubt_requests{nullptr};  // the requests to go behind; the reply updates it
  // A request that was sent waits for its reply until then, unless its connection is replaced. So a server that has
  // stalled is not sent the request again.
  Deadline late_until{Deadline::min()};
  // What the holder knows of an exclusive lease that it has acquired itself. The server then need not look it up.
  std::optional<FencingToken> fence{};  // of Granted
  Millis held_for{};
};

struct Released {
  ReleaseOutcome outcome{ReleaseOutcome::unavailable};
  std::optional<LossCause> cause{};  // if not_held: gone or taken
  Error error{};                     // if unknown or unavailable
  bool notify_failed{false};         // the lease is released, but the next waiter could not be told
  std::uint64_t connection{0};       // if unknown: the one that a withdrawal should follow
};

// Whether a release or withdrawal with this outcome leaves nothing on the server.
constexpr bool nothing_left(ReleaseOutcome outcome) noexcept {
  return outcome == ReleaseOutcome::released || outcome == ReleaseOutcome::not_held;
}

// Why the lease is neither granted nor busy. Null if it is one of these.
inline Error* error_in(Acquisition& outcome) noexcept {
  auto* const in_doubt = std::get_if<InDoubt>(&outcome);
  return in_doubt != nullptr ? &in_doubt->error : std::get_if<Error>(&outcome);
}

}  // namespace redlease::inline v0::detail
