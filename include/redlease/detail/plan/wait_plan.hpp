#pragma once
// The timing rules of waiting for a lease. Each acquire has a WaitPlan, whose steps Wait::run (lease/wait.ipp) carries
// out under the lock of its event loop. The plan does no I/O, reads no clock and takes its randomness from a seed, so
// its rules can be tested without a server and without waiting. "Waiting" in docs/internals/design.md gives an
// overview.
#include <cstddef>
#include <cstdint>
#include <optional>

#include "redlease/clock.hpp"
#include "redlease/detail/plan/queue_position.hpp"

namespace redlease::inline v0::detail {

// Decides what one waiter does and when. The caller carries out the step that next() returns, and reports the result to
// one of the on_ functions.
//
// The waiter first sends one acquire request, in case the lease is free. If the lease is busy, the waiter opens a
// subscription, joins the queue and listens for the hand-over. It still repeats its request every 1 to 5 s. This
// heartbeat tells the server that the waiter is alive, and finds a hand-over whose message was lost. If the backend has
// no queue, the waiter polls instead.
//
// The last request is sent when the wait ends, so that it finds a lease which was freed at any time during the wait.
class WaitPlan {
 public:
  // The backoff for polling and retries starts at first_interval, and grows by a factor of 1.6. Each pause varies by a
  // quarter either way, but never exceeds max_interval.
  static constexpr Millis first_interval{10};
  static constexpr Millis max_interval{250};

  struct Config {
    Deadline start{};
    Deadline give_up{};  // when the wait ends, or Deadline::max() to wait for ever
    Millis ttl{};
    LeaseClock::duration margin{};  // how much of the ttl a holder gives up to allow for clock drift
    double drift{0.01};             // the fraction by which the clock rates of client and server may differ
    bool queue{true};               // whether the backend has a queue
    bool subscribed{false};         // whether the waiter has a subscription from the start
    std::uint64_t seed{};           // seeds the jitter, which keeps waiters from sending their requests together
  };

  enum class Step : std::uint8_t {
    ask,        // Send an acquire request.
    subscribe,  // Open the subscription through which the server wakes this waiter.
    listen,     // Sleep until a message arrives.
    give_up,    // End the wait without the lease.
  };
  struct Next {
    Step step{};
    QueueMode how{};   // what the request of an `ask` step does if the lease is busy
    Deadline until{};  // when a `listen` or `subscribe` step must end
  };

  explicit WaitPlan(const Config&) noexcept;

  Next next(Deadline now) const noexcept;

  // Tells the plan how long a round trip to the server takes. Pass zero if that is not known yet.
  void on_round_trip(LeaseClock::duration) noexcept;

  // Records the reply that the lease is busy and that this waiter is not in a queue. `remaining` is what is left of the
  // holder's ttl, or empty if the key never expires. If it is zero or less, the waiter retries within about 12 ms.
  void on_busy(Deadline now, std::optional<Millis> remaining) noexcept;
  // Call this after on_busy() if the servers gave that reply well before the end of the wait. The lease may have been
  // freed since, so the waiter still sends its last request.
  void on_outdated_reply() noexcept { over_ = false; }
  // Records the reply that the lease is busy and that this waiter is in the queue.
  void on_queued(Deadline now, const QueuePosition&) noexcept;
  struct Failure {
    bool maybe_executed{true};  // The request may have put the waiter into the queue.
    bool timed_out{false};      // The request timed out, so the server hangs or is overloaded.
  };
  // Records that a request has failed or that its outcome is unknown, and schedules a retry. The backoff is longer
  // after a timeout, so that waiters do not add to an overload.
  void on_failure(Deadline now, Failure) noexcept;

  // Records that the waiter's subscription is open.
  void on_subscribed(Deadline now) noexcept;
  // Records that the subscription was lost or could not be opened. If the attempts fail for a whole heartbeat interval
  // (the 1 to 5 s between a queued waiter's requests), the waiter falls back to polling. It then tries to subscribe
  // only every six heartbeats, or when the server replies again after an outage.
  void on_unsubscribed(Deadline now) noexcept;
  // Records that the server does not allow the subscription. The waiter falls back to polling at once.
  void on_subscription_refused(Deadline now) noexcept;

