#include "redlease/detail/plan/early_renewal_budget.hpp"

#include <algorithm>

namespace redlease::inline v0::detail {
namespace {

constexpr Millis time_per_early_renewal{50};
constexpr int max_early_renewals_at_once = 10;

}  // namespace

bool EarlyRenewalBudget::allows(Deadline now) const noexcept {
  if (follow_ups_ > 0) return true;
  return refilled_at_ + time_per_early_renewal <= now + max_early_renewals_at_once * time_per_early_renewal;
}

void EarlyRenewalBudget::on_sent(Deadline now) noexcept {
  if (follow_ups_ > 0) {
    --follow_ups_;
  } else {
    refilled_at_ = std::max(refilled_at_, now) + time_per_early_renewal;
  }
}

void EarlyRenewalBudget::on_loss(std::size_t servers) noexcept { follow_ups_ += 2 * servers; }

void EarlyRenewalBudget::on_nothing_due() noexcept { follow_ups_ = 0; }

}  // namespace redlease::inline v0::detail
