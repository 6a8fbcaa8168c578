#pragma once
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/background/dispatcher.hpp"
#include "redlease/detail/background/notifier.hpp"
#include "redlease/detail/background/renewal_entry.hpp"
#include "redlease/detail/background/renewal_timers.hpp"
#include "redlease/detail/background/withdrawals.hpp"

namespace redlease::inline v0::detail {

// Renews the leases of one Client and signals their loss. It is a task on the renewal loop, and ends after a second
// without work. Thread-safe: the loop's lock guards it.
//
// Renewals that are due are sent together, those with the earliest deadline first. The program's functions and its
// Observer are called on the Notifier's threads. What the program handed in is destroyed there too.
class Renewer {
 public:
  // What runs on the call loop. The Renewer reaches it only through the dispatcher, since any thread of the program may
  // hold that loop's lock.
  struct CallLoop {
    Backend& backend;
    Dispatcher& dispatcher;
    Withdrawals& withdrawals;
  };

  struct Config {
    const Clock& clock;
    std::string prefix;  // see name_under()
    std::string holder;  // "host:pid"
    bool is_observed;    // whether anybody wants events
  };

  // All references must outlive it.
  Renewer(Backend&, CallLoop, Notifier&, Config);
  Renewer(const Renewer&) = delete;
  Renewer& operator=(const Renewer&) = delete;

  // Renews and watches this lease from now on. Throws std::system_error if no thread can be started.
  void keep(RenewalEntry&);

  // The observers have now heard of the grant of a lease that was kept with is_announced = false. If it was lost
  // meanwhile, this reports the loss. Code that counts the held leases relies on that order.
  void announce(RenewalEntry&) noexcept;

  // Ends renewing and watching: no renewal is sent, no loss is noticed and on_lost is not called after this. A loss
  // that was noticed before may still stop the work. Waits for the lease's on_lost if that is running, unless called
  // from inside it.
  void unregister(RenewalEntry&) noexcept;

  // The source that is stopped when the lease is lost or about to be lost. Only the first call takes the lock, since
  // work of low priority may poll the token.
  const std::stop_source& stop_source(RenewalEntry&) noexcept;

  // For a holder that has seen the deadline pass. Waits for a renewal whose reply is being handled at this moment.
  // After the return, a deadline that has passed never changes.
  void settle() noexcept { const std::scoped_lock lock(loop_); }

  // For a clock that a test moves: whether nothing is due or in flight, and the Notifier has all calls. If not, the
  // task is woken.
  bool is_caught_up() noexcept;

  // The error of the lease's latest renewal; null if that succeeded.
  std::shared_ptr<const std::string> last_failure(const RenewalEntry&) noexcept;

  // Ends the task, when no lease is kept any more. Returns until when the observer should still get their events.
  Deadline close() noexcept;

 private:
  // What a lease waits for: its next time (a timer in timers_), room to be sent (a timer in due_), or a reply (no
  // timer).
  enum class Where : std::uint8_t { timers, due, in_flight };
  // What a step reads for each timer. Slots lie close together; the leases themselves are far apart.
  struct Slot {
    RenewalEntry* entry{nullptr};
    Deadline alarm{Deadline::max()};  // time of the only valid timer; if in flight: of the next signal
    std::uint32_t generation : 31 {0};
    std::uint32_t next_free : 30 {RenewalEntry::no_slot};
    Where where : 2 {Where::timers};
  };

  struct InFlight;

  void start();
  void stand_by();
  static bool needs_loss_callback(const RenewalEntry& entry) noexcept {
    return entry.loss_callback && entry.slot != RenewalEntry::no_slot && !entry.loss.load();
  }
  Task<void> run();
  bool is_idle() noexcept;
  // Adds the members that describe the lease to the event, and queues it.
  void report(const RenewalEntry&, Event) noexcept;
  void take_slot(RenewalEntry&);
  void free_slot(RenewalEntry&);

  // Requests and their results: renewer_requests.ipp.
  bool has_room() noexcept;
  Deadline window_ends() const noexcept;
  void send(RenewalEntry&, Deadline now);
  Task<void> renew(RenewalEntry&, Deadline now);
  void on_renewal(InFlight&, const Renewal&) noexcept;
  void on_failure(RenewalEntry&, const Error&, Deadline sent_at, Deadline now) noexcept;
  void remember_failure(RenewalEntry&, const Error&, Deadline now);
  Renewal unanswered() const;
  void expire_in_flight(Deadline now) noexcept;
  Task<Renewal> renew_on_call_loop(const RenewRequest&, const Cancellation&);
  Task<void> withdraw_lost(const RenewalEntry&);

  // Timers and signals: renewer_step.ipp.
  Deadline step() noexcept;
  void fire(Deadline now);
  void signal(RenewalEntry&);
  void ask_to_stop(RenewalEntry&);
  void lose(RenewalEntry&, LossCause);
  void report_loss(const RenewalEntry&, LossCause);
  void schedule(const RenewalEntry&);
  RenewalEntry* awake(const RenewalTimer&, Where);  // null: the timer is no longer valid

  Backend& backend_;
  Loop& loop_;
  const CallLoop call_loop_;
  Notifier& notifier_;
  const Config config_;
  const bool real_clock_;

  std::vector<Slot> slots_;
  std::uint32_t free_slot_{RenewalEntry::no_slot};
  std::size_t entry_count_{0};
  RenewalTimers timers_;  // by the time of the next step
  RenewalTimers due_;     // renewals that wait for room, by the time of their next signal
  bool stepping_{false};
  std::size_t work_done_{0};  // in this step
  Notifier::Calls outbox_;
  std::shared_ptr<const std::string> latest_failure_;  // in an outage, all leases share one text

  IntrusiveList<InFlight> in_flight_;
  Deadline in_flight_alarm_{Deadline::max()};  // at or before their first timeout or signal
  LeaseClock::duration early_{};  // once one lease is renewed, those that are due within this time go with it
  std::size_t window_used_{0};
  Deadline window_began_{};

  Millis max_op_timeout_{1};
  Signal* wakeup_{nullptr};                // of run(), while it runs
  Deadline wake_at_{Deadline::min()};      // when its current wait ends
  Deadline busy_until_{};                  // when there was work last
  std::size_t pending_loss_callbacks_{0};  // kept leases with a LossCallback that are not lost
  bool stands_by_{false};                  // the Notifier keeps a thread ready
  TaskGroup task_;
};

}  // namespace redlease::inline v0::detail
