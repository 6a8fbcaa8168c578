#pragma once
// The Renewer renews all guarded leases of one Client, and tells their holders when a lease is lost. Each guard
// registers its lease with keep() and removes it with unregister(), from any thread. The work is done by one task on
// the renewal loop, on the thread redlease-renew. That loop's lock guards the Renewer's state.
//
// In these files, a lease's signals are the two things that happen if no renewal succeeds in time: the guard's stop
// token is stopped, and the lease is declared lost. RenewalPlan::signal() says which of them is next, and when.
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
#include "redlease/detail/background/withdrawals.hpp"
#include "redlease/detail/plan/connect_turns.hpp"
#include "redlease/detail/plan/early_renewals.hpp"
#include "redlease/detail/plan/renewal_timers.hpp"

namespace redlease::inline v0::detail {

// Renewals that are due at about the same time are sent together. If too many are due, the leases that are closest to
// being stopped or lost go first. The Renewer's task ends after a second without leases.
//
// The program's callbacks and its Observer are called and destroyed on the Notifier's threads, never on the renewal
// thread, where a slow one would delay the renewals of all leases.
class Renewer {
 public:
  // The objects that belong to the Client's other loop, which serves the program's calls. The Renewer uses them only by
  // submitting operations to the dispatcher. It must not take that loop's lock, because a thread of the program could
  // hold the lock and so delay renewals.
  struct CallLoop {
    Backend& backend;
    Dispatcher& dispatcher;
    Withdrawals& withdrawals;
  };

  struct Config {
    const Clock& clock;
    std::string prefix;  // the Client's key prefix, which is removed from the keys in events
    std::string holder;  // how events name this process, as "host:pid"
    bool is_observed;    // whether the Client has an observer to send events to
  };

  // All objects that the arguments refer to must outlive the Renewer.
  Renewer(Backend&, CallLoop, Notifier&, Config);
  Renewer(const Renewer&) = delete;
  Renewer& operator=(const Renewer&) = delete;

  // Renews and watches this lease from now on. Throws std::system_error if no thread can be started.
  void keep(RenewalEntry&);

  // For a lease that was registered with is_announced = false, call this once the observers have been told of the
  // grant. If the lease has been lost meanwhile, the loss is reported now. Observers that count the held leases rely on
  // hearing of the grant before the loss.
  void announce(RenewalEntry&) noexcept;

  // Stops renewing and watching the lease. After this call no renewal is sent. A loss that was noticed earlier may
  // still reach the lease's LossCallback, so cancel that too. Calling this again does no harm.
  void unregister(RenewalEntry&) noexcept;

  // These two serve the reads and writes under a lease. The first returns whether the lease is still registered and not
  // lost. If so, the second declares it lost, as a renewal would that has found this cause.
  bool keeps(Registration) noexcept;
  void declare_lost(Registration, LossCause) noexcept;

  // Returns the source of the guard's stop token, which is stopped when the lease is lost or about to be lost. Only the
  // first call for a lease takes the loop's lock. If every call did, a thread of low priority that keeps asking for the
  // token could hold up renewals.
  const std::stop_source& stop_source(RenewalEntry&) noexcept;

  // Waits until the Renewer has finished with any reply that it is handling at this moment. A guard that sees its
  // deadline pass calls this and then reads the deadline again. If the deadline is still in the past, no renewal can
  // extend it any more, so a lease that was once seen as lost never appears held again.
  void wait_for_current_reply() noexcept { const std::scoped_lock lock(loop_); }

  // Whether no timer is due, no renewal is in flight, and all callbacks and events have been passed to the Notifier. If
  // there is work to do, it wakes the Renewer's task. A ManualClock polls this after a test has advanced it.
  bool is_caught_up() noexcept;

  // Returns the error text of the lease's latest renewal, or null if that renewal succeeded.
  std::shared_ptr<const std::string> last_failure(const RenewalEntry&) noexcept;

  // Ends the Renewer's task. Call it after all leases have been unregistered. Returns the time until which the Notifier
  // should go on delivering the remaining events to the observer.
  Deadline close() noexcept;

 private:
  enum class WaitsFor : std::uint8_t {
    timer,     // The lease is in timers_ until the next step of its plan is due.
    capacity,  // The lease is in due_, because it needs a renewal while too many others are in flight.
    reply,     // The lease has a renewal in in_flight_, and needs no timer meanwhile.
  };
  // Each registered lease has a slot. Timers refer to the slot and not to the lease, so that a timer can safely be
  // recognised as stale after its lease has been destroyed.
  struct Slot {
    RenewalEntry* entry{nullptr};
    // The time of the lease's current timer. Any timer of this slot with a different time is stale.
    Deadline alarm{Deadline::max()};
    // Increases whenever the slot is freed, so that its next lease is not affected by the timers of the previous one.
    std::uint32_t generation{0};
    // The free slots form a list, which begins at free_slot_.
    std::uint32_t next_free{RenewalEntry::no_slot};
    WaitsFor waits_for{WaitsFor::timer};  // concerns only the regular renewals
  };
  enum class RenewalKind : std::uint8_t { regular, early };

