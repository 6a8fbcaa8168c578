#pragma once
// Decides which renewals also extend the helper key meta, which must outlive a held lease by the retention.
#include "redlease/detail/backend/requests.hpp"

namespace redlease::inline v0::detail {

// Meta is given a second retention to spare, so most renewals can leave it alone. The time since the grant is divided
// into periods of half a retention, and renewals extend meta until one has been confirmed in the current period. With
// half a retention, meta survives even if one extension does not reach it, as happens while a cluster moves its slot.
constexpr bool refreshes_meta(const RenewRequest& request, Millis retention) noexcept {
  const LeaseClock::duration period = retention / 2;
  return request.held_for / period > request.confirmed_after / period;
}

}  // namespace redlease::inline v0::detail
