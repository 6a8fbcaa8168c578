#pragma once
// Wait acquires one name, from the first request to the grant or the failure. Every acquire uses it, blocking or
// asynchronous and with any backend. Its coroutines run on the call loop.
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string_view>

#include "redlease/detail/lease/lease_state.hpp"
#include "redlease/detail/plan/wait_plan.hpp"

namespace redlease::inline v0::detail {

// If the outcome of an acquire is unknown, its error ends with this sentence. We cannot promise a withdrawal, because
// the server may stay unreachable until the Client is destroyed.
inline constexpr std::string_view withdrawal_may_fail =
    "Unless the request can be withdrawn, the lease may stay busy until it expires";

// Why a caller waits. The observers are told if it need not get the lease, so that a healthy caller raises no alert.
enum class Need : std::uint8_t {
  work,  // the caller needs the lease for its work, unless it is LeaseOptions::long_lived
  job,   // run_once stands by while another process does the job, although the job itself is not long-lived
  // The caller has asked for no wait, and only gives a rival a moment to release the name: see GuardBuilder. It polls,
  // because a program that never waits need not be allowed to subscribe, or to use the queue.
  rival,
};

// A WaitPlan decides when to send a request, subscribe, sleep or give up. Wait carries out those steps, and tells the
// plan their results. A single try is a wait with a limit of zero.
//
// The caller runs run() on the call loop. Then it calls either take_lease() and report_grant(), or take_failure(). If
// an exception prevents that, the destructor withdraws the owner token, in case a request has got the lease.
class Wait {
 public:
  // The options must be valid and outlive this object. Throws std::invalid_argument if the Client's prefix and the name
  // together are no valid key. `earlier_names` is the guard with the names that the same call has acquired so far.
  Wait(std::shared_ptr<Core>, const LeaseKey&, const Share&, const LeaseOptions&, Millis limit, std::stop_token, Need,
       const Guard* earlier_names = nullptr);
  Wait(const Wait&) = delete;
  Wait& operator=(const Wait&) = delete;
  ~Wait();

  const LeaseContext& context() const noexcept { return context_; }
  // The owner token that the next request will use, at a backend with a queue.
  const OwnerToken& token() const noexcept { return token_; }

  // Has the script that grants the lease run this read too, if it can. Call it before run().
  void read_with_grant(ReadWithAcquire* read) noexcept { read_ = read; }

  // Tries until the lease is granted or the wait is over. The last request gets the extra time `grace`, which
  // allows for the time that it may spend queued behind the requests of other asynchronous operations. `grace` changes
  // during the wait, so it is passed by reference.
  Task<Unit> run(const LeaseClock::duration& grace);
  // Executes run() on the call loop with a `grace` of zero, and blocks until it has ended.
  void block();

  bool is_granted() const noexcept { return std::holds_alternative<Granted>(latest_); }
  // If the lease was busy, returns Waiter::holder_age.
  LeaseClock::duration holder_age() const noexcept { return holder_age_; }
  // Waiter::seen_fence. A call that waits for the same name again passes it on to its next Wait, before run().
  FencingToken seen_fence() const noexcept { return seen_fence_; }
  void set_seen_fence(FencingToken fence) noexcept { seen_fence_ = fence; }
  // Returns the granted lease, which the caller must release from now on. It calls no observer, so it may run under the
  // loop's lock.
  LeaseState take_lease();
  // Tells the observers about the lease from take_lease().
  void report_grant(const LeaseState&) const noexcept;
  // Returns why the lease was not acquired. If a request is still in doubt, this also queues a withdrawal of the owner
  // token.
  AcquireFailure take_failure();

 private:
  // Why a waiter withdraws its token from the server.
  enum class Leaving : std::uint8_t { gave_up, stopped, late_grant };

  Deadline now() const noexcept { return context_.core->clock.now(); }
  Deadline prepare_sleep(Waiter&, Deadline) const noexcept;
  Deadline deadline_of(const Granted&) const noexcept;
  bool is_standby() const noexcept { return need_ != Need::work || options_.long_lived; }
  bool may_wait() const noexcept { return give_up_ > begun_; }

  Task<bool> wait_with_token(const LeaseClock::duration& grace);
  void replace_token();
  void withdraw_if_in_doubt() const;
  Task<void> await_turn(Waiter&);
  Deadline end_of_wait(Deadline asked_at) const noexcept;
  LeaseClock::duration next_timeout(const Waiter&, LeaseClock::duration grace) noexcept;
  Task<bool> on_not_granted(const Waiter&, WaitReply&, WaitPlan&, LeaseClock::duration timeout, Deadline);
  const Error* mark_as_stopped(Acquisition&) const noexcept;
  void report_attempt(Acquisition&) const noexcept;
  void report_attempt_during_run(Acquisition&) const noexcept;
  AcquireFailure latest_failure();
  void report_end(std::optional<AcquireOutcome>, const Error*) noexcept;
  Task<void> subscribe(Waiter&, WaitPlan&, Deadline until);
  bool on_notification(const Notification&, WaitPlan&);
  Cancellation leave_cancellation(const Waiter&, Leaving, LeaseClock::duration grace) const;
  Task<void> leave(Waiter&, Leaving, LeaseClock::duration grace);
  Task<void> release_late_grant(Waiter&, LeaseClock::duration grace);

  const LeaseContext context_;
  const Share share_;
  const LeaseOptions& options_;
  const std::stop_token stop_;
  const Need need_;
  const Guard* const earlier_names_;
  const Deadline begun_, give_up_;
  Backend& backend_;
  // How many operations the Dispatcher had been given when this acquire began. Any of them may be a release of this
  // name, which the acquire must not overtake.
  const std::uint64_t queued_before_;
  OwnerToken token_;
  InDoubtRequests in_doubt_requests_;
  Acquisition latest_{Error{}};  // the result, if the wait ended now
  LeaseClock::duration holder_age_{};
  FencingToken seen_fence_{};
  ReadWithAcquire* read_{nullptr};
  Deadline step_begun_{begun_};
  LeaseClock::duration grant_took_{};  // how long the step that got the lease took, for the `acquired` event
  Deadline left_at_{Deadline::min()};  // when leave() began to withdraw the token, by the loop's clock
  unsigned attempts_{0};
  bool contended_{false};  // whether any request has found the lease busy, or has failed
  bool is_taken_{false};   // the caller has taken the result, so the destructor has nothing to withdraw
  bool has_reported_end_{false};
};

// Makes the error for a busy lease. It says who holds the lease. If the name is in use as a semaphore or by readers, it
// also says why the request was not admitted.
Error busy_error(const Busy&, const LeaseContext&, const Share& wanted);

}  // namespace redlease::inline v0::detail
