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
// The extension is due when half of the spare `retention` is used up. If it fails, as it may while a cluster moves the
// key's slot, the other half leaves time for the following renewals to repeat it.
constexpr bool refreshes_meta(const RenewRequest& request, Millis retention) noexcept {
  return request.beyond_meta > retention / 2;
}

}  // namespace redlease::inline v0::detail
