#pragma once
// The timing rules for keeping one lease. Each guarded lease has a RenewalPlan, whose steps the Renewer carries out on
// the thread redlease-renew. The plan is not thread-safe. It does no I/O, reads no clock and takes its randomness from
// a seed, so its rules can be tested without a server and without waiting.
#include <cstdint>
#include <limits>
#include <optional>

#include "redlease/clock.hpp"
#include "redlease/detail/base/assertion.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// The options of a lease that affect its renewals.
struct RenewalConfig {
  Millis ttl{};                   // the ttl that each renewal requests
  LeaseClock::duration margin{};  // the allowance for clock drift: the deadline is this long before the ttl ends
  Millis op_timeout{};            // how long to wait for the reply to one renewal
  Millis stop_before{0};          // how long before the deadline to ask the work to stop
  Deadline cap{Deadline::max()};  // the latest possible deadline, from max_hold
  bool renew{true};               // If false, the lease is never renewed, and is lost at its first deadline.
  // LeaseOptions::renew_interval, which is at most a third of the ttl.
  std::optional<Millis> interval{};
};

// Decides when to renew one lease, when to ask the holder's work to stop, and when the lease is lost.
//
// next() returns the next step and its time. The caller carries out the step, reports that as described at Step, and
// passes each reply to one of the on_ functions. The rules are:
//
// - A renewal is due a third of the ttl after the last successful one was sent, which leaves time for retries. The
//   interval varies by 10 % either way, so that many clients do not renew at the same time. It is shorter if margin and
//   stop_before leave the work less than 4/9 of the ttl.
// - A renewal that fails, or gets no reply within op_timeout, is retried with a backoff. The pauses shrink before the
//   work is asked to stop, and again before the deadline. A failure never moves the deadline, since the server may not
//   have extended the key.
// - The new deadline counts from a time before the request was sent. If it counted from the reply, the holder would
//   believe in more time than the key has.
// - A reply is ignored if it arrives after the deadline, because the holder may already have seen the lease as lost. It
//   is also ignored after a reply to a later request, which is newer information. Otherwise it counts, even if its
//   request has timed out.
// - The lease is lost as soon as the server says that the key is gone or has another holder, or when the deadline
//   passes. Nothing revives a lease that was lost or released.
// - The deadline never moves back, since no renewal shortens the key's time.
// - The deadline never moves past the cap that max_hold sets. Once a renewal has reached the cap, no other is sent.
//
// Those are the regular renewals, on which the lease depends. Between them come early renewals, so that the holder soon
// learns if the server has lost the key. They are no Step: early_renewal_at() says when the next one is due.
//
// - An early renewal is due half a second after the last renewal was sent, or after the configured interval. There is
//   none if the regular renewals are that frequent. Early renewals go on at the cap, where the regular ones end.
// - An early renewal that fails changes nothing but the time of the next early one.
// - An early renewal that succeeds extends the deadline, but the regular ones keep their rhythm. If it postponed them,
//   those of all Clients would come together a third of the ttl after an outage has begun.
// - It takes the place of a regular renewal that is about due, but only if it has used the same connection. Any other
//   may lead to a former primary, which only a regular renewal would leave.
class RenewalPlan {
 public:
  enum class Step : std::uint8_t {
    renew,        // Send a renewal and call sent(), or else call withheld().
    give_up,      // The renewal in flight has timed out. Call gave_up().
    ask_to_stop,  // Ask the holder's work to stop, and call asked(). The lease is still held and renewed.
    lose,         // The lease's deadline has passed. Call end().
    nothing,      // The lease was lost or released, so no step is left.
  };
  struct Next {
    Step step{};
    Deadline at{};  // when the step is due, which may be in the past
  };

  // Plans for a lease that is held until `deadline`.
  RenewalPlan(const RenewalConfig&, Deadline deadline, std::uint64_t seed) noexcept;

  Next next() const noexcept;
  // Returns what the holder must be told next if no renewal succeeds. The step is `ask_to_stop`, `lose` or `nothing`.
  Next signal() const noexcept;
  // Returns when the next early renewal is due, or max() if none is planned.
  Deadline early_renewal_at() const noexcept { return ended_ || early_in_flight_ ? Deadline::max() : early_due_; }
  bool has_interval() const noexcept { return Millis(interval_) != no_interval; }
  Deadline deadline() const noexcept { return deadline_; }
  Deadline cap() const noexcept { return cap_; }
  bool renews() const noexcept { return renew_; }
  Millis ttl() const noexcept { return Millis(ttl_); }
  Millis op_timeout() const noexcept { return Millis(op_timeout_); }
  LeaseClock::duration margin() const noexcept { return Millis(ttl_) - term_; }
  // Returns how long before its time a renewal may be sent, so that it can share a pipeline with others. The result is
  // zero if repair() has already brought the renewal forward, since the short delay that repair() chose is needed.
  LeaseClock::duration lead() const noexcept;
  // Returns the ttl that a renewal should request now. At the cap, that is only the time that the lease has left.
  Millis ttl_to_request(Deadline now) const noexcept;
  // Returns how much time a renewal has to spare if its reply arrives now.
  LeaseClock::duration slack(Deadline now) const noexcept;

