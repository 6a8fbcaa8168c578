#pragma once
// The helper key `meta` stores a name's last fence, and must outlive a held lease by ClientOptions::fence_retention.
// This file decides for encode_renew() which renewals also extend that key. It keeps no state, so any thread may
// use it.
#include "redlease/detail/backend/requests.hpp"

namespace redlease::inline v0::detail {

// Returns whether this renewal should also extend the helper key `meta`, which stores the name's last fence. That key
// must outlive the lease by `retention`. Each extension makes it outlive the lease by twice `retention`, so most
// renewals need not extend it.
//
// The lease's age is divided into periods of `retention / 2`. The result is true until a renewal has been confirmed in
// the current period. The periods are short enough that `meta` survives even if one extension fails, as it does while a
// cluster moves the key's slot.
constexpr bool refreshes_meta(const RenewRequest& request, Millis retention) noexcept {
  const LeaseClock::duration period = retention / 2;
  return request.held_for / period > request.confirmed_after / period;
}

}  // namespace redlease::inline v0::detail
