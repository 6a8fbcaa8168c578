#pragma once
#include <cstdint>
#include <memory>
#include <optional>

#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/io/signal.hpp"
#include "redlease/detail/io/sleepers.hpp"
#include "redlease/detail/plan/queue_position.hpp"
#include "redlease/detail/resp/round_trip.hpp"

namespace redlease::inline v0::detail {

// What wakes a waiter.
struct Notification {
  enum class Kind : std::uint8_t {
    grant,              // the backend has granted the lease to this waiter
    hint,               // it may be free, or reserved: send a request
    subscription_lost,  // no further notification will come
  };
  Kind kind{};
  FencingToken fence{};          // of a grant
  std::int64_t server_time{0};   // of a grant, in microseconds
  LeaseClock::duration delay{};  // of a hint: before the request
  std::uint32_t slot{0};         // of a grant
};

// What a backend keeps for a waiter in order to wake it.
class Mailbox {
 public:
  virtual ~Mailbox() = default;
  virtual std::optional<Notification> take() = 0;
  // The waiter has found its grant by polling. The connection that should have told it may be dead without a sign.
  virtual void on_unannounced_grant() {}
};

// One acquire, from its first request until it holds the lease or gives up.
struct Waiter {
  // The last two belong to the caller, who withdraws what is in doubt even after an exception.
  Waiter(Loop& loop, const AcquireRequest& wanted, OwnerToken& owner, InDoubtRequests& unanswered)
      : request(wanted), token(owner), in_doubt_requests(unanswered), wakeup(loop) {
    request.token = token.str();
  }

  AcquireRequest request;
  OwnerToken& token;  // without a queue, each request has a new one
  InDoubtRequests& in_doubt_requests;
  Signal wakeup;                             // the mailbox may have something
  std::optional<Sleepers::Sleeper> sleeper;  // only with a test's clock

  RoundTrip round_trip;
  std::int64_t arrival{0};    // in the queue, by the server's clock
  std::uint64_t followed{0};  // InDoubtRequests::connection at the latest request
  bool has_requested{false};  // a server may have executed a request of this waiter
  bool in_doubt{false};       // a request may have been executed since the latest reply
  bool in_queue{false};
  bool has_turn{false};       // a message has said so, and the next request fetches the grant
  bool queue_refused{false};  // this user may not use the queue, or its key has another type
  bool among_shares{false};   // it wants a share, or it has found others that hold or want one
  std::unique_ptr<Mailbox> mailbox;
};

struct WaitReply {
  Acquisition outcome;
  std::optional<QueuePosition> position{};  // if it is busy and the waiter is in the queue
};

enum class Subscribed : std::uint8_t {
  yes,
  no,       // it did not work this time
  refused,  // the server does not allow it
};

}  // namespace redlease::inline v0::detail
