#pragma once
#include <cstdint>
#include <optional>

#include "redlease/clock.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

/// How to keep one lease.
struct RenewalConfig {
  Millis ttl{};                   ///< requested with every renewal
  LeaseClock::duration margin{};  ///< how much earlier than the ttl the holder's deadline is
  Millis op_timeout{};            ///< how long to wait for the reply to one renewal
  Millis stop_before{0};          ///< how long before the deadline to ask the work to stop
  Deadline cap{Deadline::max()};  ///< the latest possible deadline, from max_hold
  bool renew{true};               ///< false: only watch the deadline
};

/// Decides when to renew one lease, when to ask its work to stop, and when it is lost. No I/O, no threads, no clock;
/// the randomness comes from the seed.
///
/// Usage: next() returns the next step and its time. Do it, then call the function of the same name. Report each reply
/// with an on_ function. The rules:
///
/// - The next renewal is due a third of the ttl after the time from which the last one counted, give or take 10 %, so
///   that many clients do not renew at the same time. It is due sooner if margin and stop_before leave the work less
///   than 4/9 of the ttl.
/// - A renewal that failed or got no reply within op_timeout is retried with growing pauses, always before the
///   deadline. A failure never moves the deadline.
/// - A reply counts from a time before its request was sent. It counts only if it arrives before the deadline and
///   before any reply to a later request. It counts even if the renewal was given up.
/// - The lease is lost as soon as the server says that it is not ours, or when the deadline passes. A lost or ended
///   lease stays so.
/// - The deadline never moves past the cap. Once it has reached the cap, no renewal is sent.
class RenewalPlan {
 public:
  enum class Step : std::uint8_t {
    renew,        ///< send a renewal, then sent()
    give_up,      ///< the renewal in flight got no reply in time: gave_up()
    ask_to_stop,  ///< ask the work to stop, then asked(); the lease is still held and renewed
    lose,         ///< the deadline has passed: lost()
    nothing,      ///< the lease is lost or ended
  };
  struct Next {
    Step step{};
    Deadline at{};  ///< a time in the past means now
  };

  /// Plans for a lease that is held until `deadline`.
  RenewalPlan(const RenewalConfig&, Deadline deadline, std::uint64_t seed) noexcept;

  Next next() const noexcept;
  /// The next step if no renewal succeeds: ask_to_stop, lose or nothing.
  Next signal() const noexcept;
  Deadline deadline() const noexcept { return deadline_; }
  Deadline cap() const noexcept { return cap_; }
  Millis ttl() const noexcept { return Millis(ttl_); }
  Millis op_timeout() const noexcept { return Millis(op_timeout_); }
  LeaseClock::duration margin() const noexcept { return Millis(ttl_) - term_; }
  /// Set once the lease is lost.
  std::optional<LossCause> loss() const noexcept { return loss_; }
  /// How much earlier than due a renewal may be sent, to share a batch with others. A repair keeps its backoff.
  LeaseClock::duration early() const noexcept { return repairing_ ? Millis(0) : Millis(ttl_) / 60; }

  /// A renewal is sent now. Returns its number, which the on_ functions take.
  std::uint32_t sent(Deadline now) noexcept;
  void gave_up(Deadline now) noexcept { (void)on_failed(number_, now); }
  void asked() noexcept { asked_ = true; }
  void lost() noexcept;
  /// The lease was released, or need not be kept any more.
  void end() noexcept { ended_ = true; }

  /// Returns true if the deadline was moved.
  bool on_renewed(std::uint32_t number, Deadline counted_from, Deadline now) noexcept;
  /// The outcome is unknown, or the server was unavailable: try again. Returns false if this renewal was no longer in
  /// flight.
  bool on_failed(std::uint32_t number, Deadline now) noexcept;
  /// The server no longer has the lease, or another holder has it. Returns false if the reply came too late to count.
  bool on_not_ours(std::uint32_t number, LossCause, Deadline now) noexcept;
  /// Some servers of a quorum may lack the lease, so one failure could end it. Brings the next renewal forward to 10 ms
  /// after `from`. That backoff doubles with each renewal sent, until the usual time comes first.
  void repair(Deadline from) noexcept;

 private:
  bool in_flight() const noexcept { return limit_ != Deadline::max(); }
  void schedule(Deadline counted_from) noexcept;
  void renew_at(Deadline) noexcept;
  LeaseClock::duration jittered(LeaseClock::duration) noexcept;

  Deadline deadline_, cap_;
  Deadline due_{Deadline::max()};    // the next renewal; max: none
  Deadline limit_{Deadline::max()};  // when to give up the renewal in flight; max: none
  LeaseClock::duration term_;        // ttl minus margin
  std::int32_t ttl_, op_timeout_, stop_before_;
  std::uint32_t number_{0}, answered_{0};  // numbers of the latest renewal sent and the latest answered
  std::uint32_t random_;
  std::optional<LossCause> loss_{};
  std::uint8_t failures_{0};
  bool renew_ : 1, asked_ : 1 {false}, ended_ : 1 {false}, repairing_ : 1 {false};
};

}  // namespace redlease::inline v0::detail