  // Records a notification that the lease may be free, or that the server may be keeping it for this waiter. The next
  // request is then due at the time `at`.
  void on_hint(Deadline at) noexcept;
  // Records a notification that the server has reserved the lease for this waiter, which must claim it at once. A
  // waiter that is far away or throttled might come too late in each of its turns. So after two missed reservations it
  // polls for the rest of its wait, since the server reserves the lease for longer if a waiter polls.
  void on_reservation(Deadline now) noexcept;
  // Records a message which says that the lease was handed over to this waiter at `server_time`, in microseconds.
  // Returns the local time from which the lease's ttl counts. Returns nothing if that time cannot be trusted, or if too
  // little of the ttl is left. The next step is then a request, which fetches the grant.
  //
  // The ttl cannot count from the message's arrival: if the message was delayed, the holder would outlast its key. So
  // the plan converts `server_time` to local time, using the most recent reply that on_queued() has recorded. If that
  // reply had the server time S, and its request was sent at the local time L, the grant was made no earlier than
  // L + (server_time - S), less the drift.
  std::optional<Deadline> on_grant(Deadline now, std::int64_t server_time) noexcept;

  // Returns how long the backend should keep this waiter in the queue after each request. A waiter that is silent for
  // longer counts as dead.
  Millis lifetime() const noexcept { return 3 * heartbeat_; }
  // Whether the backend may have this waiter in its queue. If so, the waiter has to leave the queue when it gives up.
  bool in_queue() const noexcept { return in_queue_; }

 private:
  void on_reply(Deadline now) noexcept;
  QueueMode how() const noexcept;
  void on_subscriber_missing(Deadline now) noexcept;
  LeaseClock::duration jitter(LeaseClock::duration below) noexcept;
  LeaseClock::duration next_backoff() noexcept;
  LeaseClock::duration after_timeout(Deadline now) noexcept;
  // A pause or an outage explains one missed reservation. A waiter that misses two might never get its turn.
  [[nodiscard]] bool claims_too_slowly() const noexcept { return missed_reservations_ >= 2; }

  enum class SubscriptionState : std::uint8_t {
    none,     // The waiter has not subscribed yet, or has lost its subscription.
    up,       // The subscription is open.
    refused,  // Subscribing does not work, so the waiter polls.
  };
  // Relates the client's clock to the server's, so that on_grant() can tell when a hand-over happened.
  struct TimeReference {
    Deadline sent;             // the client's time before a request was sent
    std::int64_t server_time;  // the server's time in the reply to that request, in microseconds
  };

  const Config config_;
  const Millis heartbeat_;  // the longest pause between two requests of a queued waiter
  std::uint64_t random_;
  LeaseClock::duration reply_slack_;  // how long a reply is expected to take at most
  Deadline ask_at_;
  Deadline subscribe_at_{Deadline::max()};
  std::optional<Deadline> unsubscribed_since_{};  // since when the attempts to subscribe have been failing
  // The times of the most recent "queued" reply. They are discarded when a request fails or the subscription changes,
  // because the next notification of a hand-over may then come from another server, with another clock.
  std::optional<TimeReference> reference_{};
  LeaseClock::duration interval_{first_interval};
  LeaseClock::duration timeout_backoff_{max_interval};
  // When the holder's ttl ends, according to the most recent reply. It is set only while this waiter can expect to be
  // woken by a release, and is Deadline::min() otherwise.
  Deadline holder_expires_{Deadline::min()};
  SubscriptionState subscription_;
  std::uint8_t no_subscriber_count_{0};  // how many subscriptions in a row the server has failed to see
  bool contended_{false};                // The waiter has found the lease busy at least once.
  bool in_queue_{false};
  bool asked_{false};  // The waiter has sent its first request.
  bool had_subscription_{false};
  bool has_reservation_{false};          // The waiter was told of a reservation, and has had no reply since.
  std::uint8_t missed_reservations_{0};  // how many reservations were over when the waiter claimed them, up to 2
  bool over_{false};                     // The wait has ended, and the last request has its result.
  bool outage_{false};                   // The most recent request failed.
};

}  // namespace redlease::inline v0::detail
