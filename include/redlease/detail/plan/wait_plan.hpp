#pragma once
#include <cstddef>
#include <cstdint>
#include <optional>

#include "redlease/clock.hpp"
#include "redlease/detail/plan/queue_position.hpp"

namespace redlease::inline v0::detail {

/// Decides what one waiter does and when. No I/O, no threads, no clock; the randomness comes from the seed.
/// docs/design.md explains the rules.
///
/// Usage: next(now) returns the next step. Report its result with an on_ function. The waiter first asks once, in case
/// the lease is free. If another holder has it, the waiter opens a subscription and asks for a place in the queue. Then
/// it listens. It still asks now and then, as a sign of life and in case a wake-up was lost. If the backend has no
/// queue, the waiter polls.
///
/// The last request is sent 20 ms and two round trips before the end, so that its reply arrives in time and its outcome
/// is known. One round trip is for the request, one for delays such as a busy connection.
class WaitPlan {
 public:
  static constexpr Millis first_interval{10};  ///< grows by a factor of 1.6; 25 % of jitter either way
  static constexpr Millis max_interval{250};   ///< jitter included

  struct Config {
    Deadline start{};
    Deadline give_up{};  ///< may be Deadline::max()
    Millis ttl{};
    LeaseClock::duration margin{};  ///< how much earlier than the ttl the holder's deadline is
    double drift{0.01};             ///< how much the clock rates of client and server may differ
    bool queue{true};               ///< whether the backend has a queue
    bool subscribed{false};         ///< whether there is a subscription already
    std::uint64_t seed{};           ///< different seeds keep waiters from asking at the same time
  };

  enum class Step : std::uint8_t { ask, subscribe, listen, give_up };
  struct Next {
    Step step{};
    QueueMode how{};   ///< for ask
    Deadline until{};  ///< for listen and subscribe: when the next step is due
  };

  explicit WaitPlan(const Config&) noexcept;

  Next next(Deadline now) const noexcept;

  /// How long a round trip to the backend takes; zero if not known yet.
  void on_round_trip(LeaseClock::duration) noexcept;

  /// Replies to a request. Busy: another holder has the lease, and this waiter has no place in a queue. `remaining` is
  /// what is left of the holder's ttl, if it has one; 0 or less means: ask again soon.
  void on_busy(Deadline now, std::optional<Millis> remaining) noexcept;
  void on_queued(Deadline now, const QueuePosition&) noexcept;
  struct Failure {
    bool maybe_executed{true};
    bool timed_out{false};  ///< the server hangs or is overloaded
  };
  /// The server could not be reached, or the outcome of the request is unknown. After a timeout, a waiter that has a
  /// position in the queue asks no sooner than it would have anyway. Others back off from max_interval to a heartbeat.
  void on_failure(Deadline now, Failure) noexcept;

  /// The state of the subscription: it is open; it was lost or could not be opened; it is not to be used. If none can
  /// be opened for a heartbeat, the plan does without and tries again only every six heartbeats, or at the first reply
  /// after an outage.
  void on_subscribed(Deadline now) noexcept;
  void on_unsubscribed(Deadline now) noexcept;
  void on_subscription_refused(Deadline now) noexcept;

  /// A message says that the lease may be kept for this waiter: ask at this time.
  void on_hint(Deadline at) noexcept;
  /// A grant for this waiter was received; the server made it at `server_time` (microseconds). Returns the time from
  /// which the lease counts. Returns nothing if the grant cannot be trusted or too little of its time is left; the next
  /// step is then to ask.
  ///
  /// Say the latest "queued" reply gave the server time S, and its request was sent at L. Then the grant was made no
  /// earlier than L + (server_time - S), less the drift. A grant from before S belongs to an earlier turn. A grant that
  /// arrives later than a reply may take is not trusted either: the server's clock may have been set forward.
  std::optional<Deadline> on_grant(Deadline now, std::int64_t server_time) noexcept;

  /// The backend drops this waiter's queue entry this long after its last request.
  Millis lifetime() const noexcept { return 3 * heartbeat_; }
  /// Whether the backend may have a queue entry of this waiter, so that it has to leave the queue.
  bool in_queue() const noexcept { return in_queue_; }

 private:
  void on_reply(Deadline now) noexcept;
  QueueMode how() const noexcept;
  bool near_end(Deadline now) const noexcept;
  LeaseClock::duration jitter(LeaseClock::duration below) noexcept;
  LeaseClock::duration next_backoff() noexcept;
  LeaseClock::duration after_timeout(Deadline now) noexcept;
  Deadline latest() const noexcept;

  enum class SubscriptionState : std::uint8_t { none, up, refused };

  const Config config_;
  const Millis heartbeat_;
  std::uint64_t random_;
  LeaseClock::duration room_;  // time to leave for a reply
  Deadline ask_at_;
  Deadline subscribe_at_{Deadline::max()};
  std::optional<Deadline> unsubscribed_since_{};  // when opening one first failed
  struct TimeReference {
    Deadline sent;
    std::int64_t server_time;
  };
  std::optional<TimeReference> reference_{};  // from the latest "queued" reply
  LeaseClock::duration interval_{first_interval};
  LeaseClock::duration timeout_backoff_{max_interval};
  Deadline holder_expires_{Deadline::min()};  // by the latest reply, if this waiter expects to be notified
  SubscriptionState subscription_;
  std::uint8_t no_subscriber_count_{0};
  bool contended_{false}, in_queue_{false}, asked_{false}, had_subscription_{false}, over_{false};
  bool outage_{false};  // the latest request failed
};

}  // namespace redlease::inline v0::detail
