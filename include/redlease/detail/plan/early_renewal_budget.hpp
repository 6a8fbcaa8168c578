#pragma once
// Limits how many early renewals a Client sends for its guards that have no renew_interval. The budget is a part of
// EarlyRenewals, and is not thread-safe. Like the plans, it does no I/O and reads no clock.
#include <cstddef>

#include "redlease/clock.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// A token bucket that allows 20 renewals a second, and 10 at once. So up to 20 guards are all renewed within about a
// second, and any number of guards cost the server no more than those.
//
// A server that has lost one lease has often lost them all. So each loss allows two more renewals, and the search for
// lost leases doubles its pace with each round trip for as long as it finds some.
class EarlyRenewalBudget {
 public:
  bool allows(Deadline now) const noexcept;
  // Returns when to look again after allows() was false. The bucket is full by then, so its renewals share a pipeline.
  Deadline refilled_at() const noexcept { return refilled_at_; }

  void on_sent(Deadline now) noexcept;
  // Records that a server has lost a lease. The renewals that follow are spread over all servers that the Client has
  // leases at, so `servers` times as many are needed to reach two at the same server.
  void on_loss(std::size_t servers) noexcept;
  // Records that no lease needs an early renewal now, which ends a search for lost ones.
  void on_nothing_due() noexcept;

 private:
  Deadline refilled_at_{};
  std::size_t follow_ups_{0};  // the renewals that losses have allowed beyond the usual rate
};

}  // namespace redlease::inline v0::detail
