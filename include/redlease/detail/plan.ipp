// The sources in plan/.
#include "redlease/detail/plan/early_renewal_budget.ipp"
#include "redlease/detail/plan/early_renewals.ipp"
#include "redlease/detail/plan/quorum_round.ipp"
#include "redlease/detail/plan/renewal_plan.ipp"
#include "redlease/detail/plan/wait_plan.ipp"