  struct InFlight;

  void start();
  void expect_loss_callback();
  void release_unneeded_thread();
  static bool needs_loss_callback(const RenewalEntry& entry) noexcept {
    return entry.loss_callback && entry.slot != RenewalEntry::no_slot && !entry.loss.load();
  }
  Task<void> run();
  Deadline next_wakeup(Deadline now, Millis max_sleep) const noexcept;
  bool is_idle() noexcept;
  // Fills in the event's key, fence, holder and label, and queues the event for the observer.
  void report(const RenewalEntry&, Event) noexcept;
  RenewalEntry* kept_entry(Registration) const noexcept;
  void take_slot(RenewalEntry&);
  void free_slot(RenewalEntry&);

  // These functions send requests and handle their results. They are defined in renewer_requests.ipp.
  bool window_has_capacity() noexcept;
  Deadline window_ends() const noexcept;
  void send(RenewalEntry&, Deadline now);
  Deadline send_early_renewals(Deadline now);
  void send_early(RenewalEntry&, Deadline now);
  Task<void> renew(RenewalEntry&, RenewalKind, Deadline now);
  void on_renewal(InFlight&, const Renewal&) noexcept;
  void on_renewed(const InFlight&, const Renewal&, Deadline now) noexcept;
  void on_failure(RenewalEntry&, const Error&, Deadline sent_at, Deadline now) noexcept;
  void remember_failure(RenewalEntry&, const Error&, Deadline now);
  Renewal unanswered() const;
  void expire_in_flight(Deadline now) noexcept;
  Task<Renewal> renew_on_call_loop(const RenewRequest&, const Cancellation&);
  Task<Renewal> renew_as_fallback(const RenewRequest&, const Cancellation&);
  Task<Renewal> renew_on_open_connection(const RenewRequest&, const Cancellation&);
  Task<void> withdraw_lost(const RenewalEntry&);

  // These functions handle the timers, and tell holders of a loss. They are defined in renewer_step.ipp.
  Deadline step() noexcept;
  bool has_done_enough() const noexcept;
  void fire_timers(Deadline now);
  void signal_holder(RenewalEntry&, Deadline now);
  void ask_to_stop(RenewalEntry&);
  void report_stop_request(const RenewalEntry&, Deadline now);
  void lose(RenewalEntry&, LossCause);
  void report_loss(const RenewalEntry&, LossCause);
  void schedule(const RenewalEntry&);
  // Returns the lease that a timer belongs to. Returns null if the timer is stale, because the lease has been
  // unregistered or rescheduled since.
  RenewalEntry* entry_of(const RenewalTimer&, WaitsFor);

  Backend& backend_;
  Loop& loop_;
  const CallLoop call_loop_;
  Notifier& notifier_;
  const Config config_;
  const bool real_clock_;

  std::vector<Slot> slots_;
  std::uint32_t free_slot_{RenewalEntry::no_slot};
  std::size_t entry_count_{0};
  // The leases that are waiting for the next step of their plan, ordered by the time of that step.
  RenewalTimers timers_;
  // The leases whose renewal is due but must wait because too many are in flight. They are ordered by the time at which
  // their work would be stopped or they would be lost, so the most urgent one is renewed first.
  RenewalTimers due_;
  EarlyRenewals early_;
  ConnectTurns connect_turns_;
  bool stepping_{false};
  // Counts the work of the current step(), which returns when this reaches max_work_per_step.
  std::size_t work_done_{0};
  // The callbacks and events that will be passed to the Notifier after the current or next step().
  Notifier::Calls outbox_;
  // The error text of the latest failed renewal. In an outage all leases fail with the same text, and share this copy.
  std::shared_ptr<const std::string> latest_failure_;

  IntrusiveList<InFlight> in_flight_;
  // When in_flight_ has to be checked next. Before this time none of its renewals times out, and none of their leases
  // has to be stopped or declared lost.
  Deadline in_flight_alarm_{Deadline::max()};
  // Once one lease is being renewed, others that would be due within this time are renewed with it, so that the
  // requests share a pipeline. It is zero between such batches.
  LeaseClock::duration batch_ahead_{};
  // The number of renewals in flight is limited per window, which is a short span of time (see window_size in
  // renewer_requests.ipp). This counts those that were sent since the current window began and are still in flight.
  std::size_t window_used_{0};
  Deadline window_began_{};

  Millis max_op_timeout_{1};
  // The signal that the task run() sleeps on. It is null while that task does not exist.
  Signal* wakeup_{nullptr};
  // When the next step() is due. keep() wakes the task only if the new lease needs attention before then.
  Deadline wake_at_{Deadline::min()};
  // The last time at which the Renewer had a lease or other work. Its task ends a second later.
  Deadline busy_until_{};
  // The number of registered leases that have a LossCallback and are not lost yet.
  std::size_t pending_loss_callbacks_{0};
  // True while the Notifier keeps a thread in reserve for reporting losses.
  bool has_reserved_thread_{false};
  TaskGroup task_;
};

}  // namespace redlease::inline v0::detail