  // Records that a renewal is being sent. Returns its sequence number, which the caller passes to the on_ functions.
  std::uint64_t sent(Deadline now) noexcept;
  // Does the same for an early renewal, which may be sent while a regular one is in flight.
  std::uint64_t sent_early() noexcept;
  // Call this once for each early renewal, before its first result is passed to one of the on_ functions.
  void early_ended() noexcept { early_in_flight_ = false; }
  void gave_up(Deadline now) noexcept {
    REDLEASE_ASSERT(ended_ || in_flight());
    (void)on_failed(regular_number_, now);
  }
  // Records that a renewal was due and was not sent, because the work has reported no progress.
  void withheld(Deadline now) noexcept;
  void asked() noexcept {
    REDLEASE_ASSERT(ended_ || signal().step == Step::ask_to_stop);
    asked_ = true;
  }
  // Ends the plan, because the lease was lost or released.
  void end() noexcept { ended_ = true; }

  // Records a successful renewal, whose request was sent after `counted_from`. Returns true if the reply counts.
  bool on_renewed(std::uint64_t number, Deadline counted_from, Deadline now) noexcept;
  // Does the same for an early renewal.
  bool on_renewed_early(std::uint64_t number, Deadline counted_from, Deadline now, bool on_regular_connection) noexcept;
  // Records that a regular renewal has failed or that its outcome is unknown, and schedules a retry. Returns false, and
  // changes nothing, if that renewal was no longer in flight.
  bool on_failed(std::uint64_t number, Deadline now) noexcept;
  // Records that an early renewal has failed.
  void on_early_failure(Deadline sent_at, Deadline now) noexcept;
  // Plans the next early renewal as after one that was sent at the time `from`. Call this if an early renewal was
  // withheld, or has found the key but does not extend the lease, because no replica has confirmed it.
  void schedule_early(Deadline from) noexcept;
  // Records that the key is gone or belongs to another holder, so that the lease is lost. Returns false if the reply
  // came too late to count.
  bool on_not_ours(std::uint64_t number, Deadline now) noexcept;
  // Brings the next renewal forward because some servers of a quorum may lack the lease. A renewal restores it there;
  // until then, the failure of one server could end the lease. The renewal is due 10 ms after `from`. That delay
  // doubles with each renewal that has been sent. If the regular renewal is due earlier, this call changes nothing.
  void repair(Deadline from) noexcept;
  // Call this if the lease was not acquired with this plan's ttl, and so may have much more time left. Such a lease is
  // renewed at once, and then as often as any other. That adds no time, but shows whether the key is still ours.
  void take_over(Deadline now) noexcept;

 private:
  // This value of interval_ is longer than any ttl, so it limits nothing.
  static constexpr Millis no_interval{std::numeric_limits<std::int32_t>::max()};

  LeaseClock::duration regular_pause() const noexcept;
  LeaseClock::duration early_pause() const noexcept;
  bool in_flight() const noexcept { return give_up_at_ != Deadline::max(); }
  bool was_sent(std::uint64_t number) const noexcept { return number > 0 && number <= number_; }
  void extend(Deadline counted_from) noexcept;
  void schedule(Deadline counted_from) noexcept;
  void renew_at(Deadline) noexcept;
  LeaseClock::duration jittered(LeaseClock::duration) noexcept;

  Deadline deadline_;
  Deadline cap_;
  Deadline due_{Deadline::max()};         // when to send the next regular renewal, or max() if none is planned
  Deadline early_due_{Deadline::max()};   // the same for the next early renewal
  Deadline give_up_at_{Deadline::max()};  // when the regular renewal in flight times out, or max() if none is
  LeaseClock::duration term_;             // how long the holder can rely on a renewal: the ttl less the drift margin
  // With the shortest interval, sequence numbers of 32 bits would run out after 16 months.
  std::uint64_t number_{0};          // the sequence number of the latest renewal that was sent
  std::uint64_t regular_number_{0};  // that of the latest regular one
  std::uint64_t answered_{0};        // the sequence number of the latest renewal that succeeded
  // These four durations are in milliseconds. The types are small because a Client may hold very many leases.
  std::int32_t ttl_;
  std::int32_t op_timeout_;
  std::int32_t stop_before_;
  std::int32_t interval_;
  std::uint32_t random_;
  std::uint8_t failures_{0};  // how many renewals in a row have failed, counted until the backoff stops growing
  bool renew_ : 1;
  bool asked_ : 1 {false};            // The holder's work has been asked to stop.
  bool ended_ : 1 {false};            // The lease was lost, or end() was called.
  bool reaches_cap_ : 1 {false};      // The ttl of the latest renewal, or of the grant, lasts until the cap.
  bool early_in_flight_ : 1 {false};  // An early renewal has been sent, and has no result yet.
  bool repairing_ : 1 {false};        // repair() has brought the next renewal forward.
};

}  // namespace redlease::inline v0::detail
