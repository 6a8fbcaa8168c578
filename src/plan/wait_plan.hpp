#pragma once
#include <cstddef>
#include <cstdint>
#include <optional>

#include "redlease/clock.hpp"
#include "redlease/queue_place.hpp"

namespace redlease::inline v0::detail {

/// Decides what one waiter does and when. No I/O, no threads, no clock; the randomness comes from the seed.
/// docs/design.md explains the rules.
///
/// Usage: next(now) returns the next step. Report its result with a saw_ function. The waiter first asks once, in case
/// the lease is free. If another holder has it, the waiter opens an inbox and asks for a place in the queue. Then it
/// listens. It still asks now and then, as a sign of life and in case a wake-up was lost. If the store has no queue,
/// the waiter polls.
///
/// The last request is sent 20 ms and two round trips before the end, so that its reply arrives in time and its outcome
/// is known. One round trip is for the request, one for delays such as a busy connection.
class WaitPlan {
 public:
  static constexpr Millis first_interval{10};     ///< grows by a factor of 1.6; 25 % of jitter either way
  static constexpr Millis longest_interval{250};  ///< jitter included

  struct Terms {
    Deadline start{};
    Deadline give_up{};  ///< may be Deadline::max()
    Millis ttl{};
    LeaseClock::duration margin{};  ///< how much earlier than the ttl the holder's deadline is
    double drift{0.01};             ///< how much the clock rates of client and server may differ
    bool queue{true};               ///< whether the store has a queue
    bool inbox{false};              ///< whether there is an inbox already
    std::uint64_t seed{};           ///< different seeds keep waiters from asking at the same time
  };

  enum class Step : std::uint8_t { ask, subscribe, listen, give_up };
  struct Next {
    Step step{};
    Ask how{};         ///< for ask
    Deadline until{};  ///< for listen and subscribe: when the next step is due
  };

  explicit WaitPlan(const Terms&) noexcept;

  Next next(Deadline now) const noexcept;

  /// How long a round trip to the store takes; zero if not known yet.
  void saw_round_trip(LeaseClock::duration) noexcept;

  /// Replies to a request. Busy: another holder has the lease, and this waiter has no place in a queue. `remaining` is
  /// what is left of the holder's ttl, if it has one; 0 or less means: ask again soon.
  void saw_busy(Deadline now, std::optional<Millis> remaining) noexcept;
  void saw_queued(Deadline now, const QueuePlace&) noexcept;
  /// The server could not be reached, or the outcome of the request is unknown.
  void saw_trouble(Deadline now) noexcept;

  /// The state of the inbox: it is open; it was lost or could not be opened; it is not to be used. If none can be
  /// opened for a heartbeat, the plan does without and tries again only every six heartbeats, or at the first reply
  /// after an outage.
  void saw_inbox(Deadline now) noexcept;
  void saw_no_inbox(Deadline now) noexcept;
  void saw_inbox_refused(Deadline now) noexcept;

  /// A message says that the lease may be kept for this waiter: ask at this time.
  void saw_hint(Deadline at) noexcept;
  /// A grant for this waiter was heard; the server made it at `server_time` (microseconds). Returns the time from which
  /// the lease counts. Returns nothing if the grant cannot be trusted or too little of its time is left; the next step
  /// is then to ask.
  ///
  /// Say the latest "queued" reply gave the server time S, and its request was sent at L. Then the grant was made no
  /// earlier than L + (server_time - S), less the drift. A grant from before S belongs to an earlier turn. A grant that
  /// arrives later than a reply may take is not trusted either: the server's clock may have been set forward.
  std::optional<Deadline> saw_grant(Deadline now, std::int64_t server_time) noexcept;

  /// The store drops this waiter's queue entry this long after its last request.
  Millis lifetime() const noexcept { return 3 * heartbeat_; }
  /// Whether the store may have a queue entry of this waiter, so that it has to leave the queue.
  bool in_queue() const noexcept { return in_queue_; }

 private:
  void on_reply(Deadline now) noexcept;
  Ask how() const noexcept;
  bool near_end(Deadline now) const noexcept;
  LeaseClock::duration jitter(LeaseClock::duration below) noexcept;
  LeaseClock::duration grown() noexcept;
  Deadline latest() const noexcept;

  enum class Inbox : std::uint8_t { none, up, refused };

  const Terms terms_;
  const Millis heartbeat_;
  std::uint64_t random_;
  LeaseClock::duration room_;  // time to leave for a reply
  Deadline ask_at_;
  Deadline subscribe_at_{Deadline::max()};
  std::optional<Deadline> no_inbox_since_{};  // when opening one first failed
  struct Told {
    Deadline sent;
    std::int64_t server_time;
  };
  std::optional<Told> told_{};  // from the latest "queued" reply
  LeaseClock::duration interval_{first_interval};
  Inbox inbox_;
  std::uint8_t unheard_{0};
  bool contended_{false}, in_queue_{false}, asked_{false}, had_inbox_{false}, over_{false};
  bool outage_{false};  // the latest request failed
};

}  // namespace redlease::inline v0::detail
