#pragma once
// Decides which of a Client's leases gets an early renewal next. Each lease's RenewalPlan says when it wants one. The
// Renewer has one such object, which it uses under its loop's lock. Like the plans, it does no I/O and reads no clock.
// "Early renewals" in docs/internals/design.md gives the reasons for the rules.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <set>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/detail/base/function_ref.hpp"
#include "redlease/detail/plan/early_renewal_budget.hpp"
#include "redlease/detail/plan/renewal_plan.hpp"
#include "redlease/detail/plan/renewal_timers.hpp"

namespace redlease::inline v0::detail {

// A lease with a renew_interval has a timer. All others share one budget. They take turns in the rotation, a list that
// begins with the lease whose last renewal is the oldest. One lease whose renewal has failed, the probe, has a timer
// too.
//
// The caller names each lease by its slot, a small number that it may use again after remove().
class EarlyRenewals {
 public:
  // The plan must stay where it is until remove(). Call remove() also if this throws.
  void add(std::uint32_t slot, const RenewalPlan&);
  void remove(std::uint32_t slot) noexcept;
  // Call this after the plan's early_renewal_at() has changed.
  void schedule(std::uint32_t slot);

  // Passes the leases that are due to `send`, for as long as `has_capacity` allows. None of them is passed again before
  // its next schedule(), which `send` may call.
  void send_due(Deadline now, FunctionRef<bool()> has_capacity, FunctionRef<void(std::uint32_t slot)> send);
  bool has_due(Deadline now) const noexcept;
  // Returns when to call send_due() next, unless has_due() is true already. Nothing may be due by then.
  Deadline alarm() const noexcept { return std::min(rotation_alarm_, timers_.next()); }

  // Records that a lease of the rotation is at this server, which is only compared with others.
  void note_server(const void* server) { servers_.insert(server); }
  // Records that a lease's early renewal has failed. Call this before schedule(). To find a new primary and connect to
  // it takes several renewals in quick succession, so one such lease at a time does not wait behind all the healthy
  // ones.
  void on_failure(std::uint32_t slot) noexcept;
  // Records that a server has lost a lease, so that the others are soon tried too.
  void on_loss() noexcept { budget_.on_loss(servers_.size()); }

 private:
  static constexpr std::uint32_t none = std::numeric_limits<std::uint32_t>::max();

  struct Member {
    const RenewalPlan* plan{nullptr};
    // The neighbours in the rotation
    std::uint32_t previous{none};
    std::uint32_t next{none};
  };

  bool has_timer(std::uint32_t slot) const noexcept { return slot == probe_ || members_[slot].plan->has_interval(); }
  void join_rotation(std::uint32_t slot) noexcept;
  void leave_rotation(std::uint32_t slot) noexcept;
  // Returns when the first lease of the rotation is due, or max() if the rotation is empty.
  Deadline next_in_rotation_at() const noexcept;
  // Returns the plan that a timer belongs to, or null if the timer is stale.
  const RenewalPlan* plan_of(const RenewalTimer&) const noexcept;

  std::vector<Member> members_;  // by slot
  std::size_t count_{0};         // of the members that have a plan
  RenewalTimers timers_;
  std::uint32_t first_{none};
  std::uint32_t last_{none};
  std::uint32_t probe_{none};
  EarlyRenewalBudget budget_;
  // When the rotation has to be looked at next. This time remains if its lease is released. Otherwise a program that
  // takes one lease after another would wake the Renewer for each.
  Deadline rotation_alarm_{Deadline::max()};
  std::set<const void*> servers_;
};

}  // namespace redlease::inline v0::detail
