#pragma once
#include <cstdint>
#include <stop_token>

#include "redlease/detail/lease/lease_state.hpp"
#include "redlease/detail/plan/wait_plan.hpp"

namespace redlease::inline v0::detail {

// The acquire of one name, for every front and topology. It carries out the steps of a WaitPlan, and reports their
// results to the plan. A try is a wait of zero.
//
// The caller runs run() on the call loop. Then it calls either take_lease() and report_grant(), or take_failure(). If
// an exception comes between, the destructor withdraws whatever the requests may have got.
class Wait {
 public:
  // The options are valid, and outlive this object. Throws as LeaseContext does.
  Wait(std::shared_ptr<Core>, const LeaseKey&, const Share&, const LeaseOptions&, Millis limit, std::stop_token);
  Wait(const Wait&) = delete;
  Wait& operator=(const Wait&) = delete;
  ~Wait();

  const LeaseContext& context() const noexcept { return context_; }

  // `grace`: how much later than the wait's end its last request may end. It is read at the time of that request.
  Task<Unit> run(const LeaseClock::duration& grace);
  // Runs run() without grace, and blocks until it has ended.
  void block();

  bool is_granted() const noexcept { return std::holds_alternative<Granted>(latest_); }
  // Runs none of the program's code, so it may be called with the loop's lock.
  LeaseState take_lease();
  // Tells the observers about the lease from take_lease(). Call it without the loop's lock.
  void report_grant(const LeaseState&) const noexcept;
  // Call it without the loop's lock.
  AcquireFailure take_failure();

 private:
  // Why a waiter withdraws its token from the server.
  enum class Leaving : std::uint8_t { gave_up, stopped, late_grant };

  Deadline now() const noexcept { return context_.core->clock.now(); }
  Deadline prepare_sleep(Waiter&, Deadline) const noexcept;
  Deadline deadline_of(const Granted&) const noexcept;
  bool may_wait() const noexcept { return give_up_ > begun_; }

  Task<void> await_turn(Waiter&);
  LeaseClock::duration next_timeout(LeaseClock::duration grace) noexcept;
  Task<bool> on_not_granted(WaitReply&, WaitPlan&, LeaseClock::duration timeout, Deadline);
  void report_attempt(Acquisition&) const noexcept;
  Task<void> subscribe(Waiter&, WaitPlan&, Deadline until);
  bool on_notification(const Notification&, WaitPlan&);
  Cancellation leave_cancellation(const Waiter&, Leaving, LeaseClock::duration grace) const;
  Task<void> leave(Waiter&, Leaving, LeaseClock::duration grace);
  Task<void> release_late_grant(Waiter&, LeaseClock::duration grace);

  const LeaseContext context_;
  const Share share_;
  const LeaseOptions& options_;
  const std::stop_token stop_;
  const Deadline begun_, give_up_;
  Backend& backend_;
  // The releases that the Client has queued before this call are among so many of the Dispatcher's operations.
  const std::uint64_t queued_before_;
  OwnerToken token_;
  InDoubtRequests in_doubt_requests_;
  Acquisition latest_{Error{}};  // the result, if the wait ended now
  Deadline step_begun_{};
  LeaseClock::duration grant_took_{};  // the last step, for the observers
  Deadline left_at_{Deadline::min()};  // by the loop's clock
  unsigned attempts_{0};
  bool contended_{false};  // at least one request has not got the lease
  bool is_taken_{false};   // the caller has taken the result, so the destructor has nothing to withdraw
};

// Says who holds the lease, and why the request does not fit beside that holder.
Error busy_error(const Busy&, const LeaseContext&, const Share& wanted);

}  // namespace redlease::inline v0::detail
