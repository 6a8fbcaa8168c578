#pragma once
// A Waiter is the state that one acquire shares with its Backend, and its Mailbox is how the backend tells it that its
// turn has come. `Wait` in the layer `lease` creates the Waiter. All of this is used under the lock of the call loop.
#include <cstdint>
#include <memory>
#include <optional>

#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/io/signal.hpp"
#include "redlease/detail/io/sleepers.hpp"
#include "redlease/detail/plan/queue_position.hpp"
#include "redlease/detail/resp/round_trip.hpp"

namespace redlease::inline v0::detail {

// A message from the backend that wakes a waiter.
struct Notification {
  enum class Kind : std::uint8_t {
    grant,              // the backend has granted the lease to this waiter
    hint,               // the waiter should send a request, because the lease may be available to it
    reservation,        // the backend keeps the lease for this waiter for a moment, and a request claims it
    subscription_lost,  // no further notification will come
  };
  Kind kind{};
  FencingToken fence{};          // for a grant, its fencing token
  std::int64_t server_time{0};   // for a grant, when it was made, in microseconds on the server's clock
  LeaseClock::duration delay{};  // for a hint, how long the waiter should pause before its request
  std::uint32_t slot{0};         // for a grant of a semaphore's single permit, the index of that permit
};

// Receives the notifications for one waiter. Each backend has its own implementation.
class Mailbox {
 public:
  virtual ~Mailbox() = default;
  virtual std::optional<Notification> take() = 0;
  // Is called when the waiter has found its grant by polling. The connection that should have notified the waiter may
  // have died unnoticed.
  virtual void on_unannounced_grant() {}
};

// One acquire, from its first request until it holds the lease or gives up.
struct Waiter {
  // `owner` and `unanswered` belong to the caller, which needs them to withdraw the token even if an exception destroys
  // the Waiter.
  Waiter(Loop& loop, const AcquireRequest& wanted, OwnerToken& owner, InDoubtRequests& unanswered)
      : request(wanted), token(owner), in_doubt_requests(unanswered), wakeup(loop) {
    request.token = token.str();
  }

  AcquireRequest request;
  OwnerToken& token;  // a backend without a queue replaces the token for each request
  InDoubtRequests& in_doubt_requests;
  Signal wakeup;  // is set when the mailbox may have a notification
  // Set only in tests with a ManualClock. ManualClock::advance() uses it to block until this waiter has reacted to the
  // new time.
  std::optional<Sleepers::Sleeper> sleeper;

  // The time on the loop's clock at which the caller stops asking for a busy lease. It is set before each request. Near
  // that time, a quorum waits longer for distant servers.
  Deadline wait_ends{};
  RoundTrip round_trip;
  std::int64_t arrival{0};  // when the waiter joined the queue, in microseconds on the server's clock
  // After a request in doubt, the waiter sends its next request on the same connection, but only once, since that
  // connection may be dead. This member keeps the value that InDoubtRequests::connection() had at the latest request.
  // If the two are still equal, the waiter has already had its one try on that connection.
  std::uint64_t followed{0};
  // If the latest request has found the lease busy, its holder has had it for at least this long. A guard of several
  // names tells from this whether the holder may be a rival that is about to release it. So a holder that cannot be
  // such a rival, like a reader or another library, counts as very old.
  LeaseClock::duration holder_age{};
  // The holder's fence in the latest reply that had one, or 0. A server that no longer has it has lost a grant whose
  // holder may still be working, and then keeps the name busy for a while: see src/lua/lib/lock_delay.lua.
  FencingToken seen_fence{};
  // Whether the wait has ended while the latest request was waiting for a distant server. The near servers may have
  // become free since they reported the lease as busy, so the waiter must ask once more.
  bool is_busy_outdated{false};
  bool has_requested{false};  // a server may have executed a request of this waiter
  // Whether a request has got no reply, and no later reply has shown whether the server executed it.
  bool in_doubt{false};
  bool in_queue{false};
  // Whether the server has notified the waiter that its turn has come. Its next request then fetches the grant.
  bool has_turn{false};
  bool queue_refused{false};  // the server does not let this user join the queue, or the queue's key has a wrong type
  bool among_shares{false};   // this waiter, another waiter or a holder uses the name as a semaphore or as a reader
  std::unique_ptr<Mailbox> mailbox;
};

struct WaitReply {
  Acquisition outcome;  // describes only this request; Waiter::in_doubt says whether an earlier one is in doubt
  std::optional<QueuePosition> position{};  // is set if the lease is busy and the waiter is in the queue
};

enum class Subscribed : std::uint8_t {
  yes,
  no,       // the attempt to subscribe has failed, but a later one may succeed
  refused,  // the server does not allow subscriptions, so the waiter has to poll
};

}  // namespace redlease::inline v0::detail
