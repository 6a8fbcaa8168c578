#pragma once
#include <stop_token>

#include "../plan/wait_plan.hpp"
#include "core.hpp"

namespace redlease::inline v0 {
using namespace detail;

// One acquire() that may wait, in any topology. Carries out the steps of a WaitPlan and reports their results to it.
// Notifies the observer when the wait begins and ends.
class Wait {
 public:
  Wait(AcquireSpec, Millis limit, std::stop_token);
  Wait(const Wait&) = delete;
  Wait& operator=(const Wait&) = delete;
  ~Wait();

  const AcquireSpec& spec() const noexcept { return spec_; }
  AcquireResult run();

  // The steps of run(). Only the first needs the loop's lock. `grace`: how much later than the wait's end its last
  // request may end, at the time of that request.
  Task<Unit> wait(const LeaseClock::duration& grace);
  void block();  // runs wait() without grace
  AcquireResult result(LateGrant);
  void on_exception() noexcept;

 private:
  Deadline now() const noexcept { return spec_.core->clock.now(); }
  Deadline on_loop(Deadline) const noexcept;

  Task<void> await_turn(Waiter&);
  Task<bool> request(Waiter&, WaitPlan&, QueueMode, LeaseClock::duration grace);
  Task<void> subscribe(Waiter&, WaitPlan&, Deadline until);
  bool on_notification(const Notification&, WaitPlan&);
  Task<void> leave(Waiter&, bool stopped, LeaseClock::duration grace);

  const AcquireSpec spec_;
  const std::stop_token stop_;
  const Deadline begun_, give_up_;
  Backend& backend_;
  OwnerToken token_{generate_token(spec_.share)};
  Doubt doubt_;
  Acquisition latest_{Error{}};  // the result, if the wait ended now
  Deadline step_begun_{};
  Deadline left_at_{Deadline::min()};  // by the loop's clock
  unsigned attempts_{0};
  bool contended_{false};
};

}  // namespace redlease::inline v0
