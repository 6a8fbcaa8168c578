#pragma once
// The helper key `meta` stores a name's last fence, and must outlive a held lease by ClientOptions::fence_retention.
// This file decides for encode_renew() which renewals also extend that key. It keeps no state.
#include "redlease/detail/backend/requests.hpp"

namespace redlease::inline v0::detail {

// The key `meta` is given twice the retention, so most renewals can leave it alone. The time since the grant is divided
// into periods of half a retention, and renewals extend `meta` until one of them has been confirmed in the current
// period. With periods that short, `meta` survives even if one extension is lost, as happens while a cluster moves its
// slot.
constexpr bool refreshes_meta(const RenewRequest& request, Millis retention) noexcept {
  const LeaseClock::duration period = retention / 2;
  return request.held_for / period > request.confirmed_after / period;
}

}  // namespace redlease::inline v0::detail
