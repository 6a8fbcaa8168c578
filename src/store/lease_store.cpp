#include "redlease/store/lease_store.hpp"

#include <fmt/format.h>

#include <utility>

#include "../base/helper_names.hpp"

namespace redlease::inline v0 {

Released LeaseStore::release_after(std::string_view key, std::string_view token, Millis min_hold,
                                   const Limits& limits) {
  if (min_hold <= Millis(0)) return release(key, token, limits);
  Result<LeaseInfo> info = inspect(key, limits);
  if (!info.has_value()) return {ReleaseOutcome::unavailable, {}, info.error()};
  if (info.value().held_for.value_or(Millis(0)) >= min_hold) return release(key, token, limits);
  // Checks the token: a renewal for a millisecond does that, and changes nothing else.
  Renewal still = renew(key, token, Millis(1), limits);
  if (still.outcome == RenewOutcome::renewed) return {ReleaseOutcome::released, {}, {}};
  if (still.outcome == RenewOutcome::lost) return {ReleaseOutcome::not_held, still.cause, {}};
  return {ReleaseOutcome::unavailable, {}, std::move(still.error)};
}

Result<bool> LeaseStore::break_holder(std::string_view key, FencingToken, const Limits&) {
  return Error{Errc::unsupported,
               fmt::format("break {}: {} cannot end a grant by its fence; nothing was changed. Leave the fence out",
                           detail::in_quotes(key), server())};
}

}  // namespace redlease::inline v0
